package issuing

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// Choices for the serial number in a renewal. By default it is new, unless issued certificates are known to name it.
const (
	KeepSerial = "keep"
	NewSerial  = "new"
)

// fingerprintIn returns the fingerprint of a certificate's key, or "" if it is of an unknown type.
func fingerprintIn(c *certs.Certificate) string {
	public, err := pubkey.OfInfo(c.PublicKey)
	if err != nil {
		return ""
	}
	return keyforms.Fingerprint(hsm.Key{Class: hsm.PrivateKey, Public: public.DER()})
}

// earlierIssuer finds the CA key that signed the current certificate of h, in the open slots of this node.
func (i *Issuing) earlierIssuer(ctx context.Context, actor model.Actor, h tokenKey) (tokenKey, error) {
	const otherwise = `To have that CA sign elsewhere, create a request with "keyferry keys request"`
	state := i.h.State()
	old := h.chain[0]
	var denied error
	for _, slot := range slices.Compact(append([]string{h.slot}, slices.Sorted(maps.Keys(state.Slots))...)) {
		token, err := i.slots.Token(slot)
		if err != nil {
			continue // closed, or not on this node
		}

		objects, err := token.Objects(ctx, 0, false)
		if err != nil {
			return tokenKey{}, err
		}

		for _, c := range (tokenKey{objects: keyforms.WithKept(objects, state, slot)}).allCertificates() {
			key := fingerprintIn(c)
			isKey := func(k hsm.Key) bool { return k.Class == hsm.PrivateKey && keyforms.Fingerprint(k) == key }
			if !c.IsCA() || !old.IssuedBy(c) || !slices.ContainsFunc(objects.Keys, isKey) {
				continue
			}

			by, err := i.caKey(ctx, actor, slot, key)
			switch {
			case errors.Is(err, model.Denied):
				denied = err
			case err != nil:
				return tokenKey{}, err
			case !old.IssuedBy(by.chain[0]):
				return tokenKey{}, acts.Refuse("nothing was done: the issuer of the certificate, %s, is now named %s. "+
					"To renew it under the new name, choose the CA key %s", old.Issuer, by.chain[0].Subject, by.key.Name())
			default:
				return by, nil
			}
		}
	}

	if denied != nil {
		return tokenKey{}, acts.Refuse("nothing was done: the certificate was issued by %s, whose key you may not use (%v). %s", old.Issuer, denied, otherwise)
	}

	if len(h.chain) > 1 {
		for _, slot := range slices.Sorted(maps.Keys(state.Keys)) {
			nodes := holders(state, slot, fingerprintIn(h.chain[1]))
			if _, err := i.slots.Token(slot); err != nil && slices.Contains(nodes, i.h.Name()) {
				return tokenKey{}, acts.Refuse("nothing was done: the certificate was issued by %s, whose key is in the closed slot %q. "+
					"Activate that slot, then renew it. %s", old.Issuer, slot, otherwise)
			}
			if len(nodes) > 0 {
				return tokenKey{}, acts.Refuse("nothing was done: the certificate was issued by %s, whose key is in slot %q on %s. "+
					"Renew it on a node where both slots are active. %s", old.Issuer, slot, strings.Join(nodes, ", "), otherwise)
			}
		}
	}

	return tokenKey{}, acts.Refuse("nothing was done: the certificate was issued by %s, whose key is in no active slot of %s. %s",
		old.Issuer, i.h.Name(), otherwise)
}

// holders returns the nodes that have a key in a slot.
func holders(s *state.State, slot, fingerprint string) (nodes []string) {
	for _, node := range slices.Sorted(maps.Keys(s.Keys[slot])) {
		if s.Keys[slot][node].List().Has(fingerprint) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// serialNamed reports whether there is evidence that the certificates which a CA has issued name its serial number. A CA program
// that does so does it in all certificates, so the CA's own is a sample.
func serialNamed(ca *certs.Certificate, known []*certs.Certificate) bool {
	return ca.Extensions.Authority().Serial != nil || slices.ContainsFunc(known, func(c *certs.Certificate) bool {
		a := c.Extensions.Authority()
		return a.Serial != nil && a.Matches(ca) && c.Issuer.Equal(ca.Subject)
	})
}

// chooseSerial decides whether a renewal keeps the serial number. known are certificates that the key may have issued.
func (d *draft) chooseSerial(choice string, known []*certs.Certificate) error {
	possible := d.sameIssuer() && d.old.IsCA()
	switch {
	case choice != "" && choice != KeepSerial && choice != NewSerial:
		return fieldError{"serial", invalid("choose \"keep\" or \"new\" for the serial number")}
	case choice == KeepSerial && !possible:
		return fieldError{"serial", invalid("the serial number can only be kept when the same issuer renews a CA certificate")}
	case !possible:
		return nil
	}

	named := serialNamed(d.old, known)
	d.keptSerial = choice == KeepSerial || (choice == "" && named)
	switch {
	case d.keptSerial:
		d.note("The serial number is kept, so that issued certificates that name it still verify. " +
			"In trust stores, replace the old certificate: Firefox refuses two with the same serial number.")
	case named:
		d.warn("The serial number changes, although this CA's certificates name it. Those that do will not verify under the new certificate. " +
			"Keep the serial number unless you issue them again.")
	default:
		d.note("The serial number changes. If issued certificates name this CA's serial number, as those of easy-rsa do, keep it instead.")
	}

	return nil
}

// explainRenewal says what the differences from the old certificate mean.
func (d *draft) explainRenewal() {
	c := d.cert
	old := d.old
	if old.IsCA() {
		d.doubtIncompatible()
	} else if c.IsCA() {
		d.warn("The key becomes a CA, and can then certify other keys.")
	}

	if !d.sameIssuer() && !(d.self && old.SelfSigned()) {
		d.warn("The issuer changes. Programs that trust only %s do not accept the new certificate.", old.Issuer)
	}

	if c.NotAfter.Before(old.NotAfter) && c.NotAfter.AddDate(0, 0, 1).Before(old.NotAfter) {
		d.warn("The new certificate ends before the current one, which is valid until %s.", day(old.NotAfter))
	} else if d.capped && !c.NotAfter.After(old.NotAfter) {
		d.warn("The new certificate is valid no longer than the current one. Renew the certificate of its issuer first.")
	}

	for _, e := range old.Extensions {
		if !old.Successor().Extensions.Has(e.ID) {
			d.note("The extension %q is left out, because it is only valid in the old certificate.", certs.ExtensionName(e.ID))
		}
	}
}

// doubtIncompatible records why the certificates that a CA has issued may not verify under its renewal.
func (d *draft) doubtIncompatible() {
	for _, reason := range incompatibilities(d.old, d.cert) {
		d.doubt("%s", sentence(reason))
	}
}

// doubtAddresses records a doubt if the draft has the addresses of the certificate that it starts from, but another issuer.
func (d *draft) doubtAddresses(before *certs.Certificate) {
	if (d.self && before.SelfSigned()) || (!d.self && before.IssuedBy(d.issuer())) {
		return
	}

	addresses := []certs.OID{certs.CRLDistribution, certs.AuthorityAccess, certs.IssuerNames}
	if slices.ContainsFunc(addresses, func(id certs.OID) bool { return unchanged(d.cert, before, id) }) {
		d.doubt("The certificate still has addresses of its old issuer, so programs would look for its revocation there. Change or remove them.")
	}
}

// unchanged reports whether both certificates have an extension with the same value.
func unchanged(c, old *certs.Certificate, id certs.OID) bool {
	now, has := c.Extensions.Get(id)
	before, _ := old.Extensions.Get(id)
	return has && bytes.Equal(now.Value, before.Value)
}
