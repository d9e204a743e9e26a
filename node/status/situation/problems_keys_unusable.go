package situation

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

var keysUnusable = define(Kind{Code: "keys_unusable", severity: Bad, causes: unusableCauses,
	Says:   "No node can use some keys of slot {subject}.",
	plural: "No node can use some keys of {count} slots: {subjects}."})

// An Outage holds the keys of a slot that should be usable, and that no node can use. It includes accepted keys.
type Outage struct {
	Keys []coverage.KeyName

	// Starting is set if a node has only just started, so that all these keys may be usable in a moment.
	Starting bool

	tokens Tokens // that have some of the keys, and are not closed on purpose
}

// Outages returns the outage of each slot that has one.
func (v *Situation) Outages() map[string]Outage {
	if v.IsOfflineMachine() { // its keys are only used while people attend
		return nil
	}

	outages := map[string]Outage{}
	for _, h := range v.holdings() {
		if use := v.useOf(h.slot, h.tokens, h.holders); use == usable || use == resting {
			continue
		}

		keys := v.needed(h)
		if len(keys) == 0 {
			continue
		}

		held := h.held()
		o, known := outages[h.slot]
		o.Keys = append(o.Keys, keys...)
		o.Starting = (o.Starting || !known) && slices.ContainsFunc(held, v.isStarting)
		for _, t := range held {
			if !t.Resting && o.tokens.On(t.Node) == nil {
				o.tokens = append(o.tokens, t)
			}
		}
		outages[h.slot] = o
	}

	return outages
}

// usualStart is the time within which a daemon usually finds the other nodes, and activates the slots whose codes it stores.
const usualStart = time.Minute

// isStarting reports whether a token may count as inactive only because its node, or this one, has just started.
func (v *Situation) isStarting(t Token) bool {
	if !t.Online {
		return v.Seen[t.Node].Last.IsZero() && v.hasJustStarted(v.Node)
	}
	return t.Stored() && !t.Resting && !t.CodeRefused && v.hasJustStarted(t.Node)
}

func (v *Situation) hasJustStarted(node string) bool {
	uptime, known := v.Seen[node].Uptime()
	return known && uptime < usualStart
}

// outageProblems reports, for each slot, the keys that no node can use.
func (v *Situation) outageProblems() (list []Problem) {
	outages := v.Outages()
	for _, label := range slices.Sorted(maps.Keys(outages)) {
		list = append(list, v.outageProblem(label, outages[label]))
	}
	return list
}

func (v *Situation) outageProblem(label string, o Outage) Problem {
	p := keysUnusable.problem("", label).withLink(KeyFilter{Slot: label}.Path(paths.KeysByNode), "Show keys")
	if len(o.Keys) == 1 {
		p = p.withLink(paths.Key(label, o.Keys[0].Fingerprint), "Show key")
	}

	if o.Starting {
		return p.until(nextStart, true).withText("It is not known yet whether a node can use %s of slot %s.", TheKeys(o.Keys), label).
			addRemedy("A node has just started.")
	}

	them := inflect(len(o.Keys), "it", "them")
	p = p.withText("No node can use %s of slot %s.", TheKeys(o.Keys), label).addRemedy("Programs that need %s fail.", them)
	if steps := o.steps(); len(steps) > 0 {
		p = p.addRemedy("%s", words.Sentence(words.And(steps)))
	}
	if !v.Status.Quorum && slices.ContainsFunc(o.tokens, isOffline) {
		p = p.addRemedy("Because %s has no majority, it may only be cut off from the nodes that have %s.", v.thisNode(), them)
	}
	return p.addRemedy("If that is not possible, restore %s on another node from a backup, if there is one.", them)
}

func isOffline(t Token) bool { return !t.Online }

// steps says what would make the keys usable again.
func (o Outage) steps() (list []string) {
	var offline, closed, broken SomeNodes
	for _, t := range o.tokens {
		switch {
		case !t.Online:
			offline = append(offline, t.Node)
		case t.State == model.Down:
			closed = append(closed, t.Node)
		default:
			broken = append(broken, t.Node)
		}
	}

	if len(offline) > 0 {
		list = append(list, "bring "+offline.String()+" back online")
	}
	if len(closed) > 0 {
		list = append(list, "activate the slot on "+closed.String())
	}
	if len(broken) > 0 {
		list = append(list, "repair the slot on "+broken.String())
	}
	return list
}

// unusableCauses explains an outage only by a slot that is active nowhere, whose alert is urgent and concerns all its keys. Any other
// cause, such as an offline node, would look harmless above it.
func unusableCauses(c causeIndex, p Problem) []problemKey {
	if slices.ContainsFunc(c.v.Tokens(p.Subject), Token.Active) {
		return nil
	}
	return []problemKey{{slotBroken, "", p.Subject}, {slotClosed, "", p.Subject}}
}
