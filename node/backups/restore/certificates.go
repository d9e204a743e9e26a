// This file restores the deleted certificate of a key that is still on its token. A package would not bring it back, because deleted
// certificates must not return with old packages. So it is imported like one from a file, and only for keys that the user names.

package restore

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/entries"
	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/keyferry/keyferry/syncpkg"
)

// deletedChain returns the certificates that a backup has for a key, its own first, if the token of the node here has none for that key.
// It returns nil if other nodes have only other certificates for it, because the one in the backup would then spread as the latest.
// A placeholder is no obstacle to a real certificate.
func deletedChain(inventories map[string]model.Inventory, here string, k syncpkg.Key, o hsm.Objects) [][]byte {
	own := latestCertificate(k)
	if own == nil {
		return nil
	}

	isReal := !isPlaceholder(own)
	stays := func(c hsm.Certificate) bool { return isCertificateOf(k, c.DER) && (!isReal || !isPlaceholder(c.DER)) }
	if slices.ContainsFunc(o.Certificates, stays) {
		return nil
	}

	for node, inv := range inventories {
		held := inv.List().Get(k.Fingerprint())
		if node == here || (isReal && hasOnlyPlaceholders(held)) {
			continue
		}
		if digests := held.Certs.List(); len(digests) > 0 && !slices.Contains(digests, entries.Digest(own)) {
			return nil
		}
	}

	chain := [][]byte{own}
	for _, c := range k.Certificates {
		if _, err := certs.Parse(c.DER); err == nil && !isCertificateOf(k, c.DER) {
			chain = append(chain, c.DER)
		}
	}
	return chain
}

// latestCertificate returns the certificate for a key in a backup that expires last, or nil. A placeholder never expires, so it counts only
// if there is no other.
func latestCertificate(k syncpkg.Key) []byte {
	var latest, placeholder []byte
	var until time.Time
	for _, c := range k.Certificates {
		switch parsed, err := certs.Parse(c.DER); {
		case err != nil || !isCertificateOf(k, c.DER):
		case parsed.IsPlaceholder():
			placeholder = c.DER
		case parsed.NotAfter.After(until):
			latest = c.DER
			until = parsed.NotAfter
		}
	}

	if latest == nil {
		return placeholder
	}
	return latest
}

func isPlaceholder(der []byte) bool {
	c, err := certs.Parse(der)
	return err == nil && c.IsPlaceholder()
}

func hasOnlyPlaceholders(h model.Held) bool {
	list := h.Summaries.Items()
	return len(list) > 0 && !slices.ContainsFunc(list, func(c model.CertificateSummary) bool { return !c.Placeholder })
}

func isCertificateOf(k syncpkg.Key, der []byte) bool {
	public, err := pubkey.OfCertificate(der)
	return err == nil && bytes.Equal(public.DER(), k.Public)
}

// takeCertificates removes from wanted the keys that lack only their certificate, and returns them in order.
func takeCertificates(wanted map[slotKey]Key) (keys []slotKey) {
	for at, k := range wanted {
		if k.Certificate {
			keys = append(keys, at)
		}
	}

	maps.DeleteFunc(wanted, func(_ slotKey, k Key) bool { return k.Certificate })
	slices.SortFunc(keys, func(a, b slotKey) int { return strings.Compare(a.slot+" "+a.fingerprint, b.slot+" "+b.fingerprint) })
	return keys
}

// restoreCertificates imports the certificates of some keys. Like importParts, it returns the jobs of earlier attempts too, and a key that
// has to wait does not stop the others.
func (rs *Restores) restoreCertificates(ctx context.Context, caller callers.Caller, open openBackup, keys []slotKey) (jobs []*acts.Job, held slotErrors) {
	open.progress.turn.Lock()
	defer open.progress.turn.Unlock()
	for _, k := range keys {
		id := "certificate " + k.slot + " " + k.fingerprint
		s := open.progress.of(id)
		if s.job == nil {
			var err error
			if s, err = rs.restoreCertificate(ctx, caller, open, k); err != nil {
				held = append(held, notRestored(k.slot, err))
			}
			open.progress.set(id, s)
		}

		if s.job != nil {
			jobs = append(jobs, s.job)
		}
	}
	return jobs, held
}

// restoreCertificate imports within the request, which carries the review and the approval. Its job only reports the result, where clients
// expect that of each restored key.
func (rs *Restores) restoreCertificate(ctx context.Context, caller callers.Caller, open openBackup, k slotKey) (step, error) {
	s := step{slot: k.slot, keys: []string{k.fingerprint}}
	if err := rs.deps.RestoreCertificate(ctx, caller, k.slot, k.fingerprint, open.chains[k], open.view.Foreign); err != nil {
		if e, ok := errors.AsType[*model.Error](err); ok && e.Code == model.NeedsApproval {
			s.approval = e.Approval
		}
		return s, err
	}

	name := rs.h.State().LastKnown(k.slot, rs.h.Name(), k.fingerprint).Label
	s.job = rs.h.Jobs.Start("restore", "slot/"+k.slot, open.actor, func(_ context.Context, pr *acts.Progress) error {
		pr.Say("key %q already exists; its certificate was restored", name)
		return nil
	})
	return s, nil
}
