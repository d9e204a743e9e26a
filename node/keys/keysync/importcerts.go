// This file adds the certificates in a package to keys that the token already has.

package keysync

import (
	"bytes"
	"context"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/coverage/entries"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/syncpkg"
)

// missingCertificates returns the package's certificates for an existing key that the token lacks, except those that were removed
// here or replaced on another node. Extra certificates on the token are ignored: nothing says which are newer.
func (y *Importer) missingCertificates(reports *entries.Slot, slot string, k syncpkg.Key, o hsm.Objects) []hsm.Certificate {
	fp := k.Fingerprint()
	i := slices.IndexFunc(o.Keys, func(have hsm.Key) bool { return keyforms.Fingerprint(have) == fp })
	if i < 0 || len(o.Keys[i].ID) == 0 { // a key without an ID has no certificates
		return nil
	}

	id := o.Keys[i].ID // it may differ from the key's ID at the source
	gone := y.h.State().Keys[slot][y.h.Name()].List().Get(k.Fingerprint()).CertsGone.List()
	goal := reports.Goal(y.h.Name(), k.Fingerprint())
	var missing []hsm.Certificate
	for _, c := range k.Certificates {
		if digest := entries.Digest(c.DER); slices.Contains(gone, digest) || !goal.Accepts(digest, entries.Label(c.Label)) || reports.Removed(y.h.Name(), digest) {
			continue
		}

		if one, stored := placeOf(c, k, id, o.Certificates); !stored {
			missing = append(missing, one)
		}
	}

	return missing
}

// placeOf returns a certificate of the key k as it belongs on a token where k has the ID id, and whether it is among those of the token.
// One copy of a CA's certificate is enough, under any ID.
func placeOf(c syncpkg.Certificate, k syncpkg.Key, id []byte, onToken []hsm.Certificate) (one hsm.Certificate, stored bool) {
	one = hsm.Certificate{ID: id, Label: c.Label, DER: c.DER}
	certified := keyforms.Certified(one)
	own := certified == k.Fingerprint() || certified == ""
	if c.Exact != nil && c.Exact.ID != k.ID { // a CA certificate with an ID of its own
		one.ID, one.Label, _ = keyforms.Names("", "", c.Exact)
		own = false
	}

	return one, slices.ContainsFunc(onToken, func(have hsm.Certificate) bool {
		return (!own || bytes.Equal(have.ID, id)) && bytes.Equal(have.DER, c.DER)
	})
}

// addCertificates adds missing certificates to an existing key. Failing to add one does not stop the import of other keys.
func (r *importRun) addCertificates(ctx context.Context, k syncpkg.Key, objects hsm.Objects) error {
	missing := r.y.missingCertificates(r.reports, r.slot, k, objects)
	if len(missing) == 0 {
		return nil
	}

	err := r.token.StoreCertificates(ctx, missing)
	switch {
	case tokens.Interrupted(err) || ctx.Err() != nil:
		return err
	case err != nil:
		r.pr.Say("key %q already exists, but %s could not be added: %v", keyforms.Label(k), acts.Plural(len(missing), "certificate"), err)
	default:
		r.updated[k.Fingerprint()] = true
		r.pr.Say("key %q already exists; %s added to it", keyforms.Label(k), acts.Plural(len(missing), "certificate"))
	}

	return nil
}
