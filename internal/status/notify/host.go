package notify

import (
	"context"
	"time"

	"github.com/keyferry/keyferry/cluster"
)

// A Host is the node as its Reporter sees it.
type Host interface {
	Standing() Standing

	// Look lists the problems that only this node knows of or, with all, those of its status page. It also says which of the open
	// notices are verified to be over.
	Look(all bool, open []cluster.Notice) Sight

	// Describe words a notice without having seen its problem.
	Describe(cluster.Notice) Wording

	// Ask and Deliver call Answer and Send on another node.
	Ask(ctx context.Context, node string, q Question) (Report, error)
	Deliver(ctx context.Context, node string, p Parcel) error

	// Shared is the replicated ledger, and Share changes it.
	Shared() cluster.Notices
	Share(context.Context, *cluster.RecordNotices) error

	// Kept is the node's own ledger as Keep has stored it.
	Kept() (cluster.Notices, error)
	Keep(cluster.Notices) error
}

// Standing is a node's place in its cluster at one moment.
type Standing struct {
	Cluster   string
	Role      Role
	Members   []string // nil while the node is sealed
	Answering []string // other members that answer
	Notifying []string // those of them that have recipients
}

// A Role says what a node reports.
type Role int

// Roles.
const (
	Follower Role = iota // nothing
	Leader               // all problems, in the replicated ledger
	StandIn              // all problems, in its own ledger: older nodes cannot replicate one
	Alone                // its own problems, in its own ledger: it is sealed or has no majority
	Outside              // only that it no longer watches what it has reported: it was removed, or is no member yet
)

// Kinds with rules of their own.
const (
	KindApproval  = "approval_waiting"
	KindRecipient = "recipient_fails"
)

// A Finding is a problem or a waiting request that a node sees now.
type Finding struct {
	ID       string  `json:"id"`
	Kind     string  `json:"kind"`
	Node     string  `json:"node,omitempty"`
	Subject  string  `json:"subject,omitempty"`
	Severity string  `json:"severity"`
	Witness  string  `json:"witness,omitempty"` // the node that has found it, if no other can
	Passing  bool    `json:"passing,omitempty"` // it usually ends without help
	Wording  Wording `json:"wording"`           // without key labels
	Labeled  Wording `json:"labeled,omitzero"`  // as on the status page, if that can name keys
}

// A Wording is what people read of a problem.
type Wording struct {
	Text   string `json:"text"`
	Remedy string `json:"remedy,omitempty"`
	URL    string `json:"url,omitempty"`
}

// A Sight is what a node sees. A problem that is in neither list may or may not exist.
type Sight struct {
	Found []Finding `json:"found,omitempty"` // the most urgent first
	Over  []string  `json:"over,omitempty"`  // IDs
}

// A Question asks a node for its recipients and, with Look, for its problems.
type Question struct {
	Look bool             `json:"look"`
	Open []cluster.Notice `json:"open,omitempty"` // of which it is the witness
}

// A Report answers a Question.
type Report struct {
	Sight
	Outlets []Outlet `json:"outlets"`
	Absent  []string `json:"absent,omitempty"` // without Look: the keys of notices that it will end unless their problems return
}

// An Outlet is a recipient on one node, with the last results since that node started. It is shown, but not replicated.
type Outlet struct {
	Name      string        `json:"name"`
	Node      string        `json:"node"`
	Kind      string        `json:"kind"`
	Where     string        `json:"where"`
	Severity  string        `json:"severity"`
	Approvals bool          `json:"approvals"`
	KeyLabels bool          `json:"key_labels"`
	Repeat    time.Duration `json:"repeat_ns,omitempty"`

	Delivered time.Time `json:"delivered,omitzero"`
	Failed    time.Time `json:"failed,omitzero"` // zero if the last attempt succeeded
	Error     string    `json:"error,omitempty"`
	Partial   bool      `json:"partial,omitempty"` // the last attempt has reached only some addresses
	Renewed   time.Time `json:"renewed,omitzero"`  // when its settings were last read, or it last accepted a test
}

// A Parcel has messages for one recipient.
type Parcel struct {
	Recipient string   `json:"recipient"`
	Letters   []Letter `json:"letters"`
}

// A Letter is a message without key labels. The node that sends it uses Labeled instead if its own file allows that.
type Letter struct {
	Message Message `json:"message"`
	Labeled Wording `json:"labeled,omitzero"`
}

// Timing is how long a Reporter waits. docs/guides/notifications.md explains the defaults.
type Timing struct {
	Every    time.Duration // between two looks
	Bad      time.Duration // how long a problem of that severity must last to be reported
	Other    time.Duration // likewise for the lesser ones
	Passing  time.Duration // and for those that usually end without help
	Clear    time.Duration // how long it must be over for its end to be reported
	Settle   time.Duration // how long a node must have run to know that something is over
	Retry    time.Duration // after the first failure; it doubles with each further one
	MaxRetry time.Duration
	Expire   time.Duration // how long an end is kept for a recipient that fails
}

// Default is the timing of a daemon.
var Default = Timing{Every: 10 * time.Second, Bad: 2 * time.Minute, Other: 5 * time.Minute, Passing: 15 * time.Minute, Clear: time.Minute,
	Settle: 2 * time.Minute, Retry: 15 * time.Second, MaxRetry: 5 * time.Minute, Expire: 7 * 24 * time.Hour}
