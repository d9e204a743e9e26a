package restoreflow

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
)

// This file announces in the plan how many requests the holders of smart cards have to answer.

// plannedCards collects the uses of cards that a plan expects.
type plannedCards struct {
	ready   cardUses        // of the slots that are ready together
	late    []cardUses      // for each slot that may be ready later, and then needs requests of its own
	joining map[string]bool // the lost nodes that had a token in a key domain which a new token joins
}

// add adds the uses of a slot.
func (p *plannedCards) add(slot model.Slot, uses cardUses, late bool) {
	if late {
		p.late = append(p.late, uses)
	} else {
		p.ready = append(p.ready, uses...)
	}

	if len(uses.slots(Join)) == 0 {
		return
	}
	if p.joining == nil {
		p.joining = map[string]bool{}
	}
	for node := range slot.Seats {
		p.joining[node] = true
	}
}

// isLate reports whether the token of a slot can still wait for people when the other tokens get their keys.
func isLate(lost *state.State, slot model.Slot, was model.Vacancy, kept bool) bool {
	if kept {
		return was.Guarded()
	}

	approved := []string{model.ActSlotCreate}
	if slot.Domain.ID != "" {
		approved = slices.Concat(approved, []string{model.ActSeatAdmit}, state.WrapActs)
	}
	return was.Mode == model.Shared || slices.ContainsFunc(approved, func(act string) bool { return lost.Covers(slot.Label, act) })
}

// elsewhere counts the requests on other nodes. This one takes the place of a lost node, even if it has a new name.
func (p *plannedCards) elsewhere(lost *state.State, me string) int {
	if _, member := lost.Nodes[me]; member && !p.joining[me] {
		return len(p.joining)
	}
	return max(0, len(p.joining)-1)
}

// A cardGroup has the requests that the same people answer.
type cardGroup struct {
	holders   string
	purposes  []string // one for each request on this node
	late      bool
	elsewhere int
}

// sentences says for each group of holders how often they are needed on the node me. holders names those of a lock, or returns "".
func (p *plannedCards) sentences(lost *state.State, me string, files []*file, holders func(lock []byte) string) (list []string) {
	var groups []*cardGroup
	names := map[string]string{}
	for i, uses := range append([]cardUses{p.ready}, p.late...) {
		for _, request := range uses.requests(lost.Backup, files) {
			lock := request[0].lock
			if _, named := names[string(lock)]; !named {
				names[string(lock)] = holders(lock)
			}

			at := slices.IndexFunc(groups, func(g *cardGroup) bool { return g.holders == names[string(lock)] })
			if at < 0 {
				at = len(groups)
				groups = append(groups, &cardGroup{holders: names[string(lock)]})
			}
			groups[at].add(request, i > 0, p.elsewhere(lost, me))
		}
	}

	for _, g := range groups {
		if g.holders != "" {
			list = append(list, g.holders+". "+g.howOften())
		}
	}
	return list
}

func (g *cardGroup) add(request cardUses, late bool, elsewhere int) {
	var parts []string
	for _, action := range []Action{Relock, Join} {
		if labels := request.slots(action); len(labels) == 1 {
			parts = append(parts, fmt.Sprintf("to %s the key domain of slot %s", action, labels[0]))
		} else if len(labels) > 1 {
			parts = append(parts, fmt.Sprintf("to %s the key domains of the slots %s", action, text.And(labels)))
		}
	}

	var names []string
	for _, from := range request.files() {
		names = append(names, from.FileName())
	}
	if len(names) > 0 && late {
		parts = append(parts, "to open "+text.And(names)+" for slot "+request[0].slot)
	} else if len(names) > 0 {
		parts = append(parts, "to open "+text.And(names))
	}

	g.purposes = append(g.purposes, strings.Join(parts, ", and "))
	g.late = g.late || late
	if len(request.slots(Join)) > 0 {
		g.elsewhere = elsewhere
	}
}

// howOften counts and lists the requests, without a final period.
func (g *cardGroup) howOften() string {
	count := text.Plural(len(g.purposes), "request")
	if len(g.purposes) > 1 && g.late {
		count = "up to " + count
	}

	said := fmt.Sprintf("They answer %s on this node: %s", count, strings.Join(g.purposes, "; "))
	if g.elsewhere > 0 {
		said += fmt.Sprintf(". On the other nodes they answer %d more, one for each node with a new token in a key domain", g.elsewhere)
	}
	return said
}
