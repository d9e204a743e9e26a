package support

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/keyferry/keyferry/daemon/config"
	"golang.org/x/sys/unix"
)

// runTimeout limits a program's run time, because a bundle is needed most when something hangs.
const runTimeout = time.Minute

// Run returns the standard output of a program, even if it fails.
func Run(ctx context.Context, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, runTimeout, fmt.Errorf("it has not finished in %s", runTimeout))
	defer cancel()
	var out, errs bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdout = &out
	cmd.Stderr = &errs
	cmd.WaitDelay = time.Second
	err := cmd.Run()
	if err == nil {
		return out.String(), nil
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return out.String(), fmt.Errorf("%s: %w\n%s", filepath.Base(program), err, lastLines(errs.Bytes()))
}

// Versions describes the program, the system and the libraries of the modules. It loads none of them.
func Versions(ctx context.Context, program string, modules []config.Module) string {
	var s strings.Builder
	line := func(what, text string, err error) {
		if err != nil {
			text = "not known: " + err.Error()
		}
		text, _, _ = strings.Cut(text, "\n")
		fmt.Fprintf(&s, "%s: %s\n", what, text)
	}

	line("keyferry", fmt.Sprintf("%s, %s, %s/%s", program, runtime.Version(), runtime.GOOS, runtime.GOARCH), nil)
	release, err := os.ReadFile("/etc/os-release")
	_, name, _ := strings.Cut(string(release), "PRETTY_NAME=")
	line("system", strings.ReplaceAll(name, `"`, ""), err)
	var u unix.Utsname
	err = unix.Uname(&u)
	line("kernel", unix.ByteSliceToString(u.Release[:]), err)
	systemd, err := Run(ctx, "systemctl", "--version")
	line("systemd", systemd, err)
	line("processors", fmt.Sprint(runtime.NumCPU()), nil)
	line("collected by user ID", fmt.Sprint(os.Geteuid()), nil)
	for _, m := range modules {
		library, err := describeFile(m.Path)
		line("module "+m.Name, library, err)
	}
	return s.String()
}

// describeFile identifies a library by its real path, which often has the version, and by its digest.
func describeFile(path string) (string, error) {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return "", err
	}
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	sum := sha256.New()
	size, err := io.Copy(sum, f)
	return fmt.Sprintf("%s, %d bytes, SHA-256 %x", path, size, sum.Sum(nil)), err
}
