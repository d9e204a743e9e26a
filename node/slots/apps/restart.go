package apps

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/proc"
	"github.com/keyferry/keyferry/node/slots/codefiles"
)

// Timeouts of a restart.
const (
	restartTimeout = 90 * time.Second
	rolloutTimeout = 5 * time.Minute // pods are started one after the other
)

// describeRestart describes how an application is restarted.
func describeRestart(r model.Restart) string {
	switch r.Kind {
	case model.RestartSystemd:
		return "systemd unit " + r.Target
	case model.RestartKubernetes:
		return "rollout of " + r.Target
	}
	return r.Kind + " " + r.Target
}

func timeoutOf(app model.App) time.Duration {
	if app.Restart.Kind == model.RestartKubernetes {
		return rolloutTimeout
	}
	return restartTimeout
}

// restartBy delivers the codes of an application's slots and restarts it by its configured method.
func (a *Apps) restartBy(ctx context.Context, app model.App, reason string) error {
	ctx, cancel := context.WithTimeout(ctx, timeoutOf(app))
	defer cancel()
	if app.Delivery.Kind == model.DeliverFile {
		a.deliver(ctx)
		if err := a.FileProblem(app); err != nil {
			return err
		}
	}
	switch app.Restart.Kind {
	case model.RestartCommand:
		return a.runCommand(ctx, app)
	case model.RestartSystemd:
		if err := a.CheckRestart(app); err != nil {
			return err
		}
		return restartUnit(ctx, app.Restart.Target)
	case model.RestartKubernetes:
		return a.rollOut(ctx, app.Restart.Target)
	case model.RestartWebhook:
		return a.callWebhook(ctx, app, reason)
	}
	return fmt.Errorf("unknown way to restart an application: %q", app.Restart.Kind)
}

// CheckRestart returns why this node cannot restart an application, as far as its configuration and files tell.
func (a *Apps) CheckRestart(app model.App) (err error) {
	switch target := app.Restart.Target; app.Restart.Kind {
	case model.RestartCommand:
		_, err = a.command(target)
	case model.RestartSystemd:
		if !slices.Contains(a.targets().Units, target) {
			err = fmt.Errorf("node %s may not restart unit %s: root has to add it to restart_units in the configuration there", a.h.Name(), target)
		}
	case model.RestartKubernetes:
		_, err = a.workload(target)
	case model.RestartWebhook:
		_, err = a.webhook(target)
	}
	return err
}

// command returns the path of a file that root has put into the node's restart directory. A user can only name one of
// these files, never supply a command.
func (a *Apps) command(name string) (string, error) {
	dir := a.targets().RestartDir
	if dir == "" {
		return "", fmt.Errorf("the configuration of node %s has no restart directory (restart_dir)", a.h.Name())
	}
	if err := codefiles.SafeWay(dir); err != nil {
		return "", fmt.Errorf("restart commands are not run from the directory %s: %w", dir, err)
	}
	path := filepath.Join(dir, filepath.Base(name))
	return path, CheckCommand(path)
}

func (a *Apps) runCommand(ctx context.Context, app model.App) error {
	path, err := a.command(app.Restart.Target)
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, path)
	var lines []byte
	if app.Delivery.Kind == model.DeliverStdin {
		if lines, err = a.stdinCodes(app); err != nil {
			return err
		}
		defer clear(lines)
		cmd.Stdin = bytes.NewReader(lines)
	}
	return runQuietly(cmd, lines)
}

// CheckCommand refuses a file that users other than root and the daemon's could have written.
func CheckCommand(path string) error {
	info, err := os.Lstat(path)
	if err != nil {
		return fmt.Errorf("the restart command %s does not exist", path)
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	switch {
	case !info.Mode().IsRegular() || info.Mode()&0o111 == 0:
		return fmt.Errorf("the restart command %s is not an executable file", path)
	case info.Mode()&0o022 != 0:
		return fmt.Errorf("the restart command %s can be changed by others than its owner; run chmod go-w on it", path)
	case !ok || st.Uid != 0 && int(st.Uid) != os.Getuid():
		return fmt.Errorf("the restart command %s does not belong to root or the user that runs Keyferry", path)
	}
	return nil
}

// runQuietly runs a command and, if it fails, adds the end of its output to the error. The error is replicated, so the
// codes in lines are redacted: a script that traces itself prints them.
func runQuietly(cmd *exec.Cmd, lines []byte) error {
	out := &tail{}
	cmd.Stdout, cmd.Stderr = out, out
	cmd.WaitDelay = 2 * time.Second // a daemon that it starts may keep its output open
	if err := proc.Start(cmd); err != nil {
		return err
	}
	err := cmd.Wait()
	if err == nil || cmd.ProcessState != nil && cmd.ProcessState.Success() {
		return nil
	}
	for line := range bytes.Lines(lines) {
		_, code, _ := bytes.Cut(bytes.TrimSuffix(line, []byte("\n")), []byte("\t"))
		out.b = bytes.ReplaceAll(out.b, code, make([]byte, len(code))) // keeps the length, so that no part of a code moves into the tail
	}
	if last := bytes.TrimSpace(redacted.ReplaceAll(out.b[max(0, len(out.b)-maxOutput):], []byte("(code)"))); len(last) > 0 {
		return fmt.Errorf("%w: %s", err, last)
	}
	return err
}

// redacted matches the zeros that overwrite a code.
var redacted = regexp.MustCompile("\x00+")

// maxOutput is the number of trailing output bytes that an error includes.
const maxOutput = 300

// tail keeps the last maxOutput bytes written to it, plus the length of a code, so that none is cut in two.
type tail struct{ b []byte }

func (t *tail) Write(b []byte) (int, error) {
	t.b = append(t.b, b...)
	if over := len(t.b) - maxOutput - hsm.MaxCode; over > 0 {
		t.b = t.b[over:]
	}
	return len(b), nil
}
