package guiderun

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
)

const (
	programVariable = "KEYFERRY_PROGRAM"
	insideVariable  = "KEYFERRY_GUIDES_DIR" // set for the process in the namespaces
	searchPath      = "/usr/local/bin:/usr/sbin:/usr/bin"
)

// Main runs the tests. With a program to follow the guides with, it runs them in namespaces of their own. There they are root, reach no
// network, and leave neither files nor processes behind.
func Main(m *testing.M) int {
	var err error
	switch {
	case os.Getenv(programVariable) == "":
		return m.Run()
	case os.Getenv(insideVariable) == "":
		err = runInside()
	default:
		if err = furnish(); err == nil {
			return m.Run()
		}
	}

	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	} else if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

func runInside() error {
	dir, err := os.MkdirTemp("", "guides")
	if err != nil {
		return err
	}
	defer os.Remove(dir)

	runtime.LockOSThread() // Pdeathsig follows the thread
	self := exec.Command("/proc/self/exe", os.Args[1:]...)
	self.Env = append(os.Environ(), insideVariable+"="+dir, "TMPDIR="+dir, "PATH="+searchPath)
	self.Stdout = os.Stdout
	self.Stderr = os.Stderr
	self.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNS | syscall.CLONE_NEWNET | syscall.CLONE_NEWPID,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
		Pdeathsig:   syscall.SIGKILL,
	}
	if err := self.Start(); err != nil {
		return fmt.Errorf("the guides need user namespaces: %w", err)
	}
	return self.Wait()
}

// programs returns the directory that each machine has on top of /usr.
func programs() string { return filepath.Join(os.Getenv(insideVariable), "usr") }

// furnish puts the temporary files into memory, and the programs where the packages install them.
func furnish() error {
	return command("sh", "-ec", `mount --make-rprivate /
		mount -t proc proc /proc
		mount -t tmpfs tmpfs "$TMPDIR"
		install -D -t "$1/bin" "$2/keyferry" "$2/keyferry-hsm-worker" "$2/keyferry-client"
		install -D -t "$1/lib/keyferry" "$2/keyferry-pkcs11.so" "$2/keyferry-node-pkcs11.so"
		install -D -t "$1/local/bin" system/systemctl system/sudo`, "sh", programs(), filepath.Dir(os.Getenv(programVariable)))
}

// command runs a program outside the machines. It does not wrap the error, because Main prints nothing for an exec.ExitError.
func command(name string, args ...string) error {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %q: %s: %s", name, args, err.Error(), out)
	}
	return nil
}
