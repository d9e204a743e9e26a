// Java replaces a certificate in steps: it removes the chain, stores the new one with the alias as its ID, and gives the key that
// ID. It undoes nothing if a step fails, and no longer finds a key without a certificate. So the node that refuses a step undoes the
// earlier ones, as further changes of the client. The same goes for NSS, which removes a certificate before it destroys the key.

package objects

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// stepWindow limits how long after one request of a client another counts as the next step of the same task.
const stepWindow = time.Minute

// A step is a request that may be part of a replacement.
type step struct {
	does   stepKind
	object p11client.Object // all of it if it is stored; otherwise its Class and Ref, and a new ID
}

type stepKind int

const (
	stores stepKind = iota
	renames
	destroys
)

// changeOrUndo runs a change that may be one step of a replacement, and undoes the earlier steps if the change is refused.
func (o *Objects) changeOrUndo(ctx context.Context, client model.Client, id p11client.RequestID, target step,
	planner func(*change) (plan, error)) (p11client.Changed, error) {
	changed, err := o.change(ctx, client, id, planner)

	// Only a final refusal is undone. After a local failure, the agent may still succeed on another node. After Incomplete, the step may
	// have taken effect. A client without the right for certificates cannot remove one, and none may be stored in its name.
	code := p11client.CodeOf(err)
	if err == nil || code.Local() || code == p11client.Incomplete || !client.May(model.RightCertificates) {
		return changed, err
	}

	ctx = context.WithoutCancel(ctx)
	if failed := o.undoReplacement(ctx, client, target); failed != nil {
		o.h.Log.Warn("a certificate was not put back after its replacement was refused", "client", client.Name, "error", failed)
	}
	return changed, err
}

// undoReplacement puts back the chain whose replacement a refused request was part of, if there is one.
func (o *Objects) undoReplacement(ctx context.Context, client model.Client, target step) error {
	removed := o.recentlyRemoved(client)
	if len(removed) == 0 {
		return nil
	}

	c, err := o.beginChange(ctx, client, names{})
	if err != nil {
		return err
	}

	i := slices.IndexFunc(removed, func(r model.CertificateRecord) bool { return c.continuesRemoval(target, r) })
	if i < 0 {
		return nil
	}

	r := removed[i]
	for _, der := range r.DER {
		err = errors.Join(err, o.retryWhileBusy(ctx, client, func(c *change) (plan, error) { return c.planPutBack(der, removed) }))
	}

	// Once the old chain is back, remove the new certificate that an earlier step has stored under the same label. Java needs unique
	// aliases.
	for _, stray := range c.certificatesOf(r.Key) {
		if err == nil && stray.Label == string(r.Label) && !bytes.Equal(stray.DER, r.DER[0]) {
			err = o.retryWhileBusy(ctx, client, func(c *change) (plan, error) { return c.planRemoveCertificate(stray.ref) })
		}
	}
	return err
}

// recentlyRemoved returns the certificates that a client has taken from their keys within stepWindow, the latest first.
func (o *Objects) recentlyRemoved(client model.Client) (removed model.CertificateRecords) {
	for _, r := range slices.Backward(o.h.State().Certificates) {
		if r.As == model.KeptRemoved && r.Slot == client.Slot && r.By == client.Actor().String() && o.h.Now().Sub(r.Time) < stepWindow {
			removed = append(removed, r)
		}
	}
	return removed
}

// keepsID reports whether the key k keeps its present ID although the client asks for id. When Java replaces a certificate, it insists on
// the key's label as the ID. After a rotation, an earlier key with the same label still has that ID, or needs it for a restore. A refusal
// would prevent rotations, so k and its new certificate stay under the present ID. Java only needs both to have the same one.
func (c *change) keepsID(k *key, id []byte) bool {
	// A request is part of such a replacement if it asks for the label as the ID, and the client has just removed the key's certificate.
	if k == nil || len(id) == 0 || string(id) != k.Label ||
		!slices.ContainsFunc(c.o.recentlyRemoved(c.client), func(r model.CertificateRecord) bool { return r.Key == k.fingerprint }) {
		return false
	}
	return issuing.HadID(c.state, c.client.Slot, hex.EncodeToString(id), k.fingerprint)
}

// retryWhileBusy repeats a change while the node is busy, as an agent does.
func (o *Objects) retryWhileBusy(ctx context.Context, client model.Client, planner func(*change) (plan, error)) error {
	for start := time.Now(); ; time.Sleep(busyRetryAfter) {
		if _, err := o.change(ctx, client, p11client.RequestID{}, planner); p11client.CodeOf(err) != p11client.Busy || time.Since(start) > o.CopyLimit {
			return err
		}
	}
}

// continuesRemoval reports whether a refused step belongs to the task that began with the removal r, and the key of r is still without a
// certificate. PKCS#11 has no transactions, so the step must name that key or its chain, and be one that Java or NSS takes next. r.DER is the
// removed chain, with the key's own certificate first.
func (v *clientView) continuesRemoval(s step, r model.CertificateRecord) bool {
	k := v.keys[r.Key]
	target := s.object
	switch {
	case k == nil || !v.seesKey(k) || v.hasCertificate(k):
		return false
	case target.Class != p11client.Certificate && s.does == destroys: // NSS
		return target.Class == p11client.PrivateKey && target.Ref == r.Key
	case target.Class != p11client.Certificate: // Java's last step: the key is to get the ID of its new certificate
		return s.does == renames && target.Ref == r.Key && v.hasCertificateUnder(k, target.ID)
	case s.does != stores: // Java goes on to remove the issuers of the chain
		return s.does == destroys && slices.ContainsFunc(r.DER[1:], func(der []byte) bool { return keyforms.Digest(der) == target.Ref })
	}

	// The request stores a certificate. It counts if that certificate is for the key, has the key's ID, or would be an issuer of the key's
	// new certificate once the key has that certificate's ID.
	ref := keyforms.Digest(target.Value)
	order := model.CertificateOrder{DER: target.Value}
	with := withOrders(v.objects, map[string]model.CertificateOrder{ref: order})
	return keyforms.Certified(certificateOf(order)) == r.Key || (len(k.ID) > 0 && bytes.Equal(target.ID, k.ID)) ||
		slices.ContainsFunc(v.certificatesOf(r.Key), func(leaf *certificate) bool {
			chain := v.reindex(withRename(with, k.Key, names{k.Label, leaf.ID})).keys[r.Key].certs
			return slices.ContainsFunc(chain, func(c *certificate) bool { return c.ref == ref })
		})
}

// planPutBack plans to store a certificate of a removed chain again. A key's own certificate gets its earlier label and the key's present
// ID. Any other certificate is stored as an issuer.
func (c *change) planPutBack(der []byte, removed model.CertificateRecords) (plan, error) {
	for _, r := range removed {
		if k := c.keys[r.Key]; k != nil && bytes.Equal(r.DER[0], der) {
			if c.hasCertificate(k) { // the key has got a certificate in the meantime
				return unchanged(), nil
			}
			return c.planStoreCertificate(der, names{string(r.Label), k.ID})
		}
	}

	ref := keyforms.Digest(der)
	if c.certs[ref] != nil {
		return unchanged(), nil
	}

	// Programs find an issuer by its subject, so any ID will do that no key has. The length is not significant: 16 hexadecimal digits of the
	// SHA-256 make a clash unlikely.
	return c.planStoreCertificate(der, names{id: []byte(ref[:16])})
}

// certificatesOf returns the certificates for a key, under any ID.
func (s *objectIndex) certificatesOf(fingerprint string) (found []*certificate) {
	for _, c := range s.certs {
		if c.certifies == fingerprint {
			found = append(found, c)
		}
	}
	return found
}

// hasCertificate reports whether the token has a certificate for k under the ID of k, which is where programs look for it.
func (s *objectIndex) hasCertificate(k *key) bool {
	return slices.ContainsFunc(k.certs, func(c *certificate) bool { return s.owner(c) == k })
}

// hasCertificateUnder reports whether the token has a certificate for k under id, while k itself still has another ID.
func (s *objectIndex) hasCertificateUnder(k *key, id []byte) bool {
	return !bytes.Equal(id, k.ID) && slices.ContainsFunc(s.certificatesOf(k.fingerprint), func(c *certificate) bool { return bytes.Equal(c.ID, id) })
}
