package issuing

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/pki/certs"
)

// checkLimits checks a draft against the CAs above it. It refuses a certificate that programs would reject, doubts one that they may
// reject, and warns if a part of it has no effect.
func (d *draft) checkLimits(spec CertificateSpec, now time.Time) error {
	ca := d.issuer()
	name := d.signingKey.key.Name()
	switch usage, limited := ca.Extensions.KeyUsage(); {
	case now.After(ca.NotAfter):
		return acts.Refuse("the certificate of the CA key %s expired on %s: renew it first", name, day(ca.NotAfter))
	case limited && usage&certs.CertSign == 0:
		return acts.Refuse("the key usage in the certificate of the CA key %s does not allow signing certificates: choose another CA key", name)
	}

	if d.capped = d.cert.NotAfter.After(ca.NotAfter); d.capped {
		d.cert.NotAfter = ca.NotAfter
		d.note("The certificate is valid for less than %s, because that of its issuer ends on %s.", acts.Plural(d.days, "day"), day(ca.NotAfter))
	}
	if d.signingKey.missing != "" {
		d.warn("The certificate of %s is not on the token, so its limits were not checked.", d.signingKey.missing)
	}
	if weakness := certs.Weakness(ca.PublicKey); weakness != "" {
		d.doubt("The CA key %s is %s, whose signatures most programs reject.", name, weakness)
	}

	between := 0 // CAs between the draft and ca that count towards a path length
	for _, ca := range d.signingKey.chain {
		if now.After(ca.NotAfter) {
			d.doubt("The certificate of %s expired on %s. Programs that have no newer one reject this certificate.", ca.Subject, day(ca.NotAfter))
		} else if ca.NotAfter.Before(d.cert.NotAfter) {
			d.warn("The certificate of %s ends earlier, on %s. Without its renewal, programs reject this certificate from then on.", ca.Subject, day(ca.NotAfter))
		}
		if err := d.checkPathLength(spec, ca, between); err != nil {
			return err
		}
		if err := d.checkConstraints(ca); err != nil {
			return err
		}
		if !ca.SelfIssued() {
			between++
		}
	}

	return nil
}

// checkPathLength checks the draft against the path length of ca. between is the number of CAs between the two that count towards it.
func (d *draft) checkPathLength(spec CertificateSpec, ca *certs.Certificate, between int) error {
	limit := ca.Extensions.PathLength()
	own := d.cert.Extensions.PathLength()
	if d.cert.IsCA() && !d.cert.SelfIssued() {
		between++
	}

	switch left := limit - between; {
	case limit == NoLimit:
	case left < 0 && d.cert.IsCA():
		return acts.Refuse("the CA key %s may not certify other CAs, because the certificate of %s has the path length %d: "+
			"choose another CA key, or renew that certificate with a longer path length", d.signingKey.key.Name(), ca.Subject, limit)
	case left < 0:
		return acts.Refuse("the CA key %s is too far below %s, whose certificate has the path length %d: programs would reject what it signs",
			d.signingKey.key.Name(), ca.Subject, limit)
	case !d.cert.IsCA() || (own != NoLimit && own <= left):
	// A path length that is too long is refused if the user has just chosen it. One from a default or from the old certificate only causes a
	// warning.
	case spec.PathLength != nil && (d.old == nil || d.old.Extensions.PathLength() != own):
		return fieldError{"path_length", invalid("the path length can be at most %d, because the certificate of %s has the path length %d", left, ca.Subject, limit)}
	default:
		d.warn("The path length is in effect %d, because the certificate of %s has the path length %d.", left, ca.Subject, limit)
	}

	return nil
}

// checkConstraints checks the draft against the name constraints, the policies and the extended key usage of ca.
func (d *draft) checkConstraints(ca *certs.Certificate) error {
	excess := d.cert.Exceeds(ca)
	if len(excess.Outside) > 0 && !(d.cert.IsCA() && d.cert.SelfIssued()) {
		return fieldError{"alternative_names", invalid("the name constraints of %s do not allow %s, so programs would reject the certificate: "+
			"change the names, or choose another CA key", ca.Subject, some(excess.Outside))}
	}
	if len(excess.Unchecked) > 0 {
		d.warn("Keyferry cannot compare %s with the name constraints of %s. Programs may reject the certificate.", some(excess.Unchecked), ca.Subject)
	}
	if len(excess.Wider) > 0 {
		d.warn("The certificate permits %s, but the name constraints of %s still apply and do not allow all of that.", some(excess.Wider), ca.Subject)
	}
	if ids := d.cert.PoliciesOutside(ca); len(ids) > 0 {
		d.warn("The certificate of %s does not have the policy %s. Programs that require it may reject this certificate.", ca.Subject, some(ids))
	}

	return d.checkPurposes(ca)
}

// checkPurposes checks the draft against the extended key usage of ca. A new certificate loses the usages that ca does not allow.
func (d *draft) checkPurposes(ca *certs.Certificate) error {
	c := d.cert
	outside := c.PurposesOutside(ca)
	left := slices.DeleteFunc(c.Extensions.Purposes(), func(id certs.OID) bool { return slices.Contains(outside, id) })

	var names []string
	for _, id := range outside {
		names = append(names, certs.PurposeName(id))
	}

	switch {
	case len(outside) == 0:
	case len(left) == 0:
		return fieldError{"use", invalid("the extended key usage of %s does not allow %s, so programs would reject the certificate: "+
			"choose another purpose or another CA key", ca.Subject, some(names))}
	case d.old == nil:
		c.Extensions = c.Extensions.With(certs.NewPurposes(left...))
		d.note("The certificate is not for %s, which the extended key usage of %s does not allow.", some(names), ca.Subject)
	case d.sameIssuer() && unchanged(c, d.old, certs.ExtendedKeyUsages):
		d.note("As before, programs reject the certificate for %s, which the extended key usage of %s does not allow.", some(names), ca.Subject)
	default:
		d.doubt("The extended key usage of %s does not allow %s, so programs reject the certificate for that purpose.", ca.Subject, some(names))
	}
	return nil
}

// chainLimitProblem says why programs reject a chain because of the limits of a CA in it, or returns "".
func chainLimitProblem(chain []*certs.Certificate) string {
	for at, ca := range chain {
		between := 0
		for below, c := range chain[:at] {
			if below > 0 && c.SelfIssued() {
				continue // another key of the same CA, to which no limits apply
			}
			if outside := c.Exceeds(ca).Outside; len(outside) > 0 {
				return fmt.Sprintf("the name constraints of %s do not allow %s, so programs reject the certificate", ca.Subject, some(outside))
			}
			if below > 0 {
				between++
			}
		}

		if limit := ca.Extensions.PathLength(); limit != NoLimit && between > limit {
			return fmt.Sprintf("the chain has more CAs below %s than its path length of %d allows, so programs reject the certificate", ca.Subject, limit)
		}
	}

	return ""
}

// some lists the first few of many.
func some(list []string) string {
	const most = 5
	if len(list) > most {
		return strings.Join(list[:most], ", ") + " and " + acts.Plural(len(list)-most, "other")
	}
	return strings.Join(list, ", ")
}
