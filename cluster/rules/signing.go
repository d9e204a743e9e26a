package rules

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func addClientRules(c *commands.AddClient) Rules {
	p := &c.Client
	return requestable(ofClient(*p), effects{Secret: p.Credential() != model.SigningCerts, alsoNow: sealingActs(p.Name, p.Slot, p.Rights)})
}

// sealingActs returns a function for effects.alsoNow. Giving a client RightSeal needs the approvals for ActSlotSync, because sealing is a
// part of a slot's synchronization settings.
func sealingActs(name, slot string, rights []string) func(*state.State, model.Meta) []string {
	return func(s *state.State, _ model.Meta) []string {
		if slices.Contains(rights, model.RightSeal) && !s.Clients[name].SealsIn(slot) {
			return []string{model.ActSlotSync}
		}
		return nil
	}
}

func reopenClientRules(c *commands.ReopenClient) Rules {
	return personal(ofSlot(c.Slot), noEffects)
}

func reopenClientAllowed(c *commands.ReopenClient, s *state.State, m model.Meta) error {
	p, ok := s.Clients[c.Name]
	switch {
	case !ok || p.Slot != c.Slot:
		return model.Refuse("no-signing-client", c.Name)
	case !p.Closed:
		return model.Refuse("signing-active", c.Name)
	case p.Ended():
		return model.Refuse("signing-exposed", c.Name)
	case !m.Time.Before(p.Until):
		return p.Expired()
	}
	return s.MayLetSign(p, m.Actor)
}

func revokeClientRules(c *commands.RevokeClient) Rules {
	return scriptable(ofSlot(c.Slot), noEffects)
}
func reportSignedRules() Rules { return report(noScope) }
func reportAgentRules() Rules  { return report(noScope) }
func orderAttributesRules(c *commands.OrderAttributes) Rules {
	return report(naming(c.Slot, c.Key).on(c.Nodes...))
}

func changeClientRules(c *commands.ChangeClient) Rules {
	e := effects{Access: forCommand(c, changeClientAddedAccess), alsoNow: sealingActs(c.Name, c.Slot, c.Rights)}
	return requestable(ofClient(c.AppliedTo(model.Client{})), e)
}

func changeClientAllowed(c *commands.ChangeClient, s *state.State, m model.Meta) error {
	p, ok := s.Clients[c.Name]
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

// changeClientAddedAccess returns the access that the change adds. Unless it only removes access, the client counts as new.
func changeClientAddedAccess(c *commands.ChangeClient, s *state.State) []access.Change {
	p, ok := s.Clients[c.Name]
	if !ok || (p.Covers(c.AppliedTo(p)) && !s.LoosensNewKeys(p, c.AppliedTo(p))) {
		return nil
	}
	slot := model.Slot{Label: c.Slot}
	changed := state.AccessInputs{Clients: map[string]model.Client{p.Name: c.AppliedTo(p)}}
	return access.Widened(nil, model.GrantsInSlot(c.Slot, changed.SignerGrants(slot, nil)))
}

func closeClientRules(c *commands.CloseClient) Rules {
	return scriptable(ofSlot(c.Slot), noEffects).forJob(c.Name)
}

func openClientRules(c *commands.OpenClient) Rules {
	r := requestable(ofSlot(c.Slot), noEffects)
	if c.Seconds == 0 { // a job gets only a period
		return r
	}
	return r.forJob(c.Name)
}

func openClientAllowed(c *commands.OpenClient, s *state.State, m model.Meta) error {
	p, ok := s.Clients[c.Name]
	switch {
	case !ok || p.Slot != c.Slot:
		return model.Refuse("no-signing-client", c.Name)
	case m.Actor.Token != "" && !p.At(m.Time).Closed: // the uses of a running job would be recorded under another job's reason
		return model.Refuse("api-token-open", c.Name)
	case !p.Closed && !p.InPeriod() && c.Seconds == 0:
		return model.Refuse("signing-active", c.Name)
	case p.Ended():
		return model.Refuse("signing-exposed", c.Name)
	case !m.Time.Before(p.Until):
		return p.Expired()
	}
	return s.MayLetSign(p, m.Actor)
}

func endPeriodRules() Rules      { return report(noScope) }
func reportContactsRules() Rules { return report(noScope) }
func enrollClientRules() Rules   { return report(noScope) }
func renewClientRules() Rules    { return report(noScope) }
func issueClientCodeRules(c *commands.IssueClientCode) Rules {
	return personal(ofSlot(c.Slot), effects{Secret: true, collects: collectsCode(c.Name)})
}

func issueClientCodeAllowed(c *commands.IssueClientCode, s *state.State, m model.Meta) error {
	p, ok := s.Clients[c.Name]
	switch {
	case !ok || p.Slot != c.Slot || p.OnNodes != c.PIN:
		return model.Refuse("no-signing-client", c.Name)
	case c.Secret == p.PKCS11, c.Secret && (!p.Unseen || p.InDoubt()):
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
func reportCopiesRules() Rules                         { return report(noScope) }
func reportUnmetRules(c *commands.ReportUnmet) Rules   { return report(naming(c.Slot, c.Key)) }
