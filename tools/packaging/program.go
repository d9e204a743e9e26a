package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
)

const (
	program = "usr/bin/keyferry"
	module  = "usr/lib/keyferry/keyferry-pkcs11.so" // ssh-agent loads only modules below /usr/lib and /usr/local/lib

	nodeModule = "usr/lib/keyferry/keyferry-node-pkcs11.so"
)

func (r release) addProgram() error {
	// Stack traces do not need the symbols. -bindnow makes the table of C functions read-only. Without its own -s, Zig keeps the
	// debugging data of its start files, which names the directory of the build. Go's build ID depends on the directory of Zig's headers.
	cmd := exec.Command("packaging/build-program", r.name, r.root.path(r.program()), "-s -w -buildid= -bindnow -extldflags=-s -X main.built="+r.version)
	cmd.Env = r.environment(r.target)
	_, err := output(cmd)
	return err
}

func (r release) addModule() error {
	cmd := exec.Command("pkcs11/build", append([]string{r.root.path(r.module), "-s"}, r.moduleFlags...)...)
	cmd.Env = r.environment(r.target)
	if _, err := output(cmd); err != nil {
		return err
	}
	return os.Chmod(r.root.path(r.module), 0o644)
}

// addHelp adds man pages and completion. They come from a build for this machine, which may not be able to run the target's.
func (r release) addHelp() error {
	dir, err := os.MkdirTemp("", "keyferry-help-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	build := goCommand("build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-tags=manpages", "-o", dir, "./cmd/"+r.name)
	build.Env = r.environment(r.target.onThisMachine())
	if _, err := output(build); err != nil {
		return err
	}

	help := func(args ...string) (string, error) {
		cmd := exec.Command(filepath.Join(dir, r.name), args...)
		cmd.Env = []string{"TZ=UTC", r.epoch()} // the pages show the defaults of flags, which other variables change
		return output(cmd)
	}

	for shell, name := range map[string]string{
		"bash": "usr/share/bash-completion/completions/" + r.name,
		"fish": "usr/share/fish/vendor_completions.d/" + r.name + ".fish",
		"zsh":  "usr/share/zsh/vendor-completions/_" + r.name,
	} {
		script, err := help("completion", shell)
		if err != nil {
			return err
		}
		if err := r.root.write(name, []byte(script)); err != nil {
			return err
		}
	}

	pages := filepath.Join(dir, "man")
	if err := os.Mkdir(pages, 0o700); err != nil {
		return err
	}
	if _, err := help("man", pages); err != nil {
		return err
	}
	return r.addManPages(pages)
}

// manOption finds a flag that the generator has put into one paragraph with its description. The group omits the value of a switch.
var manOption = regexp.MustCompile(`(?m)^(?:\.PP\n)?(\\fB-.*?)(?:\[=false\])?\n\t`)

func (r release) addManPages(dir string) error {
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

func (r release) addUnits() error {
	for _, unit := range []string{"keyferry.service", "keyferry-agent.service"} {
		if err := r.root.copy("usr/lib/systemd/system/"+unit, "packaging/"+unit); err != nil {
			return err
		}
	}
	return nil
}
