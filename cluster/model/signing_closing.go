package model

import "time"

// A signing client is open or closed: see Client.Closed. It can be opened with or without an end. Events such as a restore close clients
// too: see credentials.go.
//
// A client that is closed on purpose keeps its grant, marked as closed. So giving it more needs the same approvals as for an open one, and
// opening it widens that grant.

const (
	ActSigningOpen   = "signing.open"
	ActSigningClose  = "signing.close"
	ActSigningResume = "signing.resume"

	// MaxPeriod is the longest time for which a client can be opened, unless it is opened without an end.
	MaxPeriod = 30 * 24 * time.Hour

	// OnPurpose is the Client.ClosedByEvent of a client that a person has closed, or whose period has ended. It is not among Events,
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
