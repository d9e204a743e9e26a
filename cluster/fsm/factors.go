package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applySetTOTP(c *commands.SetTOTP, s *state.State, m model.Meta) error {
	a, err := s.FindOwnAccount(c.Name, m)
	if err != nil {
		return err
	}
	if len(a.TOTP.Sealed) > 0 {
		return model.Refuse("totp-exists", c.Name)
	}
	a.TOTP = model.TOTP{Salt: c.Salt, Sealed: c.Sealed, LastStep: c.Step, Created: m.Time}
	s.Accounts = cow.With(s.Accounts, c.Name, a)
	return nil
}

func applyAddPasskey(c *commands.AddPasskey, s *state.State, m model.Meta) error {
	a, err := s.FindOwnAccount(c.Name, m)
	if err != nil {
		return err
	}
	if owner := s.PasskeyOwner(c.Passkey.ID); owner != "" {
		return model.Refuse("passkey-exists")
	}
	if len(a.Passkeys) >= model.MaxFactors {
		return model.Refuse("passkeys-full", c.Name, len(a.Passkeys))
	}
	key := c.Passkey
	key.Created = m.Time
	a.Passkeys = append(slices.Clip(a.Passkeys), key)
	if a.IsCompany() { // the key of the session that has bound it signs once
		a.SigningKey = nil
	}
	s.Accounts = cow.With(s.Accounts, c.Name, a)
	return nil
}

func applyAddCertificate(c *commands.AddCertificate, s *state.State, m model.Meta) error {
	a, err := s.OwnFactors(c.Name, m)
	if err != nil {
		return err
	}
	switch owner := s.CertificateOwner(c.Certificate.Fingerprint); {
	case owner == c.Name:
		return model.Refuse("certificate-exists", c.Name)
	case owner != "":
		return model.Refuse("certificate-of-another")
	case len(a.Certificates) >= model.MaxFactors:
		return model.Refuse("certificates-full", c.Name, len(a.Certificates))
	case !m.Time.Before(c.Certificate.NotAfter):
		return model.Refuse("certificate-expired", c.Certificate.NotAfter.UTC().Format(time.DateOnly))
	}
	cert := c.Certificate
	cert.Created, cert.By = m.Time, ""
	if !s.Replays(earlier.CredentialsLackAuthor) {
		cert.By = m.Actor.String()
	}
	a.Certificates = append(slices.Clip(a.Certificates), cert)
	s.Accounts = cow.With(s.Accounts, c.Name, a)
	return nil
}

func applyRemoveFactor(c *commands.RemoveFactor, s *state.State, m model.Meta) error {
	a, err := s.OwnFactors(c.Name, m)
	if err != nil {
		return err
	}
	found := false
	switch c.Factor {
	case model.FactorTOTP:
		found = len(a.TOTP.Sealed) > 0
		a.TOTP = model.TOTP{}
	case model.FactorPasskey:
		a.Passkeys, found = model.DeleteFrom(a.Passkeys, func(p model.Passkey) bool { return fmt.Sprintf("%x", p.ID) == c.ID })
	case model.FactorCertificate:
		a.Certificates, found = model.DeleteFrom(a.Certificates, func(cert model.ClientCertificate) bool { return cert.Fingerprint == c.ID })
	}
	if !found {
		return model.Refuse("no-factor", c.Name, c.Factor)
	}
	if c.Factor != model.FactorTOTP { // a stolen device may be logged in
		a.SessionEpoch++
	}
	before := *s
	s.Accounts = cow.With(s.Accounts, c.Name, a)
	return s.KeepsApprovers(&before, c.Name)
}

func applyReportFactor(c *commands.ReportFactor, s *state.State) error {
	a, ok := s.Accounts[c.Name]
	if !ok {
		return model.Refuse("no-account", c.Name)
	}
	if c.Factor == model.FactorTOTP {
		switch {
		case len(a.TOTP.Sealed) == 0:
			return model.Refuse("no-totp", c.Name)
		case c.Counter <= a.TOTP.LastStep:
			return model.Refuse("totp-used")
		}
		a.TOTP.LastStep = c.Counter
		s.Accounts = cow.With(s.Accounts, c.Name, a)
		return nil
	}
	i := slices.IndexFunc(a.Passkeys, func(p model.Passkey) bool { return bytes.Equal(p.ID, c.ID) })
	if i < 0 {
		return model.Refuse("no-passkey", c.Name)
	}
	p := a.Passkeys[i]
	if err := p.CheckCount(uint32(c.Counter)); err != nil {
		return err
	}
	if p.Count == uint32(c.Counter) {
		return nil
	}
	a.Passkeys = slices.Clone(a.Passkeys)
	a.Passkeys[i].Count = uint32(c.Counter)
	s.Accounts = cow.With(s.Accounts, c.Name, a)
	return nil
}
