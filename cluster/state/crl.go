package state

import (
	"cmp"
	"math/big"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// A CA key can have a certificate revocation list (CRL). This file finds the record from which the key's lists are built, and says
// whether a list may be signed. crl_import.go merges the lists of other programs into that record.

// RevocationLimits returns MaxImported and MaxRevocations, or the lower limits of ShortCRLs.
func (s *State) RevocationLimits() (imported, all int) {
	if s.Replays(earlier.ShortCRLs) {
		return 3000, 4000
	}
	return model.MaxImported, model.MaxRevocations
}

// Unconfirmed reports whether the key may have signed lists that its record does not know. No list is signed or served until a person
// imports the last one, or confirms that there is none.
func (s *State) Unconfirmed(l model.CRL) bool { return s.Interrupted(l) || s.AwaitsFirstCRL(l) }

// Interrupted reports whether the record may have missed lists since it was last complete. That is so after a restore, a rollback or a
// forced recovery of the cluster, and while the record is paused.
func (s *State) Interrupted(l model.CRL) bool { return l.Paused || l.Generation != s.Era() }

// AwaitsFirstCRL reports whether the record has no list, although another program may have signed some.
func (s *State) AwaitsFirstCRL(l model.CRL) bool {
	return len(l.Current.DER) == 0 && !l.NoEarlier && s.Protocol() >= model.ProtocolCRLDefaults
}

// CAName returns the digest of the CA's name in its latest certificate, or else l.Issuer. It needs no token, so it also works while the
// slot is closed.
func (s *State) CAName(l model.CRL) string { return cmp.Or(s.CACertificate(l).CAName, l.Issuer) }

// CACertificate returns the summary of the CA's latest certificate: the one that expires last, on the copy of the key that was changed
// last. It is zero if no node reports one.
func (s *State) CACertificate(l model.CRL) model.CertificateSummary {
	var latest model.Held
	for _, node := range s.HoldersOf(l.Slot, l.Key) {
		if h := s.Keys[l.Slot][node].List().Get(l.Key); latest.Fingerprint == "" || h.StoredSince.After(latest.StoredSince) {
			latest = h
		}
	}
	var own model.CertificateSummary
	for _, c := range latest.Summaries.Items() {
		if c.CAName != "" && !c.Foreign && (own.CAName == "" || c.Until.After(own.Until)) {
			own = c
		}
	}
	return own
}

// Renamed reports whether the CA's name differs from the issuer of its current list. That list then does not cover new certificates.
func (s *State) Renamed(l model.CRL) bool {
	return len(l.Current.DER) > 0 && s.CAName(l) != l.Current.Issuer
}

// CheckListed refuses to destroy a CA key, or to remove its last copy, while a revocation is missing from its current list. No other key
// could sign a list with that revocation. A key that no node has any more passes.
func (s *State) CheckListed(slot, fp string) error {
	if l, err := s.ActiveCRL(slot, fp); err == nil && len(l.Unlisted()) > 0 && s.ListsKey(slot, fp) {
		return model.Refuse("crl-incomplete")
	}
	return nil
}

// RevocationOf returns the earliest revocation of a certificate, whose issuer is given by the digest of its name. Two CAs can have one
// name, so the subject must match too if the revocation has one.
//
// If s is a view without some isolated slots (view.go), the lists of those slots are still searched, because revocations are meant to be
// published.
func (s *State) RevocationOf(issuer, serial, subject string) (found model.Revocation, revoked bool) {
	return s.RevocationAmong(issuer, serial, subject, func(model.CRL) bool { return true })
}

// RevocationAmong is RevocationOf for the lists whose keys may have signed the certificate.
func (s *State) RevocationAmong(issuer, serial, subject string, maySign func(model.CRL) bool) (found model.Revocation, revoked bool) {
	for _, l := range s.Whole().CRLs {
		r, has := l.Revocation(serial)
		if has && r.Issuer == issuer && cmp.Or(r.Subject, subject) == subject && (!revoked || r.Time.Before(found.Time)) && maySign(l) {
			found = model.Revocation{Issuer: issuer, Serial: serial, Reason: r.Reason, Time: r.Time}
			revoked = true
		}
	}
	return found, revoked
}

// CRLOf returns the record of a key in a slot. The record is empty if the key never had a list.
//
// A key that is in several slots has only one record, which belongs to one of them. Another slot can take the record over once the list
// is switched off, or the key has left the first slot. The new slot gets the revocations and the CRL number. It does not get the
// settings, which its own policies have not approved, nor the subjects of the revoked certificates, nor the names of the people who
// revoked or signed.
func (s *State) CRLOf(slot, fp string) (model.CRL, error) {
	l, known := s.Whole().CRLs[fp]
	switch {
	case !known || l.Slot == slot:
	case !l.Settings.On || !s.Whole().ListsKey(l.Slot, fp):
		l.Paused = l.Paused || l.Started()
		l.Settings = model.CRLSettings{}
		l.DaysChosen = false
		l.Current.By = ""
		l.Revocations = slices.Clone(l.Revocations)
		for i := range l.Revocations {
			l.Revocations[i].Subject = ""
			l.Revocations[i].By = ""
		}
	case s.Whole().IsIsolated(l.Slot):
		return model.CRL{}, model.Refuse("crl-hidden")
	default:
		return model.CRL{}, model.Refuse("crl-elsewhere", l.Slot)
	}

	l.Slot = slot
	l.Key = fp
	return l, nil
}

// ActiveCRLs returns the lists that are switched on, ordered by fingerprint. It leaves out keys that no slot has, or that are being
// destroyed. If a key has moved to another slot, its record is returned as CRLOf gives it to the new slot, and so is switched off.
func (s *State) ActiveCRLs() (list []model.CRL) {
	for _, fp := range cow.SortedKeys(s.CRLs) {
		for _, slot := range append([]string{s.CRLs[fp].Slot}, cow.SortedKeys(s.Slots)...) {
			if _, ordered := s.Destruction(slot, fp); s.CRLs[fp].Settings.On && s.ListsKey(slot, fp) && !ordered {
				if l, err := s.CRLOf(slot, fp); err == nil {
					list = append(list, l)
				}
				break
			}
		}
	}
	return list
}

// ActiveCRL is CRLOf for a list that must be switched on. Its key may be gone.
func (s *State) ActiveCRL(slot, fp string) (model.CRL, error) {
	l, err := s.CRLOf(slot, fp)
	if err == nil && !l.Settings.On {
		err = model.Refuse("crl-off")
	}
	return l, err
}

// ConfirmedCRL returns l marked as complete, so that lists can be signed again.
//
// If the cluster may have lost changes since the record was last complete (see State.Era), lists with unknown numbers may exist, and the
// person who confirms may not know the last one. So the CRL number jumps to the current Unix time, which those lists cannot have reached,
// because lists are signed less often than once a second. If the next number is already above the Unix time, the Unix time is added to it
// instead.
func (s *State) ConfirmedCRL(l model.CRL, now time.Time) model.CRL {
	if l.Generation != s.Era() {
		n := big.NewInt(now.Unix())
		if next := l.NextNumber(); next.Cmp(n) > 0 {
			n.Add(n, next)
		}
		l.Number = n.String()
	}
	l.Generation = s.Era()
	l.Paused = false
	return l
}

// JoinedCRL returns the staged parts of an act and its last part as one. It refuses if the number of staged parts differs from staged, or if
// the whole is too large or out of order.
func (s *State) JoinedCRL(staged int, last model.CRLPart) (all model.CRLPart, err error) {
	if staged == 0 {
		return last, nil
	}
	for _, p := range append(slices.Clip(s.CRLParts), last) {
		if p.Act == last.Act {
			staged--
			all.DER, all.Entries, all.Changes = append(all.DER, p.DER...), append(all.Entries, p.Entries...), append(all.Changes, p.Changes...)
		}
	}
	if staged != -1 || len(all.DER) > model.MaxCRLSize || !commands.InOrder(all.Entries) || !commands.InOrder(all.Changes) {
		return all, model.Refuse("crl-changed")
	}
	return all, nil
}

// SignableCRL is ActiveCRL, but also refuses if no list may be signed for the actor now. It does not check permissions and policies.
func (s *State) SignableCRL(slot, fp string, a model.Actor) (model.CRL, error) {
	l, err := s.ActiveCRL(slot, fp)
	switch {
	case err != nil:
		return l, err
	case s.Unconfirmed(l):
		return l, model.Refuse("crl-unconfirmed")
	case a.Kind == model.ByNode && (!l.Settings.Automatic || len(l.Current.DER) == 0): // no first list: a person may want to import one
		return l, model.Refuse("crl-not-automatic")
	case a.Kind == model.ByNode && l.MayLackParts():
		return l, model.Refuse("crl-in-parts")
	}
	return l, s.Slots[slot].Refuses(a, model.UsesOfKey(model.UseCA)...)
}

// ActOn returns the running act with an ID. It refuses unless the act has the given name, runs on node, is about the list, and its actor
// may still manage the slot's keys. A node's automatic signing needs no such permission.
func (s *State) ActOn(of model.CRLRef, id, name, node string) (model.Act, error) {
	act := s.Acts[id]
	if act.Act != name || act.Node != node || act.Object != "slot/"+of.Slot || act.Changes.Key != of.Key {
		return act, model.Refuse("record-without-action", node, of.Slot)
	}
	if act.Actor.Kind == model.ByNode && name == model.ActSignCRL {
		return act, nil
	}
	return act, Authorize(s, act.Actor, node, model.MayManageKeys, of.Slot)
}
