package rules

import (
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// crlActs are the acts whose policies apply to a command that decides the content of a revocation list. They include ActCertificateIssue,
// because the CA key signs that content.
var crlActs = []string{model.ActCertificateRevoke, model.ActCertificateIssue}

func setCRLRules(c *commands.SetCRL) Rules {
	return scriptable(ofSlot(c.Of.Slot, c.Of.Key), effects{Is: crlActs})
}

func setCRLAllowed(c *commands.SetCRL, s *state.State, m model.Meta) error {
	l, err := s.CRLOf(c.Of.Slot, c.Of.Key)
	switch listed := s.ListsKey(c.Of.Slot, c.Of.Key); {
	case err != nil:
		return err
	case c.Replaces != nil && *c.Replaces != l.Settings:
		return model.Refuse("crl-changed")
	case !listed && (c.Settings.On || s.CRLs[l.Key].Slot != l.Slot): // the list of a key that is gone can only be switched off
		return model.Refuse("no-key", model.Clip(l.Key), l.Slot)
	case !c.Settings.On && !s.CRLs[l.Key].Settings.On:
		return model.Refuse("crl-off")
	case !c.Settings.On:
		return nil
	case !l.Settings.On && len(s.ActiveCRLs()) >= model.MaxCRLs:
		return model.Refuse("crls-full", model.MaxCRLs)
	}

	return s.Slots[c.Of.Slot].Refuses(m.Actor, model.UsesOfKey(model.UseCA)...)
}

func revokeCertificateRules(c *commands.RevokeCertificate) Rules {
	return scriptable(scope{Slot: c.Of.Slot, Keys: []string{c.Of.Key}, related: model.RelatedCertificate + c.Entry.Subject}, effects{Is: crlActs})
}

// CheckRevocation returns why the command would be refused for any sender.
func CheckRevocation(c *commands.RevokeCertificate, s *state.State) error {
	return model.Check(revokeCertificateAllowed(c, s), c.Validate())
}

func revokeCertificateAllowed(c *commands.RevokeCertificate, s *state.State) error {
	l, err := s.ActiveCRL(c.Of.Slot, c.Of.Key)
	_, limit := s.RevocationLimits()
	switch r, revoked := l.Revocation(c.Entry.Serial); {
	case err != nil:
		return err
	case !s.ListsKey(l.Slot, l.Key):
		return model.Refuse("no-key", model.Clip(l.Key), l.Slot)
	case revoked && c.Entry.Repeats(r):
		return model.Refuse("revoked-already", r.Serial, r.Time.Format(time.DateOnly))
	case !revoked && len(l.Revocations) >= limit:
		return model.Refuse("revocations-full", limit)
	}
	return nil
}

func confirmCRLRules(c *commands.ConfirmCRL) Rules {
	return scriptable(ofSlot(c.Of.Slot, c.Of.Key), effects{Is: crlActs})
}

func confirmCRLAllowed(c *commands.ConfirmCRL, s *state.State) error {
	l, err := s.ActiveCRL(c.Of.Slot, c.Of.Key)
	switch {
	case err != nil:
		return err
	case !s.Unconfirmed(l):
		return model.Refuse("crl-confirmed")
	case c.Generation != s.Era():
		return model.Refuse("crl-changed")
	}
	return nil
}

func importCRLRules(c *commands.ImportCRL) Rules { return report(naming(c.Of.Slot, c.Of.Key)) }

func recordIssuedRules(c *commands.RecordIssued) Rules {
	return report(naming(c.Certificate.Slot, c.Certificate.Key))
}

func stageCRLRules(c *commands.StageCRL) Rules { return report(naming(c.Of.Slot, c.Of.Key)) }

func reserveCRLRules(c *commands.ReserveCRL) Rules { return report(naming(c.Of.Slot, c.Of.Key)) }

func storeCRLRules(c *commands.StoreCRL) Rules { return report(naming(c.Of.Slot, c.Of.Key)) }
