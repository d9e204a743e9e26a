package model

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
	ActSigningOpen   = "signing.open"
	ActSigningClose  = "signing.close"
	ActSigningResume = "signing.resume"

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
func (c Client) InDoubt() bool { return c.Closed && c.ClosedByEvent != OnPurpose }

// AwaitsDecision reports whether an event has closed the client, and nobody has chosen to keep it closed.
func (c Client) AwaitsDecision() bool {
	return c.Ended() || (c.InDoubt() && c.Switched.Time.IsZero())
}

// InPeriod reports whether the client is open until OpenUntil.
func (c Client) InPeriod() bool { return !c.Closed && !c.OpenUntil.IsZero() }

// At returns the client as it is at a time: closed if its period is over, even if no node could record that yet.
func (c Client) At(now time.Time) Client {
	if c.InPeriod() && !now.Before(c.OpenUntil) {
		return c.AsClosed(ClientSwitch{Time: c.OpenUntil})
	}
	return c
}

// AsClosed returns the client after it is closed on purpose. A doubt about its credential stays.
func (c Client) AsClosed(by ClientSwitch) Client {
	if !c.Closed {
		c.Closed = true
		c.ClosedByEvent = OnPurpose
	}
	c.OpenUntil = by.Time
	c.Switched = by
	return c
}

// AsOpen returns the client after it is opened. until is zero if that has no end.
func (c Client) AsOpen(by ClientSwitch, until time.Time) Client {
	c.Closed = false
	c.ClosedByEvent = ""
	c.OpenUntil = until
	c.Switched = by
	return c
}

// PeriodWords returns a period exactly, such as "1 hour 30 minutes". Audit entries have this text, so it must not change.
func PeriodWords(d time.Duration) string {
	var parts []string
	for _, unit := range []struct {
		length time.Duration
		name   string
	}{{24 * time.Hour, "day"}, {time.Hour, "hour"}, {time.Minute, "minute"}, {time.Second, "second"}} {
		if n := d / unit.length; n > 0 {
			parts = append(parts, Plural(int(n), unit.name))
		}
		d %= unit.length
	}
	return strings.Join(parts, " ")
}

func (a Approval) OpensClient(name string) bool {
	return (a.Kind == ActSigningOpen || a.Kind == ActSigningResume) && a.Object == "signing-client/"+name
}
