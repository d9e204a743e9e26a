// Packaging builds packages from the checkout in the current directory. "make deb" and "make release" run it:
//
//	packaging deb|release VERSION DIRECTORY
//
// The first writes Debian packages for this machine. The second writes deb, RPM and tar files for all targets, and compiles C with
// Zig. The variable MAINTAINER has the name and address that the packages show.
//
// It collects the files, and leaves deb and RPM to nfpm (nfpm.yaml in packaging and packaging/client). The same source, Go and C
// compiler give the same bytes.
package main

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"time"
)

func main() {
	if len(os.Args) != 4 || (os.Args[1] != "deb" && os.Args[1] != "release") {
		fmt.Fprintln(os.Stderr, "usage: packaging deb|release VERSION DIRECTORY")
		os.Exit(2)
	}
	if err := buildAll(os.Args[1] == "release", os.Args[2], tree(os.Args[3])); err != nil {
		fmt.Fprintln(os.Stderr, "packaging:", err)
		os.Exit(1)
	}
}

func buildAll(allTargets bool, version string, dist tree) (err error) {
	r := release{version: version, dist: dist}
	if r.debian, err = debianVersion(version); err != nil {
		return err
	}
	if r.time, err = sourceTime(); err != nil {
		return err
	}
	if r.maintainer, err = checkMaintainer(os.Getenv("MAINTAINER")); err != nil {
		return err
	}

	// Earlier versions are removed only now, so that a wrong setting deletes nothing.
	if allTargets {
		err = dist.removeRelease()
	} else {
		err = dist.remove("keyferry_*.deb*", "keyferry-client_*.deb*")
	}
	if err != nil {
		return err
	}

	for _, next := range []product{server, client} {
		r.product = next
		targets := []target{{runtime.GOARCH, installedLibc}}
		if allTargets {
			targets = nil
			for _, c := range r.libcs {
				targets = append(targets, target{"amd64", c}, target{"arm64", c})
			}
		}

		for _, next := range targets {
			r.target = next
			if err := r.build(); err != nil {
				return err
			}
		}
	}

	return nil
}

// A product is one of the packages.
type product struct {
	name     string                // also of its program, and of that program's directory in cmd
	source   string                // the directory with nfpm.yaml, the scripts and root
	config   string                // its configuration file, in source
	cgo      string                // CGO_ENABLED
	linked   string                // its file that needs the C library
	embedded []string              // patterns for the licenses of files that its program embeds
	guide    string                // what the changelog points to
	parts    []func(release) error // besides those that each package has
	libcs    []libc                // of a release

	module      string   // its PKCS#11 module
	moduleFlags []string // for the compiler
}

var (
	server = product{name: "keyferry", source: "packaging", config: "keyferry.toml", cgo: "1", linked: program,
		embedded: []string{"assets/static/*.LICENSE.txt", "node/access/people/*.LICENSE.txt"},
		guide:    "What to do before and after an upgrade:\n    /" + docDir + "/guides/upgrade.md",
		parts:    []func(release) error{release.addUnits, release.addManual},
		libcs:    []libc{glibc},
		module:   nodeModule, moduleFlags: []string{"-DON_NODE"}}
	client = product{name: "keyferry-client", source: "packaging/client", config: "default", cgo: "0", linked: module,
		guide: "An upgrade restarts the agent. Programs keep their sessions.",
		libcs: []libc{glibc, musl}, module: module}
)

func (p product) program() string { return "usr/bin/" + p.name }
func (p product) docs() string    { return "usr/share/doc/" + p.name }

// A release holds the inputs for building one product for one target.
type release struct {
	product
	target     target
	version    string    // as "keyferry --version" prints it
	debian     string    // the same for dpkg and RPM
	time       time.Time // of every file
	maintainer string
	root       tree // the files to install
	dist       tree // the results
}

// build collects the files, and writes them in each format that the target has.
func (r release) build() error {
	work, err := os.MkdirTemp("", "keyferry-package-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)

	if err := os.CopyFS(work, os.DirFS(r.source)); err != nil {
		return err
	}
	if err := tree(work).copy("LICENSE", "LICENSE"); err != nil {
		return err
	}

	r.root = tree(filepath.Join(work, "root"))
	for _, add := range append([]func(release) error{release.addProgram, release.addModule, release.addHelp, release.addCopyright, release.addChangelog}, r.parts...) {
		if err := add(r); err != nil {
			return err
		}
	}

	if err := tree(work).normalize(r.time); err != nil {
		return err
	}

	for _, write := range formats[r.target.libc] {
		name, content, err := write(r)
		if err != nil {
			return err
		}
		if err := r.dist.write(name, content); err != nil {
			return err
		}
		if r.target.libc == installedLibc { // a release has one file with all checksums
			if err := r.dist.write(name+".sha256", fmt.Appendf(nil, "%x  %s\n", sha256.Sum256(content), name)); err != nil {
				return err
			}
		}
		fmt.Println(r.dist.path(name))
	}

	return nil
}

func (r release) epoch() string { return "SOURCE_DATE_EPOCH=" + strconv.FormatInt(r.time.Unix(), 10) }

func goCommand(args ...string) *exec.Cmd {
	return exec.Command(cmp.Or(os.Getenv("GO"), "go"), args...)
}

// output runs a program and returns its standard output. Its standard error is passed through.
func output(cmd *exec.Cmd) (string, error) {
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", cmd, err)
	}
	return string(out), nil
}
