package fsm

import (
	"strings"
	"time"
)

// A signing client is open or closed: SigningClient.Suspended. This file closes clients, opens them with or without an end, and records the
// end of a period. Events such as a restore close clients too: see credentials.go.
//
// A client that is closed on purpose keeps its grant, marked as closed. So giving it more needs the same approvals as for an open one, and
// opening it widens that grant.

const (
	signingOpen   = "signing.open"
	signingClose  = "signing.close"
	signingResume = "signing.resume"

	// MaxPeriod is the longest time for which a client can be opened, unless it is opened without an end.
	MaxPeriod = 30 * 24 * time.Hour

	// OnPurpose is the SigningClient.SuspendedBy of a client that a person has closed, or whose period has ended. It is not among Events,
	// because it puts no credential in doubt.
	OnPurpose Event = "closed"
)

// A ClientSwitch says who has last opened or closed a client.
type ClientSwitch struct {
	Index  uint64    `json:"index"` // of the log entry; it identifies a period
	Time   time.Time `json:"time"`
	By     string    `json:"by,omitempty"` // absent if a period has ended
	Reason string    `json:"reason,omitempty"`
}

// InDoubt reports whether an event such as a restore has closed the client. Nodes then accept its credential for nothing, because it may
// have been revoked or exposed.
func (c SigningClient) InDoubt() bool { return c.Suspended && c.SuspendedBy != OnPurpose }

// AwaitsDecision reports whether an event has closed the client, and nobody has chosen to keep it closed.
func (c SigningClient) AwaitsDecision() bool {
	return c.Ended() || (c.InDoubt() && c.Switched.Time.IsZero())
}

// InPeriod reports whether the client is open until OpenUntil.
func (c SigningClient) InPeriod() bool { return !c.Suspended && !c.OpenUntil.IsZero() }

// At returns the client as it is at a time: closed if its period is over, even if no node could record that yet.
func (c SigningClient) At(now time.Time) SigningClient {
	if c.InPeriod() && !now.Before(c.OpenUntil) {
		return c.closed(ClientSwitch{Time: c.OpenUntil})
	}
	return c
}

// closed returns the client after it is closed on purpose. A doubt about its credential stays.
func (c SigningClient) closed(by ClientSwitch) SigningClient {
	if !c.Suspended {
		c.Suspended = true
		c.SuspendedBy = OnPurpose
	}
	c.OpenUntil = by.Time
	c.Switched = by
	return c
}

// opened returns the client after it is opened. until is zero if that has no end.
func (c SigningClient) opened(by ClientSwitch, until time.Time) SigningClient {
	c.Suspended = false
	c.SuspendedBy = ""
	c.OpenUntil = until
	c.Switched = by
	return c
}

func (s *State) switchBy(m Meta, reason string) ClientSwitch {
	return ClientSwitch{Index: s.Index, Time: m.Time, By: m.Actor.String(), Reason: reason}
}

func withReason(text, reason string) string {
	if reason == "" {
		return text
	}
	return strings.TrimPrefix(text+"; reason: "+reason, "; ")
}

// PeriodWords returns a period exactly, such as "1 hour 30 minutes". Audit entries have this text, so it must not change.
func PeriodWords(d time.Duration) string {
	var parts []string
	for _, unit := range []struct {
		length time.Duration
		name   string
	}{{24 * time.Hour, "day"}, {time.Hour, "hour"}, {time.Minute, "minute"}, {time.Second, "second"}} {
		if n := d / unit.length; n > 0 {
			parts = append(parts, plural(int(n), unit.name))
		}
		d %= unit.length
	}
	return strings.Join(parts, " ")
}

// CloseSigningClient stops a client from using keys. It needs no approval, and also succeeds for a client that is closed already.
type CloseSigningClient struct {
	Name   string `json:"name"`
	Slot   string `json:"slot"` // of the client: a role for it is enough
	Reason string `json:"reason,omitempty"`
}

func (c *CloseSigningClient) Kind() string { return signingClose }
func (c *CloseSigningClient) rules() rules { return scriptable(ofSlot(c.Slot), noEffects) }

func (c *CloseSigningClient) describe() (string, string) {
	return "signing-client/" + c.Name, withReason("", c.Reason)
}

func (c *CloseSigningClient) validate() error {
	return check(checkName("name of the client", c.Name), checkLabel(c.Slot), About("reason", checkText("the reason", c.Reason, maxReason)))
}

// apply also withdraws the requests to open the client, so that no vote from before counts.
func (c *CloseSigningClient) apply(s *State, m Meta) error {
	p, ok := s.SigningClients[c.Name]
	if !ok || p.Slot != c.Slot {
		return refuse("no-signing-client", c.Name)
	}
	s.SigningClients = with(s.SigningClients, c.Name, p.closed(s.switchBy(m, c.Reason)))

	s.withdrawRequests(m, "the client was closed by "+m.Actor.String(), func(a Approval) bool { return a.opensClient(c.Name) })
	return nil
}

func (a Approval) opensClient(name string) bool {
	return (a.Kind == signingOpen || a.Kind == signingResume) && a.Object == "signing-client/"+name
}

// OpeningRequested reports whether a request to open a client waits for approval.
func OpeningRequested(s *State, client string, now time.Time) bool {
	for _, a := range s.Approvals {
		if a.opensClient(client) && a.StateAt(now) == ApprovalWaiting {
			return true
		}
	}
	return false
}

// OpenSigningClient lets a client use its keys, from the moment at which the command is carried out. It needs the same approvals as adding
// the client, unless the client is open already, and would be so for longer.
type OpenSigningClient struct {
	Name     string `json:"name"`
	Slot     string `json:"slot"`              // of the client: a role for it is enough
	Seconds  int    `json:"seconds,omitempty"` // 0: until it is closed
	Reason   string `json:"reason,omitempty"`
	Replaces uint64 `json:"replaces"` // the version that its author saw
}

// Period returns how long the client is to be open; 0 if that has no end.
func (c *OpenSigningClient) Period() time.Duration { return time.Duration(c.Seconds) * time.Second }

func (c *OpenSigningClient) Kind() string { return signingOpen }
func (c *OpenSigningClient) rules() rules { return personal(ofSlot(c.Slot), noEffects) }

func (c *OpenSigningClient) describe() (string, string) {
	period := "until it is closed"
	if c.Seconds > 0 {
		period = "for " + PeriodWords(c.Period())
	}
	return "signing-client/" + c.Name, withReason("open "+period, c.Reason)
}

func (c *OpenSigningClient) validate() error {
	if c.Seconds < 0 || c.Seconds > int(MaxPeriod/time.Second) {
		return About("seconds", Errorf(Invalid, "a client can be opened for up to %s, or without an end", PeriodWords(MaxPeriod)))
	}
	return check(checkName("name of the client", c.Name), checkLabel(c.Slot), About("reason", checkText("the reason", c.Reason, maxReason)))
}

func (c *OpenSigningClient) versions(s *State) (*uint64, uint64) {
	return &c.Replaces, s.SigningClients[c.Name].Version
}

// allowed runs before policies are checked, so that nobody approves a command that would be refused.
func (c *OpenSigningClient) allowed(s *State, m Meta) error {
	p, ok := s.SigningClients[c.Name]
	switch {
	case !ok || p.Slot != c.Slot:
		return refuse("no-signing-client", c.Name)
	case !p.Suspended && !p.InPeriod() && c.Seconds == 0:
		return refuse("signing-active", c.Name)
	case p.Ended():
		return refuse("signing-exposed", c.Name)
	case !m.Time.Before(p.Until):
		return p.expired()
	}
	return s.mayLetSign(p, m.Actor)
}

func (c *OpenSigningClient) apply(s *State, m Meta) error {
	p := s.SigningClients[c.Name]
	by := s.switchBy(m, c.Reason)
	var until time.Time
	if c.Seconds > 0 {
		until = m.Time.Add(c.Period())
	}

	switch {
	case !p.InPeriod():
	case !m.Time.Before(p.OpenUntil):
		s.recordEndOfPeriod(p, m)
	case c.Seconds > 0 && !until.After(p.OpenUntil):
		// It stays the same period. Nodes would measure a new one from the start, which a clock that is set back could use to extend it.
		by = p.Switched
	}

	s.SigningClients = with(s.SigningClients, c.Name, p.opened(by, until))
	return nil
}

// EndPeriod is a node's report that the period of a client is over. Nodes refuse the client without it: it brings the end into the audit
// log, and to nodes whose clocks are behind.
type EndPeriod struct {
	Client string `json:"client"`
	Period uint64 `json:"period"` // see ClientSwitch.Index
}

func (c *EndPeriod) Kind() string               { return "signing.end-period" }
func (c *EndPeriod) rules() rules               { return report(noScope) }
func (c *EndPeriod) describe() (string, string) { return "signing-client/" + c.Client, "" }
func (c *EndPeriod) validate() error            { return checkName("name of the client", c.Client) }

// apply ignores a report that comes after another node's, or after the next period has begun.
func (c *EndPeriod) apply(s *State, m Meta) error {
	p := s.SigningClients[c.Client]
	if !p.InPeriod() || p.Switched.Index != c.Period {
		return nil
	}

	s.recordEndOfPeriod(p, m)
	s.SigningClients = with(s.SigningClients, p.Name, p.closed(ClientSwitch{Index: s.Index, Time: p.OpenUntil}))
	return nil
}

func (s *State) recordEndOfPeriod(p SigningClient, m Meta) {
	m.Actor = Actor{Kind: ByNode, Name: m.Node}
	s.record(m, Entry{Act: signingClose, Object: "signing-client/" + p.Name, Result: Done,
		Detail: "its period ended at " + p.OpenUntil.UTC().Format(time.RFC3339)})
}
