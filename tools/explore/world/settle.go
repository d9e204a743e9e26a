package world

import (
	"errors"
	"maps"
	"os"
	"slices"

	"github.com/keyferry/keyferry/tools/explore/p11child"
)

// Settle waits until the cluster has settled: all promises hold in two views in a row, and the audit log has not grown in between.
// Views are compared with the tokens and the record, so one that is out of date does not pass.
func (w *World) Settle() error {
	var v *View
	look := func() (err error) {
		if v, err = w.observe(); err != nil {
			return err
		}
		w.learnEmptied(v)
		w.learn(v)
		for _, promise := range promises {
			if err := promise(w, v); err != nil {
				return err
			}
		}
		return nil
	}

	err := w.Eventually(func() error {
		if err := look(); err != nil {
			return err
		}
		before := v.audit[0]
		if err := look(); err != nil || v.audit[0] == before {
			return err
		}
		return w.Broken(NotSettled, "the audit log keeps growing: %s", v.audit[0].Act)
	})
	if err != nil {
		return err
	}

	unsure := slices.DeleteFunc(slices.Clone(w.Keys), func(k *Key) bool { return !k.Unsure })
	w.conclude(v)

	// Nothing was required of the copies of an unsure key, so they may still be on their way.
	if slices.ContainsFunc(unsure, func(k *Key) bool { return !k.Unsure }) {
		return w.Settle()
	}
	return nil
}

// learn records what Keyferry decides itself, and what is true even in a view that is out of date.
func (w *World) learn(v *View) {
	for _, k := range w.Keys {
		if k.End == ByPolicy && slices.ContainsFunc(w.Holders(k), func(m *Machine) bool { return w.reveals(m, k) }) {
			k.Revive() // it counts as created again, which ends a followed deletion
		}

		if v.signs(k) {
			k.Listed = true
			if (k.Vanished || k.End != NotEnded) && !k.Ordered {
				k.Revive()
			}
		}

		if holders := w.Holders(k); len(holders) > 0 && k.Kind != p11child.Fixed {
			k.Sealed = slices.ContainsFunc(holders, func(m *Machine) bool { return m.Seats[k.Slot].Seen[k.Fingerprint].Sealed })
		}
		if k.Deleted && !k.Vanished && w.Slots[k.Slot].Follows && k.MayEnd == NotEnded {
			k.MayEnd = ByPolicy
		}
		if k.MayEnd != NotEnded && !k.Ordered && v.ListsDestroyed(k) {
			k.End = k.MayEnd
			k.Ordered = true
		}
		if b := v.Backup(k).Backup; b.File != "" && !b.Local && !slices.Contains(k.Files, b.File) {
			k.Files = append(slices.Clone(k.Files), b.File)
		}
	}
}

// reveals reports whether m has just opened a token with a copy of k that Keyferry did not know of.
func (w *World) reveals(m *Machine, k *Key) bool {
	r, _ := w.Last.Row(k)
	return m.Unread[k.Slot] && m.Open(k.Slot) && !slices.Contains(r.Holders, m.Name)
}

// conclude records what is certain only once the cluster has settled.
func (w *World) conclude(v *View) {
	w.Last = v
	w.Mark = v.audit[0]
	w.Changes = nil
	w.Named = ""
	w.Faulted = false
	w.Wiped = Place{}
	for _, m := range w.Members {
		maps.DeleteFunc(m.Unread, func(slot string, _ bool) bool { return m.Open(slot) })
	}

	for _, k := range w.Keys {
		w.tighten(k)
		_, listed := v.Row(k)
		k.hadCopy = len(w.Copies(k)) > 0
		k.unlisted = !listed
		k.Certified = k.Certified || k.Certs != ""
		s, _ := v.slot(w.First(), k.Slot)
		if v.signs(k) {
			k.protections = s.protections()
		}

		holders := w.Holders(k)
		if len(holders) > 0 {
			k.LastMode = WeakestMode(holders, k.Slot)
		}

		switch {
		case !k.Expected():
		case len(holders) == 0:
			k.Vanished = true
		case k.Unsure:
			k.lostCerts = k.Certs
			if kept := holders[0].Seats[k.Slot].Seen[k.Fingerprint].Entry; kept != k.Entry {
				k.Lost = k.Entry
				k.Fallback = kept
				k.Entry = kept
			}
			k.Unsure = false
			w.Doubt(k)
		}
	}

	for _, name := range w.StoredFiles() {
		w.Stored[name] = true
	}
}

// CheckMembers checks that a node has a quorum and a running leader, and knows which members are running.
func (w *World) CheckMembers(m *Machine, s Status) error {
	if !s.Quorum || len(s.Nodes) != len(w.Members) {
		return w.Broken(NotSettled, "%s lists %d of %d nodes, and its quorum is %t", m.Name, len(s.Nodes), len(w.Members), s.Quorum)
	}
	if leader := w.Member(s.Leader); leader == nil || !leader.Running() {
		return w.Broken(NotSettled, "%s has the leader %q", m.Name, s.Leader)
	}
	for _, n := range s.Nodes {
		if o := w.Member(n.Name); o == nil || n.Answers != o.Running() || n.Status != "connected" || !n.Voter {
			return w.Broken(NotSettled, "%s says of another node: %+v", m.Name, n)
		}
	}
	return nil
}

// learnClosed records the slots that a restore has closed again on a node, as it does when its checklist is finished.
func (w *World) learnClosed(m *Machine, l SlotList) {
	for _, here := range l.Here {
		s := m.Seats[here.Label]
		if s != nil && w.Restored && here.ClosedBy != "" {
			s.Closed = true
		}
	}
}

// checkSeats checks that a node knows which slots are open, on itself and on the others.
func (w *World) checkSeats(m *Machine, l SlotList) error {
	if len(l.Here) != len(m.Seats) {
		return w.Broken(NotSettled, "%s has %d slots instead of %d", m.Name, len(l.Here), len(m.Seats))
	}

	for _, here := range l.Here {
		s := m.Seats[here.Label]
		if s != nil && !s.Failed && (here.State == "failed" || (here.Mode == "generated" && here.State != "active")) {
			return w.Broken(TokenLost, "slot %s on %s: %s", here.Label, m.Name, here.Reason)
		}
		if s == nil || s.Closed == (here.State == "active") {
			return w.Broken(NotSettled, "slot %s is %s on %s", here.Label, here.State, m.Name)
		}
		s.Serial = here.Serial
		if s.Mode != "kept" || here.Mode != "manual" { // a kept code is listed as manual
			s.Mode = here.Mode
		}
	}

	for _, slot := range l.Slots {
		for _, o := range w.Running() {
			if s := slot.Seats[o.Name]; o.Open(slot.Label) != (s.State == "active" && s.Receiver != "") {
				return w.Broken(NotSettled, "%s says that slot %s is %q on %s", m.Name, slot.Label, s.State, o.Name)
			}
		}
	}
	return nil
}

// checkCopies checks that Keyferry lists what the open tokens hold, and has nothing left to do on them.
func (w *World) checkCopies(v *View) error {
	for at, t := range v.tokens {
		for fingerprint, h := range t {
			if w.Find(func(k *Key) bool { return k.Fingerprint == fingerprint }) != nil {
				continue
			}
			if fingerprint == h.Label {
				return w.Broken(PresentDiffers, "key %s on %s does not sign for its public key", h.Label, at.Node)
			}
			return errors.New("a step that was refused has left the key " + h.Label)
		}
	}

	for _, k := range w.Keys {
		r, _ := v.Row(k)
		source := slices.ContainsFunc(w.Running(), func(m *Machine) bool { return r.Nodes[m.Name] == "present" })
		for _, m := range w.Running() {
			has := m.Holds(k)
			state := r.Nodes[m.Name]
			sync := w.Slots[k.Slot].Sync
			switch {
			case !m.Open(k.Slot):
			case has && k.Ordered:
				return w.Broken(NotDestroyed, "%s is still on %s", k, m.Name)
			case has != slices.Contains(r.Holders, m.Name):
				return w.Broken(NotSettled, "%s is on %s: %t, but Keyferry says %q", k, m.Name, has, state)
			// The remaining cases require a copy, which needs a node to send the key, a known entry, and no other key with its names.
			case !source || !k.Usable() || k.Unsure || w.Twin(k) != nil:
			case w.sealDue(v, k) && !m.Seats[k.Slot].Seen[k.Fingerprint].Sealed:
				return w.Broken(NotSettled, "%s stays extractable on %s", k, m.Name)
			case state == "unknown" && !has:
				return w.Broken(NotSettled, "%s is unknown on %s: %s", k, m.Name, r.Reasons[m.Name])
			case state == "missing" && w.ExtractableOnlyWhereClosed(k):
			case state == "missing" && sync == "automatic", state == "incomplete" && sync != "manual":
				return w.Broken(NotCopied, "%s stays %s on %s: %s", k, state, m.Name, r.Reasons[m.Name])
			}
		}
	}

	if v.Reports("deletion_follows") {
		return w.Broken(NotSettled, "a deletion is neither followed nor postponed")
	}
	return nil
}

// ExtractableOnlyWhereClosed reports whether a key can still be copied, but only from tokens that are closed. That happens if a token has
// missed the sealing of the other copies.
func (w *World) ExtractableOnlyWhereClosed(k *Key) bool {
	extractable := slices.DeleteFunc(w.Holders(k), func(m *Machine) bool { return m.Seats[k.Slot].Seen[k.Fingerprint].Sealed })
	return len(extractable) > 0 && !slices.ContainsFunc(extractable, func(m *Machine) bool { return m.Open(k.Slot) })
}

// sealDue reports whether a key has all that its slot waits for to make it non-extractable.
func (w *World) sealDue(v *View, k *Key) bool {
	return (w.Slots[k.Slot].Seals || k.SealAsked) && (k.Kind == p11child.Plain || k.Kind == p11child.Symmetric) && len(w.Members) > 1 &&
		(v.Backup(k).Status == "backed-up" || v.Backup(k).Cause == "pending") &&
		!v.Reports("restore_unfinished") && !slices.ContainsFunc(w.Members, func(m *Machine) bool { return !w.Current(m, k) })
}

// StoredFiles returns the names of the backups in the destination.
func (w *World) StoredFiles() (names []string) {
	files, _ := os.ReadDir(w.NAS) // without the directory, there are none
	for _, f := range files {
		if BackupName.FindString(f.Name()) == f.Name() {
			names = append(names, f.Name())
		}
	}
	return names
}

// tighten records that a CA certificate makes its key a CA key. Keyferry may not know of one on a closed token.
func (w *World) tighten(k *Key) {
	for _, m := range w.Holders(k) {
		switch ca := m.Seats[k.Slot].Seen[k.Fingerprint].CA; {
		case ca && m.Open(k.Slot):
			k.Use = "ca"
		case ca && k.Use == "other":
			k.Use = ""
		}
	}
}
