package situation

import "github.com/keyferry/keyferry/node"

// ReplaceOwnerPath is the form that replaces the owner of the cluster.
const ReplaceOwnerPath = "/identity/keys#owner"

var ownerKeyGone = define(Kind{Code: "owner_key_gone", severity: Warn, Plain: true, link: link{ReplaceOwnerPath, "Replace owner"},
	Says:   "The owner key of the cluster was on a node that has been removed.",
	remedy: `No node can join or renew its certificate. Replace the owner in WebConf, or with "keyferry identity replace-owner".`})

// ownerProblems reports an owner key that has left the cluster with its node.
func (v *Situation) ownerProblems() []Problem {
	if !node.OwnerKeyGone(v.State, v.OwnerKeyNode) {
		return nil
	}
	return []Problem{ownerKeyGone.problem("", "").withText("The owner key of the cluster is gone: it was on %s, which has been removed.", v.OwnerKeyNode)}
}
