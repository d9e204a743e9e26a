package situation

import "github.com/keyferry/keyferry/node/status/words"

// This file reports what a copy of an earlier node key still opens.

var showProtection = link{"/protection", "Show protection"}

var (
	nodeKeyUnchanged = define(Kind{Code: "node_key_unchanged", severity: Warn, Plain: true, Local: true, link: showProtection,
		Says:   "The node key of {node} was once stored without protection, so a copy of that file still opens all its stored authentication codes.",
		plural: "The node keys of {nodes} were once stored without protection, so copies of those files still open all their stored authentication codes.",
		remedy: "Choose the protection again, in WebConf or with keyferry protect on the node. That creates a new node key, and replaces the generated codes."})
	codesUnchanged = define(Kind{Code: "codes_unchanged", severity: Warn, Local: true, link: showProtection,
		Says: "An earlier node key of {node} still opens generated authentication codes.",
		remedy: "The node replaces each code when its slot is active, the cluster has a majority, and no checklist of a restore is open. " +
			"To try at once and see what prevents it, run keyferry slots rotate-code SLOT on the node."})
)

func (v *Situation) nodeKeyProblems() (list []Problem) {
	if v.NodeKeyUnchanged {
		list = append(list, nodeKeyUnchanged.problem(v.Node, ""))
	}

	var labels []string
	for _, label := range v.OldCodes {
		if _, shown := v.State.Slots[label]; shown {
			labels = append(labels, label)
		}
	}
	if len(labels) > 0 {
		list = append(list, codesUnchanged.problem(v.Node, "").
			withText("An earlier node key of %s still opens the generated authentication codes of %s: %s.", v.Node, words.Plural(len(labels), "slot"), some(labels)))
	}
	return list
}
