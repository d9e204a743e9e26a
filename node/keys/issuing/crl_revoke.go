package issuing

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/pki/certs"
)

// A Reason is a reason for a revocation that people can choose.
type Reason struct{ Name, Words string }

// Reasons lists them. There is no hold, because nobody can release one.
var Reasons = []Reason{
	{"key-compromise", "Its private key was compromised"},
	{"ca-compromise", "It is a CA, and was compromised"},
	{"superseded", "Another certificate has replaced it"},
	{"cessation-of-operation", "It is no longer in use"},
	{"affiliation-changed", "Its subject has changed"},
	{"privilege-withdrawn", "Its subject is no longer entitled to it"},
	{"unspecified", "None of these"},
}

// Fits reports whether a reason can be true of a certificate. Every reason fits one of which only the serial number is known.
func (r Reason) Fits(c Issued) bool { return r.Name != "ca-compromise" || c.CA || c.Until.IsZero() }

// reasonCode accepts the names of Reasons, and their spelling in RFC 5280 and OpenSSL.
func reasonCode(name string) (int, error) {
	plain := strings.NewReplacer("-", "", "_", "", " ", "")
	var names []string
	for _, r := range Reasons {
		names = append(names, r.Name)
		if strings.EqualFold(plain.Replace(name), plain.Replace(r.Name)) {
			return slices.Index(model.RevocationReasons[:], r.Name), nil
		}
	}
	return 0, fieldError{"reason", invalid("choose the reason: %s", strings.Join(names, ", "))}
}

// A Revoking names a certificate that a key has signed, by its serial number or by its file.
type Revoking struct {
	Serial string `json:"serial,omitempty"` // as programs print it; with "0x" it is always hexadecimal
	File   []byte `json:"file,omitempty"`   // the certificate, alone or with its chain, in PEM, DER or PKCS #7

	// Reason is key-compromise, ca-compromise, superseded, cessation-of-operation, affiliation-changed, privilege-withdrawn or unspecified.
	Reason     string `json:"reason"`
	Unrecorded bool   `json:"unrecorded,omitempty"` // accept a serial number that is not among the recorded certificates

	Sign *bool `json:"sign,omitempty"` // true by default: also sign a new CRL, with one request for approval
}

func (r Revoking) signs() bool { return r.Sign == nil || *r.Sign }

// A Review describes a revocation or an import.
type Review struct {
	Parts      []Part    `json:"parts"`
	NextUpdate time.Time `json:"next_update,omitzero"` // of the CRL that the action signs; in a preview, if it were signed now
	Remarks

	StillValid int `json:"still_valid,omitempty"` // the number of this CA's other certificates for a compromised key that are not revoked
}

func (r *Review) add(name, value string) {
	r.Parts = append(r.Parts, Part{Name: name, Values: []string{value}})
}

// draftRevocation returns the command for a revocation, and its description. The command is nil if it would add nothing to the record.
func (c CRLs) draftRevocation(s *state.State, l model.CRL, r Revoking) (*commands.RevokeCertificate, Review, error) {
	var v Review
	l.Issuer = s.CAName(l)
	target, err := r.find(s, l, &v.Remarks)
	if err != nil {
		return nil, v, err
	}
	if target.issuer != l.Issuer {
		return nil, v, acts.Refuse("this certificate was issued under another name of the CA, so a CRL under its current name would not cover it: " +
			"put the CA's earlier certificate back first")
	}

	reason, err := reasonCode(r.Reason)
	if err != nil {
		return nil, v, err
	}
	if chosen := (Reason{Name: model.RevocationReasons[reason]}); !chosen.Fits(target) {
		return nil, v, fieldError{"reason", invalid("this is not the certificate of a CA: if its key was compromised, the reason is key-compromise")}
	}

	entry, err := entryFor(s, l, target, reason)
	if err != nil {
		return nil, v, err
	}

	label, _ := KeyLabel(s, l.Slot, l.Key)
	v.add("Subject", cmp.Or(target.Subject, "not known"))
	v.add("Serial number", target.Serial)
	if !target.Until.IsZero() {
		v.add("Valid until", formatMinute(target.Until))
	}
	v.add("Reason", model.RevocationReasons[reason])
	v.add("Issued by", keyInSlot(label, l.Slot))

	if others := validForKey(s, l, target, c.h.Now()); entry.IsCompromise() && len(others) > 0 {
		v.StillValid = len(others)
		v.Warnings = append(v.Warnings, "This CA has signed further certificates for the same key. Revoke them too: "+some(others)+".")
	}

	if before, revoked := l.Revocation(target.Serial); revoked && entry.Repeats(before) {
		v.Notes = append(v.Notes, "It was already revoked for this reason, on "+day(before.Time)+".")
		return nil, v, nil
	}

	cmd := &commands.RevokeCertificate{Of: model.CRLRef{Slot: l.Slot, Key: l.Key}, Entry: entry}
	if err := rules.CheckRevocation(cmd, s); err != nil {
		return nil, v, err
	}
	v.explainRevocation(l, target, entry, c.h.Now())
	return cmd, v, nil
}

// validForKey returns the serial numbers of a CA's other certificates for the key of target, unless they are revoked or have expired.
func validForKey(s *state.State, l model.CRL, target Issued, now time.Time) (serials []string) {
	if target.key == "" {
		return nil
	}

	for _, c := range s.Issued {
		if c.Key != l.Key || c.Certified != target.key || c.Serial == target.Serial {
			continue
		}
		if _, revoked := l.Revocation(c.Serial); !revoked && c.Until.After(now) {
			serials = append(serials, "0x"+c.Serial)
		}
	}
	return serials
}

// entryFor returns the entry that revokes a certificate. It refuses a new reason with which a compromise would be forgotten.
func entryFor(s *state.State, l model.CRL, target Issued, reason int) (model.Revocation, error) {
	before, revoked := l.Revocation(target.Serial)
	onlyInReason := revoked && before.IsCompromise() && before.Compromised == "" // imported, or of an earlier release

	entry := model.Revocation{Issuer: target.issuer, Serial: target.Serial, Subject: target.Subject, Reason: reason}
	if entry.IsCompromise() || onlyInReason {
		entry.Compromised = target.key
	}
	s.Spare(&entry) // a revocation must not wait for the end of an upgrade

	switch {
	case !onlyInReason || entry.IsCompromise() || entry.Compromised != "":
		return entry, nil
	case target.key == "":
		return entry, acts.Refuse("this certificate was revoked as compromised, and with another reason its key could be certified again: " +
			"give its file (--file), so that Keyferry can remember the key")
	}
	return entry, acts.Refuse("this certificate was revoked as compromised, and its key cannot be remembered yet: " +
		"upgrade all nodes before you change the reason")
}

// explainRevocation says what the new entry for a certificate does, and what it does not.
func (v *Review) explainRevocation(l model.CRL, target Issued, entry model.Revocation, now time.Time) {
	if before, revoked := l.Revocation(target.Serial); revoked {
		v.Notes = append(v.Notes, "It was revoked on "+day(before.Time)+", as "+model.RevocationReasons[before.Reason]+". That date stays.")
	} else if target.Until.IsZero() {
		v.Warnings = append(v.Warnings, "Keyferry cannot check that this key has signed a certificate with this serial number.")
	} else if target.CA {
		v.Warnings = append(v.Warnings, "This is the certificate of a CA. Programs that check the CRL also reject all certificates below it.")
	}

	if target.NoCRL {
		v.Warnings = append(v.Warnings, "The certificate names no CRL address, so programs learn of its revocation only if you give them the CRL.")
	}
	if entry.IsCompromise() && target.key == "" {
		v.Warnings = append(v.Warnings, "Keyferry does not know the compromised key. To keep it from being certified again, revoke the certificate from its file.")
	}
	if model.RevocationReasons[entry.Reason] == "ca-compromise" {
		v.Notes = append(v.Notes, "The rules for public CAs do not list this reason, so zlint reports it. Under those rules, use key-compromise.")
	}
	if !target.Until.IsZero() && now.After(target.Until) {
		v.Notes = append(v.Notes, "The certificate has expired.")
	}
}

// find returns the certificate that r names.
func (r Revoking) find(s *state.State, l model.CRL, v *Remarks) (Issued, error) {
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

	c, err := r.findSerial(certificatesOf(s, l), v)
	if err != nil {
		return c, fieldError{"serial", err}
	}
	// No recorded certificate has this serial number, and the CA's own self-issued certificate does.
	if own := s.CACertificate(l); c.issuer == "" && own.Serial == c.Serial && own.Issuer == own.CAName {
		return c, fieldError{"serial", invalid("this is the serial number of the CA itself, which its own CRL cannot revoke: " +
			"remove it from all trust stores, or revoke another certificate with this number from its file")}
	}
	c.issuer = cmp.Or(c.issuer, l.Issuer)
	return c, nil
}

// issuedIn returns the one certificate in a file that the key of a list has signed for another key.
func issuedIn(file []byte, l model.CRL) (*certs.Certificate, error) {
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
			why = cmp.Or(why, invalid("this is the certificate of the CA itself, which its own CRL cannot revoke: remove it from all trust stores"))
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
