// This file has the report of "keyferry-client status", and both ends of the socket on which that command asks the agent for it.

package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/unixsock"
	"github.com/keyferry/keyferry/pkcs11/failover"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// A Check selects the optional checks of Status, which need the PIN.
type Check struct {
	PIN    []byte `json:"pin,omitempty"`
	Sign   string `json:"sign,omitempty"`    // the label or fingerprint of a key for a test signature; needs the PIN
	SlotID int    `json:"slot_id,omitempty"` // for the commands in the report

	OnlyFailures bool `json:"only_failures,omitempty"` // ask no node, and report only Report.Failures
}

// A Report is the state of a client.
type Report struct {
	Works    bool      `json:"works"`                // a test signature was created and verified, or the key has passed the test that replaces it
	Secret   bool      `json:"secret_key,omitempty"` // the test used a secret key
	Problems []Finding `json:"problems"`             // problems that keep programs from signing, in the order in which to fix them
	Warnings []Finding `json:"warnings"`

	Decryption bool `json:"decryption,omitempty"` // the client may not sign, so the test decrypted or derived

	Client             string            `json:"client,omitempty"`
	Cluster            string            `json:"cluster,omitempty"`
	Token              string            `json:"token,omitempty"`
	Rights             []p11client.Right `json:"rights,omitempty"`
	Expires            time.Time         `json:"expires,omitzero"`
	CertificateExpires time.Time         `json:"certificate_expires,omitzero"`
	Replicas           bool              `json:"replicas,omitempty"` // the certificate is that of a CredentialFile
	Serves             *Callers          `json:"serves,omitempty"`   // missing if the agent is older, or does not serve the user who asks

	Nodes       []NodeReport       `json:"nodes,omitempty"`
	Keys        []string           `json:"keys,omitempty"` // the labels of private keys, or the fingerprints of those without one
	PINAccepted bool               `json:"pin_accepted"`
	Failures    []failover.Failure `json:"failures,omitempty"`

	Differences []failover.Difference `json:"unmet_attributes,omitempty"`

	enroll string // the command that enrolls this slot
}

// A Finding describes a problem and its remedy.
type Finding struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

// A NodeReport is the state of one node, as the client sees it.
type NodeReport struct {
	Name    string `json:"name"`
	Address string `json:"address"`
	State   string `json:"state"` // one of the following
	Detail  string `json:"detail,omitempty"`
}

// The states of a node.
const (
	NodeReady       = "ready" // the node reports that it can use the slot
	NodeUnreachable = "unreachable"
	NodeRefuses     = "refuses"
	NodeUnavailable = "unavailable"
	NodeWithoutSlot = "no_slot"
)

// PINRefused reports whether the PIN of the Check was wrong.
func (r Report) PINRefused() bool {
	return slices.ContainsFunc(r.Problems, func(f Finding) bool { return f.Code == wrongPIN })
}

// Unenrolled reports whether there is no enrollment.
func (r Report) Unenrolled() bool {
	return slices.ContainsFunc(r.Problems, func(f Finding) bool { return f.Code == notEnrolled })
}

const (
	wrongPIN    = "wrong_pin"
	notEnrolled = "not_enrolled"
)

// Command returns a command of keyferry-client for a slot. Without its number, "enroll" would replace the enrollment of slot 0.
func Command(name string, slotID int) string {
	if slotID == 0 {
		return "keyferry-client " + name
	}
	return fmt.Sprintf("keyferry-client %s --slot-id %d", name, slotID)
}

func newReport(check Check) Report {
	return Report{Problems: []Finding{}, Warnings: []Finding{}, enroll: Command("enroll", check.SlotID)}
}

func (r *Report) problem(code, format string, args ...any) {
	r.Problems = append(r.Problems, Finding{code, fmt.Sprintf(format, args...)})
}

func (r *Report) warn(code, format string, args ...any) {
	r.Warnings = append(r.Warnings, Finding{code, fmt.Sprintf(format, args...)})
}

func (r *Report) listDifferences(keys []p11client.Object) {
	for _, k := range keys {
		if k.Details.Unmet != "" {
			r.Differences = append(r.Differences, failover.Difference{Object: cmp.Or(k.Label, k.Ref), Attributes: k.Details.Unmet})
		}
	}
}

func (r *Report) notEnrolled() {
	r.problem(notEnrolled, `This machine is not enrolled. Add a PKCS#11 client in WebConf, then run "sudo %s".`, r.enroll)
}

const (
	greetingTimeout = 5 * time.Second
	statusTimeout   = 4 * failover.RetryTimeout // nodes, keys, PIN and signature
)

// Status asks the agent at socket. If that fails, the report says why; dir then only shows whether the machine is enrolled.
func Status(ctx context.Context, dir, socket string, check Check) Report {
	r, err := queryAgent(ctx, socket, check)
	if err == nil {
		return r
	}

	r = newReport(check)
	if _, err := os.Stat(store(dir).path(enrollmentFile)); errors.Is(err, fs.ErrNotExist) {
		r.notEnrolled()
	}

	switch {
	case errors.Is(err, fs.ErrPermission):
		r.problem("not_allowed", "This user may not open %s. Check the permissions of that socket and of its directories.", socket)
	case socket == DefaultSocket:
		r.problem("no_agent", `The agent is not running (%s: %v). Run "sudo systemctl restart keyferry-client", and see "journalctl -u keyferry-client".`,
			socket, failover.NetworkCause(err))
	case strings.HasPrefix(socket, DefaultSocket+"."):
		unit := "keyferry-client@" + strings.TrimPrefix(socket, DefaultSocket+".")
		r.problem("no_agent", `The agent is not running (%s: %v). Run "sudo systemctl enable --now %s", and see "journalctl --unit %[3]s".`,
			socket, failover.NetworkCause(err), unit)
	default:
		r.problem("no_agent", `The agent is not running (%s: %v). Start "keyferry-client agent" with that socket.`, socket, failover.NetworkCause(err))
	}

	return r
}

func queryAgent(ctx context.Context, socket string, check Check) (r Report, err error) {
	module, err := unixsock.Dial(ctx, socket) // the socket that programs use
	if err != nil {
		return r, err
	}

	module.Close()
	conn, err := unixsock.Dial(ctx, statusSocket(socket))
	if err != nil {
		return r, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()

	// systemd accepts connections without an agent, so wait for the greeting before sending the PIN.
	conn.SetDeadline(time.Now().Add(greetingTimeout))
	if _, err := conn.Read(make([]byte, 1)); err != nil {
		return r, err
	}

	conn.SetDeadline(time.Now().Add(statusTimeout))
	if err := json.NewEncoder(conn).Encode(check); err != nil {
		return r, err
	}
	return r, json.NewDecoder(conn).Decode(&r)
}

func (a *agent) serveStatus(ctx context.Context, s *service, conn *net.UnixConn, who caller) {
	conn.SetDeadline(time.Now().Add(greetingTimeout))
	var check Check
	if _, err := conn.Write([]byte{'\n'}); err != nil || json.NewDecoder(io.LimitReader(conn, 4096)).Decode(&check) != nil {
		return
	}
	defer clear(check.PIN)

	a.mu.Lock()
	damaged := a.loadErr
	a.mu.Unlock()

	r := newReport(check)
	switch {
	case s.secret == nil && damaged != nil:
		r.problem("damaged", `The enrollment cannot be used: %v. Repair it, or run "sudo %s --replace" with a new code.`, damaged, r.enroll)
	case s.secret == nil:
		r.notEnrolled()
	}

	if !a.Allowed.has(who) {
		r.problem("not_allowed", "This user (uid %d) may not use the agent. Add it or its group to --allow-user or --allow-group "+
			"in /etc/default/keyferry-client, and restart the agent.", who.user)
	} else if check.OnlyFailures {
		r.Failures = s.slot.FailuresFor(ctx)
	} else if s.secret != nil {
		r.Serves = a.Allowed.callers()
		s.diagnose(ctx, &r, check)
		if damaged != nil {
			r.warn("damaged", "The agent will not work after a restart: %v.", damaged)
		}
	}

	conn.SetDeadline(time.Now().Add(greetingTimeout))
	json.NewEncoder(conn).Encode(r) // an error cannot be reported to the caller
}
