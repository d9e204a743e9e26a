package fsm

import (
	"cmp"
	"fmt"
	"math/big"
	"slices"
	"time"
)

// This file has the commands with which people change the record of a revocation list (crl.go): its settings, its revocations, and the
// confirmation that it is complete.

const (
	certificateRevoke = "certificate.revoke" // the policy on this act covers every command of a person about a list
	crlSet            = "crl.set"
	crlConfirm        = "crl.confirm"
)

// A CRLRef names the key of a list in a command.
type CRLRef struct {
	Slot string `json:"slot"`
	Key  string `json:"key"` // fingerprint
}

// crlActs are the acts whose policies apply to a command that decides the content of a revocation list. They include certificateIssue,
// because the CA key signs that content.
var crlActs = []string{certificateRevoke, certificateIssue}

func (c CRLRef) validate() error {
	return check(checkLabel(c.Slot), checkToken("key fingerprint", c.Key))
}

// about returns the object and the detail of an audit entry about the list.
func (c CRLRef) about(format string, args ...any) (object, detail string) {
	return "slot/" + c.Slot, clipTo("CA key "+c.Key+": "+fmt.Sprintf(format, args...), maxText)
}

// SetCRL changes the settings of a key's list.
type SetCRL struct {
	Of       CRLRef      `json:"of"`
	Settings CRLSettings `json:"settings"`

	Replaces *CRLSettings `json:"replaces,omitempty"` // the settings that its author saw, so that a late approval undoes no later change

	// Issuer and PublicKey are needed to switch the list on. See CRL.
	Issuer    string `json:"issuer,omitempty"`
	PublicKey []byte `json:"public_key,omitempty"`
}

func (c *SetCRL) Kind() string { return crlSet }
func (c *SetCRL) rules() rules { return scriptable(ofSlot(c.Of.Slot, c.Of.Key), effects{is: crlActs}) }

func (c *SetCRL) describe() (string, string) {
	if !c.Settings.On {
		return c.Of.about("signs no revocation lists")
	}
	signed := "signed by people"
	served := "not public"
	if c.Settings.Automatic {
		signed = "renewed automatically, without approval"
	}
	if c.Settings.Public {
		served = "public"
	}
	return c.Of.about("revocation lists are valid for %s, %s, and %s", plural(c.Settings.Days, "day"), signed, served)
}

func (c *SetCRL) validate() error {
	if !c.Settings.On {
		return c.Of.validate()
	}
	return check(c.Of.validate(), About("days", checkRange("the validity of a list in days", c.Settings.Days, 1, MaxCRLDays)),
		checkToken("digest of the issuer", c.Issuer), checkRange("size of the public key", len(c.PublicKey), 1, maxApprovalData/4))
}

func (c *SetCRL) allowed(s *State, m Meta) error {
	l, err := s.CRLOf(c.Of.Slot, c.Of.Key)
	switch listed := s.listsKey(c.Of.Slot, c.Of.Key); {
	case err != nil:
		return err
	case c.Replaces != nil && *c.Replaces != l.Settings:
		return refuse("crl-changed")
	case !listed && (c.Settings.On || s.CRLs[l.Key].Slot != l.Slot): // the list of a key that is gone can only be switched off
		return refuse("no-key", clip(l.Key), l.Slot)
	case !c.Settings.On && !s.CRLs[l.Key].Settings.On:
		return refuse("crl-off")
	case !c.Settings.On:
		return nil
	case !l.Settings.On && len(s.ActiveCRLs()) >= maxCRLs:
		return refuse("crls-full", maxCRLs)
	}

	return s.Slots[c.Of.Slot].Refuses(m.Actor, UsesOfKey(UseCA)...)
}

func (c *SetCRL) apply(s *State, _ Meta) error {
	l, err := s.CRLOf(c.Of.Slot, c.Of.Key)
	if err != nil {
		return err
	}

	if c.Settings.On {
		l.Settings = c.Settings
		l.Issuer = c.Issuer
		l.PublicKey = c.PublicKey
	} else {
		l.Paused = l.Paused || l.started()
		l.Settings.On = false
	}

	s.CRLs = with(s.CRLs, l.Key, l)
	return nil
}

// RevokeCertificate adds an entry to the next lists of a key, or changes the reason of one. It needs no HSM.
type RevokeCertificate struct {
	Of    CRLRef     `json:"of"`
	Entry Revocation `json:"entry"` // only its issuer, serial number, reason and subject count
}

func (c *RevokeCertificate) Kind() string    { return certificateRevoke }
func (c *RevokeCertificate) validate() error { return check(c.Of.validate(), c.Entry.validate()) }

func (c *RevokeCertificate) rules() rules {
	return scriptable(scope{slot: c.Of.Slot, keys: []string{c.Of.Key}, related: RelatedCertificate + c.Entry.Subject}, effects{is: crlActs})
}

func (c *RevokeCertificate) describe() (string, string) {
	reason := ""
	if c.Entry.Reason >= 0 && c.Entry.Reason < len(RevocationReasons) {
		reason = RevocationReasons[c.Entry.Reason]
	}
	return c.Of.about("serial number %s, reason %s, subject %s", c.Entry.Serial, reason, cmp.Or(c.Entry.Subject, "not known"))
}

// Check returns why the command would be refused for any sender.
func (c *RevokeCertificate) Check(s *State) error { return check(c.allowed(s, Meta{}), c.validate()) }

func (c *RevokeCertificate) allowed(s *State, _ Meta) error {
	l, err := s.ActiveCRL(c.Of.Slot, c.Of.Key)
	_, limit := s.revocationLimits()
	switch r, revoked := l.Revocation(c.Entry.Serial); {
	case err != nil:
		return err
	case !s.listsKey(l.Slot, l.Key):
		return refuse("no-key", clip(l.Key), l.Slot)
	case revoked && r.Reason == c.Entry.Reason:
		return refuse("revoked-already", r.Serial, r.Time.Format(time.DateOnly))
	case !revoked && len(l.Revocations) >= limit:
		return refuse("revocations-full", limit)
	}
	return nil
}

func (c *RevokeCertificate) apply(s *State, m Meta) error {
	l, err := s.ActiveCRL(c.Of.Slot, c.Of.Key)
	if err != nil {
		return err
	}

	at, revoked := l.search(c.Entry.Serial)
	l.Revocations = slices.Clone(l.Revocations)
	l.Version = s.Index
	if !revoked {
		l.Revocations = slices.Insert(l.Revocations, at, Revocation{Issuer: c.Entry.Issuer, Serial: c.Entry.Serial, Time: m.Time.Truncate(time.Second)})
	}

	r := &l.Revocations[at]
	r.Reason = c.Entry.Reason
	r.Subject = cmp.Or(c.Entry.Subject, r.Subject)
	r.By = m.Actor.String()
	r.Version = s.Index
	s.CRLs = with(s.CRLs, l.Key, l)
	return nil
}

// ConfirmCRL is a person's statement that no later list of a key exists than the one in its record. See State.Unconfirmed.
type ConfirmCRL struct {
	Of         CRLRef `json:"of"`
	Generation string `json:"generation,omitempty"` // State.Era, so that an approval does not outlast the next recovery
}

func (c *ConfirmCRL) Kind() string { return crlConfirm }

func (c *ConfirmCRL) rules() rules {
	return scriptable(ofSlot(c.Of.Slot, c.Of.Key), effects{is: crlActs})
}

func (c *ConfirmCRL) describe() (string, string) {
	return c.Of.about("it has signed no revocation list that the cluster does not know")
}

func (c *ConfirmCRL) validate() error {
	return check(c.Of.validate(), checkText("generation", c.Generation, maxText))
}

func (c *ConfirmCRL) allowed(s *State, _ Meta) error {
	l, err := s.ActiveCRL(c.Of.Slot, c.Of.Key)
	switch {
	case err != nil:
		return err
	case !s.Unconfirmed(l):
		return refuse("crl-confirmed")
	case c.Generation != s.Era():
		return refuse("crl-changed")
	}
	return nil
}

func (c *ConfirmCRL) apply(s *State, m Meta) error {
	l, err := s.ActiveCRL(c.Of.Slot, c.Of.Key)
	if err != nil {
		return err
	}
	s.CRLs = with(s.CRLs, l.Key, s.confirmed(l, m.Time))
	return nil
}

// confirmed returns l marked as complete, so that lists can be signed again.
//
// If the cluster may have lost changes since the record was last complete (see State.Era), lists with unknown numbers may exist, and the
// person who confirms may not know the last one. So the CRL number jumps to the current Unix time, which those lists cannot have reached,
// because lists are signed less often than once a second. If the next number is already above the Unix time, the Unix time is added to it
// instead.
func (s *State) confirmed(l CRL, now time.Time) CRL {
	if l.Generation != s.Era() {
		n := big.NewInt(now.Unix())
		if next := l.NextNumber(); next.Cmp(n) > 0 {
			n.Add(n, next)
		}
		l.Number = n.String()
	}
	l.Generation = s.Era()
	l.Paused = false
	return l
}
