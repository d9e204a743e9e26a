package acts

import (
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster"
)

// Seen holds the result of this node's health checks of another node.
type Seen struct {
	Answers bool
	Apart   bool      // it belongs to another generation of the cluster
	Last    time.Time // when it last answered; zero: not since this node started
	Error   string    // why it does not
	Health  Health
	Clock   Clock // when it last answered

	Obstacle Obstacle  // why the two nodes do not work together, although it runs; empty if they do, or if it is not known to run
	Reached  time.Time // when it last had an answer from this node, or began to ask for one
}

// An Obstacle keeps two running nodes apart.
type Obstacle string

// The obstacles. With OneWay, Seen.Answers gives the direction.
const (
	Diverged           Obstacle = "diverged"    // they have applied different changes
	WrongClock         Obstacle = "clock"       // their clocks differ so much that a certificate is refused
	InvalidCertificate Obstacle = "certificate" // their clocks agree, and a certificate is not valid
	OneWay             Obstacle = "one way"     // only one of them can connect to the other
	TooOld             Obstacle = "too old"     // it runs a version that cannot work with this one
)

// Connected reports whether the two nodes reach each other.
func (s Seen) Connected() bool { return s.Answers && s.Obstacle == "" }

// Votes reports whether the node can acknowledge a change.
func (s Seen) Votes() bool { return s.Connected() && s.Health.DiskError == "" && !s.Health.Rejoins }

// Runs reports whether the node's daemon is known to run.
func (s Seen) Runs() bool { return s.Answers || s.Obstacle != "" }

// A Clone is a second machine with the identity of a node.
type Clone struct {
	Node    string `json:"node"`
	Address string `json:"address"` // from its configuration
}

// Uptime returns the uptime of the node's daemon at its last answer. It is unknown if the node is offline.
func (s Seen) Uptime() (d time.Duration, known bool) {
	if !s.Answers || s.Health.Uptime <= 0 {
		return 0, false
	}
	return s.Health.Uptime, true
}

// Health is a node's answer to a health check.
type Health struct {
	Node       string    `json:"node"`
	Version    string    `json:"version"`
	Time       time.Time `json:"time"`
	HoldsOwner bool      `json:"holds_owner"`
	Admin      bool      `json:"admin"` // its admin token is open
	Index      uint64    `json:"index"` // of its state
	Modules    []string  `json:"modules_down,omitempty"`
	Sees       []string  `json:"sees,omitempty"`      // other nodes that answer it
	DiskFull   bool      `json:"disk_full,omitempty"` // there is no room for its data
	Notifies   bool      `json:"notifies,omitempty"`  // its configuration has recipients

	RefusesForwarded bool `json:"refuses_forwarded,omitempty"` // people who are logged in on other nodes cannot use it

	Uptime time.Duration `json:"uptime,omitempty"` // a duration, because clocks differ

	Reach    cluster.Reach    `json:"reach"`             // of its log
	Position cluster.Position `json:"position,omitzero"` // of its history
	Rejoins  bool             `json:"rejoins,omitempty"` // it has given up that history, and waits for a restart

	LeaderKey string `json:"leader_key,omitempty"` // model.KeyHash of its leader, for a node that has missed a change of that key

	Instance  string  `json:"instance,omitempty"`   // identifies its process
	Clones    []Clone `json:"clones,omitempty"`     // that call it
	DiskError string  `json:"disk_error,omitempty"` // why it cannot write its log

	SnapshotError string `json:"snapshot_error,omitempty" isolation:"message"` // why its last snapshot was not saved

	Needs []ShareNeed `json:"needs,omitempty"` // what it waits for from custodians

	Undelivered int `json:"undelivered,omitempty"` // records and counts of uses that wait on it for the audit log

	Unfinished []Unfinished `json:"unfinished,omitempty"` // its jobs for several nodes

	Overdue  []Overdue      `json:"overdue,omitempty"`
	Unlisted map[string]int `json:"unlisted,omitempty"` // by slot: the number of keys beyond the cluster's limit

	Findings *PeerProblems `json:"findings,omitempty"` // nil if it has not checked yet
}

// PeerProblems are the problems that only a node itself can detect.
type PeerProblems struct {
	List []PeerProblem `json:"list,omitempty"` // the most urgent first
	More int           `json:"more,omitempty"` // how many are left out
}

// A PeerProblem is a problem as the console of its node shows it.
type PeerProblem struct {
	ID       string `json:"id"`
	Kind     string `json:"kind"`
	Node     string `json:"node,omitempty"`
	Subject  string `json:"subject,omitempty"`
	Severity string `json:"severity"`
	Text     string `json:"text"`
	Remedy   string `json:"remedy"`
	Path     string `json:"path,omitempty"`
	Action   string `json:"action,omitempty"`
}

// A ShareNeed describes the shares that a node needs from custodians. It counts those that were entered, and names no custodian.
type ShareNeed struct {
	Slot      string    `json:"slot"`
	Purpose   string    `json:"purpose"`
	Request   string    `json:"request,omitempty"` // the ID of the change that custodians are asked to agree to, or of the new code
	Splits    []string  `json:"splits"`            // the shared codes of which shares are needed
	Have      int       `json:"have"`
	Threshold int       `json:"threshold"`
	Until     time.Time `json:"until,omitzero"`   // when the shares that were entered are discarded
	Detail    string    `json:"detail,omitempty"` // the request, for display
	By        string    `json:"by,omitempty"`     // who asked
}

// A Clock is the clock of another node, compared with this one's.
type Clock struct {
	Known  bool
	Ahead  time.Duration // how far it is ahead of this node's; negative: behind
	Within time.Duration // the margin of error of Ahead
}

// Past reports whether the clocks certainly differ by more than limit.
func (c Clock) Past(limit time.Duration) bool { return c.Known && c.Ahead.Abs()-c.Within > limit }

// Agrees reports whether the difference is within the margin of error, or negligible.
func (c Clock) Agrees() bool { return c.Known && c.Ahead.Abs() <= max(c.Within, 100*time.Millisecond) }

// String formats the difference: "45 s ahead", "0.3 s behind".
func (c Clock) String() string {
	word := "ahead"
	if c.Ahead < 0 {
		word = "behind"
	}

	d := c.Ahead.Abs()
	switch {
	case !c.Known:
		return "not known"
	case d < 10*time.Second:
		return fmt.Sprintf("%.1f s %s", d.Seconds(), word)
	case d < 2*time.Minute:
		return fmt.Sprintf("%.0f s %s", d.Seconds(), word)
	case d >= 72*time.Hour:
		return fmt.Sprintf("%.0f days %s", d.Hours()/24, word)
	}

	return fmt.Sprintf("%s %s", d.Round(time.Second), word)
}

// Of returns a sentence that compares the clock of name with that of here.
func (c Clock) Of(name, here string) string {
	what := "ahead of"
	if c.Ahead < 0 {
		what = "behind"
	}
	abs := Clock{Known: c.Known, Ahead: c.Ahead.Abs()}.String()
	return fmt.Sprintf("the clock of %s is %s %s that of %s", name, abs[:len(abs)-len(" ahead")], what, here)
}

// Purposes of a ShareNeed.
const (
	ForOpening   = "open"    // open the slot
	ForSwitching = "switch"  // give the token the code of the newest split
	ForReplacing = "replace" // split the secret for other custodians
	ForLeaving   = "leave"   // switch the slot to another mode
)
