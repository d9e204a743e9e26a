// Package minutes derives the minutes of a ceremony from the audit log, for printing and signing.
package minutes

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/words"
)

// Minutes say what people have done in one ceremony. They have no secrets.
type Minutes struct {
	Cluster string    `json:"cluster"`
	Slot    string    `json:"slot,omitempty"` // empty for a whole offline machine
	Began   time.Time `json:"began"`
	Ended   time.Time `json:"ended"`
	Present []string  `json:"present"` // the names that people have recorded
	Actions []Action  `json:"actions"` // in their order, without those in Backups
	Backups []Action  `json:"backups"`
	Notes   []string  `json:"notes"`   // what the minutes lack
	Signers []string  `json:"signers"` // one for each person who was present, or has approved something

	First    uint64 `json:"first"`              // the ceremony's first audit entry
	Last     uint64 `json:"last"`               // its last one
	Hash     string `json:"hash"`               // of the last entry, which covers all before it
	Previous uint64 `json:"previous,omitempty"` // the first entry of the ceremony before
	Next     uint64 `json:"next,omitempty"`     // the first entry of the ceremony after
}

// An Action is one item of the minutes.
type Action struct {
	Entry   uint64    `json:"entry"` // its first audit entry
	Time    time.Time `json:"time"`
	By      string    `json:"by"`
	Title   string    `json:"title"`
	Details []string  `json:"details"` // with the full fingerprints of its keys
}

// Of returns the minutes of the last ceremony that began at or before an entry, or for entry 0 of the latest. The ceremony is that of a
// slot, or without one of an offline machine. s may be a view, and the minutes have only the entries that it shows.
func Of(s *state.State, slot string, entry uint64) (Minutes, error) {
	if err := audit.CheckCeremony(s, slot); err != nil {
		return Minutes{}, err
	}

	if log := s.Whole().Audit; len(log) > 0 && entry > log[len(log)-1].Seq {
		return Minutes{}, acts.Refusing(model.Errorf(model.NotFound, "the audit log has no entry %d: its newest is %d", entry, log[len(log)-1].Seq))
	}

	all := ceremoniesIn(s.Audit, slot)
	i := len(all) - 1
	for entry != 0 && i >= 0 && all[i].firstEntry().Seq > entry {
		i--
	}
	if i < 0 {
		return Minutes{}, acts.Refusing(model.Errorf(model.NotFound, "the audit log has no such ceremony, or has it only in its export"))
	}

	m := all[i].minutes()
	m.Cluster = s.Cluster.Name
	m.Slot = slot
	m.Notes = m.gaps(s)
	m.Signers = all[i].signers(s)
	if i > 0 {
		m.Previous = all[i-1].firstEntry().Seq
	}
	if i < len(all)-1 {
		m.Next = all[i+1].firstEntry().Seq
	}
	return m, nil
}

func (c *ceremony) firstEntry() *model.Entry { return c.actions[0].first }

func (c *ceremony) minutes() Minutes {
	first := c.firstEntry()
	head := c.head()
	m := Minutes{Began: first.Time.UTC(), Ended: head.Time.UTC(), First: first.Seq, Last: head.Seq, Hash: head.Hash,
		Present: append([]string{}, c.names...), Actions: []Action{}, Backups: []Action{}}

	onSeveralNodes := slices.ContainsFunc(c.actions, func(a *action) bool { return a.first.Node != first.Node })
	for _, a := range c.actions {
		worded := a.worded()
		if onSeveralNodes && a.first.Node != "" {
			worded.Details = append(worded.Details, "On node "+a.first.Node)
		}

		if isBackup(a.first) {
			m.Backups = append(m.Backups, worded)
		} else {
			m.Actions = append(m.Actions, worded)
		}
	}
	return m
}

// gaps says what a reader must not take the minutes to cover.
func (m Minutes) gaps(s *state.State) []string {
	notes := []string{}
	if len(m.Present) == 0 {
		notes = append(notes, "Nobody was recorded as present.")
	}
	if len(m.Backups) == 0 {
		notes = append(notes, "No backup was created, drilled or carried away.")
	}
	if oldest := s.Whole().Audit[0]; oldest.Seq > 1 && m.Began.Sub(oldest.Time) < Pause {
		notes = append(notes, "The ceremony may have begun earlier: older entries are only in the export of the audit log.")
	}
	if m.Slot == "" && s.Hidden().Any() {
		notes = append(notes, "Isolated slots that you do not see are left out.")
	}
	if n := m.entriesOfClients(s.Audit); n > 0 {
		notes = append(notes, "What clients did during this time is not listed: the audit log has "+text.Plural(n, "entry")+" on that.")
	}
	return notes
}

func (m Minutes) entriesOfClients(log []model.Entry) (n int) {
	for i := range log {
		e := &log[i]
		byClient := e.Actor.Kind == model.ByClient || e.Act == model.ActUse || e.Act == model.ActCounts
		if byClient && e.Seq > m.First && e.Seq < m.Last && isAbout(e, m.Slot) {
			n++
		}
	}
	return n
}

func (a *action) worded() Action {
	e := a.first
	return Action{Entry: e.Seq, Time: e.Time.UTC(), By: words.ByWord(e.Actor.String()) + e.Actor.Via(), Title: a.title(), Details: a.details()}
}

// resultWords come before the name of an action that was not done, because that name reads as a success.
var resultWords = map[string]string{model.Started: "No result recorded: ", model.Refused: "Refused: ", model.Failed: "Failed: "}

func (a *action) title() string {
	e := a.last
	title := resultWords[e.Result] + words.ActWord(e.Act)
	if words.ShownResult(e.Result, e.Reason) != e.Result {
		title = "Needs approval: " + words.PolicyWord(e.Act)
	}
	if cmp.Or(a.first.Alert, e.Alert) != "" {
		title = "Security alert. " + title
	}
	return title
}

func (a *action) details() []string {
	lines := []string{}
	if object := objectLine(a.first); object != "" {
		lines = append(lines, object)
	}

	lines = append(lines, detailLines(a.first)...)
	if a.last != a.first {
		lines = a.withResult(lines)
	}

	written := strings.Join(lines, "\n")
	for _, key := range appendNew(a.first.Keys.Items(), a.last.Keys.Items()...) {
		if !strings.Contains(written, key) {
			lines = append(lines, "Key fingerprint: "+key)
		}
	}
	return lines
}

func objectLine(e *model.Entry) string {
	kind, name, named := strings.Cut(e.Object, "/")
	switch {
	case !named, kind == "cluster", kind == "settings":
		return ""
	case kind == "node" && e.Actor.Kind == model.ByNode && e.Actor.Name == name: // "by" names it
		return ""
	case kind == "approval":
		return "Request " + name
	case strings.HasPrefix(e.Act, "backup.carry"): // these name the file by its digest
		return "SHA-256: " + name
	}
	return words.Noun(kind) + " " + name
}

func detailLines(e *model.Entry) (lines []string) {
	about, parts := issuing.PartsIn(e.Act, words.Detail(e.Act, e.Detail))
	if e.Act == "approval.request" && e.Result == model.Done {
		about = requestLine(about)
	}
	if about != "" {
		lines = append(lines, words.Plain(about))
	}
	for _, p := range parts {
		if p.Name != "Digest" { // it ties an approval to a plan, and a witness would take it for the fingerprint
			lines = append(lines, p.Name+": "+p.String())
		}
	}
	return lines
}

// requestLine words the detail of a request, which begins with the name of its act.
func requestLine(detail string) string {
	act, rest, found := strings.Cut(detail, " ")
	if !found {
		return words.PolicyWord(act)
	}
	return "“" + words.PolicyWord(act) + "” for " + rest
}

// signedThings names what an act signs.
var signedThings = map[string]string{"certificate.issue": "certificate", model.ActSignCRL: "CRL"}

// withResult adds the second entry of an act to the lines of its first. What witnesses compare gets a line of its own.
func (a *action) withResult(lines []string) []string {
	thing := signedThings[a.last.Act]
	if thing == "" || a.last.Result != model.Done {
		return append(lines, detailLines(a.last)...)
	}

	const serialLine = "Serial number: "
	for fact := range strings.SplitSeq(a.last.Detail, ", ") {
		if serial, ok := strings.CutPrefix(fact, "serial number "); ok {
			lines = slices.DeleteFunc(lines, func(planned string) bool { return strings.HasPrefix(planned, serialLine) })
			fact = serialLine + serial
		}
		if hash, ok := strings.CutPrefix(fact, "SHA-256 "); ok {
			fact = "SHA-256 fingerprint of the " + thing + ": " + hash
		}
		lines = append(lines, fact)
	}
	return lines
}
