package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
)

// A format returns the file that holds the collected files.
type format func(release) (name string, content []byte, err error)

var formats = map[libc][]format{
	installedLibc: {nfpm("deb")},
	glibc:         {nfpm("deb"), nfpm("rpm"), release.tar},
	musl:          {release.tar},
}

// nfpm runs that program in the directory that has the root.
func nfpm(packager string) format {
	return func(r release) (string, []byte, error) {
		needed := 0
		for _, file := range []string{r.linked, r.module} {
			version, err := neededGlibc(r.root.path(file))
			if err != nil {
				return "", nil, err
			}
			needed = max(needed, version)
		}
		if r.target.libc == glibc {
			needed = max(needed, oldestGlibc) // older ones are not tested
		}

		tool, err := output(goCommand("tool", "-modfile=packaging/tools.mod", "-n", "nfpm"))
		if err != nil {
			return "", nil, err
		}

		cmd := exec.Command(strings.TrimSpace(tool), "package", "--packager", packager)
		cmd.Dir = r.root.path("..")
		cmd.Env = []string{r.epoch(), "PKG_FORMAT=" + packager, "PKG_VERSION=" + r.debian, "PKG_ARCH=" + r.target.arch,
			fmt.Sprintf("PKG_GLIBC=2.%d", needed), "PKG_MAINTAINER=" + r.maintainer}
		if out, err := cmd.CombinedOutput(); err != nil {
			return "", nil, fmt.Errorf("nfpm: %w\n%s", err, out)
		}

		made, err := fs.Glob(os.DirFS(cmd.Dir), "*."+packager)
		if err != nil || len(made) != 1 {
			return "", nil, fmt.Errorf("nfpm wrote %d packages instead of one", len(made))
		}
		content, err := os.ReadFile(filepath.Join(cmd.Dir, made[0]))
		return made[0], content, err
	}
}

// tar puts programs at the top of one directory, where they run without an installation.
func (r release) tar() (string, []byte, error) {
	top := r.name + "_" + strings.TrimPrefix(r.version, "v") + "_linux_" + r.target.arch
	if r.target.libc == musl {
		top += "_musl"
	}

	dir := tree(r.root.path("../tar/" + top))
	err := errors.Join(os.CopyFS(string(dir), os.DirFS(r.root.path("usr/bin"))), dir.copy("LICENSE", "LICENSE"), dir.copy(r.config, r.source+"/"+r.config),
		os.CopyFS(dir.path("share"), os.DirFS(r.root.path("usr/share"))), os.CopyFS(dir.path("systemd"), os.DirFS(r.root.path("usr/lib/systemd/system"))),
		os.RemoveAll(dir.path("share/lintian")), dir.copy(path.Base(r.module), r.root.path(r.module)), dir.normalize(r.time))
	if err != nil {
		return "", nil, err
	}

	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	w := tar.NewWriter(z)
	files := os.DirFS(dir.path(".."))
	err = fs.WalkDir(files, top, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}

		info, err := d.Info()
		if err != nil {
			return err
		}

		header := tar.Header{Name: name, Mode: int64(info.Mode().Perm()), ModTime: r.time, Uname: "root", Gname: "root"}
		if d.IsDir() {
			header.Name += "/"
			return w.WriteHeader(&header)
		}

		content, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}

		header.Size = int64(len(content))
		if err := w.WriteHeader(&header); err != nil {
			return err
		}
		_, err = w.Write(content)
		return err
	})

	err = errors.Join(err, w.Close(), z.Close())
	return top + ".tar.gz", b.Bytes(), err
}
