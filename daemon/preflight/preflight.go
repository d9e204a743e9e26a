// Package preflight tests whether a node can run with its configuration, and names the remedy for what is wrong. It creates and
// changes nothing, logs in to no token, and connects to no server.
package preflight

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/daemon/systemd"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/store"
)

// A Result is the outcome of one check.
type Result string

const (
	OK        Result = "ok"
	Warning   Result = "warning"   // the node works, with a risk or without a feature that is not configured
	Failed    Result = "failed"    // the node does not start, or something that is configured cannot work
	Unchecked Result = "unchecked" // nothing is known
)

// A Finding is the result of one check, with its explanation.
type Finding struct {
	Subject string `json:"subject"` // a setting, or worker, swap or clock
	Result  Result `json:"result"`
	Text    string `json:"text"`
	Remedy  string `json:"remedy,omitempty"` // empty if Text has it
}

// A Report has the findings of all checks.
type Report struct {
	CheckedAs string    `json:"checked_as,omitempty"` // user, groups and capabilities
	Findings  []Finding `json:"findings"`
}

// Count returns the number of findings with the given result.
func (r Report) Count(result Result) (n int) {
	for _, f := range r.Findings {
		if f.Result == result {
			n++
		}
	}
	return n
}

// A request holds the inputs of the checks that the daemon's user may be unable to determine.
type request struct {
	Path      string
	Account   systemd.Account
	Daemon    Daemon
	Listeners []listener
	TokenDirs map[string]string // by module, for those that keep their tokens in files
}

// A checker runs the checks with the permissions of this process.
type checker struct {
	request
	cfg       config.File
	member    store.MemberFile
	ownDaemon bool     // Daemon has this data directory
	onCards   []string // modules whose tokens are in card readers
	findings  []Finding
}

func (c *checker) add(subject string, result Result, text, remedy string) {
	c.findings = append(c.findings, Finding{subject, result, text, remedy})
}

func (c *checker) ok(subject, format string, args ...any) {
	c.add(subject, OK, fmt.Sprintf(format, args...), "")
}

// passes reports whether err is nil, and otherwise adds it as a failure.
func (c *checker) passes(subject string, err error) bool {
	if r, ok := errors.AsType[*remedyError](err); ok {
		c.add(subject, r.result, r.text, r.remedy)
	} else if err != nil {
		c.add(subject, Failed, err.Error(), "")
	}
	return err == nil
}

// A remedyError is an error with separate cause and remedy.
type remedyError struct {
	result       Result
	text, remedy string
}

func (r *remedyError) Error() string { return r.text + ": " + r.remedy }

func failure(text, remedy string) error { return &remedyError{Failed, text, remedy} }

func run(ctx context.Context, q request) []Finding {
	c := &checker{request: q, onCards: slices.Clone(q.Daemon.Cards)}
	if c.configuration() {
		c.dataDir()
		c.socket()
		c.modules(ctx)
		c.cards()
		c.ports()
		c.addresses(ctx, thisNetwork())
		c.codesDir()
		c.restarts()
		c.seal()
		c.backups()
		c.certificate(time.Now())
		c.servers()
	} else {
		c.findings = append(c.findings, withoutConfiguration)
	}

	return append(c.findings, checkSwap(q.Account), checkClock(c.cfg.DataDir))
}

var withoutConfiguration = Finding{"node", Unchecked, "modules, ports and permissions need the configuration", "correct it, and check again"}

// configuration reports whether the file can be used.
func (c *checker) configuration() bool {
	const subject = "configuration"
	if !c.passes(subject, c.readable(c.Path)) {
		return false
	}

	var err error
	if c.cfg, err = config.Read(c.Path); !c.passes(subject, err) {
		return false
	}

	c.member, _ = store.ReadMemberFile(c.cfg.DataDir) // dataDir reports an error
	if c.passes(subject, store.CheckMemberName(c.cfg.DataDir, c.member.Name, c.cfg.Name)) {
		c.ok(subject, "%s is valid, for node %s", c.Path, c.cfg.Name)
	}
	if info, err := os.Stat(c.Path); err == nil && info.Mode()&0o002 != 0 {
		c.add(subject, Warning, "all users can change "+c.Path+", and so load their own code into the daemon's workers", "chmod o-w "+text.ShellWord(c.Path))
	}
	if u := c.Account.Unit; u != nil && u.Outdated {
		c.add("systemd", Warning, "the files of "+systemd.UnitName+" have changed, and this check used the old ones", "systemctl daemon-reload")
	}
	if u := c.Account.Unit; u != nil && u.EnvFiles {
		c.add("systemd", Unchecked, "the variables from EnvironmentFile= were not set for this check", "put those of a module into its env")
	}
	return true
}

// describe describes the account and permissions that the checks ran with.
func describe(a systemd.Account) string {
	text := fmt.Sprintf("%s (%s); groups: %s", a.User, a.Why, strings.Join(a.GroupNames(), ", "))
	switch {
	case a.UID == 0:
		return text
	case a.Unit == nil || len(a.Unit.Capabilities) == 0:
		return text + "; no capabilities"
	}
	return text + "; capabilities: " + strings.Join(a.Unit.Capabilities, ", ")
}
