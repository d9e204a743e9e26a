package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/keyferry/keyferry/internal/proc"
	"github.com/keyferry/keyferry/internal/rawsock"
	"golang.org/x/sys/unix"
)

// Main runs the child until its pipe ends. It never returns before the module is shut down, or cannot
// be.
func Main() error {
	// The daemon decides when the child ends: by closing the pipe. A signal from a terminal or a service
	// manager must not come in the middle of a write.
	signal.Ignore(syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	if err := proc.Harden(); err != nil {
		return err
	}
	hsm.LockMemory() // the daemon has the same limit, and warns
	if err := takeSecrets(); err != nil {
		return err
	}
	unix.CloseOnExec(hsm.ChildConn)
	if os.Getenv(hsm.LockPassed) != "" {
		unix.CloseOnExec(hsm.ChildLock)
	}
	f := os.NewFile(hsm.ChildConn, "daemon")
	conn, err := net.FileConn(f)
	f.Close()
	if err != nil {
		return fmt.Errorf("this command is for the daemon to start: %w", err)
	}
	if err := lock(); err != nil {
		return err
	}
	go proc.PaceGC(context.Background())
	return serve(rawsock.Wrap(conn), tokens.NewWorker())
}

// serve ends when the pipe has ended, the calls in flight too, and the module is shut down; or when [hsm.Lingering] has
// passed.
func serve(conn io.ReadWriter, w *tokens.Worker) error {
	ended := &endWatch{conn: conn, ended: make(chan struct{})}
	w.Progress = func() { hsm.ReportProgress(conn) }
	done := make(chan error, 1)
	go func() {
		err := hsm.Serve(ended, func(op string, decode func(any) error) (any, error) { return handle(w, op, decode) })
		w.Close()
		done <- err
	}()
	select {
	case err := <-done:
		return err
	case <-ended.ended:
	}
	select {
	case err := <-done:
		return err
	case <-time.After(hsm.Lingering):
		os.Stderr.WriteString("a call into the module does not return; leaving\n")
		os.Exit(1) // C_Finalize under a running call would crash: this is the only way out
	}
	return nil
}

// endWatch tells when reading has ended.
type endWatch struct {
	conn  io.ReadWriter
	ended chan struct{}
}

func (e *endWatch) Write(b []byte) (int, error) { return e.conn.Write(b) }
func (e *endWatch) Read(b []byte) (int, error) {
	n, err := e.conn.Read(b)
	if err != nil {
		select {
		case <-e.ended:
		default:
			close(e.ended)
		}
	}
	return n, err
}

// Calls returns the number of calls into the module. hsm.Serve sends it with each answer.
func (*endWatch) Calls() uint64 { return p11.ProcessCalls() }

// takeSecrets puts into the environment what the module reads there and other processes must not.
func takeSecrets() error {
	file := os.Getenv(hsm.SecretsPassed)
	if file == "" {
		return nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("the settings of the module: %w", err)
	}
	var secrets map[string]string
	if err := json.Unmarshal(text, &secrets); err != nil {
		return errors.New("the settings of the module cannot be read") // the error could show them
	}
	for name, value := range secrets {
		if err := os.Setenv(name, value); err != nil {
			return fmt.Errorf("the setting %s of the module: %w", name, err)
		}
	}
	return nil
}

// lock waits until no earlier child uses the same tokens: one that outlived its daemon may still be finishing a write. One that
// was frozen does, too: the system has it go on when its daemon ends.
func lock() error {
	if os.Getenv(hsm.LockPassed) == "" {
		return nil
	}
	for until := time.Now().Add(2 * hsm.Lingering); ; time.Sleep(20 * time.Millisecond) {
		err := unix.Flock(hsm.ChildLock, unix.LOCK_EX|unix.LOCK_NB)
		if err == nil {
			return nil
		}
		if time.Now().After(until) {
			return fmt.Errorf("another process holds this module's lock file: %w", err)
		}
	}
}
