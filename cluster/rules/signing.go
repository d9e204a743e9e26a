package rules

import (
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func addSigningClientRules(c *commands.AddSigningClient) Rules {
	p := &c.Client
	return personal(ofClient(*p), effects{Secret: p.Credential() != model.SigningCerts, alsoNow: sealingActs(p.Name, p.Slot, p.Rights)})
}

func resumeSigningClientRules(c *commands.ResumeSigningClient) Rules {
	return personal(ofSlot(c.Slot), noEffects)
}

// resumeSigningClientAllowed runs before policies are checked, so that nobody approves a command that would be refused.
func resumeSigningClientAllowed(c *commands.ResumeSigningClient, s *state.State, m model.Meta) error {
	p, ok := s.SigningClients[c.Name]
	switch {
	case !ok || p.Slot != c.Slot:
		return model.Refuse("no-signing-client", c.Name)
	case !p.Suspended:
		return model.Refuse("signing-active", c.Name)
	case p.Ended():
		return model.Refuse("signing-exposed", c.Name)
	case !m.Time.Before(p.Until):
		return p.Expired()
	}
	return s.MayLetSign(p, m.Actor)
}

func revokeSigningClientRules(c *commands.RevokeSigningClient) Rules {
	return scriptable(ofSlot(c.Slot), noEffects)
}
func reportSignedRules(c *commands.ReportSigned) Rules { return report(noScope) }
func reportAgentRules(c *commands.ReportAgent) Rules   { return report(noScope) }
func orderAttributesRules(c *commands.OrderAttributes) Rules {
	return report(naming(c.Slot, c.Key).on(c.Nodes...))
}

func changeSigningClientRules(c *commands.ChangeSigningClient) Rules {
	return personal(ofClient(c.AppliedTo(model.SigningClient{})), effects{Access: func(s *state.State, m model.Meta) []access.Change {
		return ChangeSigningClientAddedAccess(c, s, m)
	}, alsoNow: sealingActs(c.Name, c.Slot, c.Rights)})
}

func changeSigningClientVersions(c *commands.ChangeSigningClient, s *state.State) (*uint64, uint64) {
	return &c.Replaces, s.SigningClients[c.Name].Version
}

// changeSigningClientAllowed runs before policies are checked, so that nobody approves a command that would be refused.
func changeSigningClientAllowed(c *commands.ChangeSigningClient, s *state.State, m model.Meta) error {
	p, ok := s.SigningClients[c.Name]
	if !ok {
		return model.Refuse("no-signing-client", c.Name)
	}
	if err := model.Check(state.Authorize(s, m.Actor, m.Node, model.MayManageKeys, p.Slot), CheckUnchanged(s, c)); err != nil {
		return err
	}

	switch {
	case p.Ended():
		return model.Refuse("signing-exposed", c.Name)
	case p.InDoubt(): // it has no grant, so the change would need no approval
		return model.Refuse("signing-suspended", c.Name)
	case c.Until.Equal(p.Until): // an end that does not change is not checked again
	case !m.Time.Before(c.Until):
		return model.Refuse("signing-past", c.Until.UTC().Format(time.RFC3339))
	case c.Until.After(m.Time.AddDate(model.MaxClientYears, 0, 0)):
		return model.Refuse("signing-long", model.MaxClientYears)
	case c.Until.After(p.Until) && p.Certificate != "": // the State does not know when the certificate ends
		return model.Refuse("signing-extended", c.Name)
	}

	return model.Check(s.MayLetSign(c.AppliedTo(p), m.Actor), s.MayGrant(c.AppliedTo(p), p))
}

// ChangeSigningClientAddedAccess returns the access that the change adds. Unless it only removes access, the client counts as new.
func ChangeSigningClientAddedAccess(c *commands.ChangeSigningClient, s *state.State, _ model.Meta) []access.Change {
	p, ok := s.SigningClients[c.Name]
	if !ok || (p.Covers(c.AppliedTo(p)) && !s.LoosensNewKeys(p, c.AppliedTo(p))) {
		return nil
	}
	slot := model.Slot{Label: c.Slot}
	return access.Widened(nil, model.GrantsInSlot(c.Slot,
		state.AccessInputs{Clients: map[string]model.SigningClient{p.Name: c.AppliedTo(p)}}.SignerGrants(slot, nil)))
}

func closeSigningClientRules(c *commands.CloseSigningClient) Rules {
	return scriptable(ofSlot(c.Slot), noEffects)
}
func openSigningClientRules(c *commands.OpenSigningClient) Rules {
	return personal(ofSlot(c.Slot), noEffects)
}

func openSigningClientVersions(c *commands.OpenSigningClient, s *state.State) (*uint64, uint64) {
	return &c.Replaces, s.SigningClients[c.Name].Version
}

// openSigningClientAllowed runs before policies are checked, so that nobody approves a command that would be refused.
func openSigningClientAllowed(c *commands.OpenSigningClient, s *state.State, m model.Meta) error {
	p, ok := s.SigningClients[c.Name]
	switch {
	case !ok || p.Slot != c.Slot:
		return model.Refuse("no-signing-client", c.Name)
	case !p.Suspended && !p.InPeriod() && c.Seconds == 0:
		return model.Refuse("signing-active", c.Name)
	case p.Ended():
		return model.Refuse("signing-exposed", c.Name)
	case !m.Time.Before(p.Until):
		return p.Expired()
	}
	return s.MayLetSign(p, m.Actor)
}

func endPeriodRules(c *commands.EndPeriod) Rules           { return report(noScope) }
func reportContactsRules(c *commands.ReportContacts) Rules { return report(noScope) }
func enrollClientRules(c *commands.EnrollClient) Rules     { return report(noScope) }
func renewClientRules(c *commands.RenewClient) Rules       { return report(noScope) }
func issueClientCodeRules(c *commands.IssueClientCode) Rules {
	return personal(ofSlot(c.Slot), effects{Secret: true})
}

func issueClientCodeVersions(c *commands.IssueClientCode, s *state.State) (*uint64, uint64) {
	return &c.Replaces, s.SigningClients[c.Name].Version
}

// issueClientCodeAllowed runs before policies are checked, so that nobody approves a command that would be refused.
func issueClientCodeAllowed(c *commands.IssueClientCode, s *state.State, m model.Meta) error {
	p, ok := s.SigningClients[c.Name]
	switch {
	case !ok || p.Slot != c.Slot || p.OnNodes != c.PIN:
		return model.Refuse("no-signing-client", c.Name)
	case !p.PKCS11:
		return model.Refuse("client-no-code", c.Name)
	case !m.Time.Before(p.Until):
		return p.Expired()
	}
	return model.Check(s.CheckCredentialUnused(c.Code, ""), s.MayLetSign(p, m.Actor)) // reusing its own code would not count as added access
}

func freezeKeyRules(c *commands.FreezeKey) Rules { return report(naming(c.Slot, c.Key).on(c.Nodes...)) }
func orderCertificateRules(c *commands.OrderCertificate) Rules {
	return report(naming(c.Slot, c.Order.Key).on(c.Nodes...))
}
func reportOrdersRules(c *commands.ReportOrders) Rules { return report(naming(c.Slot)) }
func abandonKeyRules(c *commands.AbandonKey) Rules     { return report(naming(c.Slot, c.Key)) }
func reportCopiesRules(c *commands.ReportCopies) Rules { return report(noScope) }
func reportUnmetRules(c *commands.ReportUnmet) Rules   { return report(naming(c.Slot, c.Key)) }
