package main

import (
	"debug/elf"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
)

// A target is a kind of machine that programs are built for.
type target struct {
	arch string // as GOARCH
	libc libc
}

// A libc is a C library, as Zig names it.
type libc string

const (
	installedLibc libc = ""         // of this machine, with its own compiler
	glibc         libc = "gnu.2.28" // of RHEL 8
	musl          libc = "musl"
)

const oldestGlibc = 28 // as in the name above

var zigArch = map[string]string{"amd64": "x86_64", "arm64": "aarch64"}

func (t target) onThisMachine() target { return target{runtime.GOARCH, t.libc} }

// environment returns the variables for compiling the product for a target.
func (p product) environment(t target) []string {
	env := append(os.Environ(), "CGO_ENABLED="+p.cgo, "GOOS=linux", "GOARCH="+t.arch)
	if p.cgo == "1" { // the client stays static, which a position-independent program cannot be without a C library
		env = append(env, "GOFLAGS="+os.Getenv("GOFLAGS")+" -buildmode=pie")
	}
	if t.libc == installedLibc {
		return env
	}
	// Settings of the builder must not make a release need a newer processor.
	return append(env, "CC=zig cc -mcpu=baseline -target "+zigArch[t.arch]+"-linux-"+string(t.libc), "GOAMD64=v1", "GOARM64=v8.0")
}

// neededGlibc returns the minor version of the oldest glibc 2 that has all symbols which the file at path needs.
func neededGlibc(path string) (int, error) {
	f, err := elf.Open(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()

	libraries, err := f.ImportedLibraries()
	if err != nil {
		return 0, err
	}

	for _, l := range libraries {
		if name, _, _ := strings.Cut(l, ".so"); !slices.Contains([]string{"libc", "libdl", "libpthread", "libresolv"}, name) && !strings.HasPrefix(name, "ld-") {
			return 0, fmt.Errorf("%s needs %s, which is not part of glibc: add its package to nfpm.yaml", filepath.Base(path), l)
		}
	}

	symbols, err := f.ImportedSymbols()
	if err != nil {
		return 0, err
	}

	newest := 0
	for _, s := range symbols {
		if rest, ok := strings.CutPrefix(s.Version, "GLIBC_2."); ok {
			minor, _, _ := strings.Cut(rest, ".")
			n, err := strconv.Atoi(minor)
			if err != nil {
				return 0, fmt.Errorf("the symbol %s has the unknown version %s", s.Name, s.Version)
			}
			newest = max(newest, n)
		}
	}

	if newest == 0 {
		return 0, fmt.Errorf("%s is not linked with glibc", path)
	}
	return newest, nil
}
