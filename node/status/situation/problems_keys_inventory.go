package situation

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

// This file reports what this node cannot read on its tokens, or fails to change there.

var (
	keysUnnoticed = define(Kind{Code: "new_keys_unnoticed", severity: Info, Local: true, visible: slotOpen,
		Says: "New keys in slot {subject} on {node} may not be listed."})
	objectsUnsupported = define(Kind{Code: "objects_unsupported", severity: Warn, Plain: true, Local: true, visible: slotOpen,
		Says: "The token of slot {subject} on {node} has objects that its module does not describe.",
		remedy: "Keyferry neither copies them nor backs them up. Find out with the tools of the HSM what they are. " +
			"Back up any keys among them with those tools, and keep them on a token that is not in a slot."})
	objectsLacking = define(Kind{Code: "objects_incomplete", severity: Warn, Plain: true, Local: true, link: link{"/slots", "Show slots"}, visible: ownSlotsOpen,
		Says: "Tokens of {node} hold incomplete objects.",
		remedy: "A program is still creating them, or was interrupted. They are not synchronized. " +
			"If they remain, find out with the tools of the HSM which program they belong to: it may still need them."})
)

// inventoryProblems reports objects on this node's tokens that are not listed as keys.
func (v *Situation) inventoryProblems() (list []Problem) {
	loose := 0
	for _, slot := range v.Slots {
		loose += slot.Loose
		if slot.Unsupported > 0 && !slot.OwnKeys { // the wrap keys of a YubiHSM belong there, so only the token's page counts them
			list = append(list, objectsUnsupported.problem(v.Node, slot.Label).withLink(paths.SlotToken(slot.Label), "Show token").
				withText("The token of slot %s on %s has %s that its module does not describe.", slot.Label, v.Node, words.Plural(slot.Unsupported, "object")))
		}

		if slot.Unnoticed != "" && slot.State == model.Active {
			list = append(list, keysUnnoticed.problem(v.Node, slot.Label).addRemedy("%s", slot.Unnoticed).
				withLink(paths.Slot(slot.Label), "Show slot"))
		}
	}

	if loose > 0 {
		list = append(list, objectsLacking.problem(v.Node, "").withText("Tokens of %s hold %s.", v.Node, words.Plural(loose, "incomplete object")))
	}
	return list
}

var changeFails = define(Kind{Code: "client_change_fails", severity: Warn, Local: true, visible: slotOpen,
	Says: "{node} cannot apply a change that a PKCS#11 client has made in slot {subject}.",
	remedy: "Until it succeeds, a certificate or an attribute of a key differs from the other nodes. The audit log names the objects. " +
		"If its HSM cannot change a key, remove that key from this token, and copy it there again."})

// orderProblems reports the changes by PKCS#11 clients that this node keeps failing to make on its own token.
func (v *Situation) orderProblems() (list []Problem) {
	for _, slot := range v.Slots {
		if why := v.FailingOrders[slot.Label]; why != "" {
			list = append(list, changeFails.problem(v.Node, slot.Label).withLink(paths.Slot(slot.Label), "Show slot").
				addRemedy("The last attempt failed: %s", words.Sentence(v.State.Hidden().Redact(why))))
		}
	}
	return list
}
