package situation

import "github.com/keyferry/keyferry/node/keys/issuing"

// A Rejection says why nobody should rely on a certificate, whatever its dates are. It is zero if there is no such reason.
type Rejection struct {
	Revoked     *issuing.Revoked   // the certificate itself
	Compromised *issuing.Revoked   // its key
	Above       *issuing.RevokedCA // a CA in its chain
}

// Revoked returns the revocation of a certificate, or nil.
func (v *Situation) Revoked(b *issuing.Brief) *issuing.Revoked {
	return b.RevocationIn(v.State)
}

// RevokedKey returns the revocation of a key's current certificate, or nil.
func (v *Situation) RevokedKey(slot, fingerprint string) *issuing.Revoked {
	if c, _ := v.CertificatesOf(slot, fingerprint); len(c.Own) > 0 {
		return v.Revoked(c.Own[0])
	}
	return nil
}

// Rejection returns what speaks against the current certificate of a key.
func (v *Situation) Rejection(current *issuing.Brief) Rejection {
	if v.certified == nil { // the situation is not from a Source
		return Rejection{Revoked: v.Revoked(current)}
	}
	return v.rejected[current.SHA256]
}

// KnowsRevocations reports whether any certificate can be revoked. Revocations are public, so those of isolated slots count too.
func (v *Situation) KnowsRevocations() bool {
	whole := v.State.Whole()
	return len(whole.CRLs) > 0 || len(whole.Watched) > 0
}

// Hierarchy returns a new hierarchy with the CAs whose keys the cluster holds, and those that this node has read.
func (v *Situation) Hierarchy() *issuing.Hierarchy {
	h := issuing.NewHierarchy(v.State, v.Now)
	for _, catalog := range v.Catalogs {
		h.AddCatalog(catalog)
	}

	for slot, keys := range v.certified {
		for _, k := range keys {
			for _, b := range k.certificates(v.Catalogs[slot]).Own {
				h.AddCurrent(b)
			}
		}
	}
	return h
}

func (v *Situation) findRejections() map[string]Rejection {
	if !v.KnowsRevocations() {
		return nil
	}

	h := v.Hierarchy()
	rejected := map[string]Rejection{}
	for slot, keys := range v.certified {
		for _, k := range keys {
			own := k.certificates(v.Catalogs[slot]).Own
			if len(own) == 0 {
				continue
			}

			r := Rejection{Revoked: v.Revoked(own[0]), Compromised: h.Compromise(k.fingerprint), Above: h.Above(own[0], "")}
			if r != (Rejection{}) {
				rejected[own[0].SHA256] = r
			}
		}
	}
	return rejected
}
