package main

import (
	"debug/elf"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	program = "usr/bin/keyferry"
	module  = "usr/lib/keyferry/keyferry-pkcs11.so" // ssh-agent loads only modules below /usr/lib and /usr/local/lib
)

func (r release) addProgram() error {
	// Stack traces do not need the symbols. -bindnow makes the table of C functions read-only.
	cmd := goCommand("build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w -bindnow -X main.built="+r.version, "-o", r.root.path(r.program()), "./cmd/"+r.name)
	cmd.Env = append(os.Environ(), "CGO_ENABLED="+r.cgo)
	_, err := output(cmd)
	return err
}

func (r release) addModule() error {
	if _, err := output(exec.Command("pkcs11/build", r.root.path(module), "-s")); err != nil {
		return err
	}
	return os.Chmod(r.root.path(module), 0o644)
}

func (r release) addCompletion() error {
	for shell, name := range map[string]string{
		"bash": "usr/share/bash-completion/completions/" + r.name,
		"fish": "usr/share/fish/vendor_completions.d/" + r.name + ".fish",
		"zsh":  "usr/share/zsh/vendor-completions/_" + r.name,
	} {
		script, err := output(exec.Command(r.root.path(r.program()), "completion", shell))
		if err != nil {
			return err
		}
		if err := r.root.write(name, []byte(script)); err != nil {
			return err
		}
	}
	return nil
}

// manOption finds a flag that the generator has put into one paragraph with its description.
var manOption = regexp.MustCompile(`(?m)^(?:\.PP\n)?(\\fB-.*)\n\t`)

func (r release) addManPages() error {
	dir, err := os.MkdirTemp("", "keyferry-man-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	cmd := goCommand("run", "-trimpath", "-buildvcs=false", "-tags=manpages", "./cmd/"+r.name, "man", dir)
	// The pages show the defaults of flags, which some variables change.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "KEYFERRY_") })
	cmd.Env = append(cmd.Env, "CGO_ENABLED="+r.cgo, "TZ=UTC", r.epoch())
	if _, err := output(cmd); err != nil {
		return err
	}
	pages, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, page := range pages {
		content, err := os.ReadFile(filepath.Join(dir, page.Name()))
		if err != nil {
			return err
		}
		content = manOption.ReplaceAll(content, []byte(".TP\n$1\n"))
		if err := r.root.writeGzip("usr/share/man/man1/"+page.Name()+".gz", content); err != nil {
			return err
		}
	}
	return nil
}

// addSystemFiles adds the directory root, where files have their final paths.
func (r release) addSystemFiles() error {
	return os.CopyFS(string(r.root), os.DirFS(r.source+"/root"))
}

func (r release) addUnit() error {
	return r.root.copy("usr/lib/systemd/system/keyferry.service", "packaging/keyferry.service")
}

// libcDependency names the oldest glibc that has all symbols which the file at path needs.
func libcDependency(path string) (string, error) {
	f, err := elf.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	libraries, err := f.ImportedLibraries()
	if err != nil {
		return "", err
	}
	for _, l := range libraries {
		if name, _, _ := strings.Cut(l, ".so"); !slices.Contains([]string{"libc", "libdl", "libpthread", "libresolv"}, name) && !strings.HasPrefix(name, "ld-") {
			return "", fmt.Errorf("%s needs %s, which is not part of libc6: add its package to nfpm.yaml", filepath.Base(path), l)
		}
	}
	symbols, err := f.ImportedSymbols()
	if err != nil {
		return "", err
	}
	newest := 0
	for _, s := range symbols {
		if rest, ok := strings.CutPrefix(s.Version, "GLIBC_2."); ok {
			minor, _, _ := strings.Cut(rest, ".")
			n, err := strconv.Atoi(minor)
			if err != nil {
				return "", fmt.Errorf("the symbol %s has the unknown version %s", s.Name, s.Version)
			}
			newest = max(newest, n)
		}
	}
	if newest == 0 {
		return "", fmt.Errorf("%s is not linked with glibc", path)
	}
	return fmt.Sprintf("libc6 (>= 2.%d)", newest), nil
}
