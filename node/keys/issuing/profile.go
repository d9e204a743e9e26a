package issuing

import (
	"errors"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/pki/certs"
)

// Uses of a certificate.
const (
	ForCA   = "ca"
	ForTLS  = "tls"
	ForOCSP = "ocsp"
	ForCode = "code-signing"
)

// A Use is a purpose that users can choose for a certificate.
type Use struct {
	Name, Words string
	Days        int // default validity
}

// rootDays is the default validity of a root CA.
const rootDays = 20 * 365

// Uses lists all of them.
var Uses = []Use{{ForCA, "Certificate authority (CA)", rootDays}, {ForTLS, "TLS server or client", 397},
	{ForOCSP, "OCSP responder", 365}, {ForCode, "Code signing", 3 * 365}}

// tlsPurposes are the extended key usages of ForTLS.
var tlsPurposes = []certs.OID{certs.ServerAuth, certs.ClientAuth}

func useNamed(name string) (Use, error) {
	at := slices.IndexFunc(Uses, func(u Use) bool { return u.Name == name })
	if at < 0 {
		return Use{}, fieldError{"use", invalid("choose what the certificate is for: ca, tls, ocsp or code-signing")}
	}
	return Uses[at], nil
}

// useOf returns the use that comes closest to a certificate.
func useOf(c *certs.Certificate) string {
	switch purposes := c.Extensions.Purposes(); {
	case c.IsCA():
		return ForCA
	case slices.Contains(purposes, certs.OCSPSigning):
		return ForOCSP
	case slices.Contains(purposes, certs.CodeSigning):
		return ForCode
	}
	return ForTLS
}

// withProfile returns the extensions with those that say what a certificate is for. pathLength is for a CA.
func withProfile(list certs.Extensions, use string, pathLength int) certs.Extensions {
	profile := certs.Extensions{certs.DigitalSignature.Extension()}
	switch use {
	case ForCA: // it also signs OCSP responses
		profile = certs.Extensions{(certs.CertSign | certs.CRLSign | certs.DigitalSignature).Extension()}
	case ForTLS:
		profile = append(profile, certs.NewPurposes(tlsPurposes...))
	case ForOCSP: // RFC 6960, section 4.2.2.2: clients do not check a responder's own status
		profile = append(profile, certs.NewPurposes(certs.OCSPSigning), certs.Extension{ID: certs.OCSPNoCheck, Value: []byte{5, 0}})
	case ForCode:
		profile = append(profile, certs.NewPurposes(certs.CodeSigning))
	}

	if use != ForCA {
		list = list.Without(certs.NameConstraints)
	}
	rest := list.Without(certs.KeyUsages, certs.ExtendedKeyUsages, certs.OCSPNoCheck, certs.BasicConstraints)
	return slices.Concat(profile, certs.Extensions{certs.NewBasicConstraints(use == ForCA, pathLength)}, rest)
}

// A fieldError is an error about one input field, named as in the JSON of CertificateSpec.
type fieldError struct {
	field string
	error
}

func (e fieldError) Unwrap() error { return e.error }

// Field returns the JSON name of the field of CertificateSpec that err refers to, or "".
func Field(err error) string {
	if e, ok := errors.AsType[fieldError](err); ok {
		return e.field
	}
	return ""
}

// The purpose of a key decides whether a slot accepts it. Users state it when they create the key; later its certificate does.

// resolvePurpose validates the stated purpose of a key. The default is the first of CA, OCSP responder and other that the slot allows, since
// most manually created keys are CA keys. use maps a purpose to the use of the slot that it requires.
func (i *Issuing) resolvePurpose(slot, said string, use func(kind string) string) (string, error) {
	kinds := model.KeyKinds()
	if said == "" {
		p := i.h.State().Slots[slot].Settings
		return kinds[max(0, slices.IndexFunc(kinds, func(kind string) bool { return p.Allows(use(kind)) }))], nil
	}
	if !slices.Contains(kinds, said) {
		return "", invalid("choose what the key is for: %s", strings.Join(kinds, ", "))
	}
	return said, nil
}

// KindFor returns the purpose of a key that is imported with a certificate. The certificate decides, except that chosen, if set,
// overrides that of an old root or a placeholder.
func KindFor(c *certs.Certificate, chosen string) string {
	if (c.OldRoot() || c.IsPlaceholder()) && chosen != "" {
		return chosen
	}
	switch useOf(c) {
	case ForCA:
		return model.UseCA
	case ForOCSP:
		return model.UseOCSP
	}
	return model.UseOther
}

// kindWith returns what a key is for with a certificate that is not signed yet.
func (h tokenKey) kindWith(c *certs.Certificate) string { return KindFor(c, h.purpose()) }
