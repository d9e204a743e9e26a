package demo

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"github.com/keyferry/keyferry/daemon/config"
)

// A Node is one daemon of a Cluster.
type Node struct {
	Name   string
	Dir    string // holds its configuration, data, tokens and log
	Config config.File

	out    io.Writer // Options.Out
	api    client
	daemon *exec.Cmd
	ended  chan struct{}
}

// ConfigPath returns the path of the node's configuration file.
func (n *Node) ConfigPath() string { return filepath.Join(n.Dir, "keyferry.toml") }

// startSelf runs this program as the daemon.
func (n *Node) startSelf(ctx context.Context) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}

	cmd := exec.Command(self, "serve", "--config", n.ConfigPath())
	cmd.Env = append(os.Environ(), config.ExternalAgent+"=1") // see startAgents
	return n.Start(ctx, cmd)
}

// Start starts cmd as the daemon of the node and waits until it answers.
func (n *Node) Start(ctx context.Context, cmd *exec.Cmd) error {
	log, err := os.OpenFile(filepath.Join(n.Dir, "keyferry.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()

	n.daemon = cmd
	n.daemon.Stdout = log
	n.daemon.Stderr = log

	// A separate process group keeps Ctrl-C from reaching the daemon, so that the demo decides when it stops.
	// Pdeathsig stops it if the demo is killed.
	n.daemon.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
	if err := startWithParent(n.daemon); err != nil {
		return fmt.Errorf("%s cannot start: %w", n.Name, err)
	}

	n.ended = make(chan struct{})
	go func() {
		n.daemon.Wait()
		close(n.ended)
	}()

	return n.Await(ctx, "it answers", func() (bool, error) {
		_, err := n.api.status(ctx)
		return err == nil, nil
	})
}

// Await polls f until it returns true or an error. It fails if the daemon exits, or after longestWait with an error that quotes what.
func (n *Node) Await(ctx context.Context, what string, f func() (bool, error)) error {
	limit := time.After(longestWait)
	slow := time.After(usualWait)
	for {
		ok, err := f()
		if ok || err != nil {
			return err
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-n.ended:
			return fmt.Errorf("%s has stopped; see its log %s/keyferry.log", n.Name, n.Dir)
		case <-slow:
			fmt.Fprintf(n.out, "  %s is slow. Still waiting until %s. Its log is %s/keyferry.log.\n", n.Name, what, n.Dir)
		case <-limit:
			return fmt.Errorf("%s: gave up after %.0f minutes. Expected: %s. See its log %s/keyferry.log", n.Name, longestWait.Minutes(), what, n.Dir)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Terminate sends SIGTERM to the daemon, if one was started.
func (n *Node) Terminate() {
	if n.daemon != nil && n.daemon.Process != nil {
		n.daemon.Process.Signal(syscall.SIGTERM)
		n.daemon.Process.Signal(syscall.SIGCONT) // the user may have paused it
	}
}

// Exited returns a channel that is closed when the daemon that was started last has exited.
func (n *Node) Exited() <-chan struct{} { return n.ended }

// startWithParent starts a process whose parent-death signal is tied to the life of this program, and
// not of the thread that happens to start it.
func startWithParent(c *exec.Cmd) error {
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked: the thread lives as long as this goroutine
		started <- c.Start()
		select {}
	}()
	return <-started
}
