package restoreflow

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// This file decides which code another node gets. Its steps are only its claim, so each is checked against this node's state.

// isEntitled reports whether the state confirms that a node needs the code that its step waits for. No state shows that a node has a file
// to open, so the recovery code for that is entered there, together with the file.
func isEntitled(s *state.State, node string, step Step) bool {
	slot := s.Slots[step.Slot]
	seat, seated := slot.Seats[node]
	switch step.Need {
	case RecoveryCode:
		return (step.Action == Join || step.Action == Relock) && slot.OutsideDomain(node)
	case NewCode:
		return !seated && slices.ContainsFunc(slot.Vacant, func(v model.Vacancy) bool { return v.Mode != model.Generated })
	case Code:
		return (seated && seat.Mode == model.Manual) || (!seated && len(slot.Vacant) > 0)
	}
	return false
}

// domainCodes returns the digests of the recovery codes with which a step joins or relocks a key domain.
func domainCodes(s *state.State, step Step) []string {
	if step.Action == Relock {
		return []string{s.Backup.Code.Digest(), s.Slots[step.Slot].Domain.Sealed.Code}
	}
	return []string{s.Backup.Code.Digest()}
}

// canGive reports whether the flow has the code for a step of an included node, and may send it now. all has the reports by node.
func (r *round) canGive(node string, step Step, all map[string]report) bool {
	if !r.lead.includes(node) || !isEntitled(r.s, node, step) {
		return false
	}
	if step.Need == RecoveryCode {
		return !slices.ContainsFunc(domainCodes(r.s, step), func(digest string) bool { return !r.f.hasCode(digest) })
	}

	kept := r.lead.codeFor(step)
	return kept != nil && !slices.Contains(kept.given, node) && (kept.New || kept.wasAccepted(all))
}

// wasAccepted reports whether each token that has got the code has opened with it. Only then does the next one get it, so that a wrong
// code uses up an attempt on one token.
func (c *keptCode) wasAccepted(all map[string]report) bool {
	for _, node := range c.given {
		step, known := all[node].step(c.Slot)
		opens := step.Action == Create || step.Action == Activate || step.Action == Share
		if !known || (opens && step.Need != Person && step.Need != Account) {
			return false
		}
	}
	return true
}

// wasRefused reports whether a node that has got the code of its existing token asks for one again.
func (c *keptCode) wasRefused(all map[string]report) bool {
	return !c.New && slices.ContainsFunc(c.given, func(node string) bool {
		step, _ := all[node].step(c.Slot)
		return step.Need == Code
	})
}
