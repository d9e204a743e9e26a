package readiness

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/status/words"
)

func (s *survey) nodes() finding {
	const enough = 3
	var joined, voting, online int
	for name, n := range s.State.Nodes {
		if n.Status != model.Connected {
			continue
		}
		joined++
		if !n.NoVote {
			voting++
		}
		if s.Seen[name].Answers {
			online++
		}
	}

	switch {
	case joined < enough:
		return lacks("the cluster has "+text.Plural(joined, "node"), Advice{Detail: fmt.Sprintf("The cluster has %d so far.", joined),
			Action: "Add node", Path: "/cluster/invitations", Command: "keyferry nodes invite"})
	case voting < enough:
		return lacks(text.Plural(voting, "node")+" may vote", Advice{Detail: fmt.Sprintf("Only %d of %d may vote.", voting, joined),
			Action: "Show nodes", Path: "/cluster", Command: "keyferry nodes list"})
	case online < enough:
		return unconfirmed(fmt.Sprintf("Only %d of %d %s online.", online, joined, words.Are(online)), "Show nodes", "/cluster")
	case !s.survivesLoss():
		return unconfirmed("Too few nodes with a vote are online for one more to fail.", "Show nodes", "/cluster")
	}

	return closed(fmt.Sprintf("%d nodes are online.", online))
}

// survivesLoss reports whether the cluster keeps its majority without any one node.
func (s *survey) survivesLoss() bool {
	voting := slices.DeleteFunc(slices.Clone(s.Status.Voters), func(name string) bool { return !s.Seen[name].Votes() })
	return len(voting)-1 > len(s.Status.Voters)/2
}

// storedCodes does not count a passphrase from a file as a protection, because nothing shows that the file is on another disk.
func (s *survey) storedCodes() finding {
	if s.IsOfflineMachine() && !s.storesCodesOfSlots() {
		return finding{}
	}

	var facts []fact
	for _, name := range s.Names() {
		switch s.State.Nodes[name].Protector {
		case model.ByTPM, model.ByPassphrase:
		case model.ByCredential:
			facts = append(facts, s.nodeFact("", name, "reads its passphrase from a file"))
		default:
			facts = append(facts, s.nodeFact("", name, "has its node key in a file"))
		}
	}

	return among(facts, "A TPM or a passphrase protects them on each node.", s.explainProtection)
}

func (s *survey) explainProtection(open []fact) Advice {
	setPassphrase := s.runOn("keyferry protect passphrase", open)
	found := "On " + namesOf(open) + ", they open with a file."
	a := Advice{Detail: found, Action: "Protect codes", Path: "/protection"}
	switch {
	case !s.someNodeUses(model.ByFile): // the commands would change nothing
	case s.NoTPM && slices.ContainsFunc(open, func(f fact) bool { return f.name == s.Node }):
		a.Detail += " Choose a passphrase there, because " + s.Node + " cannot use a TPM."
		a.Command = setPassphrase
	case s.NoTPM:
		a.Detail += " Choose a passphrase there, or a TPM if there is one."
		a.Command = setPassphrase
	case s.someNodeUses(model.ByPassphrase):
		a.Detail += " Choose a passphrase there, as on other nodes."
		a.Command = setPassphrase
	default:
		a.Detail += " Choose a TPM or a passphrase."
		a.Command = "keyferry protect tpm --node all"
	}

	if s.someNodeUses(model.ByCredential) {
		a.Detail += " Keyferry cannot tell what protects a passphrase_file: accept this item if it is safe."
	}
	return s.orRequest(a, found, "node.protect", open)
}

func (s *survey) someNodeUses(protector string) bool {
	return slices.ContainsFunc(s.Names(), func(name string) bool { return cmp.Or(s.State.Nodes[name].Protector, model.ByFile) == protector })
}

func (s *survey) storesCodesOfSlots() bool {
	for _, slot := range s.State.Slots {
		for _, seat := range slot.Seats {
			if seat.Mode == model.Generated || seat.Kept {
				return true
			}
		}
	}
	return false
}

// ownerKey closes only once each node has said that it lacks the key. What a node has said stays true while it is offline.
func (s *survey) ownerKey() finding {
	var holders, unheard []fact
	for _, name := range s.Names() {
		switch seen := s.Seen[name]; {
		case seen.Health.HoldsOwner || name == s.OwnerKeyNode:
			holders = append(holders, s.nodeFact("", name, "has the owner key"))
		case seen.Last.IsZero():
			unheard = append(unheard, s.nodeFact("", name, "may have the owner key"))
		}
	}

	if len(holders) == 0 && len(unheard) > 0 {
		f := among(unheard, "", func(open []fact) Advice {
			return Advice{Detail: "It may be on " + namesOf(open) + ", from which this node has not heard since its start.",
				Action: "Show nodes", Path: "/cluster", Command: "keyferry nodes list"}
		})
		f.unconfirmed = true
		return f
	}

	return among(holders, "No node has it.", func(open []fact) Advice {
		return Advice{Detail: "It is on " + namesOf(open) + ".", Action: "Move it offline", Path: "/identity/offline",
			Command: "keyferry identity gen-csr --file FILE"}
	})
}

// forwarding applies only where a CA's slot leaves out a node that its nodes trust. Root on the slot's own nodes can use its keys anyway.
func (s *survey) forwarding() finding {
	var facts []fact
	applies := false
	for _, label := range s.SlotLabels() {
		exposed := s.trustingOutsiders(label)
		if len(exposed) == 0 || !s.holdsCAKey(label) {
			continue
		}

		applies = true
		if _, own := s.State.Policy(label, model.ActCertificateIssue); own || s.State.CoveredAct(model.ActCertificateIssue) {
			continue
		}
		for _, name := range exposed {
			if !s.Seen[name].Health.RefusesForwarded {
				facts = append(facts, s.requestsFromOutsiders(label, name)...)
			}
		}
	}

	if !applies {
		return finding{}
	}
	return among(facts, "A policy covers certificates, or the nodes of each CA refuse such requests.", s.explainForwarding)
}

// explainForwarding takes a node without any slot for a new one, which is still to get them.
func (s *survey) explainForwarding(open []fact) Advice {
	found := "Without a token of its own, " + namesOf(open) + " can ask for certificates of " + slotsNamed(slotsOf(open)) + "."
	if !slices.ContainsFunc(open, func(f fact) bool { return !slices.Contains(s.figures.Bare, f.name) }) {
		return s.addSlots(found+" Adding the slots there closes this item. You need a policy only if a node stays without them.", open)
	}
	return Advice{Detail: found, Action: "Add policy", Path: "/new-policy?act=" + model.ActCertificateIssue,
		Command: "keyferry policies set " + model.ActCertificateIssue + " --needs 1"}
}

// trustingOutsiders returns the nodes of a slot that trust a node without it.
func (s *survey) trustingOutsiders(label string) []string {
	nodes := slices.Sorted(maps.Keys(s.State.Slots[label].Seats))
	return slices.DeleteFunc(nodes, func(name string) bool { return len(s.requestsFromOutsiders(label, name)) == 0 })
}

// requestsFromOutsiders returns a fact for each node that lacks a slot, and that a node of the slot trusts.
func (s *survey) requestsFromOutsiders(label, trusting string) (facts []fact) {
	for _, name := range s.State.TrustedBy(trusting) {
		if _, seated := s.State.Slots[label].Seats[name]; !seated {
			facts = append(facts, s.nodeFact(label, name, "can ask for certificates"))
		}
	}
	return facts
}
