package agent

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"

	"github.com/coreos/go-systemd/v22/activation"
	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/keyferry/keyferry/internal/sys/unixsock"
	"golang.org/x/sys/unix"
)

// Harden keeps keys, PINs and decrypted data in this process's memory out of core files and other processes' debuggers.
func Harden() error {
	if err := unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0); err != nil {
		return fmt.Errorf("prctl: %w", err)
	}
	if err := unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{}); err != nil {
		return fmt.Errorf("setrlimit: %w", err)
	}
	return nil
}

// statusSocket returns the socket for "keyferry-client status" that belongs to the module's socket.
func statusSocket(socket string) string { return socket + ".status" }

// listen returns listeners for paths. It prefers sockets from systemd, which stay open during a restart, so that programs only
// wait. All users can connect: the agent does the access control.
func listen(paths ...string) ([]net.Listener, error) {
	passed, err := activation.Listeners()
	if err != nil {
		return nil, err
	}
	var listeners []net.Listener
	for _, path := range paths {
		ln, err := listenAt(path, passed)
		if err != nil {
			for _, ln := range listeners {
				ln.Close()
			}
			return nil, err
		}
		listeners = append(listeners, ln)
	}
	return listeners, nil
}

func listenAt(path string, passed []net.Listener) (net.Listener, error) {
	for _, ln := range passed {
		if _, ok := ln.(*net.UnixListener); ok && ln.Addr().String() == path {
			return ln, nil
		}
	}
	ln, err := unixsock.Listen(path)
	if err != nil {
		return nil, err
	}
	if err := os.Chmod(path, 0o666); err != nil {
		return nil, errors.Join(err, ln.Close())
	}
	return ln, nil
}

// notify sends an sd_notify(3) state to systemd, if systemd started the agent.
func notify(log *slog.Logger, state string) {
	if _, err := daemon.SdNotify(false, state); err != nil {
		log.Warn("systemd cannot be notified", "error", err)
	}
}
