package main

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// A tree is a directory that files are collected in.
type tree string

func (t tree) path(name string) string { return filepath.Join(string(t), name) }

func (t tree) write(name string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(t.path(name)), 0o755); err != nil {
		return err
	}
	return os.WriteFile(t.path(name), content, 0o644)
}

func (t tree) copy(name, from string) error {
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return t.write(name, content)
}

// remove deletes the files that match patterns.
func (t tree) remove(patterns ...string) error {
	for _, pattern := range patterns {
		names, err := fs.Glob(os.DirFS(string(t)), pattern)
		if err != nil {
			return err
		}
		for _, name := range names {
			if err := os.Remove(t.path(name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// releaseFile matches the names of the files that "make release" writes.
var releaseFile = regexp.MustCompile(`^(` + strings.Join([]string{
	`keyferry(-client)?_` + anyVersion + `_(amd64|arm64)\.deb`,
	`keyferry(-client)?-` + anyVersion + `-1\.(x86_64|aarch64)\.rpm`,
	`keyferry(-client)?_` + anyVersion + `_linux_(amd64|arm64)(_musl)?\.(tar\.gz|cdx\.json)`,
	`keyferry-(client|demo)_` + anyVersion + `_image_(amd64|arm64)\.(tar|cdx\.json)`,
	`keyferry-key\.asc`, `LICENSES\.txt`, `SHA256SUMS(\.asc)?`,
}, "|") + `)$`)

const anyVersion = `(\d+\.\d+\.\d+([-+~][-+~.\w]+)?|(0~)?devel)`

// removeRelease deletes an earlier release. It refuses a directory that has other files, because they would be signed with the next.
func (t tree) removeRelease() error {
	names, err := fs.Glob(os.DirFS(string(t)), "[^.]*") // as in the shell that lists them for the checksums
	if err != nil {
		return err
	}
	for _, name := range names {
		if !releaseFile.MatchString(name) {
			return fmt.Errorf("%s is not part of a release: move it, or set RELEASE to an empty directory", t.path(name))
		}
	}
	return t.remove("[^.]*")
}

// writeGzip compresses as "gzip -9n" does, which Debian's policy asks for.
func (t tree) writeGzip(name string, content []byte) error {
	var b bytes.Buffer
	z, err := gzip.NewWriterLevel(&b, gzip.BestCompression)
	if err != nil {
		return err
	}
	if _, err := z.Write(content); err != nil {
		return err
	}
	if err := z.Close(); err != nil {
		return err
	}
	return t.write(name, b.Bytes())
}

// normalize removes the traces of the umask and of the time of the build.
func (t tree) normalize(modified time.Time) error {
	return filepath.WalkDir(string(t), func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}

		info, err := d.Info()
		if err != nil {
			return err
		}
		if err := os.Chtimes(path, modified, modified); err != nil {
			return err
		}
		if info.Mode()&0o100 != 0 {
			return os.Chmod(path, 0o755)
		}
		return os.Chmod(path, 0o644)
	})
}
