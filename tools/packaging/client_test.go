package main

import (
	"debug/buildinfo"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestClientContents(t *testing.T) {
	t.Parallel()
	b := packageOf(t, client)
	node := thePackage(t)
	if got, want := run(t, "/", b.root.path(client.program()), "--version"), "keyferry-client version "+run(t, ".", "packaging/version"); got != want {
		t.Errorf("%q, want %q", got, want)
	}
	run(t, filepath.Dir(b.deb), "sha256sum", "--check", b.deb+".sha256")
	if got := run(t, ".", "dpkg-deb", "--field", b.deb, "Depends"); !regexp.MustCompile(`^libc6 \(>= 2\.\d+\), adduser$`).MatchString(got) {
		t.Errorf("it depends on %s", got)
	}
	contains(t, run(t, ".", "dpkg-deb", "--contents", b.deb), "man1/keyferry-client-enroll.1.gz", "completions/keyferry-client", module)
	contains(t, read(t, b.root.path("usr/share/p11-kit/modules/keyferry.module")), "\nmodule: /"+module+"\n")
	contains(t, read(t, b.root.path("DEBIAN/conffiles")), "/etc/default/keyferry-client")

	must(t, fs.WalkDir(os.DirFS(string(b.root)), ".", func(path string, d fs.DirEntry, err error) error {
		if _, missing := os.Lstat(node.root.path(path)); err == nil && missing == nil && !d.IsDir() && !strings.HasPrefix(path, "DEBIAN/") {
			t.Errorf("both packages have %s", path)
		}
		return err
	}))

	info, err := buildinfo.ReadFile(b.root.path(client.program()))
	must(t, err)
	for _, m := range info.Deps {
		contains(t, read(t, b.root.path(client.docs()+"/copyright")), m.Path+"@"+m.Version)
	}
	imports := run(t, ".", "go", "list", "-deps", "./cmd/keyferry-client")
	if found := regexp.MustCompile(`(?m)/keyferry/(node|cluster|hsm)(/.*)?$`).FindString(imports); found != "" {
		t.Errorf("the client contains %s", found)
	}
}

func TestClientUnits(t *testing.T) {
	t.Parallel()
	b := packageOf(t, client)
	dir := tree(t.TempDir())
	var hardening []string
	for file, unit := range map[string]string{"keyferry-client": "keyferry-client", "keyferry-client@": "keyferry-client@1"} {
		for _, kind := range []string{".service", ".socket"} {
			text := read(t, b.root.path("usr/lib/systemd/system/"+file+kind))
			must(t, dir.write(unit+kind, []byte(strings.ReplaceAll(text, "=/"+client.program(), "="+b.root.path(client.program())))))
		}
		service := dir.path(unit + ".service")
		if out := analyze(t, "verify", "--man=no", "--recursive-errors=no", service, dir.path(unit+".socket")); strings.Contains(out, unit+".s") {
			t.Error(out)
		}
		analyze(t, "security", "--offline=true", "--threshold=20", service)
		hardening = append(hardening, regexp.MustCompile(`(?s)StateDirectoryMode=.*\[Install]`).FindString(read(t, service)))
	}

	if hardening[0] == "" || hardening[0] != hardening[1] {
		t.Errorf("the agents of slot 0 and of further slots differ:\n%s\n%s", hardening[0], hardening[1])
	}
}

// TestClientDpkg is TestDpkg for the client, beside the package of a node.
func TestClientDpkg(t *testing.T) {
	onlyThorough(t)
	args := []string{
		"unshare", "--mount", "--net", "sh", "tools/packaging/testdata/dpkg-client.sh", t.TempDir(), packageOf(t, client).deb, thePackage(t).deb,
	}
	if os.Getuid() != 0 {
		args = append([]string{"sudo"}, args...)
	}
	contains(t, run(t, ".", args[0], args[1:]...), `run "keyferry-client enroll"`, "Revoke it in Keyferry's WebConf")
}
