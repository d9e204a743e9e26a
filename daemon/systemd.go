package daemon

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"
	"time"

	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"golang.org/x/sys/unix"
)

// A systemd is the service manager that started the daemon, if any. The protocol is that of sd_notify(3). go-systemd's client
// cannot be used, because it needs the socket in the environment, where child processes would find it.
type systemd struct {
	socket string
	log    *slog.Logger
}

// findSystemd must run before any child process starts.
func findSystemd(log *slog.Logger) systemd {
	defer os.Unsetenv("NOTIFY_SOCKET")
	return systemd{os.Getenv("NOTIFY_SOCKET"), log}
}

// ready reports that the daemon has started or reloaded. "systemctl status" shows the status.
func (s systemd) ready(status string) {
	s.notify("READY=1\nSTATUS=" + strings.Join(strings.Fields(status), " "))
}

func (s systemd) reloading() {
	var now unix.Timespec
	unix.ClockGettime(unix.CLOCK_MONOTONIC, &now) // cannot fail for this clock
	s.notify(fmt.Sprintf("RELOADING=1\nMONOTONIC_USEC=%d", now.Nano()/1000))
}

func (s systemd) stopping() { s.notify("STOPPING=1\nSTATUS=Stopping") }

func (s systemd) notify(state string) {
	if s.socket == "" {
		return
	}
	conn, err := net.Dial("unixgram", s.socket)
	if err == nil {
		defer conn.Close()
		conn.SetWriteDeadline(time.Now().Add(5 * time.Second))
		_, err = conn.Write([]byte(state))
	}
	if err != nil {
		s.log.Warn("systemd cannot be notified", "error", err)
	}
}

// notifyReady waits for any running reload, and then tells systemd that the daemon is ready.
func (d *daemon) notifyReady() {
	d.reloading.Lock()
	defer d.reloading.Unlock()
	d.notifyReadyLocked()
}

// notifyReadyLocked tells systemd that the daemon is ready, and what it waits for. It does not claim that the node is healthy:
// "keyferry status" reports that. The caller holds d.reloading.
func (d *daemon) notifyReadyLocked() {
	status := "WebConf is at " + d.cfg.WebConf.URL + `. For problems, run "keyferry status".`
	if _, err := d.node.Member(); errors.Is(err, nodekey.ErrSealed) {
		status = `Sealed: run "keyferry unseal".`
	}
	switch r := d.node.LastReload(); {
	case r.Error != "":
		status += " The last reload changed nothing: " + acts.Line(r.Error)
	case !r.Time.IsZero():
		status += " Reloaded. " + ReloadSummary(r) + " " + acts.Line(strings.Join(r.Unusable, "; "))
	}
	d.systemd.ready(status)
}
