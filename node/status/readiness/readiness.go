// Package readiness says whether a cluster is ready for production. It has one item for each step of the setup, and for each weakness
// of docs/concepts/security-model.md that a user can close. Pages, commands, the API and the metrics all show its Report.
package readiness

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/status/figures"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
)

// A State says how far an item is.
type State string

// The states of an item.
const (
	Open     State = "open"
	Accepted State = "accepted"
	Closed   State = "closed"
)

// A Report lists what a cluster needs for production.
type Report struct {
	Items    []Item `json:"items"`              // The items that apply to this cluster, in the order in which they are best closed.
	Open     int    `json:"open"`               // How many of them are open.
	CAKeys   bool   `json:"ca_keys"`            // Whether the cluster has the key of a CA.
	Outdated bool   `json:"outdated,omitempty"` // Whether this node may lack the latest changes, as without a majority.

	// How many keys are accepted as staying in their HSMs. They belong to no item, and never keep the cluster from being ready.
	AcceptedKeys int `json:"accepted_keys,omitempty"`
}

// An Item is one step of the setup, or one weakness.
type Item struct {
	ID    string `json:"id"` // Such as stored-codes. Later releases may add items.
	Title string `json:"title"`
	State State  `json:"state"` // One of open, accepted and closed.
	Risk  string `json:"risk"`  // What could happen unless it is closed.
	Advice

	// Whether the state cannot be verified now, as while a node is offline. The item then keeps the state that is known.
	Unconfirmed bool `json:"unconfirmed,omitempty"`

	Slots       []string     `json:"slots,omitempty"`       // The slots for which it is open, if it is about slots.
	Acceptances []Acceptance `json:"acceptances,omitempty"` // An open item has some if more has become true since.
	Version     string       `json:"version,omitempty"`     // Changes with what is open.
}

// Advice says what was found, and what to do next.
type Advice struct {
	Detail  string `json:"detail"`            // What was found, as text for people.
	Action  string `json:"action,omitempty"`  // The next step, as the text of a button.
	Path    string `json:"path,omitempty"`    // The page of WebConf for that step.
	Command string `json:"command,omitempty"` // The command for that step, with placeholders in capitals.
	Posts   bool   `json:"-"`                 // the step is a form without fields, which is sent to Path
}

// An Acceptance is a security officer's decision to leave an item as it is.
type Acceptance struct {
	Slots  []string  `json:"slots,omitempty"` // The slots that it covers, if the item is about slots.
	By     string    `json:"by"`              // Who has given it.
	Time   time.Time `json:"time"`
	Reason string    `json:"reason"`
}

// Of computes the figures of a cluster, and its readiness. The verdict of the figures is not green while a CA key exists and an item is open.
func Of(v *situation.Situation, alerts []situation.Alert) (*figures.Cluster, Report) {
	s := newSurvey(v, alerts)
	r := Report{Items: []Item{}, CAKeys: s.hasCAKeys(), Outdated: !v.Verified() || v.Diverged()}
	for _, k := range kinds {
		if f := s.examine(k); f.applies {
			r.Items = append(r.Items, s.item(k, f))
		}
	}
	r.Open = len(r.In(Open))
	r.AcceptedKeys = s.acceptedKeys()

	if verdict := &s.figures.Verdict; r.Urgent() && verdict.Tone == words.OK {
		*verdict = figures.Neutral(verdict.Word)
	}
	return s.figures, r
}

// ReportOf returns only the readiness.
func ReportOf(v *situation.Situation) Report {
	_, r := Of(v, v.Alerts())
	return r
}

// Urgent reports whether an open item puts the key of a CA at risk.
func (r Report) Urgent() bool { return r.CAKeys && r.Open > 0 }

// Ready reports whether no item is open, according to the latest state.
func (r Report) Ready() bool { return r.Open == 0 && !r.Outdated }

// In returns the items in a state.
func (r Report) In(state State) []Item {
	return slices.DeleteFunc(slices.Clone(r.Items), func(item Item) bool { return item.State != state })
}

// Find returns the item with an ID.
func (r Report) Find(id string) (Item, bool) {
	i := slices.IndexFunc(r.Items, func(item Item) bool { return item.ID == id })
	if i < 0 {
		return Item{}, false
	}
	return r.Items[i], true
}

// Summary answers the question whether the cluster is ready, without a full stop.
// It gives no total, because items come and go with slots and nodes.
func (r Report) Summary() string {
	switch accepted := r.accepted(); {
	case r.Open > 0:
		return fmt.Sprintf("Not ready for production: %s %s open", text.Plural(r.Open, "item"), words.Are(r.Open))
	case r.Outdated:
		return "No item was open, but this node may lack the latest changes"
	case len(accepted) > 0:
		return "Ready for production, with " + text.And(accepted)
	}
	return "Ready for production: all items are closed"
}

// accepted counts what people have accepted, in words.
func (r Report) accepted() (counts []string) {
	if n := len(r.In(Accepted)); n > 0 {
		counts = append(counts, text.Plural(n, "accepted risk"))
	}
	if r.AcceptedKeys > 0 {
		counts = append(counts, text.Plural(r.AcceptedKeys, "accepted key"))
	}
	return counts
}

// AcceptedKeysText states the risk of the accepted keys. It is empty if there are none.
func (r Report) AcceptedKeysText() string {
	if r.AcceptedKeys == 0 {
		return ""
	}
	return "Keyferry cannot copy " + text.Plural(r.AcceptedKeys, "accepted key") + ". " +
		"Such a key works only while a node that has it runs, and may be lost with its HSM."
}

// Text returns the acceptance as a sentence.
func (a Acceptance) Text() string {
	where := ""
	if len(a.Slots) > 0 {
		where = " for " + slotsNamed(a.Slots)
	}
	return fmt.Sprintf("Accepted%s by %s on %s: %s", where, model.By(a.By).Name, a.Time.UTC().Format(time.DateOnly), a.Reason)
}

// AcceptanceTexts returns a sentence for each acceptance of the item, and says if they no longer cover it.
func (i Item) AcceptanceTexts() (texts []string) {
	if i.State == Open && len(i.Acceptances) > 0 {
		texts = append(texts, "This is not covered by what was accepted before.")
	}
	for _, a := range i.Acceptances {
		texts = append(texts, a.Text())
	}
	return texts
}

// item combines a finding with its acceptances.
func (s *survey) item(k kind, f finding) Item {
	item := Item{ID: k.id, Title: k.title, Risk: k.risk, Unconfirmed: f.unconfirmed, Acceptances: s.acceptances(k.id, f.facts)}
	switch open := s.unaccepted(k.id, f.facts); {
	case len(open) > 0:
		item.State = Open
		item.Advice = f.explain(open)
		item.Slots = slotsOf(open)
		item.Version = versionOf(open)
	case len(f.facts) > 0:
		item.State = Accepted
		item.Advice = f.explain(f.facts)
	default:
		item.State = Closed
		item.Advice = f.explain(nil)
	}
	return item
}

func (s *survey) isAccepted(item string, f fact) bool {
	return slices.Contains(s.State.Risks[model.RiskName(item, f.slot)].Facts, f.id)
}

func (s *survey) unaccepted(item string, facts []fact) []fact {
	return slices.DeleteFunc(slices.Clone(facts), func(f fact) bool { return s.isAccepted(item, f) })
}

// acceptances returns those that cover some of the facts. What one person has accepted for several slots with one reason is listed once.
func (s *survey) acceptances(item string, facts []fact) (list []Acceptance) {
	for _, f := range facts {
		if !s.isAccepted(item, f) {
			continue
		}

		risk := s.State.Risks[model.RiskName(item, f.slot)]
		i := slices.IndexFunc(list, func(a Acceptance) bool { return a.By == risk.By && a.Reason == risk.Reason })
		if i < 0 {
			i = len(list)
			list = append(list, Acceptance{By: risk.By, Time: risk.Time, Reason: risk.Reason})
		}
		if f.slot != "" && !slices.Contains(list[i].Slots, f.slot) {
			list[i].Slots = append(list[i].Slots, f.slot)
		}
	}
	return list
}

func versionOf(facts []fact) string {
	var all strings.Builder
	for _, f := range facts {
		fmt.Fprintf(&all, "%q %q\n", f.slot, f.id)
	}

	sum := sha256.Sum256([]byte(all.String()))
	return hex.EncodeToString(sum[:8])
}
