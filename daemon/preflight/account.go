package preflight

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"strings"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/daemon/systemd"
)

// ChildCommand is the argument with which the program must call Child.
const ChildCommand = "check-worker"

// A Daemon is the process that answers on the configured socket. The zero value means that none does.
type Daemon struct {
	PID int
	UID uint32
	// Cards are its modules for smart cards, whose logins a second process could end.
	Cards []string
	// Silent is true if it did not report its modules.
	Silent bool
}

// Check runs all checks on the configuration file at path, which is absolute, with the permissions of the daemon. find returns the
// daemon on a socket.
func Check(ctx context.Context, path string, find func(ctx context.Context, socket string) Daemon) (Report, error) {
	cfg, err := config.Read(path)
	if errors.Is(err, fs.ErrPermission) {
		return Report{}, fmt.Errorf("%w. Run this command as root", err)
	}
	if err != nil {
		invalid := Finding{Subject: "configuration", Result: Failed, Text: err.Error()}
		return Report{Findings: []Finding{invalid, withoutConfiguration, checkSwap(systemd.Account{}), checkClock("")}}, nil
	}

	account, err := systemd.Find(ctx, path, cfg.DataDir)
	if err != nil {
		return Report{}, err
	}

	q := request{Path: path, Account: account, Daemon: find(ctx, cfg.Socket), Listeners: listeners(), TokenDirs: map[string]string{}}
	for _, m := range cfg.Modules {
		q.TokenDirs[m.Name] = workerConfig(m).Folder()
	}

	r := Report{CheckedAs: describe(account)}
	switch me := os.Geteuid(); {
	case me == 0 && (account.UID != 0 || account.Unit != nil):
		r.Findings, err = runAs(ctx, q)
	case me == int(account.UID):
		r.CheckedAs = account.User + ", with the groups and capabilities of this command"
		r.Findings = run(ctx, q)
	default:
		err = fmt.Errorf("the daemon runs as %s (%s), and only that user or root can check its permissions: run this command as root", account.User, account.Why)
	}

	return r, err
}

// runAs runs the checks in a child with the account's user, groups, capabilities and environment.
func runAs(ctx context.Context, q request) ([]Finding, error) {
	in, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}

	var said strings.Builder
	cmd := exec.CommandContext(ctx, "/proc/self/exe", ChildCommand)
	cmd.Dir = "/"
	cmd.Env = q.Account.Environment()
	cmd.SysProcAttr = q.Account.Credentials()
	cmd.Stdin = bytes.NewReader(in)
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("nothing was checked, because this program does not run as %s: %w %s", describe(q.Account), err, strings.TrimSpace(said.String()))
	}

	var findings []Finding
	err = json.Unmarshal(out, &findings)
	return findings, err
}

// Child runs the checks in the process that runAs starts.
func Child(ctx context.Context, in io.Reader, out io.Writer) error {
	var q request
	if err := json.NewDecoder(in).Decode(&q); err != nil {
		return fmt.Errorf("this command is for \"keyferry serve --check\" to start: %w", err)
	}
	return json.NewEncoder(out).Encode(run(ctx, q))
}
