package nodekey

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

const passphrase0 = "a passphrase of some length"

// cheapTerms makes argon2id cheap, for tests that are not about its cost.
func cheapTerms(t testing.TB) {
	t.Helper()
	dear := defaultArgon
	defaultArgon = argonParams{Passes: 1, Memory: 64, Threads: 1}
	t.Cleanup(func() { defaultArgon = dear })
}

// TestPassphraseFile reads the passphrase where a system provides it.
func TestPassphraseFile(t *testing.T) {
	cheapTerms(t)
	dir := t.TempDir()
	file := filepath.Join(dir, "credential")
	write := func(s string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(s), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	k, err := Open(dir, SealConfig{})
	if err != nil {
		t.Fatal(err)
	}

	sealed, err := k.Seal("name", []byte("value"))
	if err != nil {
		t.Fatal(err)
	}
	if err := k.Protect(model.ByPassphrase, []byte(passphrase0), func(string) {}); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct{ content, says string }{
		{passphrase0, ""}, {passphrase0 + "\n", ""}, {passphrase0 + "\r\n", ""}, {"\ufeff" + passphrase0 + " \n\n", ""},
		{"\xff\xfe" + strings.Join(strings.Split(passphrase0+"\r\n", ""), "\x00") + "\x00", ""},
		{"", "not the passphrase"},
		{passphrase0 + "\nx\n", "not the passphrase"},
		{strings.Repeat("x", 1<<20), "not the passphrase"},
		{"\xff\xfe", "not the passphrase"},
		{"gr\xfcne M\xf6we am Dach\n", "convert it to UTF-8"},
	} {
		write(c.content)
		k, err := Open(dir, SealConfig{PassphraseFile: file})
		if err != nil {
			t.Fatal(err)
		}
		got, err := k.Open("name", sealed)
		if s := k.Where(); (c.says == "" && (err != nil || string(got) != "value" || s.Protector != model.ByCredential)) ||
			(c.says != "" && (!errors.Is(err, ErrSealed) || !strings.Contains(s.Sealed, c.says))) {
			t.Errorf("%.40q: %q, %v, %+v", c.content, got, err, s)
		}
	}

	os.Remove(file)
	if k, err := Open(dir, SealConfig{PassphraseFile: file}); err != nil || !strings.Contains(k.Where().Sealed, file) {
		t.Errorf("without the file: %v, %v", k, err)
	}

	write("another passphrase")
	k.cfg.PassphraseFile = file
	if err := k.CheckFile([]byte(passphrase0)); !acts.IsRefusal(err) {
		t.Errorf("a passphrase that is not the one in the file: %v", err)
	}
}

// TestProtectCutOff ends a switch at each of its steps. Whatever counts then opens, and decrypts what was sealed before.
func TestProtectCutOff(t *testing.T) {
	cheapTerms(t)
	for _, from := range []string{model.ByFile, model.ByPassphrase} {
		to := map[string]string{model.ByFile: model.ByPassphrase, model.ByPassphrase: model.ByFile}[from]
		for _, step := range []string{"written", "proved", "renamed", "switched", ""} {
			t.Run(fmt.Sprintf("%s to %s, %s", from, to, step), func(t *testing.T) {
				dir := t.TempDir()
				k, err := Open(dir, SealConfig{})
				if err != nil {
					t.Fatal(err)
				}

				key := bytes.Clone(k.ring)
				sealed := mustSeal(t, k)
				if from == model.ByPassphrase {
					if err := k.Protect(from, []byte(passphrase0), func(string) {}); err != nil {
						t.Fatal(err)
					}
				}

				func() {
					defer func() { recover() }()
					k.Protect(to, []byte(passphrase0), func(s string) {
						if s == "protect: "+step {
							panic(s)
						}
					})
				}()

				if err := os.WriteFile(filepath.Join(dir, ".new-cut"), key, 0o600); err != nil { // killed while it wrote
					t.Fatal(err)
				}

				again, err := Open(dir, SealConfig{})
				if err != nil {
					t.Fatal(err)
				}
				if left, _ := filepath.Glob(filepath.Join(dir, ".new-*")); left != nil {
					t.Errorf("left: %v", left)
				}
				if _, err := os.Stat(filepath.Join(dir, wipedFile)); err == nil {
					t.Error("the plain key is still there, sealed or not")
				}

				if again.Where().Sealed != "" {
					if err := again.Unseal([]byte(passphrase0)); err != nil {
						t.Fatal(err)
					}
				}

				if got, err := again.Open("name", sealed); string(got) != "value" {
					t.Errorf("what was sealed before does not open: %v", err)
				}
				if err := again.Protect(model.ByFile, nil, func(string) {}); err != nil {
					t.Fatal(err)
				}
				if left, _ := filepath.Glob(filepath.Join(dir, "*.old")); left != nil {
					t.Errorf("left: %v", left)
				}
			})
		}
	}
}

func mustSeal(t *testing.T, k *Key) []byte {
	t.Helper()
	sealed, err := k.Seal("name", []byte("value"))
	if err != nil {
		t.Fatal(err)
	}
	return sealed
}

func TestEarlierKeyOpensNothingNew(t *testing.T) {
	cheapTerms(t)
	k, err := Open(t.TempDir(), SealConfig{})
	if err != nil {
		t.Fatal(err)
	}

	first := mustSeal(t, k)
	for _, by := range []string{model.ByPassphrase, model.ByPassphrase, model.ByFile} {
		earlier := &Key{}
		if err := earlier.use(bytes.Clone(k.ring), model.ByFile); err != nil {
			t.Fatal(err)
		}
		if err := k.Protect(by, []byte(passphrase0), func(string) {}); err != nil {
			t.Fatal(err)
		}

		for _, sealed := range [][]byte{mustSeal(t, k), k.Reseal("name", first)} {
			if _, err := earlier.Open("name", sealed); err == nil || k.Outdated("name", sealed) {
				t.Errorf("%s: the earlier key opens a new secret", by)
			}
			if got, err := k.Open("name", sealed); string(got) != "value" {
				t.Errorf("%s: a new secret does not open: %v", by, err)
			}
		}
		if !k.Outdated("name", first) || k.Unchanged() {
			t.Errorf("%s: the first key is not retired", by)
		}
	}
}

// Version 1.2.0 has put the key of node.key under the passphrase.
func TestKeyOfAnEarlierVersionIsUnchanged(t *testing.T) {
	cheapTerms(t)
	kept, err := sealKey(SealConfig{}, model.ByPassphrase, keyring{}.renewed(), []byte(passphrase0))
	if err != nil {
		t.Fatal(err)
	}

	k := &Key{}
	if err := k.openSealed(kept, []byte(passphrase0)); err != nil || !k.Unchanged() {
		t.Errorf("the key is not known as unchanged: %v", err)
	}
}

// TestDamagedKeys opens what was changed on the disk.
func TestDamagedKeys(t *testing.T) {
	cheapTerms(t)
	dir := t.TempDir()
	k, err := Open(dir, SealConfig{})
	if err != nil {
		t.Fatal(err)
	}
	if err := k.Protect(model.ByPassphrase, []byte(passphrase0), func(string) {}); err != nil {
		t.Fatal(err)
	}

	path := filepath.Join(dir, sealedFile)
	good, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	for name, text := range map[string]string{
		"empty": "", "cut off": string(good[:len(good)/2]), "not JSON": "node key", "another format": strings.Replace(string(good), "key-1", "key-9", 1),
		"another field":          strings.Replace(string(good), `"format"`, `"x":1,"format"`, 1),
		"protected by nothing":   strings.Replace(string(good), `"passphrase"`, `"none"`, 1),
		"much memory":            strings.Replace(string(good), `"memory":64`, `"memory":4294967295`, 1),
		"no passes":              strings.Replace(string(good), `"passes":1`, `"passes":0`, 1),
		"a TPM without its part": strings.Replace(string(good), `"passphrase"`, `"tpm"`, 1), "long": strings.Repeat(" ", maxSealedSize) + string(good),
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(dir, SealConfig{}); err == nil || !strings.Contains(err.Error(), sealedFile) {
			t.Errorf("%s: %v", name, err)
		}
	}

	if err := os.WriteFile(filepath.Join(dir, keyFile), []byte("short"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(dir, SealConfig{}); err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("a short node.key: %v", err)
	}
}

func TestCheckPassphrase(t *testing.T) {
	for passphrase, says := range map[string]string{
		passphrase0: "", "zwölf Zeichen": "", "": "at least 12", "elf Zeichen": "at least 12", strings.Repeat("x", MaxPassphrase+1): "at most",
		"not UTF-8 \xff\xff\xff": "UTF-8", "two lines\nof it all": "one line", "with a zero\x00 in it": "one line",
	} {
		err := CheckPassphrase([]byte(passphrase))
		if (err == nil) != (says == "") || (err != nil && (!acts.IsRefusal(err) || !strings.Contains(err.Error(), says))) {
			t.Errorf("%.40q: %v", passphrase, err)
		}
	}
}
