// Package notify decides which problems and pending approvals are sent to recipients, and when.
package notify

import (
	"context"
	"time"
)

// A Message says that a problem has begun or ended, or that a request waits for approval or no longer does.
type Message struct {
	ID       string // the same at the beginning and the end, in every repetition, and on every node
	Kind     string // a code such as slot_closed
	Severity string // bad, warn or info
	Cluster  string
	Node     string // the affected node; empty for the whole cluster
	Subject  string // the slot, application or destination that it concerns, if any
	Text     string
	Remedy   string // empty when the problem has ended
	URL      string // of the page where it can be dealt with
	Began    time.Time
	Ended    time.Time // zero while it lasts
	Sender   string    // the node that sends it
	Test     bool      // a user requested a test message
}

// A Recipient is a mail or webhook destination from the configuration file.
type Recipient struct {
	Name      string // the same name on several nodes is one recipient
	Kind      string // mail, json, slack, teams or alertmanager
	Where     string // the part of its address that pages may show; never a secret
	Severity  string // the lowest severity that it receives
	Approvals bool   // it receives pending approvals
	KeyLabels bool   // messages may name keys

	// Repeat is the interval at which open problems are sent again, for a receiver that forgets them. Zero means never.
	Repeat time.Duration

	// Send returns nil only if the receiver has accepted all messages. Its errors contain no secrets.
	Send func(ctx context.Context, messages []Message) error
}

// Partial is the error of a Send that has reached some addresses, while the others were refused permanently. The messages count as
// delivered: trying again would repeat them for the working addresses, and hold up newer ones.
type Partial struct{ Err error }

func (p Partial) Error() string { return p.Err.Error() }
