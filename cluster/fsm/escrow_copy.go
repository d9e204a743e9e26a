package fsm

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"time"
)

// This file tracks whether the copies in escrow are verified. The cluster cannot read a copy, so it relies on the reports of nodes that
// have opened it. No single node can make a copy count as good if another node could check it, or discard a copy whose removal needs
// approval. node/backups/escrow/DESIGN.md has the reasons.
//
// To "list" a copy is to add it to the State. The node that has listed a copy is Escrowed.Node.

// MaxEscrowResults limits the number of copies in one ReportEscrowed.
const MaxEscrowResults = 100

const (
	escrowTake   = "escrow.take"
	escrowVerify = "escrow.verify"
)

// An EscrowCheck is the result of a node's attempt to open a copy with the master escrow key.
type EscrowCheck struct {
	Time    time.Time `json:"time"`
	Problem string    `json:"problem,omitempty"` // empty: the copy is the key that it is listed as
}

// An EscrowVerdict is the verification status of a copy in escrow.
type EscrowVerdict string

// The verdicts.
const (
	EscrowVerified     EscrowVerdict = "verified"      // by a node other than the one that listed it; this is final
	EscrowSelfVerified EscrowVerdict = "self-verified" // by the node that listed it, while no other one has the master escrow key
	EscrowUnverified   EscrowVerdict = "unverified"
	EscrowFailed       EscrowVerdict = "failed"
)

// Good reports whether the copy can be relied on.
func (v EscrowVerdict) Good() bool { return v == EscrowVerified || v == EscrowSelfVerified }

// Digest identifies a copy together with its metadata, so that a report on it cannot apply to its replacement.
func (e Escrowed) Digest() string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", []string{e.SHA256, e.Master, e.Node, e.Slot, e.Label, e.Use})))
}

// Confirmed reports whether a node other than the one that listed a copy has verified it.
func (e Escrowed) Confirmed() bool {
	for node, c := range e.Checks {
		if c.Problem == "" && node != e.Node {
			return true
		}
	}
	return false
}

// EscrowVerifiers returns the nodes that may verify the copies for a master escrow key, sorted. Any node can claim to have
// a key, so its token must also be admitted to the slot.
func (s *State) EscrowVerifiers(master string) []string {
	slot := s.Escrow.Masters[master].Slot
	return slices.DeleteFunc(s.holdersOf(slot, master), func(node string) bool { return s.Slots[slot].Seats[node].Waits })
}

// EscrowVerdict returns the verification status of a copy.
func (s *State) EscrowVerdict(e Escrowed) EscrowVerdict {
	if e.Confirmed() {
		return EscrowVerified
	}
	for _, c := range e.Checks {
		if c.Problem != "" {
			return EscrowFailed
		}
	}
	if _, own := e.Checks[e.Node]; own && !slices.ContainsFunc(s.EscrowVerifiers(e.Master), func(node string) bool { return node != e.Node }) {
		return EscrowSelfVerified
	}
	return EscrowUnverified
}

// failedEverywhere reports whether a copy has failed on every node that can open it, and has passed on none.
func (s *State) failedEverywhere(e Escrowed) bool {
	for _, c := range e.Checks {
		if c.Problem == "" {
			return false
		}
	}
	return len(e.Checks) > 0 && !slices.ContainsFunc(s.EscrowVerifiers(e.Master), func(node string) bool { return e.Checks[node].Problem == "" })
}

// guardsCopies reports whether a policy guards the removal of copies from escrow.
func (s *State) guardsCopies(label string) bool {
	return s.Covers(label, keyDestroy) || s.Covers(label, keyRemoveHere)
}

// CheckReplaceEscrowed refuses to replace the copy of a key where a policy guards its removal, unless the copy has failed. While a
// failure is not certain, the new copy must be for the same master escrow key: a node that lies could have chosen another one.
func (s *State) CheckReplaceEscrowed(fingerprint string) error {
	old, kept := s.Escrow.Keys[fingerprint]
	if !kept || !s.guardsCopies(old.Slot) || s.failedEverywhere(old) || (s.EscrowVerdict(old) == EscrowFailed && old.Master == s.Escrow.ActiveMaster()) {
		return nil
	}
	return refuse("escrow-guarded", clip(old.Label))
}

// mayList returns which copy an act may add to escrow, by its master escrow key and its fingerprint. Both are empty if the act may add
// none. The fingerprint is empty if the act has yet to create the key.
func (c *BeginAct) mayList(s *State) (master, fingerprint string) {
	if s.replays(escrowUnverified) {
		return "", ""
	}
	if c.Escrow == "" || c.Object != "slot/"+c.Slot {
		return "", ""
	}
	switch keys := c.Keys.Items(); {
	case c.Act == keyCreate:
		return c.Escrow, ""
	case (c.Act == keyImport || c.Act == escrowTake) && len(keys) == 1:
		return c.Escrow, keys[0].Fingerprint
	}
	return "", ""
}

// findEscrowAct finds the running act that may add a copy to escrow. An act that creates a key cannot name it in advance, so it may add
// any key that is newer than the act.
func (s *State) findEscrowAct(fingerprint string, e Escrowed, m Meta) (newer Act, found bool) {
	for _, id := range sorted(s.Acts) {
		switch act := s.Acts[id]; {
		case act.Master != e.Master || act.Node != m.Node || act.Actor != m.Actor || act.Object != "slot/"+e.Slot: // the act is about something else
		case act.Escrows == fingerprint:
			return act, true
		case act.Escrows == "" && !found && !s.knewKey(fingerprint, act.Started):
			newer = act
			found = true
		}
	}
	return newer, found
}

// knewKey reports whether a key is in escrow, or was on some token before a time.
func (s *State) knewKey(fingerprint string, before time.Time) bool {
	for _, slot := range s.Keys {
		for _, inv := range slot {
			h, has := inv.List().Lookup(fingerprint)
			if _, had := inv.Gone[fingerprint]; had || (has && h.Since.Before(before)) {
				return true
			}
		}
	}
	_, kept := s.Escrow.Keys[fingerprint]
	return kept
}

// listCopy records a copy as unverified. If a policy guards the key's previous copy, that copy stays until resolveReplacement decides.
func (s *State) listCopy(fingerprint string, e Escrowed, m Meta) error {
	act, found := s.findEscrowAct(fingerprint, e, m)
	if !found {
		return refuse("escrow-without-action", clip(e.Label), m.Node)
	}

	// An act may add only one copy.
	act.Master = ""
	act.Escrows = ""
	s.Acts = with(s.Acts, act.ID, act)
	e.Checks = nil
	if known := s.KeyKind(e.Slot, fingerprint); known == UseCA || known == UseOCSP { // a copy without a certificate does not say what it is for
		e.Use = stricterUse(e.Use, known)
	}
	if old, kept := s.Escrow.Keys[fingerprint]; kept && s.guardsCopies(old.Slot) && !s.failedEverywhere(old) {
		s.Escrow.Replacements = with(s.Escrow.Replacements, fingerprint, e)
		return nil
	}

	s.Escrow.Keys = with(s.Escrow.Keys, fingerprint, e)
	s.dropReplacement(fingerprint)
	return nil
}

func (s *State) dropReplacement(fingerprint string) {
	if s.Escrow.Replacements = without(s.Escrow.Replacements, fingerprint); len(s.Escrow.Replacements) == 0 {
		s.Escrow.Replacements = nil // as a snapshot has it
	}
}

// resolveReplacement chooses between a key's copy and its pending replacement, once the choice cannot lose the key. It changes
// Escrow.Keys in place.
func (s *State) resolveReplacement(fingerprint string, m Meta) {
	next, waits := s.Escrow.Replacements[fingerprint]
	old := s.Escrow.Keys[fingerprint]
	// The choice is safe once another node has verified one of the two copies, or the old copy has failed on all nodes.
	if !waits || (!old.Confirmed() && !next.Confirmed() && !s.failedEverywhere(old)) {
		return
	}
	detail := "the copy of key " + old.Label + " is good after all, and is not replaced"
	if !old.Confirmed() {
		s.Escrow.Keys[fingerprint] = next
		detail = "the failed copy of key " + old.Label + " is replaced by the one with SHA-256 " + next.SHA256
	}
	s.dropReplacement(fingerprint)
	s.record(m, Entry{Act: escrowVerify, Object: "escrow/" + fingerprint, Result: Done, Detail: clipTo(detail, maxText), Scope: NewScope(nil, fingerprint)})
}

// ReportEscrowed is a node's report on the copies that it has tried to open in its HSM.
type ReportEscrowed struct {
	Results []EscrowResult `json:"results"`
}

// An EscrowResult is the part of a ReportEscrowed about one copy.
type EscrowResult struct {
	Key     string `json:"key"`  // fingerprint
	Copy    string `json:"copy"` // Escrowed.Digest
	Problem string `json:"problem,omitempty"`
}

func (c *ReportEscrowed) Kind() string               { return escrowVerify }
func (c *ReportEscrowed) rules() rules               { return report(noScope) }
func (c *ReportEscrowed) describe() (string, string) { return "escrow", "" }

func (c *ReportEscrowed) validate() error {
	for _, r := range c.Results {
		if err := check(checkToken("key fingerprint", r.Key), checkHash("digest of the copy", r.Copy), checkText("problem", r.Problem, maxText)); err != nil {
			return err
		}
	}
	return checkRange("number of copies", len(c.Results), 1, MaxEscrowResults)
}

// apply ignores outdated and repeated results. A node can retract a failure, since its HSM may have been at fault, but
// not a success. So each node causes at most two audit entries for a copy.
func (c *ReportEscrowed) apply(s *State, m Meta) error {
	s.Escrow.Keys, s.Escrow.Replacements = maps.Clone(s.Escrow.Keys), maps.Clone(s.Escrow.Replacements)
	var passed, failed []EscrowResult
	labels := map[string]string{}
	for _, r := range c.Results {
		for _, copies := range []map[string]Escrowed{s.Escrow.Keys, s.Escrow.Replacements} {
			e, there := copies[r.Key]
			if !there || e.Digest() != r.Copy || e.Confirmed() || !slices.Contains(s.EscrowVerifiers(e.Master), m.Node) {
				continue
			}
			// The only second result that counts is a success after a failure.
			if said, again := e.Checks[m.Node]; again && (said.Problem == "" || r.Problem != "") {
				continue
			}

			e.Checks = with(e.Checks, m.Node, EscrowCheck{Time: m.Time, Problem: r.Problem})
			copies[r.Key] = e
			labels[r.Key] = e.Label
			if r.Problem != "" {
				failed = append(failed, r)
			} else if s.EscrowVerdict(e).Good() {
				passed = append(passed, r)
			}
		}
	}

	s.recordChecks(m, Entry{Result: Done}, passed, labels)
	s.recordChecks(m, Entry{Result: Failed, Alert: AlertEscrow}, failed, labels)
	for _, r := range c.Results {
		s.resolveReplacement(r.Key, m)
	}
	return nil
}

// recordChecks writes one audit entry for all copies of a report that have the same result.
func (s *State) recordChecks(m Meta, e Entry, results []EscrowResult, labels map[string]string) {
	if len(results) == 0 {
		return
	}

	for _, r := range results {
		e.Scope = e.with([]string{s.Escrow.Keys[r.Key].Slot}, r.Key)
	}

	first := results[0]
	e.Detail = "key " + clip(labels[first.Key])
	e.Act = escrowVerify
	e.Object = "escrow/" + first.Key
	if len(results) > 1 {
		var names []string
		for _, r := range results {
			names = append(names, labels[r.Key])
		}
		e.Object = "node/" + m.Node
		e.Detail = plural(len(results), "key") + ": " + joinClipped(names)
	} else if first.Problem != "" {
		e.Detail = clipTo(e.Detail+": "+first.Problem, maxText)
	}

	s.record(m, e)
}
