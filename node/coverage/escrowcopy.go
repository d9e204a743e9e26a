package coverage

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// An EscrowCopy says whether the copy of a key in escrow can be relied on.
type EscrowCopy struct {
	State   model.EscrowVerdict `json:"state"`
	Node    string              `json:"checked_by,omitempty"` // the node whose check decides the state
	Time    time.Time           `json:"checked,omitzero"`
	Problem string              `json:"problem,omitempty"`   // why it has failed
	Needs   string              `json:"waits_for,omitempty"` // what has to happen before it can be verified

	Replacement *EscrowCopy `json:"replacement,omitempty"` // of a failed copy; it takes its place once another node has verified it
}

// EscrowCopyOf describes the copy of a key in escrow. It is zero where none is listed.
func EscrowCopyOf(s *state.State, fingerprint string) EscrowCopy {
	e, kept := s.Escrow.Keys[fingerprint]
	if !kept {
		return EscrowCopy{}
	}
	c := escrowCopy(s, e, s.EscrowVerdict(e))
	if e, waits := s.Escrow.Replacements[fingerprint]; waits {
		state := s.EscrowVerdict(e)
		if state == model.EscrowSelfVerified { // not enough for a replacement
			state = model.EscrowUnverified
		}
		c.Replacement = new(escrowCopy(s, e, state))
	}
	return c
}

// InEscrowSince returns when a key was escrowed; zero unless its copy is verified.
func InEscrowSince(s *state.State, fingerprint string) time.Time {
	if e := s.Escrow.Keys[fingerprint]; s.EscrowVerdict(e).Good() {
		return e.Time
	}
	return time.Time{}
}

// escrowCopy describes a copy that has a verdict, and names the first node whose check supports that verdict.
func escrowCopy(s *state.State, e model.Escrowed, state model.EscrowVerdict) EscrowCopy {
	if state == model.EscrowUnverified {
		return EscrowCopy{State: state, Needs: verifierNeeded(s, e)}
	}
	for _, node := range slices.Sorted(maps.Keys(e.Checks)) {
		check := e.Checks[node]
		// The check must agree with the verdict. A verified copy needs the check of another node than the one that created it.
		if (check.Problem == "") == state.Good() && (state != model.EscrowVerified || node != e.Node) {
			return EscrowCopy{State: state, Node: node, Time: check.Time, Problem: check.Problem}
		}
	}
	return EscrowCopy{State: state}
}

// CanVerify reports whether the token with which a node opens a copy in escrow takes keys of its type.
func CanVerify(s *state.State, e model.Escrowed, node string) bool {
	return CannotReceive(s, s.Escrow.Masters[e.Master].Slot, node, e.Type) == ""
}

// verifierNeeded says what has to happen before a copy can be verified.
func verifierNeeded(s *state.State, e model.Escrowed) string {
	nodes := s.EscrowVerifiers(e.Master)
	master := s.Escrow.Masters[e.Master]
	// The node that created the copy is worth waiting for only if it is the only verifier and has not checked the copy yet.
	if _, said := e.Checks[e.Node]; said || len(nodes) > 1 {
		nodes = slices.DeleteFunc(nodes, func(node string) bool { return node == e.Node })
	}

	scheme := hsm.Scheme
	if len(master.RSA) > 0 {
		scheme = hsm.SchemeRSA
	}

	nodes = slices.DeleteFunc(nodes, func(node string) bool {
		opens := s.Slots[master.Slot].Seats[node].Opens
		return opens != Untested && !slices.Contains(splitSchemes(opens), scheme)
	})

	nodes = slices.DeleteFunc(nodes, func(node string) bool {
		return s.Slots[master.Slot].Seats[node].Opens != Untested && !CanVerify(s, e, node)
	})

	needs := schemeNames[scheme]
	if pubkey.IsMLDSA(e.Type) {
		needs += " and has passed the self-test for " + e.Type
	}

	if len(nodes) == 0 {
		return fmt.Sprintf("the master escrow key %s must get to another node, whose HSM supports %s", master.Label, needs)
	}
	return fmt.Sprintf("%s must be online, with slot %s active", strings.Join(nodes, " or "), master.Slot)
}

// Failed reports whether a node has found the copy to be useless.
func (c EscrowCopy) Failed() bool { return c.State == model.EscrowFailed }

// Newest returns the pending replacement, or else the copy.
func (c EscrowCopy) Newest() EscrowCopy {
	if c.Replacement != nil {
		return *c.Replacement
	}
	return c
}

// Words continues a sentence that begins with "the copy".
func (c EscrowCopy) Words() string {
	var text string
	switch c.State {
	case model.EscrowVerified:
		text = "was verified by " + c.Node
	case model.EscrowSelfVerified:
		text = "was verified only by " + c.Node + ", which created it: no other node has the master escrow key"
	case model.EscrowFailed:
		text = "failed its check on " + c.Node + ": " + c.Problem
	default:
		text = "is not verified yet: " + c.Needs
	}

	if c.Replacement != nil {
		text += ". Its replacement " + c.Replacement.Words()
	}
	return text
}

// Warning returns a warning for a user who has just escrowed a key, or "" if the copy is good or none is listed.
func (c EscrowCopy) Warning() string {
	if c.State == "" || c.State.Good() {
		return ""
	}
	return "Do not rely on escrow for this key yet. Its copy " + c.Words() + "."
}
