// Package notify decides which problems and pending approvals are sent to recipients, and when.
package notify

import (
	"context"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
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

// A Recipient gets messages by mail or webhook.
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

	Since time.Time // when a person last saved it; zero for one of the configuration file

	// Unusable is why this node cannot send to the recipient. If it is set, Send is not called.
	Unusable error
}

// Partial is the error of a Send that has reached some addresses, while the others were refused permanently. The messages count as
// delivered: trying again would repeat them for the working addresses, and hold up newer ones.
type Partial struct{ Err error }

func (p Partial) Error() string { return p.Err.Error() }

// Interrupted is the error of a Send that tells the next attempt where to continue, and how long to wait first.
type Interrupted struct {
	Err      error
	Accepted int           // so many of the first messages were delivered
	Pause    time.Duration // the receiver has asked for no request during this time, from any node

	// Uneven says that some addresses have the messages, and that only this node knows which. Another node would repeat them.
	Uneven bool
}

func (i Interrupted) Error() string { return i.Err.Error() }

// MaxPause limits the pause that a receiver can ask for. A longer one would also delay the alert that it gets no messages.
const MaxPause = 15 * time.Minute

// A Host gives a Reporter access to its node.
type Host interface {
	NodeState() NodeState

	// Look returns the problems that only this node knows of or, if all is set, those of its status page. It also returns
	// the open notices that are verified to be resolved.
	Look(all bool, open []model.Notice) Observation

	// Describe returns the text for a notice whose problem this node has not seen.
	Describe(model.Notice) Wording

	// Ask and Deliver call Answer and Send on another node.
	Ask(ctx context.Context, node string, q Query) (Report, error)
	Deliver(ctx context.Context, node string, p Batch) error

	// Shared returns the replicated ledger, and Share changes it.
	Shared() model.Notices
	Share(context.Context, *commands.RecordNotices) error

	// Kept returns the node's own ledger, which Keep stores.
	Kept() (model.Notices, error)
	Keep(model.Notices) error
}

// NodeState is a snapshot of a node's role and of the members of its cluster.
type NodeState struct {
	Cluster   string
	Role      Role
	Members   []string // nil while the node is sealed
	Answering []string // other members that answer
	Notifying []string // those of them that have recipients
}

// A Role determines which problems a node reports, and in which ledger it records them. ledger.go explains ledgers and notices.
type Role int

// Roles.
const (
	Follower Role = iota // nothing
	Leader               // all problems, in the replicated ledger
	Alone                // its own problems, in its own ledger: it is sealed or has no majority
	Outside              // only the end of its open notices: it was removed, or is not yet a member
)

// Kinds of notices that have special rules.
const (
	KindApproval  = "approval_waiting"
	KindRecipient = "recipient_fails"
)

// A Problem is a problem or a waiting request that a node sees now.
type Problem struct {
	ID       string  `json:"id"`
	Kind     string  `json:"kind"`
	Node     string  `json:"node,omitempty"`
	Subject  string  `json:"subject,omitempty"`
	Severity string  `json:"severity"`
	Witness  string  `json:"witness,omitempty"` // the node that found it, if no other node can
	Wording  Wording `json:"wording"`           // without key labels
	Labeled  Wording `json:"labeled,omitzero"`  // as on the status page, if that can name keys
}

// A Wording is the text that users read about a problem.
type Wording struct {
	Text   string `json:"text"`
	Remedy string `json:"remedy,omitempty"`
	URL    string `json:"url,omitempty"`
}

// An Observation is the result of one node's check. A problem that is in neither list may or may not exist.
type Observation struct {
	Found []Problem `json:"found,omitempty"` // the most urgent first
	Over  []string  `json:"over,omitempty"`  // IDs
}

// A Query asks a node for its recipients and, optionally, for its problems.
type Query struct {
	Look bool           `json:"look"`
	Open []model.Notice `json:"open,omitempty"` // the notices of which the node is the witness
}

// A Report answers a Query.
type Report struct {
	Observation
	NodeRecipients []NodeRecipient `json:"outlets"`
	Absent         []string        `json:"absent,omitempty"` // only if problems were not requested: the keys of notices that end unless their problems return

	// Pauses has what is left of the pauses that recipients have asked this node for. They are durations, since clocks differ.
	Pauses map[string]time.Duration `json:"pauses_ns,omitempty"`
}

// An NodeRecipient is a recipient on one node, with the last results since that node started. It is shown, but not replicated.
type NodeRecipient struct {
	Name      string        `json:"name"`
	Node      string        `json:"node"`
	Kind      string        `json:"kind"`
	Where     string        `json:"where"`
	Severity  string        `json:"severity"`
	Approvals bool          `json:"approvals"`
	KeyLabels bool          `json:"key_labels"`
	Repeat    time.Duration `json:"repeat_ns,omitempty"`
	Added     bool          `json:"added,omitempty"`    // a person has added it for the cluster; otherwise it is in the node's configuration file
	Since     time.Time     `json:"since,omitzero"`     // when that person last saved it
	Unusable  string        `json:"unusable,omitempty"` // why the node cannot send to it

	Delivered time.Time `json:"delivered,omitzero"`
	Failed    time.Time `json:"failed,omitzero"` // zero if the last attempt succeeded
	Error     string    `json:"error,omitempty"`
	Partial   bool      `json:"partial,omitempty"` // the last attempt has reached only some addresses
	Renewed   time.Time `json:"renewed,omitzero"`  // when its settings were last read, or it last accepted a test

	pausedUntil time.Time // see Report.Pauses
}

// A Batch holds messages for one recipient.
type Batch struct {
	Recipient string            `json:"recipient"`
	Messages  []OutgoingMessage `json:"letters"` // released nodes use this name
}

// An OutgoingMessage holds a message without key labels. The sending node uses Labeled instead if its own configuration allows that.
type OutgoingMessage struct {
	Message Message `json:"message"`
	Labeled Wording `json:"labeled,omitzero"`
}

// Timing holds the delays of a Reporter. docs/reference/notification-formats.md explains the defaults.
type Timing struct {
	Every    time.Duration // between two checks
	Bad      time.Duration // how long a problem of that severity must last to be reported
	Other    time.Duration // likewise for lower severities
	Clear    time.Duration // how long a problem must be resolved for its end to be reported
	Settle   time.Duration // how long a node must have run to know that a problem is resolved
	Retry    time.Duration // after the first failure; it doubles with each further one
	MaxRetry time.Duration
	Expire   time.Duration // how long an end is kept for a recipient that fails
}

// Default is the timing of a daemon.
var Default = Timing{Every: 10 * time.Second, Bad: 2 * time.Minute, Other: 5 * time.Minute, Clear: time.Minute,
	Settle: 2 * time.Minute, Retry: 15 * time.Second, MaxRetry: 5 * time.Minute, Expire: 7 * 24 * time.Hour}
