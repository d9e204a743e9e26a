package pivcard

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"

	"golang.org/x/sys/unix"
)

// hostCommand makes the test binary the first process in the namespaces of a pcscd.
const hostCommand = "pivcard-host"

// hostFD is its connection to the test.
const hostFD = 3

// host runs pcscd with dir in place of /run/pcscd. For each byte from the test, it returns a TCP socket of its network namespace.
// When it ends, so does its PID namespace, and with that pcscd.
func host(dir string, pcscd []string) error {
	unix.CloseOnExec(hostFD)
	if err := isolate(dir); err != nil {
		return fmt.Errorf("%s: %w", notIsolated, err)
	}

	cmd := exec.Command(pcscd[0], pcscd[1:]...)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		return err
	}

	go func() {
		fmt.Println("pcscd has ended:", cmd.Wait())
		os.Exit(1)
	}()

	test := os.NewFile(hostFD, "test")
	request := make([]byte, 1)
	for {
		if _, err := test.Read(request); err != nil {
			return nil
		}
		fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
		if err != nil {
			return err
		}
		if err := errors.Join(unix.Sendmsg(hostFD, request, unix.UnixRights(fd), nil, 0), unix.Close(fd)); err != nil {
			return err
		}
	}
}

const notIsolated = "pcscd cannot be isolated"

func isolate(dir string) error {
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return err
	}

	own, err := os.Open(dir) // it may be under /run itself
	if err != nil {
		return err
	}
	defer own.Close()

	for _, hidden := range []string{"/run", "/dev/bus/usb"} { // the system's pcscd, and real readers
		if err := unix.Mount("tmpfs", hidden, "tmpfs", 0, ""); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}

	if err := os.Mkdir(pcscdDir, 0o755); err != nil {
		return err
	}
	if err := unix.Mount(fmt.Sprint("/proc/self/fd/", own.Fd()), pcscdDir, "", unix.MS_BIND, ""); err != nil {
		return err
	}

	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)

	loopback, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	loopback.SetUint16(unix.IFF_UP)
	return unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, loopback)
}
