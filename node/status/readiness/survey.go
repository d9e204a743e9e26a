package readiness

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/presets"
	"github.com/keyferry/keyferry/node/status/figures"
	"github.com/keyferry/keyferry/node/status/situation"
)

// maxNames is the number of nodes, slots or people that a sentence names.
const maxNames = 3

// A survey holds the data from which the items are computed. Its state may be a view, so nothing here reads the whole state.
type survey struct {
	*situation.Situation
	figures *figures.Cluster
}

func newSurvey(v *situation.Situation, alerts []situation.Alert) *survey {
	return &survey{Situation: v, figures: figures.Of(v, alerts)}
}

// A fact is one reason why an item is not closed.
type fact struct {
	slot string // empty unless the item is about slots
	name string // of the node or person, for sentences

	// Acceptances store the ID, so a new wording reopens their items. It tells a node, token or person from a later one of the same name.
	id string
}

// A finding is the result of examining one item. The zero value is for an item that does not apply.
type finding struct {
	applies     bool
	facts       []fact              // none if the item is closed
	explain     func([]fact) Advice // for some of these facts
	unconfirmed bool
}

func (s *survey) examine(k kind) finding {
	if k.online && s.IsOfflineMachine() {
		return finding{}
	}
	return k.examine(s)
}

func closed(detail string) finding { return always(Advice{Detail: detail}) }

// unconfirmed is for an item that was closed, and cannot be verified now. Alerts report the cause, so the item does not reopen:
// otherwise each restart of a node would reopen it.
func unconfirmed(detail, action, path string) finding {
	f := always(Advice{Detail: detail, Action: action, Path: path})
	f.unconfirmed = true
	return f
}

// lacks is for an item that is open for one reason.
func lacks(id string, a Advice) finding {
	f := always(a)
	f.facts = []fact{{id: id}}
	return f
}

func always(a Advice) finding {
	return finding{applies: true, explain: func([]fact) Advice { return a }}
}

// among is for an item about several nodes, slots or people. ifNone is its detail if there are no facts.
func among(facts []fact, ifNone string, explain func([]fact) Advice) finding {
	if len(facts) == 0 {
		return closed(ifNone)
	}
	return finding{applies: true, facts: facts, explain: explain}
}

// nodeFact returns a fact about a node. what follows its name.
func (s *survey) nodeFact(slot, name, what string) fact {
	return fact{slot: slot, name: name, id: name + " (joined " + instant(s.State.Nodes[name].Joined) + ") " + what}
}

// tokenFact returns a fact about the token of a node in a slot.
func tokenFact(slot model.Slot, node, what string) fact {
	return fact{slot: slot.Label, name: node, id: "token " + slot.Seats[node].Serial + " of " + node + " (slot of " + instant(slot.Created) + ") " + what}
}

func instant(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// slotsOf returns the slots of some facts. Facts are ordered by slot.
func slotsOf(facts []fact) (labels []string) {
	for _, f := range facts {
		if f.slot != "" {
			labels = append(labels, f.slot)
		}
	}
	return slices.Compact(labels)
}

// namesOf lists the nodes or people of some facts.
func namesOf(facts []fact) string {
	var names []string
	for _, f := range facts {
		names = append(names, f.name)
	}

	slices.Sort(names)
	return listed(slices.Compact(names))
}

func slotsNamed(labels []string) string {
	if len(labels) == 1 {
		return "slot " + labels[0]
	}
	return "the slots " + listed(labels)
}

func listed(names []string) string {
	if len(names) > maxNames {
		return text.Some(names, maxNames)
	}
	return text.And(names)
}

func (s *survey) hasCAKeys() bool { return slices.ContainsFunc(s.SlotLabels(), s.holdsCAKey) }

// holdsCAKey also counts a key that has no certificate yet, if its slot was made for a CA.
func (s *survey) holdsCAKey(label string) bool {
	if slices.ContainsFunc(s.CAs, func(ca issuing.CA) bool { return ca.Slot == label }) {
		return true
	}

	hasKeys := slices.ContainsFunc(s.figures.Slots, func(slot figures.Slot) bool { return slot.Label == label && slot.Keys.All > 0 })
	return hasKeys && isForCA(s.State.Slots[label])
}

func isForCA(slot model.Slot) bool {
	preset := presets.Of(slot)
	return preset == presets.RootCA || preset == presets.OnlineCA
}
