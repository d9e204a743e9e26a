package nodepages

import (
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
)

// replacementTime is the period after joining in which a machine is shown as a replacement.
const replacementTime = 7 * 24 * time.Hour

// isReplacement reports whether a member has joined recently, after a node with its name was removed.
func isReplacement(s *situation.Situation, name string) bool {
	return s.Now.Sub(s.State.Nodes[name].Joined) < replacementTime && slices.ContainsFunc(s.State.Audit, func(e model.Entry) bool {
		return e.Act == "node.remove" && e.Object == "node/"+name && e.Result == model.Done
	})
}

// replaceableNodes returns the nodes that were removed recently, and whose names no machine has taken.
func replaceableNodes(s *situation.Situation) (names []string) {
	for _, e := range s.State.Audit {
		name := strings.TrimPrefix(e.Object, "node/")
		_, member := s.State.Nodes[name]
		if e.Act == "node.remove" && e.Result == model.Done && !member && s.Now.Sub(e.Time) < replacementTime {
			names = append(names, name)
		}
	}

	slices.Sort(names)
	return slices.Compact(names)
}

// A replacement computes the steps that replace a node, and how far they are.
type replacement struct {
	s       *situation.Situation
	node    string
	member  bool
	answers bool
	entered bool // the new machine has joined
}

// replacingSteps returns the steps of a replacement with their progress.
func replacingSteps(s *situation.Situation, l coverage.Losses) []step {
	r := replacement{s: s, node: l.Node, member: l.Member, answers: l.Answers}
	r.entered = l.Member && l.Answers && isReplacement(s, l.Node)

	steps := []step{r.remove()}
	if r.takesOwnerKey() || r.ownerWasReplaced() {
		steps = append(steps, r.replaceOwner().doneIf(!r.takesOwnerKey()))
	}

	steps = append(steps, r.invite(), r.join(), r.createSlots())
	for _, label := range r.domainSlots() {
		steps = append(steps, r.joinDomain(label))
	}

	steps = append(steps, r.copyKeys())
	for _, label := range r.sharedSlots() {
		steps = append(steps, r.share(label))
	}

	return append(steps, step{Do: "Check the result.", Text: "When the steps above are done, start the applications on the new machine.",
		Link: "Key coverage", Path: paths.KeysByNode + "&show=gaps"})
}

// doneIf marks a step as done, which then needs no instructions.
func (s step) doneIf(done bool) step {
	if done {
		return step{Do: s.Do, Done: true}
	}
	return s
}

// takesOwnerKey reports whether the owner key is on the broken machine.
func (r replacement) takesOwnerKey() bool { return !r.entered && r.s.OwnerKeyNode == r.node }

// ownerWasReplaced reports whether the cluster has got another owner between the removal of the node and the arrival of the new machine.
func (r replacement) ownerWasReplaced() bool {
	if r.member && !r.entered {
		return false
	}

	replaced := false
	for _, e := range slices.Backward(r.s.State.Audit) {
		if e.Act == "node.remove" && e.Object == "node/"+r.node && e.Result == model.Done {
			return replaced
		}
		if e.Act == commands.ActOwnerReplaced && (!r.entered || !e.Time.After(r.s.State.Nodes[r.node].Joined)) {
			replaced = true
		}
	}
	return false
}

func (r replacement) remove() step {
	s := step{Do: "Remove " + r.node + ".", Done: !r.member || r.entered}
	switch {
	case !r.member:
		s.Text = "The cluster has no node with this name."
	case r.entered:
		s.Text = "The earlier machine was removed."
	case r.answers:
		s.Text = "The node is online. Stop its daemon, then open this page again."
	case len(approvals.WaitingOnRemoval(r.s.State, r.node, r.s.Now)) > 0:
		s.Text = "This waits for approval."
	default:
		s.Text = "Use the button above. If its HSM still works, first copy the keys that only it has."
	}
	return s
}

func (r replacement) replaceOwner() step {
	s := step{Do: "Replace the owner of the cluster.", Link: "Replace owner", Path: situation.ReplaceOwnerPath, Manages: true,
		Text: "Only " + r.node + " had the owner key, and no node can join without one."}
	if r.s.State.Cluster.Next != nil {
		s.Text = "This has begun, and ends when each node has its new certificate."
		s.Link = "Show progress"
	}
	return s
}

func (r replacement) invite() step {
	s := step{Do: "Invite " + r.node + "."}
	switch {
	case r.entered:
		s.Done = true
	case r.takesOwnerKey():
		s.Text = "Create the invitation after the owner is replaced. An earlier one does not work."
	case r.member:
		s.Text = "You get the invitation when you remove the node. It is valid for one day. If the removal needs approval, create it here afterwards."
	case r.invited():
		s.Text = "There is an open invitation for this name."
		s.Done = true
	default:
		s.Text = "Create an invitation for the same name."
		s.Link = "Add node"
		s.Path = "/cluster/invitations?node=" + url.QueryEscape(r.node)
		s.Manages = true
	}
	return s
}

// invited reports whether an invitation for the name can be used. One from before a change of the owner names a certificate that is gone.
func (r replacement) invited() bool {
	var ownerSince time.Time
	for _, e := range r.s.State.Audit {
		if e.Act == commands.ActOwnerReplaced {
			ownerSince = e.Time
		}
	}

	for _, i := range r.s.State.Invites {
		if i.Node == r.node && i.Open() && r.s.Now.Before(i.Expires) && !i.Created.Before(ownerSince) {
			return true
		}
	}
	return false
}

func (r replacement) join() step {
	return step{Do: "Join the new machine to the cluster.",
		Text: "Install Keyferry, write a configuration with the name " + r.node +
			" and the same addresses, and open WebConf on the new machine. It asks for the values from the invitation."}.doneIf(r.entered)
}

// missingSlots lists the slots that the new machine needs. While the broken node is still a member, those are the slots that it has. Its
// removal deletes that record, so afterwards they are all slots of other nodes in which the name has no token.
func (r replacement) missingSlots() (labels []string) {
	broken := r.member && !r.entered
	for label, slot := range r.s.State.Slots {
		if _, has := slot.Seats[r.node]; has == broken && len(slot.Seats) > 0 {
			labels = append(labels, label)
		}
	}
	slices.Sort(labels)
	return labels
}

func (r replacement) hasSlots() bool { return r.entered && len(r.missingSlots()) == 0 }

func (r replacement) createSlots() step {
	text := "Create each slot on it with the same label"
	if missing := r.missingSlots(); len(missing) > 0 {
		text += ": " + words.And(missing)
	}

	s := step{Do: "Create its slots.", Text: text + "."}
	if r.entered {
		s.Link = "Add slots"
		s.Path = r.s.PageOn(r.node, "/add-slots")
	}
	return s.doneIf(r.hasSlots())
}

// domainSlots lists the slots with a key domain that the new machine has or needs.
func (r replacement) domainSlots() []string {
	return slices.DeleteFunc(r.slotLabels(), func(label string) bool { return r.s.State.Slots[label].Domain.ID == "" })
}

func (r replacement) joinDomain(label string) step {
	slot := r.s.State.Slots[label]
	_, has := slot.Seats[r.node]

	s := step{Do: "Join the key domain of slot " + label + ".",
		Text: "Until its token on " + r.node + " has joined, it gets no private keys, even if the slot is synchronized automatically."}
	if r.entered && has {
		s.Link = "Key domain"
		s.Path = r.s.PageOn(r.node, paths.Domain(label))
	}
	return s.doneIf(r.entered && has && !slot.OutsideDomain(r.node))
}

func (r replacement) copyKeys() step {
	unconfirmed := slices.ContainsFunc(r.s.Coverage, func(k coverage.KeyCoverage) bool {
		p, has := k.Nodes[r.node]
		return has && p != coverage.Present
	})

	return step{Do: "Copy the keys.", Link: "Key synchronization", Path: "/sync",
		Text: "Slots that are synchronized automatically need no action. " +
			"For each other slot, create a package for " + r.node + " on a node that has the keys, and import it on " + r.node + ".",
	}.doneIf(r.hasSlots() && !unconfirmed)
}

// slotLabels lists the slots that the new machine has or needs.
func (r replacement) slotLabels() (labels []string) {
	missing := r.missingSlots()
	for _, label := range slices.Sorted(maps.Keys(r.s.State.Slots)) {
		_, has := r.s.State.Slots[label].Seats[r.node]
		if has || slices.Contains(missing, label) {
			labels = append(labels, label)
		}
	}
	return labels
}

// sharedSlots lists the slots in shared mode that the new machine has or needs.
func (r replacement) sharedSlots() []string {
	return slices.DeleteFunc(r.slotLabels(), func(label string) bool {
		return slots.UsualMode(r.s.State.Slots[label].Seats, false) != model.Shared
	})
}

func (r replacement) share(label string) step {
	slot := r.s.State.Slots[label]
	s := step{Do: "Share slot " + label + " again.", Link: "Custodians", Path: paths.Custody(label),
		Text: "Set its custodians again, with a new code. Then enter the temporary code, and choose “Save code for custodians”. " +
			"Until they have taken part, the temporary code alone activates the slot on " + r.node + "."}
	switch {
	case r.entered && r.s.AwaitsCurrentCode(label, r.node):
		s.Text = "The custodians are set. Before they take part, enter the temporary code of " + r.node +
			", and choose “Save code for custodians”. Until then, they cannot give that token the shared code."
		s.Link = "Enter the current code"
		s.Path += "#prepare"
	case r.entered && slot.Due(r.node):
		s.Text = "The custodians are set. Until enough of them have taken part, the temporary code alone activates the slot on " + r.node + "."
	}
	return s.doneIf(r.entered && slot.Seats[r.node].Mode == model.Shared)
}
