package fsm

import (
	"maps"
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
	Told     []string  `json:"told,omitempty"`   // recipients that know of it, with this severity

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

// RecordNotices changes the ledger. The leader proposes it; Version keeps a former leader from undoing what the next one wrote.
type RecordNotices struct {
	Version    uint64            `json:"version"` // of the ledger that it changes
	Recipients []NoticeRecipient `json:"recipients"`
	Put        []Notice          `json:"put,omitempty"`
	Drop       []string          `json:"drop,omitempty"` // keys
}

func (c *RecordNotices) Kind() string               { return "notices.record" }
func (c *RecordNotices) rules() rules               { return report(noScope) }
func (c *RecordNotices) describe() (string, string) { return "notifications", "" }

func (c *RecordNotices) validate() error {
	if err := checkEach(c.Put, Notice.validate); err != nil {
		return err
	}
	for _, r := range c.Recipients {
		if err := check(checkRecipients([]string{r.Name}), checkNames("nodes of a recipient", r.Nodes, maxNodes), checkSeverity(r.Severity),
			checkText("sender", r.By, maxText), checkInstant("time of the delivery", r.Delivered), checkInstant("time of the next attempt", r.Next)); err != nil {
			return err
		}
	}
	return check(checkRange("number of recipients", len(c.Recipients), 0, MaxRecipients),
		checkRange("number of notices", len(c.Put)+len(c.Drop), 0, MaxNoticeChanges))
}

func (n Notice) validate() error {
	return check(checkToken("ID of the problem", n.ID), checkToken("kind of the problem", n.Kind), checkSeverity(n.Severity),
		checkText("node", n.Node, maxText), checkText("subject", n.Subject, maxText),
		checkText("witness", n.Witness, maxText), checkText("removed node", n.Removed, maxText),
		checkInstant("beginning", n.Began), checkInstant("end", n.Ended), checkRecipients(n.Told), checkRecipients(n.Owed))
}

func checkSeverity(s string) error { return checkOneOf("severity", s, "bad", "warn", "info") }

func checkRecipients(names []string) error {
	return check(checkEach(names, func(name string) error { return checkName("name of the recipient", name) }),
		checkRange("number of recipients", len(names), 0, MaxRecipients))
}

func (c *RecordNotices) apply(s *State, _ Meta) (err error) {
	s.Notices, err = s.Notices.With(c)
	return err
}

// With returns the ledger after a change.
func (l Notices) With(c *RecordNotices) (Notices, error) {
	if c.Version != l.Version {
		return l, refuse("notices-changed")
	}

	next := Notices{Version: l.Version + 1, List: map[string]Notice{}}
	if len(c.Recipients) > 0 {
		next.Recipients = c.Recipients
	}

	maps.Copy(next.List, l.List)
	for _, key := range c.Drop {
		delete(next.List, key)
	}

	for _, n := range c.Put {
		next.List[n.Key()] = n
	}

	switch {
	case len(next.List) > MaxNotices:
		return l, refuse("notices-full", MaxNotices)
	case len(next.List) == 0:
		next.List = nil // as a snapshot has it
	}
	return next, nil
}

// afterRestore returns the ledger of a restored cluster: only the ends that recipients may still wait for. It is not known which
// problems have been resolved since the backup, so all notices end now, and problems that still exist are reported as new. The nodes report
// their recipients again.
func (l Notices) afterRestore(at time.Time) Notices {
	next := Notices{Version: l.Version}
	for key, n := range l.List {
		if n.Ended.IsZero() {
			n.Ended = at
			n.Owed = n.Told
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

func (s *State) encodeNotices(w *recordWriter) {
	if l := s.Notices; l.Version > 0 {
		w.put(record{Type: "notices", Value: Notices{Version: l.Version, Recipients: l.Recipients}})
		putAll(w, "notice", l.List)
	}
}
