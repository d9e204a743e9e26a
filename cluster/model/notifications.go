package model

import (
	"strconv"
	"time"
)

// The State records which problems were reported to whom, so that a new leader continues the notifications of the previous one.

// Notices is the ledger of notifications: which problems are open, and who was notified. Package node/notify keeps it. It has
// no texts and no addresses, since those can contain key labels and secrets. Nothing but notifications depends on it.
type Notices struct {
	Version    uint64            `json:"version"` // counts the changes
	Recipients []NoticeRecipient `json:"recipients,omitempty"`
	List       map[string]Notice `json:"list,omitempty"` // by Notice.Key
}

// A Notice is one occurrence of a problem, from when it is first seen until all recipients know of its end.
type Notice struct {
	ID       string    `json:"id"`
	Kind     string    `json:"kind"`
	Node     string    `json:"node,omitempty"`
	Subject  string    `json:"subject,omitempty"`
	Severity string    `json:"severity"`          // the worst so far
	Witness  string    `json:"witness,omitempty"` // the only node that can detect its end
	Began    time.Time `json:"began"`
	Raised   bool      `json:"raised,omitempty"` // it has lasted long enough to be reported
	Notified []string  `json:"told,omitempty"`   // recipients that know of it, with this severity

	Ended   time.Time `json:"ended,omitzero"`
	Removed string    `json:"removed,omitempty"` // the node whose removal has ended it
	Owed    []string  `json:"owed,omitempty"`    // recipients that do not know of the end yet
}

// Key identifies one occurrence of a problem.
func (n Notice) Key() string { return n.ID + "@" + strconv.FormatInt(n.Began.UnixMilli(), 10) }

// A NoticeRecipient is a name from the configuration files of some nodes, with the status of deliveries to it.
type NoticeRecipient struct {
	Name      string        `json:"name"`
	Nodes     []string      `json:"nodes"`
	Severity  string        `json:"severity"` // the lowest that it is notified of
	Approvals bool          `json:"approvals,omitempty"`
	Repeat    time.Duration `json:"repeat,omitempty"`

	Delivered time.Time `json:"delivered,omitzero"` // when it last accepted notifications
	By        string    `json:"by,omitempty"`       // the node that sent them
	Failures  int       `json:"failures,omitempty"` // in a row
	Next      time.Time `json:"next,omitzero"`      // attempt after a failure
}

// Limits of the ledger.
const (
	MaxNotices       = 5000 // 20 closed slots on each of 100 nodes, and as many ends
	MaxNoticeChanges = 100  // in one command
	MaxRecipients    = 50
)

func (n Notice) Validate() error {
	return Check(
		CheckToken("ID of the problem", n.ID),
		CheckToken("kind of the problem", n.Kind),
		CheckSeverity(n.Severity),
		CheckText("node", n.Node, MaxText),
		CheckText("subject", n.Subject, MaxText),
		CheckText("witness", n.Witness, MaxText),
		CheckText("removed node", n.Removed, MaxText),
		CheckInstant("beginning", n.Began),
		CheckInstant("end", n.Ended),
		CheckRecipients(n.Notified),
		CheckRecipients(n.Owed),
	)
}

func CheckSeverity(s string) error { return CheckOneOf("severity", s, "bad", "warn", "info") }

func CheckRecipients(names []string) error {
	return Check(
		CheckEach(names, func(name string) error { return CheckName("name of the recipient", name) }),
		CheckRange("number of recipients", len(names), 0, MaxRecipients),
	)
}

// AfterRestore returns the ledger of a restored cluster: only the ends that recipients may still wait for. It is not known which
// problems have been resolved since the backup, so all notices end now, and problems that still exist are reported as new. The nodes report
// their recipients again.
func (l Notices) AfterRestore(at time.Time) Notices {
	next := Notices{Version: l.Version}
	for key, n := range l.List {
		if n.Ended.IsZero() {
			n.Ended = at
			n.Owed = n.Notified
		}
		if len(n.Owed) == 0 {
			continue
		}
		if next.List == nil {
			next.List = map[string]Notice{}
		}
		next.List[key] = n
	}
	return next
}
