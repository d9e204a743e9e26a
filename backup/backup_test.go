package backup

import (
	"bytes"
	"compress/gzip"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/identity"
)

var update = flag.Bool("update", false, "write testdata/backup.tar again")

const testCode = "0123-4567-89AB-CDEF-GHJK-MNPQ-RSTV-WXYZ"

func result[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A source is a node that creates backups.
type source struct {
	owner, identity []byte
	key             *ecdsa.PrivateKey
	vouch           []byte
}

func newSource(t testing.TB, node string, code *Code) source {
	t.Helper()
	now := time.Now().Add(-time.Hour)
	pok := result(ecdsa.GenerateKey(elliptic.P521(), rand.Reader))(t)
	s := source{key: result(ecdsa.GenerateKey(elliptic.P521(), rand.Reader))(t)}
	s.owner = result(identity.OwnerCertificate("pki", pok, now))(t)
	request := result(identity.Request(node, "100", s.key))(t)
	s.identity = result(identity.Certificate(result(identity.ParseRequest(request))(t), result(x509.ParseCertificate(s.owner))(t), pok, now))(t)
	s.vouch = result(code.Vouch("cluster-1", s.owner))(t)
	return s
}

func compressed(text string) string {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	io.WriteString(z, text)
	z.Close()
	return b.String()
}

// backup creates one with these contents of state and node.
func (s source) backup(t testing.TB, public []byte, state, node string) []byte {
	t.Helper()
	w := result(NewWriter(result(os.CreateTemp(t.TempDir(), ""))(t), public))(t)
	for _, p := range []struct{ name, text string }{{"state", state}, {"node", node}} {
		must(t, w.Add(Part{Name: p.name, Kind: p.name}, func(to io.Writer) error {
			_, err := io.WriteString(to, p.text)
			return err
		}))
	}

	var b bytes.Buffer
	_, err := w.Finish(&b, Manifest{
		Cluster: Cluster{ID: "cluster-1", Name: "pki"}, Node: "node1", Created: time.Now(), Program: "test", Protocol: 3, Index: 7,
		Owner: s.owner, Identity: s.identity, Vouch: s.vouch, Level: LevelNone, LeftOut: []LeftOut{{"payments", 3, "the backup is without keys"}},
	}, s.key)
	must(t, err)
	return b.Bytes()
}

func read(b []byte) (*File, error) { return Read(bytes.NewReader(b), int64(len(b))) }

func content(t testing.TB, f *File, kind string, c *Code) []byte {
	t.Helper()
	return result(io.ReadAll(result(f.Open(result(f.Manifest.Part(kind))(t), c))(t)))(t)
}

func TestRoundTrip(t *testing.T) {
	code := NewCode()
	s := newSource(t, "node1", code)
	public := result(code.Public())(t)
	for _, size := range []int{0, 1, chunkSize - 1, chunkSize, chunkSize + 1, 2*chunkSize + 5} {
		big := strings.Repeat("x", size)
		f := result(read(s.backup(t, public, big, "codes")))(t)
		if got := content(t, f, KindState, code); string(got) != big {
			t.Errorf("%d bytes came back as %d", size, len(got))
		}
		if got := content(t, f, KindNode, code); string(got) != "codes" {
			t.Errorf("the part of the node is %q", got)
		}
	}
}

func TestCodeAsTyped(t *testing.T) {
	code := result(ParseCode([]byte(testCode)))(t)
	for _, typed := range []string{"0123 4567 89ab cdef ghjk mnpq rstv wxyz\n", "ol23456789abcdefghjkmnpqrstvwxyz", "OI23-4567-89AB-CDEF-GHJK-MNPQ-RSTV-WXYZ"} {
		if c, err := ParseCode([]byte(typed)); err != nil || *c != *code {
			t.Errorf("%q: %v", typed, err)
		}
	}

	for typed, says := range map[string]string{
		"":                         "and 0 characters",
		testCode + "1":             "and 33 characters",
		testCode[:len(testCode)-1]: "and 31 characters",
		"0123-45U7" + testCode[9:]: "in group 2",
	} {
		if _, err := ParseCode([]byte(typed)); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q: %v", typed, err)
		}
	}

	fresh := NewCode()
	if again := result(ParseCode(fresh.Text()))(t); *again != *fresh || *fresh == *NewCode() {
		t.Error("a new code is not read as it is written, or is not random")
	}
	if shown := fmt.Sprintf("%v %+v %#v %s", fresh, fresh, fresh, fresh); strings.Contains(shown, string(fresh.symbols[:4])) {
		t.Errorf("a code can be printed by mistake: %s", shown)
	}
}

// A backup that was cut off anywhere is refused, and says so where a file was not copied completely.
func TestCutOff(t *testing.T) {
	code := NewCode()
	b := newSource(t, "node1", code).backup(t, result(code.Public())(t), "state", "codes")
	for n := 0; n < len(b); n += 401 {
		if _, err := read(b[:n]); err == nil || (n > 0 && !errors.Is(err, ErrCutOff)) {
			t.Fatalf("%d of %d bytes: %v", n, len(b), err)
		}
	}

	if _, err := read([]byte("a short file of another kind\n")); !errors.Is(err, errNoTar) {
		t.Errorf("a short file that is no backup: %v", err)
	}

	for _, n := range []int{1, len(b) - 1, len(b) - block, len(b) - 2*block} {
		if _, err := read(b[:n]); !errors.Is(err, ErrCutOff) {
			t.Fatalf("%d of %d bytes: %v", n, len(b), err)
		}
	}
}

// Any changed bit is noticed without the recovery code.
func TestDamaged(t *testing.T) {
	code := NewCode()
	b := newSource(t, "node1", code).backup(t, result(code.Public())(t), "state", "codes")
	for n := 0; n < len(b); n += 97 {
		changed := slices.Clone(b)
		changed[n] ^= 1
		if _, err := read(changed); err == nil {
			t.Fatalf("a changed bit in byte %d of %d is not noticed", n, len(b))
		}
	}
}

// replaced has another part in the place of one of equal size.
func replaced(t *testing.T, b, part, other []byte) []byte {
	t.Helper()
	if len(part) != len(other) || !bytes.Contains(b, part) {
		t.Fatal("nothing to replace")
	}
	return bytes.Replace(b, part, other, 1)
}

func TestForeign(t *testing.T) {
	code := NewCode()
	other := NewCode()
	public := result(code.Public())(t)
	s := newSource(t, "node1", code)
	one := s.backup(t, public, "state", "codes")
	two := s.backup(t, public, "STATE", "CODES")
	raw := func(b []byte, kind string) []byte {
		f := result(read(b))(t)
		return result(io.ReadAll(f.Raw(result(f.Manifest.Part(kind))(t))))(t)
	}

	if _, err := read(replaced(t, one, raw(one, KindState), raw(two, KindState))); err == nil {
		t.Error("the state of another backup is accepted")
	}
	if _, err := read(replaced(t, one, raw(one, KindState), raw(one, KindNode))); err == nil {
		t.Error("one part is accepted twice")
	}

	if _, err := result(read(one))(t).Open(result(result(read(one))(t).Manifest.Part(KindState))(t), other); !errors.Is(err, ErrCode) {
		t.Errorf("another recovery code: %v", err)
	}

	// Somebody with the public key, which every node has, and an owner of their own.
	planted := newSource(t, "node1", other)
	f := result(read(planted.backup(t, public, "state", "codes")))(t)
	if err := f.Believe(code); !errors.Is(err, ErrOwner) {
		t.Errorf("a planted backup: %v", err)
	}

	// The confirmation of the real owner does not help them.
	planted.vouch = s.vouch
	f = result(read(planted.backup(t, public, "state", "codes")))(t)
	if err := f.Believe(code); !errors.Is(err, ErrOwner) {
		t.Errorf("a planted backup with the right confirmation: %v", err)
	}

	// Nor does the real owner's certificate, without a key that it has certified.
	planted.owner = s.owner
	if _, err := read(planted.backup(t, public, "state", "codes")); err == nil {
		t.Error("an identity of another owner is accepted")
	}

	named := newSource(t, "node2", code)
	if _, err := read(named.backup(t, public, "state", "codes")); err == nil {
		t.Error("node2 can create a backup in the name of node1")
	}

	for name, file := range map[string]string{
		"it is not a tar": strings.Repeat("no backup ", 200),
		"is empty":        "",
		"after its end":   compressed(strings.Repeat(string(one), 2)),
	} {
		if _, err := read([]byte(file)); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// start is where the only part of a kind begins in a backup.
func start(t testing.TB, b []byte, kind string) int {
	f := result(read(b))(t)
	return bytes.Index(b, result(io.ReadAll(f.Raw(result(f.Manifest.Part(kind))(t))))(t))
}

// A part that changes between Read and Open is refused at its end.
func TestChangedMeanwhile(t *testing.T) {
	code := NewCode()
	b := newSource(t, "node1", code).backup(t, result(code.Public())(t), "state", "codes")
	f := result(read(b))(t)
	p := result(f.Manifest.Part(KindState))(t)
	b[start(t, b, p.Name)+int(p.Size)-1] ^= 1
	if in, err := f.Open(p, code); err == nil {
		if _, err = io.ReadAll(in); err == nil {
			t.Error("a part that changed is read")
		}
	}
}

// TestVectors compares with FORMAT.md, and opens a backup that an earlier version wrote.
func TestVectors(t *testing.T) {
	text := string(result(os.ReadFile("FORMAT.md"))(t))
	code := result(ParseCode([]byte(testCode)))(t)
	public := result(code.Public())(t)
	for what, value := range map[string][]byte{
		"seed for ML-KEM-1024": result(code.Derive("ML-KEM-1024", 64))(t), "scalar for P-384": result(code.Derive("P-384", 48))(t),
		"scalar for P-521 (66 bytes, the first is zero)": result(code.Share())(t),
		"public key (1665 bytes)":                        public, "key for `vouch`": result(code.Derive("vouch", 32))(t),
	} {
		if line := fmt.Sprintf("| %s | `%s` |", what, Digest(value)); !strings.Contains(text, line) {
			t.Errorf("FORMAT.md lacks the line\n%s", line)
		}
	}

	path := filepath.Join("testdata", "backup.tar")
	if *update {
		must(t, os.WriteFile(path, newSource(t, "node1", code).backup(t, public, compressed("state of the cluster\n"), "{}\n"), 0o644))
	}

	f := result(read(result(os.ReadFile(path))(t)))(t)
	state := result(io.ReadAll(result(gzip.NewReader(bytes.NewReader(content(t, f, KindState, code))))(t)))(t)
	if node := content(t, f, KindNode, code); string(state) != "state of the cluster\n" || string(node) != "{}\n" {
		t.Errorf("the parts are %q and %q", state, node)
	}
}

// TestPublicTools runs the commands of FORMAT.md.
func TestPublicTools(t *testing.T) {
	for _, tool := range []string{"sh", "tar", "sha256sum", "jose", "jq", "openssl"} {
		if _, err := exec.LookPath(tool); err != nil && os.Getenv("CI") == "true" {
			t.Fatal(err)
		} else if err != nil {
			t.Skip(err)
		}
	}

	var script strings.Builder
	for _, m := range regexp.MustCompile("(?s)\n```sh [a-z]+\n(.*?)\n```").FindAllStringSubmatch(string(result(os.ReadFile("FORMAT.md"))(t)), -1) {
		script.WriteString(m[1] + "\n")
	}

	code := NewCode()
	s := newSource(t, "node1", code)
	b := s.backup(t, result(code.Public())(t), "state", "codes")
	run := func(b []byte) (string, error) {
		cmd := exec.Command("sh", "-ec", script.String())
		cmd.Dir = t.TempDir()
		must(t, os.WriteFile(filepath.Join(cmd.Dir, "a.tar"), b, 0o600))
		cmd.Env = append(os.Environ(), "F=a.tar", "LC_ALL=C")
		out, err := cmd.CombinedOutput()
		return string(out), err
	}

	want := identity.Fingerprint(result(x509.ParseCertificate(s.owner))(t))
	if out, err := run(b); err != nil || !strings.Contains(out, want) {
		t.Errorf("%v\n%s", err, out)
	}

	changed := slices.Clone(b)
	changed[start(t, b, KindState)] ^= 1
	if out, err := run(changed); err == nil {
		t.Errorf("a damaged part passes\n%s", out)
	}
	if out, err := run(bytes.Replace(b, []byte(`"index": 7`), []byte(`"index": 8`), 1)); err == nil {
		t.Errorf("a changed manifest passes\n%s", out)
	}
}
