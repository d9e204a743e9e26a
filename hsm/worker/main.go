package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/keyferry/keyferry/internal/proc"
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
	control, ok := conn.(*net.UnixConn)
	if !ok {
		return errors.New("this command is for the daemon to start")
	}
	if err := lock(); err != nil {
		return err
	}
	go proc.PaceGC(context.Background())
	return serve(control, tokens.NewWorker())
}

// serve ends when the pipe has ended, the calls in flight too, and the module is shut down; or when [hsm.Lingering] has
// passed.
func serve(control *net.UnixConn, w *tokens.Worker) error {
	server := &hsm.Server{Control: control, Calls: p11.ProcessCalls}
	server.Handle = func(op string, decode func(any) error) (any, error) { return handle(w, op, decode) }
	w.Progress = server.ReportProgress
	err := server.Serve()
	control.Close() // after an error, this makes the daemon end its links

	late := time.AfterFunc(hsm.Lingering, func() {
		os.Stderr.WriteString("a call into the module does not return; leaving\n")
		os.Exit(1) // C_Finalize under a running call would crash: this is the only way out
	})
	defer late.Stop()

	server.Wait()
	w.Close()
	return err
}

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
