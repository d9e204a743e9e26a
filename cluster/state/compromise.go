package state

import "github.com/keyferry/keyferry/cluster/model"

// Compromised returns the earliest revocation that names a public key as compromised. No revocation is ever removed, so the answer lasts.
//
// Like RevocationOf, it also searches the lists of isolated slots.
func (s *State) Compromised(fingerprint string) (first model.Revocation, found bool) {
	if fingerprint == "" {
		return first, false
	}

	search := func(list []model.Revocation) {
		for _, r := range list {
			if r.Compromised == fingerprint && (!found || r.Time.Before(first.Time)) {
				first = model.Revocation{Reason: r.Reason, Time: r.Time, Compromised: fingerprint}
				found = true
			}
		}
	}

	for _, l := range s.Whole().CRLs {
		search(l.Revocations)
	}
	return first, found
}
