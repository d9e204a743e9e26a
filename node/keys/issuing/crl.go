package issuing

import (
	"cmp"
	"context"
	"encoding/pem"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/presets"
	"github.com/keyferry/keyferry/pki/certs"
)

// CRLs manages the revocation lists of CA keys. Only switching them on and signing need the key's token.
type CRLs struct{ *Issuing }

// A CRLStatus describes the revocation list of a key, and the certificates that it has signed.
type CRLStatus struct {
	Slot        string            `json:"slot"`
	Label       string            `json:"label"`
	Fingerprint string            `json:"fingerprint"`
	Settings    model.CRLSettings `json:"settings"`

	// Unconfirmed is true for a CA that began elsewhere, and after a restore, a forced recovery, a rollback or a time without CRLs. Until the last
	// published CRL is imported, or a person confirms that there is no later one, no CRL is signed or served.
	Unconfirmed bool        `json:"unconfirmed"`
	Current     *CurrentCRL `json:"current,omitempty"`
	Unlisted    int         `json:"unlisted"`       // how many revocations the current CRL lacks
	Path        string      `json:"path,omitempty"` // at which each node serves the CRL without a login

	KeyGone   bool `json:"key_gone,omitempty"`   // no node has the key, so no further CRL can be signed
	CAInvalid bool `json:"ca_invalid,omitempty"` // the key has no valid CA certificate, so programs cannot verify the CRL
	Uncovered int  `json:"uncovered,omitempty"`  // how many revoked certificates are still valid, and have an earlier name of the CA
	Waiting   int  `json:"waiting,omitempty"`    // how many revocations wait for approval

	Proposed *presets.CRLProposal `json:"proposed,omitempty"` // the default settings for the CA, until Keyferry has signed a CRL

	Certificates []Issued `json:"certificates"` // those that it has signed or revoked, the latest first
}

// A CurrentCRL describes the latest list of a key.
type CurrentCRL struct {
	Number     string    `json:"number,omitempty"` // decimal
	ThisUpdate time.Time `json:"this_update"`
	NextUpdate time.Time `json:"next_update,omitzero"`
	Expired    bool      `json:"expired"`
	Due        bool      `json:"due"` // it expires soon or has expired, is valid for too long, may be incomplete, or does not fit the CA's certificate
	Entries    int       `json:"entries"`
	By         string    `json:"by"`
	Imported   bool      `json:"imported,omitempty"`

	// OtherKeyID is true if it has another key identifier than the CA's certificate, so that programs reject it.
	OtherKeyID bool `json:"other_key_id,omitempty"`
}

// Issued is a certificate that a CA key has signed. Of one from an imported list, only the serial number is known.
type Issued struct {
	Serial  string    `json:"serial"` // hexadecimal
	Subject string    `json:"subject,omitempty"`
	Signed  time.Time `json:"signed,omitzero"`
	Until   time.Time `json:"not_after,omitzero"`
	CA      bool      `json:"ca,omitempty"`
	Revoked *Revoked  `json:"revoked,omitempty"`
	Listed  bool      `json:"listed,omitempty"` // the current CRL has its revocation
	NoCRL   bool      `json:"no_crl,omitempty"` // it is known to have no CRL address

	// Request is the ID of an open request to revoke it, or to change the reason.
	Request string `json:"request,omitempty"`

	// Uncovered is true if it was issued under an earlier name of the CA, so that programs do not apply the current list to it.
	Uncovered bool `json:"uncovered,omitempty"`

	issuer string // digest of the name
	key    string // fingerprint of the key in it; empty if that is not known
}

// Revoked says when and why a certificate was revoked.
type Revoked struct {
	Time   time.Time `json:"time"`
	Reason string    `json:"reason"` // such as "key-compromise"
}

// CRLPath returns the address of a public list on a node.
func CRLPath(fingerprint string) string { return "/crl/" + fingerprint + ".crl" }

// CRLDue reports whether a list is in the last third of its validity, and expires within 60 days. That leaves time to gather custodians.
func CRLDue(l model.SignedCRL, now time.Time) bool {
	const earliest = 60 * 24 * time.Hour
	return !now.Before(l.NextUpdate.Add(-min(earliest, l.NextUpdate.Sub(l.ThisUpdate)/3))) || l.NextUpdate.IsZero()
}

// KeyLabel returns the label of a key as the cluster lists it, or else the beginning of its fingerprint. If the copies of the key have
// different labels, it returns the one that sorts last, so that the result is the same on all nodes.
func KeyLabel(s *state.State, slot, fingerprint string) (label string, listed bool) {
	for _, inventory := range s.Keys[slot] {
		if h, has := inventory.List().Lookup(fingerprint); has && (!listed || h.Label > label) {
			label = h.Label
			listed = true
		}
	}
	return cmp.Or(label, acts.Short(fingerprint)), listed
}

// Status returns what the cluster knows. It works on every node, and while the slot is closed.
func (c CRLs) Status(slot, fingerprint string) (CRLStatus, error) {
	s := c.h.State()
	if _, listed := KeyLabel(s, slot, fingerprint); !listed && s.CRLs[fingerprint].Slot != slot {
		return CRLStatus{}, notFound("no node has this key in slot %q", slot)
	}
	l, err := s.CRLOf(slot, fingerprint)
	if err != nil {
		return CRLStatus{}, err
	}
	v := CRLSummary(s, l, c.h.Now())
	waiting := waitingRevocations(s, l, c.h.Now())
	v.Waiting = len(waiting)
	v.Certificates = withRequests(certificatesOf(s, l), waiting)
	if !l.SignedHere(l.Current.DER) || l.Settings.Days == 0 { // a list that has moved from another slot has no settings
		v.Proposed = new(presets.ProposeCRL(s, l))
	}
	return v, nil
}

// CRLSummary returns the status of a list without its certificates, and without the revocations that wait.
func CRLSummary(s *state.State, l model.CRL, now time.Time) CRLStatus {
	label, listed := KeyLabel(s, l.Slot, l.Key)
	v := CRLStatus{
		Slot:        l.Slot,
		Label:       label,
		Fingerprint: l.Key,
		Settings:    l.Settings,
		Unconfirmed: l.Settings.On && s.Unconfirmed(l),
		Unlisted:    len(l.Unlisted()),
		Uncovered:   Uncovered(s, l, now),
		CAInvalid:   listed && !now.Before(s.CACertificate(l).Until),
		KeyGone:     !listed,
	}

	if list := l.Current; len(list.DER) > 0 {
		otherKeyID := namesOtherKeyID(s, l)
		v.Current = &CurrentCRL{
			Number:     list.Number,
			ThisUpdate: list.ThisUpdate,
			NextUpdate: list.NextUpdate,
			By:         list.By,
			Imported:   list.Imported,
			Expired:    crlExpired(list, now),
			Due:        CRLDue(list, now) || s.Renamed(l) || otherKeyID || l.TooLong() || l.MayLackParts(),
			OtherKeyID: otherKeyID,
			Entries:    certs.CountCRLEntries(list.DER),
		}
	}

	if l.Settings.On && l.Settings.Public {
		v.Path = CRLPath(l.Key)
	}
	return v
}

// Uncovered counts the revoked certificates that may still be valid, and that no list covers because the CA had another name then.
func Uncovered(s *state.State, l model.CRL, now time.Time) (n int) {
	name := s.CAName(l)
	// Alerts call this function often, so avoid building the list of certificates if all revocations have the CA's current name.
	if !slices.ContainsFunc(l.Revocations, func(r model.Revocation) bool { return r.Issuer != name }) {
		return 0
	}
	for _, c := range certificatesOf(s, l) {
		if c.Uncovered && c.Revoked != nil && (c.Until.IsZero() || now.Before(c.Until)) {
			n++
		}
	}
	return n
}

// certificatesOf merges the records of a key's certificates with its revocations.
func certificatesOf(s *state.State, l model.CRL) []Issued {
	list := []Issued{}
	at := map[string]int{}
	name := s.CAName(l)
	entry := func(serial string) *Issued {
		if _, known := at[serial]; !known {
			at[serial] = len(list)
			list = append(list, Issued{Serial: serial})
		}
		return &list[at[serial]]
	}

	for _, r := range s.Certificates.Of(l.Slot, l.Key, model.KeptIssued) { // earlier releases wrote only these
		if c, err := certs.Parse(r.DER[0]); err == nil {
			*entry(c.Serial.Text(16)) = fromRecord(issuedRecord(l.Slot, l.Key, c, r.Time))
		}
	}

	for _, r := range s.Issued {
		if r.Key == l.Key && r.Slot == l.Slot {
			e := entry(r.Serial)
			r.NoCRL = r.NoCRL || e.NoCRL // the records of earlier releases do not say it
			r.Certified = cmp.Or(r.Certified, e.key)
			*e = fromRecord(r)
		}
	}

	for _, r := range l.Revocations {
		e := entry(r.Serial)
		e.Subject = cmp.Or(e.Subject, r.Subject)
		e.issuer = r.Issuer
		e.Listed = l.Lists(r)
		e.Revoked = &Revoked{r.Time, model.RevocationReasons[r.Reason]}
	}

	for i, e := range list {
		list[i].Uncovered = len(l.Current.DER) > 0 && e.issuer != l.Current.Issuer && e.issuer != name
	}

	last := func(e Issued) time.Time {
		if e.Revoked != nil {
			return e.Revoked.Time
		}
		return e.Signed
	}

	slices.SortStableFunc(list, func(a, b Issued) int { return last(b).Compare(last(a)) })
	return list
}

func issuedRecord(slot, fingerprint string, c *certs.Certificate, signed time.Time) model.IssuedCertificate {
	return model.IssuedCertificate{Slot: slot, Key: fingerprint, Issuer: c.Issuer.Digest(), Serial: c.Serial.Text(16),
		Subject: acts.Line(c.Subject.String()), Until: c.NotAfter, CA: c.IsCA(), Time: signed, NoCRL: !c.Extensions.Has(certs.CRLDistribution),
		Certified: fingerprintIn(c), KeyType: acts.Line(certs.KeyType(c.PublicKey)), SignatureAlgorithm: acts.Line(certs.AlgorithmName(c.Algorithm))}
}

func fromRecord(r model.IssuedCertificate) Issued {
	return Issued{Serial: r.Serial, Subject: r.Subject, Signed: r.Time, Until: r.Until, CA: r.CA, NoCRL: r.NoCRL, issuer: r.Issuer, key: r.Certified}
}

// A CRLChange changes the settings of a list. Fields that are absent stay as they are. At first, the list of a CA below a root, or in the slot
// of an online CA, is valid for 7 days and automatic. That of another root, or of a CA that is kept closed like one, is valid for 365 days.
type CRLChange struct {
	On        *bool `json:"on,omitempty"`        // Keyferry signs the CRLs of this key
	Days      *int  `json:"days,omitempty"`      // for which a CRL is valid: 1 to 3650
	Public    *bool `json:"public,omitempty"`    // each node serves the current CRL without a login
	Automatic *bool `json:"automatic,omitempty"` // nodes sign a new CRL after a revocation and at half of its validity, without approval
}

// applyTo returns the settings of a list after the change. One that has never had any starts from the defaults for its CA.
func (c CRLChange) applyTo(s *state.State, l model.CRL) model.CRLSettings {
	was := l.Settings
	if was.Days == 0 {
		p := presets.ProposeCRL(s, l)
		was.Days = p.Days
		was.Automatic = p.Automatic
	}

	return model.CRLSettings{
		On:        *cmp.Or(c.On, &was.On),
		Days:      *cmp.Or(c.Days, &was.Days),
		Public:    *cmp.Or(c.Public, &was.Public),
		Automatic: *cmp.Or(c.Automatic, &was.Automatic),
	}
}

// Change switches the lists of a key on or off, or changes their settings.
func (c CRLs) Change(ctx context.Context, caller callers.Caller, slot, fingerprint string, change CRLChange) error {
	s := c.h.State()
	l, err := s.CRLOf(slot, fingerprint)
	if err != nil {
		return err
	}

	set, err := c.draftChange(ctx, s, caller.Actor, l, change)
	if err != nil {
		return err
	}
	if l.Settings.On && set.Settings.On && caller.Once { // otherwise Replaces lets the cluster refuse all but the first command
		return &model.Error{Code: model.Conflict, Message: "CRLs are already switched on for this key"}
	}
	return c.h.Apply(ctx, set, caller)
}

func (c CRLs) draftChange(ctx context.Context, s *state.State, actor model.Actor, l model.CRL, change CRLChange) (*commands.SetCRL, error) {
	set := &commands.SetCRL{Of: model.CRLRef{Slot: l.Slot, Key: l.Key}, Replaces: &l.Settings, Issuer: l.Issuer, PublicKey: l.PublicKey,
		Settings: change.applyTo(s, l), DaysChosen: change.Days != nil}
	if l.Settings.On || !set.Settings.On {
		s.Spare(set)
		return set, nil
	}

	h, err := c.signingKey(ctx, actor, l.Slot, l.Key)
	if err != nil {
		return nil, err
	}

	set.Issuer = h.chain[0].Subject.Digest()
	set.PublicKey = h.chain[0].PublicKey
	set.BeganHere = beganHere(s, l.Key)
	s.Spare(set)
	return set, nil
}

// signingKey finds a key whose certificate lets it sign lists.
func (c CRLs) signingKey(ctx context.Context, actor model.Actor, slot, fingerprint string) (tokenKey, error) {
	if err := state.Authorize(c.h.State(), actor, c.h.Name(), signPermission(actor), slot); err != nil {
		return tokenKey{}, err
	}

	h, err := c.find(ctx, slot, fingerprint)
	if err != nil {
		return h, err
	}
	if len(h.chain) == 0 || !h.chain[0].IsCA() {
		return h, acts.Refuse("the key %s has no CA certificate, so it cannot sign CRLs", h.key.Name())
	}
	if usage, limited := h.chain[0].Extensions.KeyUsage(); limited && usage&certs.CRLSign == 0 {
		return h, acts.Refuse("programs would reject the CRLs of the key %s, because the key usage in its certificate lacks cRLSign: "+
			"import a certificate that has it", h.key.Name())
	}
	return h, nil
}

// Confirm records that a key has signed no later list than the one that the cluster knows.
func (c CRLs) Confirm(ctx context.Context, caller callers.Caller, slot, fingerprint string) error {
	confirm := &commands.ConfirmCRL{Of: model.CRLRef{Slot: slot, Key: fingerprint}, Generation: c.h.State().Era()}
	return c.h.Apply(ctx, confirm, caller)
}

// Current returns the list of a key that can be published. It refuses one that lacks a revocation, or that programs reject.
func (c CRLs) Current(slot, fingerprint string) (model.SignedCRL, error) {
	s := c.h.State()
	l, err := s.ActiveCRL(slot, fingerprint)
	if err != nil {
		return model.SignedCRL{}, err
	}

	list, err := completeCRL(s, l)
	switch {
	case err != nil:
		return model.SignedCRL{}, err
	case crlExpired(list, c.h.Now()):
		return model.SignedCRL{}, outdatedCRL("expired on " + day(list.NextUpdate))
	case s.Renamed(l) || namesOtherKeyID(s, l):
		return model.SignedCRL{}, outdatedCRL("has another name or key identifier than the CA's certificate")
	}
	return list, nil
}

// Last is Current for a caller who has asked for the list even if it is outdated.
func (c CRLs) Last(slot, fingerprint string) (model.SignedCRL, error) {
	s := c.h.State()
	l, err := s.ActiveCRL(slot, fingerprint)
	if err != nil {
		return model.SignedCRL{}, err
	}
	return lastCRL(s, l)
}

// Public is Current for anyone. It does not say whether the key exists, and also serves the last list of a destroyed key. An expired list
// is served too, since the programs that fetch it check its date.
func (c CRLs) Public(fingerprint string) (model.SignedCRL, error) {
	s := c.h.State()
	l := s.CRLs[fingerprint]
	removed := c.h.Member() != nil // Member fails once this node was removed from its cluster
	if !l.Settings.On || !l.Settings.Public || removed || c.h.IsRehearsal() {
		return model.SignedCRL{}, notFound("there is no public revocation list at this address")
	}
	return completeCRL(s, l)
}

// completeCRL is lastCRL, but refuses a list under which programs would accept a revoked certificate.
func completeCRL(s *state.State, l model.CRL) (model.SignedCRL, error) {
	list, err := lastCRL(s, l)
	if n := len(l.Unlisted()); err == nil && n > 0 {
		return model.SignedCRL{}, outdatedCRL("lacks " + acts.Plural(n, "revocation"))
	}
	return list, err
}

func outdatedCRL(why string) error {
	return &model.Error{Code: model.Conflict, Message: "the last CRL of this key " + why + `: sign a new one ("keyferry keys crl sign"). ` +
		"To get it for another purpose than publishing, add --outdated"}
}

func crlExpired(list model.SignedCRL, now time.Time) bool {
	return !list.NextUpdate.IsZero() && now.After(list.NextUpdate)
}

// lastCRL returns the last list of a key, unless there may be a later one.
func lastCRL(s *state.State, l model.CRL) (model.SignedCRL, error) {
	switch {
	case s.Unconfirmed(l):
		return model.SignedCRL{}, &model.Error{Code: model.Conflict, Message: model.Sentence("crl-unconfirmed", "")}
	case len(l.Current.DER) == 0:
		return model.SignedCRL{}, notFound("this key has not signed a CRL yet")
	}
	return l.Current, nil
}

// CRLPEM returns a list as text.
func CRLPEM(der []byte) []byte { return pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der}) }
