package readiness

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
)

func (s *survey) key() finding {
	if n := s.figures.Keys.All; n > 0 {
		return among(s.missingCopies(), "The cluster has "+text.Plural(n, "key")+".", s.explainNoCopy)
	}

	const none = "there is no key"
	node, path := s.placeForKey()
	if path == "" {
		return lacks(none, Advice{Detail: "It needs an active slot first.", Action: "Show slots", Path: paths.Slots, Command: "keyferry slots list"})
	}
	return lacks(none, Advice{Detail: s.whichKey(), Action: "Create key", Path: path,
		Command: s.runOnOneOf("keyferry keys create SLOT LABEL", []string{node})})
}

func (s *survey) acceptedKeys() (n int) {
	for i := range s.Coverage {
		if s.Coverage[i].Accepted != nil {
			n++
		}
	}
	return n
}

// whichKey keeps people from creating a key that matters before backups and the two-person rule protect it.
func (s *survey) whichKey() string {
	switch {
	case len(s.unaccepted("two-person", s.twoPersonRule().facts)) == 0:
		return "Create one, or import it."
	case s.IsOfflineMachine() || s.figures.Backups.Drilled() != nil:
		return "Switch on the two-person rule before you create or import a key that matters."
	}
	return "Create a test key, to try copies, backups and a drill. Destroy it before you switch on the two-person rule, and create real keys after that."
}

// A spread says how far the keys of a slot have come. It goes by what the nodes last listed, so that closing a slot changes nothing.
type spread struct {
	copied  bool            // some key is on two nodes
	holds   map[string]bool // by node: it has some key
	awaited map[string]bool // by node: it lacks a key that is meant for it
}

func (s *survey) spreads() map[string]*spread {
	all := map[string]*spread{}
	for i := range s.Coverage {
		k := &s.Coverage[i]
		if all[k.Slot] == nil {
			all[k.Slot] = &spread{holds: map[string]bool{}, awaited: map[string]bool{}}
		}

		sp := all[k.Slot]
		sp.copied = sp.copied || len(k.Holders) > 1
		slot := s.State.Slots[k.Slot]
		for node := range slot.Seats {
			switch {
			case slices.Contains(k.Holders, node):
				sp.holds[node] = true
			case k.Accepted == nil && slot.Sync.Takes(node):
				sp.awaited[node] = true
			}
		}
	}
	return all
}

// missingCopies returns the slots in which no key has reached a second node, and the tokens that have received none of the keys meant for them.
func (s *survey) missingCopies() (facts []fact) {
	spreads := s.spreads()
	for _, label := range s.SlotLabels() {
		if sp := spreads[label]; sp != nil {
			facts = append(facts, s.missingIn(s.State.Slots[label], sp)...)
		}
	}
	return facts
}

func (s *survey) missingIn(slot model.Slot, sp *spread) (facts []fact) {
	if len(sp.awaited) > 0 && !sp.copied {
		facts = append(facts, fact{slot: slot.Label, id: "no key of the slot of " + instant(slot.Created) + " has been copied"})
	}

	for _, node := range s.nodesOf(slot.Label) {
		if sp.awaited[node] && !sp.holds[node] {
			facts = append(facts, tokenFact(slot, node, "has received no key"))
		}
	}
	return facts
}

func (s *survey) explainNoCopy(open []fact) Advice {
	first := open[0].slot
	where := namesOf(inSlot(open, first))
	if open[0].name == "" {
		where = "a second node"
	}

	detail := "No key of slot " + first + " has reached " + where + "."
	if others := slotsOf(open)[1:]; len(others) > 0 {
		detail += " Copies are also missing in " + slotsNamed(others) + "."
	}

	if slices.ContainsFunc(s.Waiting, func(w keysync.Waiting) bool { return w.Slot == first && len(w.Releases) > 0 }) {
		return Advice{Detail: detail + " A crypto officer has to release the keys of " + first + ".", Action: "Release keys", Path: paths.Approvals,
			Command: "keyferry sync release " + text.ShellWord(first) + " --all"}
	}
	return Advice{Detail: detail + " The page of each key shows why, and what to do.", Action: "Show keys",
		Path: situation.KeyFilter{Slot: first}.Path(paths.KeysByNode)}
}

// placeForKey returns a node with an active slot, this one if possible, and its page that creates a key. Both are empty if there is none.
func (s *survey) placeForKey() (node, path string) {
	for _, slot := range s.figures.Slots {
		if slices.Contains(slot.Active, s.Node) {
			return s.Node, "/new-key"
		}
	}

	for _, label := range s.SlotLabels() {
		if nodes := s.Tokens(label).Where(situation.Token.Active).Nodes(); len(nodes) > 0 {
			return nodes[0], s.PageOn(nodes[0], paths.Slot(label)+"/new-key")
		}
	}
	return "", ""
}
