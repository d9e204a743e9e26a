package backup

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/internal/testenv"
)

// shell runs a script in a folder with the test vector as backup.tar and, unpacked, in x. It returns the file that the script has
// written to out.
func shell(t *testing.T, script string) []byte {
	t.Helper()
	testenv.Extended(t)
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "backup.tar"), vector(t), 0o600))
	cmd := exec.Command("sh", "-ec", "SEVEN=$(command -v 7zz || echo 7z); mkdir x; tar -xf backup.tar -C x; chmod u+w x/*\n"+script)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() == 127 && os.Getenv("CI") != "true" {
		t.Skipf("a tool is not installed: %s", out)
	} else if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return result(os.ReadFile(filepath.Join(dir, "out")))(t)
}

func vector(t testing.TB) []byte { return result(os.ReadFile("testdata/backup.tar"))(t) }

// opens wants b to give the contents of the test vector.
func opens(t *testing.T, b []byte) {
	t.Helper()
	f := result(read(b))(t)
	original := result(read(vector(t)))(t)
	code := result(ParseCode([]byte(testCode)))(t)
	for _, kind := range []string{KindNode, KindState, KindNode} { // back and forth
		if !bytes.Equal(content(t, f, kind, code), content(t, original, kind, code)) {
			t.Errorf("the part %s differs", kind)
		}
	}
	if m, err := Peek(bytes.NewReader(b), int64(len(b))); err != nil || m.ID != original.Manifest.ID {
		t.Errorf("Peek gives %q, %v", m.ID, err)
	}
}

// asMacOS stands in for macOS, which adds an AppleDouble file for each file.
const asMacOS = `for f in x/*; do printf '\0\5\26\7' > "x/._${f#x/}"; done; : > x/.DS_Store; printf '\0\5\26\7' > ._x; `

// TestPackedAgain packs and compresses a backup with real tools.
func TestPackedAgain(t *testing.T) {
	const pad = "; head -c 200000 /dev/zero >> out"
	for name, script := range map[string]string{
		"GNU tar":             "tar -cf out -C x .",
		"in a folder":         "tar -cf out x",
		"in reverse order":    "cd x; tar --format=ustar -cf ../out $(ls -r)",
		"v7":                  "tar --format=v7 -cf out x",
		"PAX":                 "tar --format=pax --pax-option=comment=global -cf out x",
		"a long path":         `d=$(printf 'Sicherung-für-die-CA-%.0s' 1 2 3 4 5 6 7); mkdir "$d"; mv x "$d"; tar -cf out "$d"`,
		"an absolute path":    `tar -cPf out "$PWD/x"`,
		"with other files":    "cp backup.tar x; echo note > x/notes.txt; ln -s state x/link; echo {} > manifest.json; tar -cf out manifest.json x",
		"bsdtar":              "bsdtar -cf out x",
		"macOS":               asMacOS + "bsdtar --format=pax -cf out ._x x",
		"Python":              "python3 -m tarfile -c out.tar x; mv out.tar out",
		"7-Zip":               "$SEVEN a -ttar out.tar x; mv out.tar out",
		"padded":              "dd if=backup.tar of=out bs=1M conv=sync",
		"with a newline":      `cp backup.tar out; printf '\r\n' >> out`,
		"gzip":                "gzip < backup.tar > out",
		"gzip twice":          "gzip < backup.tar | gzip > out",
		"gzip in two streams": "head -c 5000 backup.tar | gzip > out; tail -c +5001 backup.tar | gzip >> out",
		"gzip, padded":        "bsdtar -czf out x" + pad,
		"bzip2":               "tar -cjf out x",
		"bzip2, padded":       "bzip2 < backup.tar > out" + pad,
		"zstd":                "zstd -19 < backup.tar > out",
		"zstd, padded":        `zstd -q backup.tar -o out; printf '\0' >> out`,
		"pzstd":               "pzstd < backup.tar > out",
		"tar of the tar":      "sha256sum backup.tar > backup.tar.sha256; tar -czf out backup.tar backup.tar.sha256",
		"zip of the tar":      "mkdir __MACOSX; echo x > __MACOSX/._backup.tar; zip -r out.zip backup.tar __MACOSX; mv out.zip out",
		"zip of the files":    asMacOS + "zip -r out.zip x; mv out.zip out",
		"zip, padded":         "zip -0r out.zip x; mv out.zip out" + pad,
		"zip as a stream":     "bsdtar --format=zip -cf - x | cat > out",
		"zip of a tar.gz":     "tar -czf x.tgz x; python3 -m zipfile -c out x.tgz",
		"zip with bzip2":      "$SEVEN a -tzip -mm=bzip2 out.zip x; mv out.zip out",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			opens(t, shell(t, script))
		})
	}

	t.Run("backslashes", func(t *testing.T) { // stands in for Compress-Archive of PowerShell 5
		var b bytes.Buffer
		z := zip.NewWriter(&b)
		for name, m := range result(read(vector(t)))(t).members {
			result(io.Copy(result(z.Create(`backup\`+name))(t), m.open()))(t)
		}
		must(t, z.Close())
		opens(t, b.Bytes())
	})
}

// TestPackedWrongly: packing again hides no change, and what cannot be read is named with a way out.
func TestPackedWrongly(t *testing.T) {
	const change = "printf X | dd bs=1 seek=40 conv=notrunc of=x/"
	for _, c := range []struct{ script, says string }{
		{change + "state; tar -czf out x", "state in the backup is damaged"},
		{change + "README.txt; zip -r out.zip x; mv out.zip out", "README.txt in the backup is damaged"},
		{change + "SHA256SUMS; tar -cf out x", "SHA256SUMS in the backup is damaged"},
		{`sed -i 's/"index": 7/"index": 8/' x/manifest.json; tar -cf out x`, "signature"},
		{"echo >> x/node; tar -cf out x", "node in the backup is damaged"},
		{"mv x/node .; ln -s ../node x/node; tar -cf out x node", "node in the backup is damaged"},
		{"mv x/node .; tar -cf out x node", "node is missing"},
		{"rm x/manifest.jws; tar -cf out x", "manifest.jws is missing"},
		{"rm x/manifest.json; tar -cf out x", "manifest.json is missing"},
		{"cp backup.tar out; tar -rf out -C x ./state", `two files named "state"`},
		{"tar -cf out x x/state", `two files named "x/state"`},
		{`python3 -W ignore -m zipfile -c out x x`, "two files named"},
		{"cat backup.tar backup.tar > out", "after its end, but the signed contents are intact"},
		{"head -c -700 backup.tar > out", "not copied completely, but the signed contents are intact"},
		{"cp -r x y; tar -cf out x y", "several backups"},
		{"cp backup.tar other.tar; tar -cf out backup.tar other.tar", "2 other archives"},
		{"echo text > a; tar -cf out a", "not a backup of Keyferry"},
		{"gzip < backup.tar | head -c 3000 > out", "not copied completely"},
		{"bzip2 < backup.tar | head -c 3000 > out", "not copied completely"},
		{"zstd < backup.tar | head -c 3000 > out", "not copied completely"},
		{"zip -r - x | head -c 3000 > out", "not copied completely"},
		{"xz < backup.tar > out", "xz -dc FILE > backup.tar"},
		{"$SEVEN a out.7z x; mv out.7z out", "7z x FILE"},
		{"$SEVEN a -tzip -mm=lzma out.zip x; mv out.zip out", "7z x FILE"},
		{"zip -P secret out.zip backup.tar; mv out.zip out", "has a password"},
		{"gzip < backup.tar | gzip | gzip | gzip | gzip > out", "too many times"},
		{"(cat backup.tar; head -c 40M /dev/zero) | zstd > out", "grows far more"},
		{"truncate -s 40M x/state; zip -1r out.zip x; mv out.zip out", "grows far more"},
	} {
		t.Run(c.says, func(t *testing.T) {
			t.Parallel()
			if _, err := read(shell(t, c.script)); err == nil || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%s: %v", c.script, err)
			}
		})
	}

	folder := result(os.Open(t.TempDir()))(t)
	defer folder.Close()
	if _, err := Read(folder, 4096); err == nil || !strings.Contains(err.Error(), "tar -cf") {
		t.Errorf("a folder: %v", err)
	}
}

// TestUnpackingIsBounded: neither many files nor going back and forth in a stream costs without limit.
func TestUnpackingIsBounded(t *testing.T) {
	var tarred, zipped bytes.Buffer
	w := tar.NewWriter(&tarred)
	z := zip.NewWriter(&zipped)
	for i := range maxMembers + 1 {
		must(t, w.WriteHeader(&tar.Header{Name: fmt.Sprint(i)}))
	}

	for i := range maxIndex/60000 + 1 {
		result(z.CreateRaw(&zip.FileHeader{Name: fmt.Sprint(i), Comment: strings.Repeat("x", 60000)}))(t)
	}

	must(t, errors.Join(w.Close(), z.Close()))
	for _, b := range [][]byte{tarred.Bytes(), zipped.Bytes()} {
		if _, err := read(b); !errors.Is(err, errTooManyMembers) {
			t.Errorf("%.2q: %v", b, err)
		}
	}

	b := compressed(string(vector(t)))
	u := &unpacker{maxSize: 1 << 20, budget: 2 * int64(len(vector(t)))}
	in := result(u.decompress(compressionOf([]byte(b)), io.NewSectionReader(strings.NewReader(b), 0, int64(len(b)))))(t)
	last := make([]byte, 1)
	result(in.ReadAt(last, in.Size()-1))(t)
	if _, err := in.ReadAt(last, 0); !errors.Is(err, errBudget) {
		t.Errorf("a third pass: %v", err)
	}
}

// FuzzRead: whatever is accepted has the signed manifest and the parts of the test vector.
func FuzzRead(f *testing.F) {
	b := vector(f)
	var zipped bytes.Buffer
	z := zip.NewWriter(&zipped)
	result(result(z.Create("backup.tar"))(f).Write(b))(f)
	must(f, z.Close())
	for _, seed := range [][]byte{b, []byte(compressed(string(b))), zipped.Bytes()} {
		f.Add(seed)
	}

	want := result(read(b))(f).Manifest
	f.Fuzz(func(t *testing.T, b []byte) {
		file, err := read(b)
		if err != nil {
			return
		}
		if !slices.Equal(file.Manifest.Parts, want.Parts) {
			t.Fatalf("accepted with the parts %v", file.Manifest.Parts)
		}
		for _, p := range want.Parts {
			if Digest(result(io.ReadAll(file.Raw(p)))(t)) != p.SHA256 {
				t.Errorf("the part %s differs", p.Name)
			}
		}
	})
}
