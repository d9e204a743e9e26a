package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const repositoryScript = "packaging/release/repository"

// emptyRPM writes a package without files to dir.
func emptyRPM(t *testing.T, dir, name, target, fields string) {
	work := tree(t.TempDir())
	must(t, work.write("spec", fmt.Appendf(nil, "Name: %s\nVersion: 0.0.1\nRelease: 1\nSummary: x\nLicense: x\n%s\n%%description\n%%files\n", name, fields)))
	run(t, ".", "rpmbuild", "-bb", "--target", target, "--dbpath", work.path("db"), "--define", "_topdir "+string(work), "--define", "_rpmdir "+dir,
		"--define", "_build_name_fmt "+name+"-0.0.1-1."+target+".rpm", work.path("spec"))
}

// earlierRelease returns the directory of a release 0.0.1 with empty packages for amd64.
func earlierRelease(t *testing.T, text string) string {
	root := tree(t.TempDir())
	dir := t.TempDir()
	must(t, root.write("DEBIAN/control", []byte("Package: keyferry\nVersion: 0.0.1\nArchitecture: amd64\nMaintainer: Test\nDescription: "+text+"\n")))
	run(t, ".", "dpkg-deb", "--build", string(root), dir)
	emptyRPM(t, dir, "keyferry", "x86_64", "Group: "+text)
	run(t, dir, "sh", "-c", "sha256sum -- *.deb *.rpm >SHA256SUMS")
	return dir
}

func TestReleaseRepository(t *testing.T) {
	dir := linkRelease(t, "*.deb", "*.rpm", "*.tar*", "*.json", "*.txt", "SHA256SUMS")
	out := t.TempDir()
	run(t, ".", ".ci/install", "rpm", "dnf", "createrepo-c")
	useNewKeyring(t)
	key := newSigningKey(t, "Test", "rsa3072")
	run(t, ".", "gpg", "--batch", "--passphrase=", "--quick-add-key", key, "cv25519", "encr")
	t.Setenv("KEY", key)
	earlier := earlierRelease(t, "first")
	run(t, ".", repositoryScript, earlier, out)
	run(t, dir, "gpg", "--armor", "--detach-sign", "SHA256SUMS")
	contains(t, run(t, ".", repositoryScript, dir, out), "has 10 packages")
	contains(t, run(t, ".", repositoryScript, dir, out), "has 10 packages")
	run(t, dir, "sha256sum", "--check", "SHA256SUMS")

	t.Run("apt", func(t *testing.T) { useWithApt(t, dir, out) })
	t.Run("dnf", func(t *testing.T) { useWithDnf(t, dir, out) })
	t.Run("refusals", func(t *testing.T) {
		signed := read(t, out+"/SHA256SUMS.asc")
		other := earlierRelease(t, "second")
		for _, format := range []string{"deb", "rpm"} {
			run(t, other, "sh", "-c", "sha256sum -- *."+format+" >SHA256SUMS")
			refuses(t, `already has another \S+`+format, ".", repositoryScript, other, out)
		}

		must(t, tree(other).write("keyferry_0.0.2_amd64.deb", []byte("no package")))
		run(t, other, "sh", "-c", "sha256sum -- *_0.0.2_* >SHA256SUMS")
		refuses(t, "apt cannot read", ".", repositoryScript, other, out)
		for path, why := range map[string]string{
			matching(t, earlier+"/*.deb")[0]:           "does not match its SHA256SUMS",
			out + "/apt/pool/keyferry_0.0.1_amd64.deb": "have changed since it was signed",
			out + "/SHA256SUMS.asc":                    "no SHA256SUMS.asc that the key",
		} {
			undo := changeByte(t, path)
			refuses(t, why, ".", repositoryScript, earlier, out)
			undo()
		}

		must(t, tree(earlier).copy("SHA256SUMS.asc", dir+"/SHA256SUMS.asc"))
		refuses(t, "gpg cannot verify", ".", repositoryScript, earlier, out)
		for key, why := range map[string]string{
			"":                                   "must be signed",
			"nobody":                             "gpg has no key",
			newSigningKey(t, "Curve", "ed25519"): "does not suit a repository",
			newSigningKey(t, "Short", "rsa2048"): "does not suit a repository",
			newSigningKey(t, "Old", "rsa3072", "--cert-digest-algo=SHA1", "--allow-weak-key-signatures"): "SHA-1",
		} {
			t.Setenv("KEY", key)
			refuses(t, why, ".", repositoryScript, dir, out)
		}

		if read(t, out+"/SHA256SUMS.asc") != signed {
			t.Error("a refusal has changed the repository")
		}
	})
}

func useWithApt(t *testing.T, dir, out string) {
	// machine gives apt an empty state, and returns a directory for downloads.
	machine := func(arch string) string {
		root := tree(t.TempDir())
		for _, sub := range []string{"etc/apt/apt.conf.d", "etc/apt/preferences.d", "var/lib/apt/lists/partial", "var/cache/apt"} {
			must(t, os.MkdirAll(root.path(sub), 0o755))
		}
		must(t, root.write("etc/apt/sources.list", fmt.Appendf(nil, "deb [signed-by=%s/keyferry-key.asc] file:%[1]s/apt stable main\n", out)))
		must(t, root.write("apt.conf", fmt.Appendf(nil, `Dir %q; Dir::State::status "/dev/null"; APT::Sandbox::User "root";
			APT::Architecture %q; APT::Architectures { %[2]q; };`+"\n", root, arch)))
		t.Setenv("APT_CONFIG", root.path("apt.conf"))
		return string(root)
	}

	for _, arch := range []string{"arm64", "amd64"} {
		downloads := machine(arch)
		run(t, downloads, "apt-get", "update", "--error-on=any")
		run(t, downloads, "apt-get", "download", "keyferry", "keyferry-client")
		for _, name := range []string{"/keyferry_*_", "/keyferry-client_*_"} {
			if read(t, matching(t, downloads+name+arch+".deb")[0]) != read(t, matching(t, dir+name+arch+".deb")[0]) {
				t.Errorf("apt has downloaded another %s%s.deb than that of the release", name, arch)
			}
		}
	}

	run(t, t.TempDir(), "apt-get", "download", "keyferry=0.0.1")

	undo := changeByte(t, out+"/apt/pool/keyferry_0.0.1_amd64.deb")
	refuses(t, "Hash Sum mismatch", t.TempDir(), "apt-get", "download", "keyferry=0.0.1")
	undo()
	defer changeByte(t, out+"/apt/dists/stable/InRelease")()
	refuses(t, "is not signed", machine("amd64"), "apt-get", "update", "--error-on=any")
}

func useWithDnf(t *testing.T, dir, out string) {
	// dnf checks signatures only when it could install, so another repository stands in for the system's.
	system := t.TempDir()
	provides := ""
	for need := range strings.Lines(run(t, ".", "rpm", append([]string{"--dbpath", t.TempDir(), "-qp", "--requires"}, matching(t, dir+"/*.rpm")...)...)) {
		if !strings.HasPrefix(need, "rpmlib(") {
			provides += "Provides: " + strings.Replace(strings.TrimSpace(need), ">=", "=", 1) + "\n"
		}
	}

	emptyRPM(t, system, "system", "noarch", provides)
	run(t, system, "createrepo_c", ".")

	// download returns the arguments of unshare with which dnf downloads the packages into root. dnf insists on being root.
	download := func(root, arch string, packages ...string) []string {
		must(t, tree(root).write("dnf.conf", fmt.Appendf(nil, "[main]\nreposdir=\nplugins=0\n[system]\nbaseurl=file://%s\ngpgcheck=0\n"+
			"[keyferry]\nbaseurl=file://%s/yum/$basearch\n"+
			"gpgcheck=1\nrepo_gpgcheck=1\ngpgkey=file://%[2]s/keyferry-key.asc\nskip_if_unavailable=0\n", system, out)))
		return append([]string{"--map-root-user", "dnf", "--assumeyes", "--config", root + "/dnf.conf", "--installroot", root, "--releasever=8",
			"--forcearch", arch, "install", "--downloadonly", "--destdir", root}, packages...)
	}

	for _, arch := range []string{"x86_64", "aarch64"} {
		root := t.TempDir()
		contains(t, run(t, ".", "unshare", download(root, arch, "keyferry", "keyferry-client")...), "Key imported successfully")
		for _, path := range matching(t, dir+"/*."+arch+".rpm") {
			matching(t, filepath.Join(root, filepath.Base(path)))
		}
	}
	run(t, ".", "unshare", download(t.TempDir(), "x86_64", "keyferry-0.0.1")...)

	for path, why := range map[string]string{"keyferry-0.0.1-1.x86_64.rpm": "(?i)checksum", "repodata/repomd.xml": "Bad (GPG|PGP) signature"} {
		undo := changeByte(t, out+"/yum/x86_64/"+path)
		refuses(t, why, ".", "unshare", download(t.TempDir(), "x86_64", "keyferry-0.0.1")...)
		undo()
	}
}
