package issuing

import (
	"cmp"
	"context"
	"errors"
	"math/big"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/keys/certs"
	"github.com/keyferry/keyferry/node/acts"
)

// A Reason is a reason for a revocation that people can choose.
type Reason struct{ Name, Words string }

// Reasons lists them. There is no hold, because nothing takes an entry off a list.
var Reasons = []Reason{
	{"key-compromise", "Its private key was compromised"},
	{"ca-compromise", "It is a CA, and was compromised"},
	{"superseded", "Another certificate has replaced it"},
	{"cessation-of-operation", "It is no longer in use"},
	{"affiliation-changed", "Its subject has changed"},
	{"privilege-withdrawn", "Its subject is no longer entitled to it"},
	{"unspecified", "None of these"},
}

// reasonCode accepts the names of Reasons, and their spelling in RFC 5280 and OpenSSL.
func reasonCode(name string) (int, error) {
	plain := strings.NewReplacer("-", "", "_", "", " ", "")
	var names []string
	for _, r := range Reasons {
		if names = append(names, r.Name); strings.EqualFold(plain.Replace(name), plain.Replace(r.Name)) {
			return slices.Index(cluster.RevocationReasons[:], r.Name), nil
		}
	}
	return 0, fieldError{"reason", invalid("choose the reason: %s", strings.Join(names, ", "))}
}

// A Revoking names a certificate that a key has signed, by its serial number or by its file.
type Revoking struct {
	Serial string `json:"serial,omitempty"` // hexadecimal
	File   []byte `json:"file,omitempty"`   // the certificate, alone or with its chain, in PEM, DER or PKCS #7

	// Reason is key-compromise, ca-compromise, superseded, cessation-of-operation, affiliation-changed, privilege-withdrawn or unspecified.
	Reason     string `json:"reason"`
	Unrecorded bool   `json:"unrecorded,omitempty"` // accept a serial number that is not among the recorded certificates
}

// A Review describes a revocation or an import.
type Review struct {
	Parts []Part `json:"parts"`
	Remarks
}

func (r *Review) add(name, value string) {
	r.Parts = append(r.Parts, Part{Name: name, Values: []string{value}})
}

// PreviewRevoke returns what Revoke would do.
func (c CRLs) PreviewRevoke(slot, fingerprint string, r Revoking) (Review, error) {
	_, review, err := c.draftRevocation(slot, fingerprint, r)
	return review, err
}

// Revoke adds a certificate to all later lists of a key, or changes the reason of its revocation.
func (c CRLs) Revoke(ctx context.Context, actor cluster.Actor, slot, fingerprint string, r Revoking) (Review, error) {
	cmd, review, err := c.draftRevocation(slot, fingerprint, r)
	if err == nil {
		_, err = c.h.Cluster.Apply(ctx, cmd, actor)
	}
	return review, err
}

func (c CRLs) draftRevocation(slot, fingerprint string, r Revoking) (*cluster.RevokeCertificate, Review, error) {
	s, v := c.h.State(), Review{}
	l, err := s.ActiveCRL(slot, fingerprint)
	if err != nil {
		return nil, v, err
	}
	l.Issuer = s.CAName(l)
	target, err := r.find(s, l)
	if err != nil {
		return nil, v, err
	}
	if target.issuer != l.Issuer {
		return nil, v, acts.Refuse("this certificate was issued under another name of the CA, so a list under its current name would not cover it: " +
			"put the CA's earlier certificate back first")
	}
	reason, err := reasonCode(r.Reason)
	if err != nil {
		return nil, v, err
	}
	cmd := &cluster.RevokeCertificate{Of: cluster.CRLRef{Slot: slot, Key: fingerprint},
		Entry: cluster.Revocation{Issuer: target.issuer, Serial: target.Serial, Subject: target.Subject, Reason: reason}}
	if err := cmd.Check(s); err != nil {
		return nil, v, err
	}
	label, _ := KeyLabel(s, slot, fingerprint)
	v.add("Subject", cmp.Or(target.Subject, "not known"))
	v.add("Serial number", target.Serial)
	if !target.Until.IsZero() {
		v.add("Valid until", formatMinute(target.Until))
	}
	v.add("Reason", cluster.RevocationReasons[reason])
	v.add("Issued by", keyInSlot(label, slot))
	if before, revoked := l.Revocation(target.Serial); revoked {
		v.Notes = append(v.Notes, "It was revoked on "+day(before.Time)+", as "+cluster.RevocationReasons[before.Reason]+". Only the reason changes.")
	} else if target.Until.IsZero() {
		v.Warnings = append(v.Warnings, "Keyferry cannot check that this key has signed a certificate with this serial number.")
	} else if target.CA {
		v.Warnings = append(v.Warnings, "This is the certificate of a CA. Programs that check the list also reject all certificates below it.")
	}
	if cluster.RevocationReasons[reason] == "ca-compromise" {
		v.Notes = append(v.Notes, "The rules for public CAs do not list this reason, so zlint reports it. Under those rules, use key-compromise.")
	}
	if !target.Until.IsZero() && c.h.Now().After(target.Until) {
		v.Notes = append(v.Notes, "The certificate has expired.")
	}
	return cmd, v, nil
}

// find returns the certificate that r names.
func (r Revoking) find(s *cluster.State, l cluster.CRL) (Issued, error) {
	if (r.Serial == "") == (len(r.File) == 0) {
		return Issued{}, fieldError{"file", invalid("name the certificate either by its serial number or by its file")}
	}
	if r.Serial == "" {
		c, err := issuedIn(r.File, l)
		if err != nil {
			return Issued{}, fieldError{"file", err}
		}
		return fromRecord(issuedRecord(l.Slot, l.Key, c, time.Time{})), nil
	}
	serial, ok := parseSerial(r.Serial)
	if !ok {
		return Issued{}, fieldError{"serial", invalid("%q is not a serial number in hexadecimal", acts.Clipped(r.Serial))}
	}
	all := certificatesOf(s, l)
	if at := slices.IndexFunc(all, func(c Issued) bool { return c.Serial == serial }); at >= 0 {
		return all[at], nil
	}
	if !r.Unrecorded {
		return Issued{}, fieldError{"serial", notFound("no certificate with the serial number %s is recorded for this key: check the number, "+
			"or revoke the certificate from its file. If that is lost, add --unrecorded on the command line", serial)}
	}
	return Issued{Serial: serial, issuer: l.Issuer}, nil
}

// parseSerial reads a hexadecimal number as OpenSSL, keytool and Windows show it.
func parseSerial(text string) (serial string, ok bool) {
	text = strings.Map(func(r rune) rune {
		if r == ':' || unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) {
			return -1
		}
		return unicode.ToLower(r)
	}, text)
	if text = strings.TrimPrefix(strings.TrimPrefix(text, "serial="), "0x"); len(text) > 2*cluster.MaxSerial {
		return "", false
	}
	n, ok := new(big.Int).SetString(text, 16)
	return n.Text(16), ok
}

// issuedIn returns the one certificate in a file that the key of a list has signed for another key.
func issuedIn(file []byte, l cluster.CRL) (*certs.Certificate, error) {
	list, err := identity.CertificatesDER(file)
	if err != nil {
		return nil, invalid("%v", err)
	}
	var found []*certs.Certificate
	var why error
	for _, der := range list {
		c, err := certs.Parse(der)
		if err != nil {
			return nil, invalid("a certificate in the file is damaged: get the file again")
		}
		switch err := signedWith(c.CheckSignature(&certs.Certificate{PublicKey: l.PublicKey})); {
		case errors.Is(err, certs.ErrBadSignature):
			why = cmp.Or(why, invalid("this key has not signed the certificate of %s: revoke it with the key of its issuer, %s", c.Subject, c.Issuer))
		case err != nil:
			why = cmp.Or(why, invalid("the certificate of %s cannot be checked, because %v: revoke it by its serial number, with --unrecorded", c.Subject, err))
		case fingerprintIn(c) == l.Key:
			why = cmp.Or(why, invalid("this is the certificate of the CA itself, which its own list cannot revoke: remove it from all trust stores"))
		case !slices.ContainsFunc(found, func(o *certs.Certificate) bool { return o.SHA256() == c.SHA256() }):
			found = append(found, c)
		}
	}
	if len(found) > 1 {
		return nil, invalid("the file contains %d certificates that this key has signed: revoke them one by one", len(found))
	}
	if len(found) == 0 {
		return nil, why
	}
	return found[0], nil
}

// signedWith accepts a signature that is right but weak. Refusing it would keep old certificates and lists from being revoked and continued.
func signedWith(checked error) error {
	if e, ok := errors.AsType[*certs.AlgorithmError](checked); ok && e.Refused {
		return nil
	}
	return checked
}
