package hsm_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
)

// exampleDevice is a stand-in that no profile knows, with some limits.
func exampleDevice(limits string) hsmtest.Device {
	return hsmtest.Device{Name: "device", Code: hsmtest.Code, Limits: "manufacturer Example\nmodel Example\n" + limits}
}

func lineOf(t *testing.T, tested []hsm.Ability, name string) hsm.Ability {
	t.Helper()
	at := slices.IndexFunc(tested, func(a hsm.Ability) bool { return a.Name == name || a.Kind() == name })
	if at < 0 {
		t.Fatalf("no test of %s in %+v", name, tested)
	}
	return tested[at]
}

func TestSelfTestSeparatesKinds(t *testing.T) {
	t.Parallel()
	tested := selfTest(t, openDevice(t, exampleDevice("no-certificates\nrefuses C_UnwrapKey/3 100=3\n")))

	if ec := lineOf(t, tested, "EC P-256"); ec.Only != hsm.OnlySend || !strings.Contains(ec.BackupNote, "from C_UnwrapKey") {
		t.Errorf("the kind that is not unwrapped: %+v", ec)
	}

	for _, kind := range []string{"RSA 2048", "AES 256", "generic 256"} {
		if a := lineOf(t, tested, kind); !a.OK || a.BackupNote != "" {
			t.Errorf("another kind: %+v", a)
		}
	}

	if a := lineOf(t, tested, hsm.HoldCertificates); a.OK || !strings.Contains(a.Note, "from C_CreateObject. Keyferry keeps them") {
		t.Errorf("certificates: %+v", a)
	}
	if why := hsm.Travels(tested, hsm.OnlyReceive); why != "" {
		t.Errorf("no key can come: %s", why)
	}
}

// A token that generates no key for unwrapping cannot verify a backup, but still exchanges keys.
func TestSelfTestSeparatesBackups(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	tested := selfTest(t, openDevice(t, exampleDevice("refuses C_GenerateKey/4 107=1\n")))

	if ec := lineOf(t, tested, "EC P-256"); !ec.OK || ec.BackupNote == "" || !strings.Contains(ec.Why(), "not backed up") {
		t.Errorf("%+v", ec)
	}
}

func TestSelfTestSeparatesDirections(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	tested := selfTest(t, openDevice(t, exampleDevice("keeps-private 69\nrefuses C_UnwrapKey/3 0=3\n")))

	for way, call := range map[string]string{hsm.OnlySend: "from C_WrapKey", hsm.OnlyReceive: "from C_UnwrapKey"} {
		if why := hsm.Travels(tested, way); !strings.Contains(why, call) {
			t.Errorf("%s: %s", way, why)
		}
		if why := lineOf(t, tested, "EC P-256").Why(); !strings.Contains(why, call) {
			t.Errorf("the line lacks the cause for %s: %s", way, why)
		}
	}
}

// The certificates of a token that stores none are listed, renamed and destroyed with their keys, and move there once it stores them.
func TestCertificatesInFiles(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	dir := t.TempDir()
	d := exampleDevice("no-certificates\n")
	cfg, info := d.Start(t, dir, "payroll")
	m := hsmtest.Start(t, cfg)
	tok := m.Token(info.Serial)

	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	check(tok.Login(t.Context(), []byte(d.Code), false))
	for id := range byte(2) {
		k := generate(t, tok, kinds[0], id+1)
		check(tok.StoreCertificates(t.Context(), []hsm.Certificate{certificate(t, tok, k)}))
	}

	check(m.Restart(t.Context()))
	o := objects(t, tok)
	if len(o.Certificates) != 2 || !o.Certificates[0].Kept || o.Loose != 0 {
		t.Fatalf("after a restart: %+v", o)
	}
	if changed, err := tok.DestroyKeys(t.Context(), o.Keys[:1]); err != nil || changed[0].Removed != 3 {
		t.Fatalf("destroying a key with its public key and certificate: %+v, %v", changed, err)
	}

	o = objects(t, tok)
	renamed := o.Certificates[0]
	renamed.Label = "renamed"
	adaptation := hsm.Adaptation{Key: o.Keys[0], Beside: [][]byte{renamed.DER}, Like: hsm.Incoming{Key: o.Keys[0], Certificates: []hsm.Certificate{renamed}}}
	if changed, err := tok.Adapt(t.Context(), []hsm.Adaptation{adaptation}); err != nil || changed[0].Err != nil {
		t.Fatalf("renaming: %+v, %v", changed, err)
	}

	check(os.WriteFile(filepath.Join(dir, "limits"), []byte(d.Without("no-certificates").Limits), 0o600))
	check(m.Restart(t.Context()))
	if a := lineOf(t, selfTest(t, tok), hsm.HoldCertificates); !a.OK {
		t.Errorf("after the limit was lifted: %+v", a)
	}
	o = objects(t, tok)
	if len(o.Certificates) != 1 || o.Certificates[0].Kept || o.Certificates[0].Label != "renamed" {
		t.Errorf("after the move: %+v", o.Certificates)
	}
	if left, err := os.ReadDir(cfg.Lock + ".certificates"); err != nil || len(left) > 0 {
		t.Errorf("files are left: %v, %v", left, err)
	}
}
