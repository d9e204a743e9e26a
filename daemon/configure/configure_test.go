package configure

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/hsms/libraries"
)

func TestMain(m *testing.M) { hsmtest.Main(m) }

// A testNode has a configuration file without a module, and two libraries that are never loaded.
type testNode struct {
	*testing.T
	dir, path, data, one, two, blank string
}

func newNode(t *testing.T) *testNode {
	dir := t.TempDir()
	n := &testNode{T: t, dir: dir, path: dir + "/keyferry.toml", data: dir + "/data", one: dir + "/libone.so", two: dir + "/libtwo.so"}
	n.blank = fmt.Sprintf("# ours\ndata_dir = %q\n", n.data)
	n.must(os.Mkdir(n.data, 0o700))
	n.write(n.path, n.blank)
	n.write(n.one, "\x7fELF")
	n.write(n.two, "\x7fELF")
	return n
}

func (n *testNode) must(err error) {
	n.Helper()
	if err != nil {
		n.Fatal(err)
	}
}

func (n *testNode) write(path, text string) {
	n.Helper()
	n.must(os.WriteFile(path, []byte(text), 0o644))
}

// apply requires that the file has these modules afterwards.
func (n *testNode) apply(c Choice, modules string) Result {
	n.Helper()
	r, err := Apply(n.Context(), n.path, c)
	n.must(err)
	file, err := config.Read(n.path)
	n.must(err)
	var names []string
	for _, m := range file.Modules {
		names = append(names, m.Name)
	}
	if got := strings.Join(names, " "); got != modules {
		n.Errorf("%+v: the modules are %s, want %s", c, got, modules)
	}
	return r
}

func (n *testNode) refuses(c Choice, says string) {
	n.Helper()
	before, _ := os.ReadFile(n.path)
	if _, err := Apply(n.Context(), n.path, c); err == nil || !strings.Contains(err.Error(), says) {
		n.Errorf("%+v: %v, which does not say %q", c, err, says)
	}
	if after, _ := os.ReadFile(n.path); !bytes.Equal(before, after) {
		n.Errorf("%+v has changed the file:\n%s", c, after)
	}
}

func (n *testNode) stat(path string) syscall.Stat_t {
	n.Helper()
	var st syscall.Stat_t
	n.must(syscall.Stat(path, &st))
	return st
}

func TestNewNode(t *testing.T) {
	n := newNode(t)
	n.refuses(Choice{Module: n.dir + "/none.so"}, "does not exist")
	n.write(n.dir+"/notes.so", "some text")
	n.refuses(Choice{Module: n.dir + "/notes.so"}, "not a shared library")
	n.refuses(Choice{Module: n.dir}, "is not a file")
	n.refuses(Choice{Module: n.one, Name: "Node 1"}, "node name")
	n.refuses(Choice{Name: "node1"}, "no PKCS#11 module is chosen")
	n.must(os.Chmod(n.two, 0o666))
	n.refuses(Choice{Module: n.two}, "is writable for others")
	n.must(os.Chmod(n.two, 0o644))

	first := Choice{Module: n.one, Name: "node1", Host: "node1.example"}
	if r := n.apply(first, "one"); !r.Changed || r.Member || r.PeerAddress != "node1.example:7443" || len(r.Next) != 2 {
		t.Errorf("%+v", r)
	}

	was := n.stat(n.path)
	for _, again := range []Choice{first, {Module: "ONE"}, {Module: "libone.so", Add: true}} {
		if n.apply(again, "one").Changed || n.stat(n.path).Ino != was.Ino {
			t.Errorf("%+v writes the file again", again)
		}
	}

	if r := n.apply(Choice{Module: n.two, Name: "node2"}, "two"); r.Name != "node2" || !strings.Contains(strings.Join(r.Notes, ""), "two replaces one") {
		t.Errorf("%+v", r)
	}

	n.apply(Choice{Module: n.one, Add: true}, "two one")
	n.write(n.dir+"/libthree.so", "\x7fELF")
	n.refuses(Choice{Module: n.dir + "/libthree.so"}, "several modules")
	n.refuses(Choice{Module: "three"}, "choose one of two, one")
}

func TestMember(t *testing.T) {
	n := newNode(t)
	n.apply(Choice{Module: n.one, Name: "node1", Host: "node1.example"}, "one")
	n.write(n.data+"/owner.pem", "")
	n.must(os.Mkdir(n.data+"/cluster", 0o700))
	n.refuses(Choice{Name: "node2"}, "cannot be renamed") // with the data of a version that wrote no note
	n.refuses(Choice{Module: n.two}, "would lose access to its tokens")

	n.must(store.WriteMemberFile(n.data, store.MemberFile{
		Name:        "node1",
		PeerAddress: "node1.example:7443",
		WebURL:      "https://node1.example",
		Module:      "ours",
		Library:     n.one,
	}))
	n.write(n.path, n.blank) // purged and installed again
	n.refuses(Choice{Module: n.two}, "choose that first")
	n.refuses(Choice{Module: n.one, Name: "node2"}, "cannot be renamed")
	if r := n.apply(Choice{Module: n.one}, "ours"); !r.Member || r.Name != "node1" || r.WebConf != "https://node1.example" {
		t.Errorf("%+v", r)
	}
	if r := n.apply(Choice{Module: n.two, Add: true, Host: "new.example"}, "ours two"); !strings.Contains(strings.Join(r.Notes, ""), "new identity certificate") {
		t.Errorf("%+v", r)
	}
}

func TestFileKeepsOwnerModeAndLink(t *testing.T) {
	n := newNode(t)
	real := n.dir + "/real.toml"
	n.must(os.Rename(n.path, real))
	n.must(os.Symlink("real.toml", n.path))
	n.must(os.Chmod(real, 0o440))
	if os.Getuid() == 0 {
		n.must(os.Chown(real, 1234, 5678))
	}

	was := n.stat(real)
	n.apply(Choice{Module: n.one, Name: "node1", Host: "node1.example"}, "one")
	if now := n.stat(real); now.Ino == was.Ino || now.Mode != was.Mode || now.Uid != was.Uid || now.Gid != was.Gid {
		t.Errorf("before %+v, now %+v", was, now)
	}
	if left, _ := filepath.Glob(n.dir + "/.*"); left != nil {
		t.Errorf("left behind: %v", left)
	}
}

func TestFileKeepsACL(t *testing.T) {
	const name = "system.posix_acl_access"
	// User 1234 may read.
	acl, _ := hex.DecodeString("02000000" + "01000600ffffffff" + "02000400d2040000" + "04000000ffffffff" + "10000400ffffffff" + "20000000ffffffff")
	n := newNode(t)
	if err := syscall.Setxattr(n.path, name, acl, 0); err != nil {
		hsmtest.Missing(t, "a file system with access control lists ("+err.Error()+")")
	}
	n.apply(Choice{Module: n.one, Name: "node1", Host: "node1.example"}, "one")
	got := make([]byte, len(acl))
	if _, err := syscall.Getxattr(n.path, name, got); err != nil || !bytes.Equal(got, acl) {
		t.Errorf("%x, %v", got, err)
	}
}

func TestSoftHSM(t *testing.T) {
	library := hsmtest.SoftHSMLibrary(t)
	n := newNode(t)
	if os.Getuid() == 0 {
		n.must(os.Chown(n.data, testenv.Nobody, testenv.Nobody))
	}
	defer syscall.Umask(syscall.Umask(0o077))
	choice := Choice{Module: library, Name: "node1", Host: "node1.example"}
	n.apply(choice, "softhsm")
	conf := n.dir + "/softhsm2.conf"
	if tokens := n.stat(n.data + "-softhsm"); tokens.Uid != n.stat(n.data).Uid || tokens.Mode&0o777 != 0o700 || n.stat(conf).Mode&0o777 != 0o644 {
		t.Errorf("the daemon cannot use %+v or %+v", tokens, n.stat(conf))
	}

	const edited = "directories.tokendir = /srv/tokens\n"
	n.write(conf, edited)
	n.write(n.path, n.blank)
	n.apply(choice, "softhsm")
	if text, _ := os.ReadFile(conf); string(text) != edited {
		t.Errorf("SoftHSM's configuration was replaced with %s", text)
	}
}

func TestOffers(t *testing.T) {
	var installed []libraries.Library
	for _, path := range []string{
		"/a/libsofthsm2.so", "/b/libsofthsm2.so", "/a/libCryptoki2_64.so", "/a/libcknfast.so", "/a/libcloudhsm_pkcs11.so", "/a/opensc-pkcs11.so", "/a/pkcs11.so.1",
	} {
		installed = append(installed, libraries.Library{Path: path})
	}
	var got []string
	for _, o := range offers(config.File{Modules: []config.Module{{Name: "ours", Path: "/a/libcknfast.so"}}}, installed) {
		got = append(got, fmt.Sprint(o.Name, map[bool]string{true: "*"}[o.Chosen]))
	}
	if want := "ours* softhsm softhsm-2 luna cloudhsm opensc hsm"; strings.Join(got, " ") != want {
		t.Errorf("%v, want %s", got, want)
	}
}

func TestHostWithoutPasskeysIsNoted(t *testing.T) {
	for host, want := range map[string]string{"localhost": "--passkey-domain localhost", "10.0.0.1": "need a host name", "node1.pki.example": ""} {
		n := newNode(t)
		notes := strings.Join(n.apply(Choice{Module: n.one, Name: "node1", Host: host}, "one").Notes, " ")
		if !strings.Contains(notes, want) || (want == "") != (notes == "") {
			t.Errorf("%s: the notes are %q, want %q", host, notes, want)
		}
	}
}
