package fsm

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file tracks whether the copies in escrow are verified. The cluster cannot read a copy, so it relies on the reports of nodes that
// have opened it. No single node can make a copy count as good if another node could check it, or discard a copy whose removal needs
// approval. node/backups/escrow/DESIGN.md has the reasons.
//
// To "list" a copy is to add it to the State. The node that has listed a copy is Escrowed.Node.

// escrowCopyOfAct returns which copy an act may add to escrow, by its master escrow key and its fingerprint. Both are empty if the act may add
// none. The fingerprint is empty if the act has yet to create the key.
func escrowCopyOfAct(c *commands.BeginAct, s *state.State) (master, fingerprint string) {
	if s.Replays(earlier.EscrowUnverified) {
		return "", ""
	}
	if c.Escrow == "" || c.Object != "slot/"+c.Slot {
		return "", ""
	}
	switch keys := c.Keys.Items(); {
	case c.Act == commands.ActKeyCreate:
		return c.Escrow, ""
	case (c.Act == commands.ActKeyImport || c.Act == commands.ActEscrowTake) && len(keys) == 1:
		return c.Escrow, keys[0].Fingerprint
	}
	return "", ""
}

// listCopy records a copy as unverified. If a policy guards the key's previous copy, that copy stays until resolveReplacement decides.
func listCopy(s *state.State, fingerprint string, e model.Escrowed, m model.Meta) error {
	act, found := s.FindEscrowAct(fingerprint, e, m)
	if !found {
		return model.Refuse("escrow-without-action", model.Clip(e.Label), m.Node)
	}

	// An act may add only one copy.
	act.Master = ""
	act.Escrows = ""
	s.Acts = cow.With(s.Acts, act.ID, act)
	e.Checks = nil
	if known := s.KeyKind(e.Slot, fingerprint); known == model.UseCA || known == model.UseOCSP { // a copy without a certificate does not say what it is for
		e.Use = commands.StricterUse(e.Use, known)
	}
	if old, kept := s.Escrow.Keys[fingerprint]; kept && s.GuardsCopies(old.Slot) && !s.FailedEverywhere(old) {
		s.Escrow.Replacements = cow.With(s.Escrow.Replacements, fingerprint, e)
		return nil
	}

	s.Escrow.Keys = cow.With(s.Escrow.Keys, fingerprint, e)
	dropReplacement(s, fingerprint)
	return nil
}

func dropReplacement(s *state.State, fingerprint string) {
	if s.Escrow.Replacements = cow.Without(s.Escrow.Replacements, fingerprint); len(s.Escrow.Replacements) == 0 {
		s.Escrow.Replacements = nil // as a snapshot has it
	}
}

// resolveReplacement chooses between a key's copy and its pending replacement, once the choice cannot lose the key. It changes
// Escrow.Keys in place.
func resolveReplacement(s *state.State, fingerprint string, m model.Meta) {
	next, waits := s.Escrow.Replacements[fingerprint]
	old := s.Escrow.Keys[fingerprint]
	// The choice is safe once another node has verified one of the two copies, or the old copy has failed on all nodes.
	if !waits || (!old.Confirmed() && !next.Confirmed() && !s.FailedEverywhere(old)) {
		return
	}
	detail := "the copy of key " + old.Label + " is good after all, and is not replaced"
	if !old.Confirmed() {
		s.Escrow.Keys[fingerprint] = next
		detail = "the failed copy of key " + old.Label + " is replaced by the one with SHA-256 " + next.SHA256
	}
	dropReplacement(s, fingerprint)
	trail.Record(s, m, model.Entry{Act: commands.ActEscrowVerify, Object: "escrow/" + fingerprint, Result: model.Done,
		Detail: model.ClipTo(detail, model.MaxText), Scope: model.NewScope(nil, fingerprint)})
}

// applyReportEscrowed ignores outdated and repeated results. A node can retract a failure, since its HSM may have been at fault, but
// not a success. So each node causes at most two audit entries for a copy.
func applyReportEscrowed(c *commands.ReportEscrowed, s *state.State, m model.Meta) error {
	s.Escrow.Keys, s.Escrow.Replacements = maps.Clone(s.Escrow.Keys), maps.Clone(s.Escrow.Replacements)
	var passed, failed []model.EscrowResult
	labels := map[string]string{}
	for _, r := range c.Results {
		for _, copies := range []map[string]model.Escrowed{s.Escrow.Keys, s.Escrow.Replacements} {
			e, there := copies[r.Key]
			if !there || e.Digest() != r.Copy || e.Confirmed() || !slices.Contains(s.EscrowVerifiers(e.Master), m.Node) {
				continue
			}
			// The only second result that counts is a success after a failure.
			if said, again := e.Checks[m.Node]; again && (said.Problem == "" || r.Problem != "") {
				continue
			}

			e.Checks = cow.With(e.Checks, m.Node, model.EscrowCheck{Time: m.Time, Problem: r.Problem})
			copies[r.Key] = e
			labels[r.Key] = e.Label
			if r.Problem != "" {
				failed = append(failed, r)
			} else if s.EscrowVerdict(e).Good() {
				passed = append(passed, r)
			}
		}
	}

	recordChecks(s, m, model.Entry{Result: model.Done}, passed, labels)
	recordChecks(s, m, model.Entry{Result: model.Failed, Alert: model.AlertEscrow}, failed, labels)
	for _, r := range c.Results {
		resolveReplacement(s, r.Key, m)
	}
	return nil
}

// recordChecks writes one audit entry for all copies of a report that have the same result.
func recordChecks(s *state.State, m model.Meta, e model.Entry, results []model.EscrowResult, labels map[string]string) {
	if len(results) == 0 {
		return
	}

	for _, r := range results {
		e.Scope = e.With([]string{s.Escrow.Keys[r.Key].Slot}, r.Key)
	}

	first := results[0]
	e.Detail = "key " + model.Clip(labels[first.Key])
	e.Act = commands.ActEscrowVerify
	e.Object = "escrow/" + first.Key
	if len(results) > 1 {
		var names []string
		for _, r := range results {
			names = append(names, labels[r.Key])
		}
		e.Object = "node/" + m.Node
		e.Detail = model.Plural(len(results), "key") + ": " + state.JoinClipped(names)
	} else if first.Problem != "" {
		e.Detail = model.ClipTo(e.Detail+": "+first.Problem, model.MaxText)
	}

	trail.Record(s, m, e)
}
