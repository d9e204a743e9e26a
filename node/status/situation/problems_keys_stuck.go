package situation

import (
	"maps"
	"net/url"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

// This file reports keys that cannot be copied, and the programs that create such keys.

var keysStuck = define(Kind{Code: "keys_not_copyable", severity: Warn, visible: noHiddenGap, Says: "Keys cannot be copied to other nodes."})

// Stuck lists the keys that cannot be copied although they need further copies, unless that is accepted.
func (v *Situation) Stuck() (list []coverage.KeyCoverage) {
	for _, k := range v.Coverage {
		if k.Stuck() {
			list = append(list, k)
		}
	}
	return list
}

// StuckProblems reports the keys of Stuck, which need a decision.
func (v *Situation) StuckProblems() []Problem {
	keys := v.Stuck()
	if len(keys) == 0 {
		return nil
	}
	return append([]Problem{stuckProblem(keys)}, v.programProblems(keys)...)
}

// stuckProblem names the ways that bring keys to other nodes, and acceptance only after them.
func stuckProblem(keys []coverage.KeyCoverage) Problem {
	n := len(keys)
	first := keys[0]
	p := keysStuck.problem("", "").withLink(paths.Key(first.Slot, first.Key.Fingerprint)+"#bring", "Show the ways").
		addRemedy("If the HSM fails without a backup, %s lost.", inflect(n, "the key is", "the keys are")).
		addRemedy("There are three ways out: clone the token with the HSM’s own tools and adopt the clone on each other node, "+
			"import the original key file, or roll over to a new key.").
		addRemedy("The page of %s key leads through them, and so does “Bring an existing CA” in the guides.", inflect(n, "the", "each")).
		addRemedy("If none is possible, accept that the key stays in its HSM.")

	if n == 1 {
		return p.withText("The key %s cannot be copied from %s.", KeyName(first.Key), words.And(first.Holders))
	}

	var names []string
	for _, k := range keys {
		names = append(names, KeyName(k.Key))
	}
	return p.withText("%d keys cannot be copied to other nodes: %s.", n, some(names))
}

var programLocksKeys = define(Kind{Code: "program_keys_not_copyable", severity: Warn, Plain: true, visible: noHiddenGap,
	Says:   "A program creates keys in slot {subject} that cannot be copied.",
	causes: func(causeIndex, Problem) []problemKey { return []problemKey{{kind: keysStuck}} }})

// programProblems reports the slots in which a program has created one of some keys, unless a program was connected since.
func (v *Situation) programProblems(keys []coverage.KeyCoverage) (list []Problem) {
	labels := map[string]bool{}
	for _, k := range keys {
		if !labels[k.Slot] && k.LockedByProgram(v.State.Slots[k.Slot]) && !v.connectedAfter(k) {
			labels[k.Slot] = true
		}
	}

	for _, label := range slices.Sorted(maps.Keys(labels)) {
		list = append(list, programLocksKeys.problem("", label).withLink("/new-program?slot="+url.QueryEscape(label), "Connect a program").
			addRemedy("It will do so again with its next key, also in a rollover.").
			addRemedy(`Connect it through Keyferry’s module, and its new keys reach every node: under Programs, "Connect a program", `+
				`or with "keyferry clients create NAME --slot %s --on-nodes".`, text.ShellWord(label)).
			addRemedy("See “Connect a program on the nodes” in the guides."))
	}
	return list
}

// connectedAfter reports whether the slot of a key has got a client that may create keys since the key appeared.
func (v *Situation) connectedAfter(k coverage.KeyCoverage) bool {
	for _, c := range v.State.Clients {
		if c.Slot == k.Slot && c.Created.After(k.Since) && c.May(model.RightCreate) {
			return true
		}
	}
	return false
}
