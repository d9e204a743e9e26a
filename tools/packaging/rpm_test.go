package main

import (
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func releasedRPM(t *testing.T, name, goarch string) string {
	t.Helper()
	return released(t, name+"-[0-9]*."+zigArch[goarch]+".rpm")
}

func TestReleaseRPMHeaders(t *testing.T) {
	for goarch, arch := range zigArch {
		for name, config := range map[string]string{
			"keyferry":        "/etc/keyferry/keyferry.toml cn root:keyferry -rw-r-----",
			"keyferry-client": "/etc/default/keyferry-client cn root:root -rw-r--r--",
		} {
			path := releasedRPM(t, name, goarch)
			db := t.TempDir()
			query := func(args ...string) string {
				return run(t, ".", "rpm", append([]string{"--dbpath", db, "--nosignature", "--query", "--package", path}, args...)...) + "\n"
			}

			contains(t, query("--queryformat", "%{ARCH} %{LICENSE} %{BUILDHOST}"), arch+" Apache-2.0 localhost\n")
			contains(t, query("--recommends"), "chrony\n")
			requires := query("--requires")
			contains(t, requires, "/bin/sh\n", "coreutils\n", "shadow-utils\n")

			if m := regexp.MustCompile(`(?m)^glibc >= 2\.(\d+)$`).FindStringSubmatch(requires); m == nil || strings.Contains(requires, "adduser") {
				t.Errorf("%s requires:\n%s", path, requires)
			} else if minor, _ := strconv.Atoi(m[1]); minor > 28 {
				t.Errorf("%s requires %s, which RHEL 8 does not have", path, m[0])
			}

			files := query("--queryformat", `[%{FILENAMES} %{FILEFLAGS:fflags} %{FILEUSERNAME}:%{FILEGROUPNAME} %{FILEMODES:perms}\n]`)
			contains(t, files, config+"\n", "/usr/share/zsh/site-functions/_"+name+" ")

			// rpm refuses a directory that another package has with another owner or mode, and it removes what it owns.
			for file := range strings.Lines(files) {
				if file = strings.Fields(file)[0]; !strings.Contains(file, "keyferry") || strings.HasPrefix(file, "/var/") {
					t.Errorf("%s owns %s", path, file)
				}
			}
		}
	}
}

// TestReleaseRPMInstalls has the real rpm install, upgrade and remove both packages, as TestDpkg does with dpkg. What it installs must
// be what dpkg installs.
func TestReleaseRPMInstalls(t *testing.T) {
	packages := t.TempDir()
	for short, p := range map[string]product{"node": server, "client": client} {
		deb := released(t, p.name+"_*_"+runtime.GOARCH+".deb")
		must(t, os.Symlink(deb, filepath.Join(packages, short+".deb")))
		must(t, os.Symlink(releasedRPM(t, p.name, runtime.GOARCH), filepath.Join(packages, short+".rpm")))
		laterRPM(t, p, deb, filepath.Join(packages, "next-"+short+".rpm"))
	}

	args := []string{"unshare", "--mount", "--net", "sh", "tools/packaging/testdata/rpm.sh", t.TempDir(), packages}
	if os.Getuid() != 0 {
		args = slices.Insert(args, 0, "sudo")
	}

	out := run(t, ".", args[0], args[1:]...)
	contains(t, out, "installed and not started", `run "keyferry-client enroll"`, "restart it yourself", "The removal of Keyferry has kept",
		"The credentials of the client stay", "The agent was NOT enabled", "guides/install.md")
	if !regexp.MustCompile(`(?m)^\d{3,} lines are the same$`).MatchString(out) {
		t.Errorf("too few files were compared:\n%.3000s", out)
	}

	// rpm goes on after most scripts that fail.
	if found := regexp.MustCompile(`.*(scriptlet failed|command not found|does not exist - using root).*`).FindString(out); found != "" {
		t.Error(found)
	}
}

// laterRPM writes the version 999 to target: the files of deb, with a changed configuration file.
func laterRPM(t *testing.T, p product, deb, target string) {
	t.Helper()
	work := tree(t.TempDir())
	run(t, ".", "dpkg-deb", "--extract", deb, work.path("root"))
	must(t, os.CopyFS(work.path("debian"), os.DirFS(p.source+"/debian")))
	must(t, work.copy("nfpm.yaml", p.source+"/nfpm.yaml"))
	must(t, work.copy("LICENSE", "LICENSE"))
	must(t, work.write(p.config, []byte(read(t, p.source+"/"+p.config)+"# new\n")))
	nfpm, err := output(goCommand("tool", "-modfile=packaging/tools.mod", "-n", "nfpm"))
	must(t, err)
	run(t, string(work), "env", "PKG_VERSION=999", "PKG_ARCH="+runtime.GOARCH, "PKG_GLIBC=2.28", "PKG_FORMAT=rpm",
		strings.TrimSpace(nfpm), "package", "--packager", "rpm", "--target", target)
}
