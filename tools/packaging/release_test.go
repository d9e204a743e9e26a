package main

import (
	"debug/buildinfo"
	"debug/elf"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// released returns the one file of the release that matches pattern.
func released(t *testing.T, pattern string) string {
	t.Helper()
	dir := os.Getenv("KEYFERRY_RELEASE")
	if dir == "" {
		t.Skip("needs a release: make test-release runs it")
	}
	paths, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil || len(paths) != 1 {
		t.Fatalf("the release has %q for %s", paths, pattern)
	}
	return paths[0]
}

// unpackArchives extracts archives of the release into one directory.
func unpackArchives(t *testing.T, patterns ...string) tree {
	t.Helper()
	dir := t.TempDir()
	for _, pattern := range patterns {
		run(t, dir, "tar", "-x", "--strip-components=1", "-f", released(t, pattern))
	}
	return tree(dir)
}

func TestReleasePrograms(t *testing.T) {
	for arch, machine := range map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64} {
		for _, p := range []product{server, client} {
			archive := unpackArchives(t, p.name+"_*_linux_"+arch+".tar.gz")
			deb := tree(t.TempDir())
			rpm := tree(t.TempDir())
			run(t, ".", "dpkg-deb", "--extract", released(t, p.name+"_*_"+arch+".deb"), string(deb))
			run(t, string(rpm), "bsdtar", "-xf", released(t, p.name+"-[0-9]*."+zigArch[arch]+".rpm"))
			files := []string{p.program(), p.linked}
			if p.name == server.name {
				files = append(files, workerProgram)
			}

			for _, file := range files {
				if content := read(t, archive.path(filepath.Base(file))); content != read(t, deb.path(file)) || content != read(t, rpm.path(file)) {
					t.Errorf("%s for %s differs between the formats", file, arch)
				}
			}
			run(t, ".", "diff", "-r", archive.path("systemd"), deb.path("usr/lib/systemd/system"))

			if needed, err := neededGlibc(deb.path(p.linked)); err != nil || needed > oldestGlibc {
				t.Errorf("%s for %s needs glibc 2.%d: %v", p.linked, arch, needed, err)
			}

			info, err := buildinfo.ReadFile(deb.path(p.program()))
			must(t, err)
			if want := run(t, ".", "go", "env", "GOVERSION"); info.GoVersion != want {
				t.Errorf("%s was built with %s, not %s", p.name, info.GoVersion, want)
			}

			f, err := elf.Open(deb.path(p.program()))
			must(t, err)
			defer f.Close()

			if static := f.Section(".interp") == nil; f.Machine != machine || static != (p.name == client.name) || static == (f.Type == elf.ET_DYN) {
				t.Errorf("%s for %s is an %s for %s; static: %v", p.name, arch, f.Type, f.Machine, static)
			}
		}
	}
}

// sysroot returns the files of glibc 2.28, as AlmaLinux 8 has them.
func sysroot(t *testing.T, arch string) string {
	t.Helper()
	return systems(t).path(zigArch[arch] + "-conda-linux-gnu/sysroot")
}

// systems returns the directory with the libraries of other systems, which "make test-release" installs.
func systems(t *testing.T) tree {
	t.Helper()
	dir := os.Getenv("KEYFERRY_SYSTEMS")
	if dir == "" {
		t.Fatal("KEYFERRY_SYSTEMS is not set: run make test-release")
	}
	return tree(dir)
}

// TestReleaseModules has a program sign through the module for each C library, and a demo from the archives.
func TestReleaseModules(t *testing.T) {
	node := runDemo(t, unpackArchives(t, "keyferry_*_linux_amd64.tar.gz", "keyferry-client_*_linux_amd64.tar.gz").path("keyferry"))
	env := filepath.Join(filepath.Dir(node.Socket), "../env")
	old := sysroot(t, "amd64") + "/lib64"
	for _, c := range []struct {
		name, archive string
		target        target
		loader        []string
	}{
		{"this glibc", "amd64", target{"amd64", glibc}, nil},
		{"glibc 2.28", "amd64", target{"amd64", glibc}, []string{old + "/ld-linux-x86-64.so.2", "--inhibit-cache", "--library-path", old}},
		{"glibc 2.28 on arm64", "arm64", target{"arm64", glibc}, []string{hsmtest.Tool(t, "qemu-aarch64-static"), "-L", sysroot(t, "arm64")}},
		{"musl", "amd64_musl", target{"amd64", musl}, []string{"/lib/ld-musl-x86_64.so.1"}},
		{"musl on arm64", "arm64_musl", target{"arm64", musl},
			[]string{hsmtest.Tool(t, "qemu-aarch64-static"), "-L", arm64Root(t), arm64Root(t) + "/lib/aarch64-linux-musl/libc.so"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := unpackArchives(t, "keyferry-client_*_linux_"+c.archive+".tar.gz")
			run(t, ".", "zig", "cc", "-target", zigArch[c.target.arch]+"-linux-"+string(c.target.libc), "-dynamic", "-O2", "-Wall", "-Wextra", "-Werror",
				"-I/usr/include/p11-kit-1", "-o", dir.path("sign"), "tools/packaging/testdata/sign.c")
			args := append(append([]string{"-c", `. "$0" && exec "$@" "$PIN"`, env}, c.loader...), dir.path("sign"), dir.path("keyferry-pkcs11.so"))
			if out := run(t, "/", "bash", args...); out != "signed" {
				t.Error(out)
			}
		})
	}
}

// arm64Root returns a Debian for arm64 with SoftHSM, OpenSC and musl.
func arm64Root(t *testing.T) string {
	t.Helper()
	root := filepath.Join(shared, "arm64")
	if _, err := os.Stat(root); err != nil {
		run(t, ".", "mmdebstrap", "--quiet", "--mode=chrootless", "--variant=extract", "--architectures=arm64",
			"--include=softhsm2,opensc,openssl,musl,libc-bin,dash", "bookworm", root)
	}
	return root
}

// inRoot runs a script of testdata with namespaces of its own for users, mounts, processes and the network.
func inRoot(t *testing.T, script string, args ...string) string {
	t.Helper()
	return run(t, ".", "unshare", append([]string{"--map-root-user", "--mount", "--net", "--pid", "--fork", "--kill-child",
		"sh", "tools/packaging/testdata/" + script}, args...)...)
}

// TestReleaseOnGlibc228 runs the programs of the RPMs in a root that has no other C library. The HSM is NSS, since SoftHSM needs a later one.
func TestReleaseOnGlibc228(t *testing.T) {
	node := released(t, "keyferry-[0-9]*.x86_64.rpm")
	client := released(t, "keyferry-client-*.x86_64.rpm")
	out := inRoot(t, "old-glibc.sh", t.TempDir(), sysroot(t, "amd64"), string(systems(t)), node, client)
	contains(t, out, "stable release version 2.28", "keyferry-client version v", `"export and import EC P-256" ok=true`, "One node has a vote")
	contains(t, out, "program=/"+workerProgram)
}

func TestReleaseOnArm64(t *testing.T) {
	dir := unpackArchives(t, "keyferry_*_linux_arm64.tar.gz", "keyferry-client_*_linux_arm64.tar.gz")
	out := inRoot(t, "arm64.sh", arm64Root(t), string(dir), hsmtest.Tool(t, "qemu-aarch64-static"))
	contains(t, out, "keyferry-client version v", "Verified OK")
}

// TestReleaseIsReproducible builds the release again: from a copy in another place, with other settings and empty caches.
func TestReleaseIsReproducible(t *testing.T) {
	want := read(t, released(t, "SHA256SUMS"))
	dir := filepath.Join(t.TempDir(), "in another/place")
	run(t, ".", "sh", "-c", `umask 077 && git clone -q --no-checkout . "$0" && git -C "$0" reset -q && git ls-files -z --cached --others --exclude-standard |
		tar -c --null --ignore-failed-read -T - | tar -x --no-same-permissions --touch -C "$0"`, dir)
	tools := strings.TrimSuffix(hsmtest.Tool(t, "zig"), "/bin/zig")
	run(t, dir, "sh", "-c", `umask 077 && exec env "$@"`, "sh", "TZ=America/Adak", "LC_ALL=C", "KEYFERRY_SOCKET=/elsewhere", "GOAMD64=v3", "MAKEFLAGS=",
		"KEY=", "GOCACHE="+t.TempDir(), "ZIG_GLOBAL_CACHE_DIR="+t.TempDir(), "make", "release", "RELEASE=release", "RELEASE_TOOLS="+tools)
	if got := read(t, dir+"/release/SHA256SUMS"); got != want {
		t.Errorf("the first build:\n%s\nthe second:\n%s", want, got)
	}
}
