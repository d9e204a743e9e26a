package main

import (
	"debug/buildinfo"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
)

func TestContents(t *testing.T) {
	t.Parallel()
	b := thePackage(t)
	version := run(t, ".", "packaging/version")
	if got := run(t, "/", b.root.path(program), "--version"); got != "keyferry version "+version {
		t.Errorf("%q, want the version %s", got, version)
	}
	debian, err := debianVersion(version)
	must(t, err)
	if want := "keyferry_" + debian + "_" + run(t, ".", "dpkg", "--print-architecture") + ".deb"; filepath.Base(b.deb) != want {
		t.Errorf("%s, want %s", b.deb, want)
	}
	run(t, filepath.Dir(b.deb), "sha256sum", "--check", b.deb+".sha256")
	contains(t, run(t, ".", "dpkg-deb", "--field", b.deb), "Version: "+debian+"\n", "Depends: libc6 (>= 2.")

	files := run(t, ".", "dpkg-deb", "--contents", b.deb) + "\n"
	for _, want := range []string{
		`-rwxr-xr-x root/root .* \./usr/bin/keyferry`,
		`-rwxr-xr-x root/root .* \./usr/bin/keyferry-hsm-worker`,
		`-rw-r--r-- root/root .* \./usr/lib/keyferry/keyferry-node-pkcs11.so`, `systemd/system/keyferry-agent.service`,
		`-rw-r----- root/keyferry .* \./etc/keyferry/keyferry.toml`,
		`drwxr-xr-x root/root .* \./etc/keyferry/restart.d/`,
		`systemd/system/keyferry.service`, `man1/keyferry.1.gz`, `man1/keyferry-slots-create.1.gz`,
		`completions/keyferry`, `_keyferry`, `keyferry.fish`, `keyferry/guides/install.md`, `keyferry/prometheus-alerts.yaml`,
		`keyferry/grafana-dashboard.json`,
	} {
		if !regexp.MustCompile(want + "\n").MatchString(files) {
			t.Errorf("no file matches %s", want)
		}
	}

	if strings.Contains(files, "./var/") || strings.Contains(files, "./run/") {
		t.Error("dpkg would manage a directory with data")
	}
	if got := read(t, b.root.path("DEBIAN/conffiles")); strings.TrimSpace(got) != "/etc/keyferry/keyferry.toml" {
		t.Errorf("conffiles: %q", got)
	}
}

// TestArchive packs the files of the Debian package as a release does.
func TestArchive(t *testing.T) {
	t.Parallel()
	dir := tree(t.TempDir())
	run(t, ".", "cp", "-a", string(thePackage(t).root), dir.path("root"))
	name, content, err := release{product: server, version: "v1.2.3", target: target{"amd64", glibc}, root: tree(dir.path("root"))}.tar()
	must(t, err)
	must(t, dir.write(name, content))
	files := run(t, string(dir), "tar", "-tvf", name)
	for _, name := range []string{"keyferry", "keyferry-hsm-worker"} {
		if !regexp.MustCompile(`-rwxr-xr-x root/root .* keyferry_1.2.3_linux_amd64/` + name + "\n").MatchString(files) {
			t.Errorf("the archive has no program %s", name)
		}
	}
	contains(t, files, "_amd64/keyferry-node-pkcs11.so\n", "_amd64/systemd/keyferry-agent.service\n")
}

func TestCopyright(t *testing.T) {
	t.Parallel()
	b := thePackage(t)
	info, err := buildinfo.ReadFile(b.root.path(program))
	must(t, err)
	worker, err := buildinfo.ReadFile(b.root.path(workerProgram))
	must(t, err)

	copyright := read(t, b.root.path(docDir+"/copyright"))
	for _, m := range append(info.Deps, worker.Deps...) {
		contains(t, copyright, m.Path+"@"+m.Version)
		if strings.Contains(m.Path, "md2man") || strings.Contains(m.Path, "goreleaser") {
			t.Errorf("the program contains the build tool %s", m.Path)
		}
	}
	contains(t, copyright, "Mozilla Public License", "SIL OPEN FONT LICENSE", "Peculiar Ventures", "The Go Authors")
}

func TestLinksOfTheManual(t *testing.T) {
	t.Parallel()
	b := thePackage(t)
	link := regexp.MustCompile(`\]\(([^):#]+)[)#]`)
	seen := 0
	must(t, filepath.WalkDir(b.root.path(docDir), func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".md" {
			return err
		}
		for _, m := range link.FindAllStringSubmatch(read(t, path), -1) {
			seen++
			if _, err := os.Stat(filepath.Join(filepath.Dir(path), m[1])); err != nil {
				t.Errorf("%s links to %s, which is not in the package", filepath.Base(path), m[1])
			}
		}
		return nil
	}))

	if seen < 100 {
		t.Errorf("only %d links were found", seen)
	}

	// The scripts, the unit and the configuration file name documents by their paths.
	for _, path := range strings.Fields(run(t, ".", "grep", "-rhoE", "/"+docDir+`/[a-z/-]+\.[a-z]+|\$guides/[a-z-]+\.md`,
		"packaging/debian", "packaging/root", "packaging/keyferry.service", "packaging/keyferry.toml")) {
		if _, err := os.Stat(b.root.path(strings.Replace(path, "$guides", docDir+"/guides", 1))); err != nil {
			t.Errorf("%s is named, but is not in the package", path)
		}
	}
}

func TestLintian(t *testing.T) {
	t.Parallel()
	args := []string{"--no-cfg", "--allow-root", "--fail-on=error,warning"}
	if !thorough() { // these two take two thirds of the time
		args = append(args, "--dont-check-part=documentation/manual,binaries/spelling")
	}
	run(t, ".", "lintian", append(args, thePackage(t).deb, packageOf(t, client).deb)...)
}

func TestShellcheck(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	scripts := strings.Fields(run(t, ".", "grep", "-rlE", `^#!/(bin/|usr/bin/env )(ba)?sh$`, "packaging",
		"tools/packaging/testdata", "pkcs11/build", ".ci", "tools/make"))
	run(t, ".", "shellcheck", append(scripts, "packaging/installtest/machines.sh", "packaging/installtest/steps.sh", "packaging/dogtagtest/steps.sh")...)
}

func TestUnit(t *testing.T) {
	t.Parallel()
	b := thePackage(t)
	// systemd-analyze wants the program and the man page to exist.
	unit := filepath.Join(t.TempDir(), "keyferry.service")
	text := strings.ReplaceAll(read(t, b.root.path("usr/lib/systemd/system/keyferry.service")), "=/"+program, "="+b.root.path(program))
	must(t, os.WriteFile(unit, []byte(text), 0o644))
	// Without --recursive-errors, an unknown key does not change the exit status.
	if out := analyze(t, "verify", "--man=no", "--recursive-errors=no", unit); strings.Contains(out, "keyferry.service") {
		t.Error(out)
	}
	contains(t, text, "\nReadWritePaths=-/etc/tpm2_pkcs11\n")
	// An exposure of 100 is no protection at all. The unit explains what it leaves off.
	analyze(t, "security", "--offline=true", "--threshold=30", unit)
}

func TestAgentUnit(t *testing.T) {
	t.Parallel()
	b := thePackage(t)
	unit := filepath.Join(t.TempDir(), "keyferry-agent.service")
	text := strings.ReplaceAll(read(t, b.root.path("usr/lib/systemd/system/keyferry-agent.service")), "=/"+program, "="+b.root.path(program))
	must(t, os.WriteFile(unit, []byte(text), 0o644))

	if out := analyze(t, "verify", "--man=no", "--recursive-errors=no", unit); strings.Contains(out, "keyferry-agent.service") {
		t.Error(out)
	}
	analyze(t, "security", "--offline=true", "--threshold=30", unit)
}

func analyze(t *testing.T, args ...string) string {
	t.Helper()
	if _, err := os.Stat("/run/systemd"); err != nil && os.Getuid() != 0 { // as in a container, where only root could create it
		args = append([]string{"--user"}, args...)
	}
	return run(t, ".", "env", append([]string{"XDG_RUNTIME_DIR=" + t.TempDir(), hsmtest.Tool(t, "systemd-analyze")}, args...)...)
}
