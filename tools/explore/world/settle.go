package explore

import (
	"errors"
	"maps"
	"os"
	"slices"
)

// settle waits until the cluster has settled: all promises hold in two views in a row, and the audit log has not grown in between.
// Views are compared with the tokens and the record, so one that is out of date does not pass.
func (w *world) settle() error {
	var v *view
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

	err := w.eventually(func() error {
		if err := look(); err != nil {
			return err
		}
		before := v.audit[0]
		if err := look(); err != nil || v.audit[0] == before {
			return err
		}
		return w.broken(notSettled, "the audit log keeps growing: %s", v.audit[0].Act)
	})
	if err != nil {
		return err
	}

	unsure := slices.DeleteFunc(slices.Clone(w.keys), func(k *key) bool { return !k.unsure })
	w.conclude(v)

	// Nothing was required of the copies of an unsure key, so they may still be on their way.
	if slices.ContainsFunc(unsure, func(k *key) bool { return !k.unsure }) {
		return w.settle()
	}
	return nil
}

// learn records what Keyferry decides itself, and what is true even in a view that is out of date.
func (w *world) learn(v *view) {
	for _, k := range w.keys {
		if k.end == byPolicy && slices.ContainsFunc(w.holders(k), func(m *machine) bool { return w.reveals(m, k) }) {
			k.revive() // it counts as created again, which ends a followed deletion
		}

		if v.signs(k) {
			k.listed = true
			if (k.vanished || k.end != notEnded) && !k.ordered {
				k.revive()
			}
		}

		if holders := w.holders(k); len(holders) > 0 && k.kind != fixed {
			k.sealed = slices.ContainsFunc(holders, func(m *machine) bool { return m.seats[k.slot].seen[k.fingerprint].sealed })
		}
		if k.deleted && !k.vanished && w.slots[k.slot].follows && k.mayEnd == notEnded {
			k.mayEnd = byPolicy
		}
		if k.mayEnd != notEnded && !k.ordered && v.listsDestroyed(k) {
			k.end = k.mayEnd
			k.ordered = true
		}
		if b := v.backup(k).Backup; b.File != "" && !b.Local && !slices.Contains(k.files, b.File) {
			k.files = append(slices.Clone(k.files), b.File)
		}
	}
}

// reveals reports whether m has just opened a token with a copy of k that Keyferry did not know of.
func (w *world) reveals(m *machine, k *key) bool {
	r, _ := w.last.row(k)
	return m.unread[k.slot] && m.open(k.slot) && !slices.Contains(r.Holders, m.name)
}

// conclude records what is certain only once the cluster has settled.
func (w *world) conclude(v *view) {
	w.last = v
	w.mark = v.audit[0]
	w.changes = nil
	w.named = ""
	w.faulted = false
	w.wiped = place{}
	for _, m := range w.members {
		maps.DeleteFunc(m.unread, func(slot string, _ bool) bool { return m.open(slot) })
	}

	for _, k := range w.keys {
		w.tighten(k)
		_, listed := v.row(k)
		k.hadCopy = len(w.copies(k)) > 0
		k.unlisted = !listed
		k.certified = k.certified || k.certs != ""
		s, _ := v.slot(w.first(), k.slot)
		if v.signs(k) {
			k.protections = s.protections()
		}

		holders := w.holders(k)
		if len(holders) > 0 {
			k.lastMode = weakestMode(holders, k.slot)
		}

		switch {
		case !k.expected():
		case len(holders) == 0:
			k.vanished = true
		case k.unsure:
			k.lostCerts = k.certs
			if kept := holders[0].seats[k.slot].seen[k.fingerprint].entry; kept != k.entry {
				k.lost = k.entry
				k.fallback = kept
				k.entry = kept
			}
			k.unsure = false
			w.doubt(k)
		}
	}

	for _, name := range w.storedFiles() {
		w.stored[name] = true
	}
}

// checkMembers checks that a node has a quorum and a running leader, and knows which members are running.
func (w *world) checkMembers(m *machine, s status) error {
	if !s.Quorum || len(s.Nodes) != len(w.members) {
		return w.broken(notSettled, "%s lists %d of %d nodes, and its quorum is %t", m.name, len(s.Nodes), len(w.members), s.Quorum)
	}
	if leader := w.member(s.Leader); leader == nil || !leader.running() {
		return w.broken(notSettled, "%s has the leader %q", m.name, s.Leader)
	}
	for _, n := range s.Nodes {
		if o := w.member(n.Name); o == nil || n.Answers != o.running() || n.Status != "connected" || !n.Voter {
			return w.broken(notSettled, "%s says of another node: %+v", m.name, n)
		}
	}
	return nil
}

// learnClosed records the slots that a restore has closed again on a node, as it does when its checklist is finished.
func (w *world) learnClosed(m *machine, l slotList) {
	for _, here := range l.Here {
		s := m.seats[here.Label]
		if s != nil && w.restored && here.ClosedBy != "" {
			s.closed = true
		}
	}
}

// checkSeats checks that a node knows which slots are open, on itself and on the others.
func (w *world) checkSeats(m *machine, l slotList) error {
	if len(l.Here) != len(m.seats) {
		return w.broken(notSettled, "%s has %d slots instead of %d", m.name, len(l.Here), len(m.seats))
	}

	for _, here := range l.Here {
		s := m.seats[here.Label]
		if s != nil && !s.failed && (here.State == "failed" || (here.Mode == "generated" && here.State != "active")) {
			return w.broken(tokenLost, "slot %s on %s: %s", here.Label, m.name, here.Reason)
		}
		if s == nil || s.closed == (here.State == "active") {
			return w.broken(notSettled, "slot %s is %s on %s", here.Label, here.State, m.name)
		}
		s.serial = here.Serial
		if s.mode != "kept" || here.Mode != "manual" { // a kept code is listed as manual
			s.mode = here.Mode
		}
	}

	for _, slot := range l.Slots {
		for _, o := range w.running() {
			if s := slot.Seats[o.name]; o.open(slot.Label) != (s.State == "active" && s.Receiver != "") {
				return w.broken(notSettled, "%s says that slot %s is %q on %s", m.name, slot.Label, s.State, o.name)
			}
		}
	}
	return nil
}

// checkCopies checks that Keyferry lists what the open tokens hold, and has nothing left to do on them.
func (w *world) checkCopies(v *view) error {
	for at, t := range v.tokens {
		for fingerprint, h := range t {
			if w.find(func(k *key) bool { return k.fingerprint == fingerprint }) != nil {
				continue
			}
			if fingerprint == h.label {
				return w.broken(presentDiffers, "key %s on %s does not sign for its public key", h.label, at.node)
			}
			return errors.New("a step that was refused has left the key " + h.label)
		}
	}

	for _, k := range w.keys {
		r, _ := v.row(k)
		source := slices.ContainsFunc(w.running(), func(m *machine) bool { return r.Nodes[m.name] == "present" })
		for _, m := range w.running() {
			has := m.holds(k)
			state := r.Nodes[m.name]
			sync := w.slots[k.slot].sync
			switch {
			case !m.open(k.slot):
			case has && k.ordered:
				return w.broken(notDestroyed, "%s is still on %s", k, m.name)
			case has != slices.Contains(r.Holders, m.name):
				return w.broken(notSettled, "%s is on %s: %t, but Keyferry says %q", k, m.name, has, state)
			// The remaining cases require a copy, which needs a node to send the key, a known entry, and no other key with its names.
			case !source || !k.usable() || k.unsure || w.twin(k) != nil:
			case w.sealDue(v, k) && !m.seats[k.slot].seen[k.fingerprint].sealed:
				return w.broken(notSettled, "%s stays extractable on %s", k, m.name)
			case state == "unknown" && !has:
				return w.broken(notSettled, "%s is unknown on %s: %s", k, m.name, r.Reasons[m.name])
			case state == "missing" && w.extractableOnlyWhereClosed(k):
			case state == "missing" && sync == "automatic", state == "incomplete" && sync != "manual":
				return w.broken(notCopied, "%s stays %s on %s: %s", k, state, m.name, r.Reasons[m.name])
			}
		}
	}

	if v.reports("deletion_follows") {
		return w.broken(notSettled, "a deletion is neither followed nor postponed")
	}
	return nil
}

// extractableOnlyWhereClosed reports whether a key can still be copied, but only from tokens that are closed. That happens if a token has
// missed the sealing of the other copies.
func (w *world) extractableOnlyWhereClosed(k *key) bool {
	extractable := slices.DeleteFunc(w.holders(k), func(m *machine) bool { return m.seats[k.slot].seen[k.fingerprint].sealed })
	return len(extractable) > 0 && !slices.ContainsFunc(extractable, func(m *machine) bool { return m.open(k.slot) })
}

// sealDue reports whether a key has all that its slot waits for to make it non-extractable.
func (w *world) sealDue(v *view, k *key) bool {
	return (w.slots[k.slot].seals || k.sealAsked) && (k.kind == plain || k.kind == symmetric) && len(w.members) > 1 &&
		(v.backup(k).Status == "backed-up" || v.backup(k).Cause == "pending") &&
		!v.reports("restore_unfinished") && !slices.ContainsFunc(w.members, func(m *machine) bool { return !w.current(m, k) })
}

// storedFiles returns the names of the backups in the destination.
func (w *world) storedFiles() (names []string) {
	files, _ := os.ReadDir(w.nas) // without the directory, there are none
	for _, f := range files {
		if backupName.FindString(f.Name()) == f.Name() {
			names = append(names, f.Name())
		}
	}
	return names
}
