package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// addClientAllowed runs before policies are checked, so that nobody gets a token for a request that would fail.
func addClientAllowed(c *commands.AddClient, s *state.State, m model.Meta) error {
	if s.Replays(earlier.ClientsCheckedLate) {
		return nil
	}
	return applyAddClient(c, s.ScratchCopy(), m)
}

func applyAddClient(c *commands.AddClient, s *state.State, m model.Meta) error {
	p := c.Client
	if err := s.RefuseIfOffline(); err != nil && !p.OnNodes {
		return err
	}
	if err := model.Check(s.MayLetSign(p, m.Actor), s.MayGrant(p, model.Client{})); err != nil {
		return err
	}

	_, taken := s.Clients[p.Name]
	used := s.CheckCredentialUnused(p.Token+p.Certificate+p.Code.Hash, "")
	switch {
	case taken:
		return model.Refuse("signing-name", p.Name)
	case used != nil:
		return used
	case !m.Time.Before(p.Until):
		return model.Refuse("signing-past", p.Until.UTC().Format(time.RFC3339))
	case p.Until.After(m.Time.AddDate(model.MaxClientYears, 0, 0)):
		return model.Refuse("signing-long", model.MaxClientYears)
	case len(s.Clients) >= model.MaxClients:
		return model.Refuse("signing-full", len(s.Clients))
	}

	// The sender does not decide the fields that record the client's history and use.
	p.By = m.Actor.String()
	p.Created = m.Time
	p.Signed = nil
	p.Version = 0
	p.Code = model.EnrollmentCode{Hash: p.Code.Hash}
	p.Machine = model.Machine{}
	p.Contacts = nil
	p.Copies = nil
	p.SlotID = 0
	p.TokenLabel = ""
	p.Agents = nil
	p = p.AsOpen(model.ClientSwitch{}, time.Time{})
	if c.Closed {
		p = p.AsClosed(s.SwitchBy(m, ""))
	}

	switch {
	case p.OnNodes: // its PIN has no end, and so never works as an enrollment code
		var err error
		if p.SlotID, err = s.FreeSlotID(); err != nil {
			return err
		}
		p.TokenLabel = s.FreeTokenLabel(p)
	case p.PKCS11:
		p.Code.Until = m.Time.Add(model.CodeLife)
	}

	if !s.Replays(earlier.ClientsLackVersion) {
		p.Version = s.Index
	}
	s.Clients = cow.With(s.Clients, p.Name, p)
	return nil
}

func applyReopenClient(c *commands.ReopenClient, s *state.State, _ model.Meta) error {
	s.Clients = cow.With(s.Clients, c.Name, s.Clients[c.Name].AsOpen(model.ClientSwitch{}, time.Time{}))
	return nil
}

func applyRevokeClient(c *commands.RevokeClient, s *state.State, _ model.Meta) error {
	if p, ok := s.Clients[c.Name]; !ok || p.Slot != c.Slot {
		return model.Refuse("no-signing-client", c.Name)
	}
	forgetSigning(s, func(p model.Client) bool { return p.Name == c.Name })
	return nil
}

func forgetSigning(s *state.State, which func(model.Client) bool) {
	for _, name := range cow.SortedKeys(s.Clients) {
		if which(s.Clients[name]) {
			s.Clients = cow.Without(s.Clients, name)
		}
	}
	if len(s.Clients) == 0 {
		s.Clients = nil // as a snapshot has it
	}
}

// applyReportSigned also records signatures for a client that was revoked in the meantime.
func applyReportSigned(c *commands.ReportSigned, s *state.State, m model.Meta) error {
	object, _ := c.Describe()
	count := 0
	what := cmp.Or(c.Operation, "signature")
	if c.Decrypted {
		what = "decryption"
	}

	for _, k := range c.Keys {
		key := "other keys"
		if k.Key != "" {
			key = fmt.Sprintf("key %s (%s)", k.Label, k.Key)
		}
		count += k.Count
		record(s, m, model.Entry{Act: c.Kind(), Object: object, Result: model.Done, Scope: model.NewScope(nil, k.Key),
			Detail: model.ClipTo(fmt.Sprintf("%s with %s since %s", model.Plural(k.Count, what), key, c.Since.UTC().Format(time.RFC3339)), model.MaxText-10)})
	}

	p, ok := s.Clients[c.Client]
	if !ok || c.Decrypted || c.Operation != "" {
		return nil
	}

	p.Signed = cow.With(p.Signed, m.Node, model.Signed{Count: p.Signed[m.Node].Count + count, Last: m.Time})
	s.Clients = cow.With(s.Clients, p.Name, p)
	return nil
}

// applyReportAgent ignores a report that a new PIN, a revocation or a change of the slot has overtaken.
func applyReportAgent(c *commands.ReportAgent, s *state.State, m model.Meta) error {
	p := s.Clients[c.Client]
	if !s.RunsOn(p, m.Node) || p.InDoubt() || p.Code.Hash != c.Code {
		return nil
	}

	known := p.Agents[m.Node]
	enrolls := c.Agent.Certificate != "" && (c.Agent.Certificate != known.Certificate || c.Agent.PIN != known.PIN)
	if enrolls {
		if err := s.CheckCredentialUnused(c.Agent.Certificate, p.Name); err != nil {
			return err
		}
		if c.Agent.Certificate != known.Certificate && p.HasAgentWith(c.Agent.Certificate) {
			return model.Refuse("signing-credential", p.Name)
		}

		object, _ := c.Describe()
		record(s, m, model.Entry{Act: c.Kind(), Object: object, Result: model.Done, Scope: rules.ScopeOf(s, c),
			Detail: fmt.Sprintf("node %s, with certificate %s", m.Node, c.Agent.Certificate)})
	}

	p.Agents = cow.With(p.Agents, m.Node, c.Agent)
	s.Clients = cow.With(s.Clients, p.Name, p)
	return nil
}

// trackAgents ends the enrollment of each node that no longer takes part in the slot of its client, whichever command has caused that.
func trackAgents(s *state.State, before *state.State) {
	if cow.Same(before.Slots, s.Slots) && cow.Same(before.Clients, s.Clients) {
		return
	}

	for name, c := range s.Clients {
		for node := range c.Agents {
			if s.RunsOn(c, node) {
				continue
			}
			c.Agents = cow.Without(c.Agents, node)
			if len(c.Agents) == 0 {
				c.Agents = nil // as a snapshot has it
			}
			s.Clients = cow.With(s.Clients, name, c)
		}
	}
}

func applyChangeClient(c *commands.ChangeClient, s *state.State, _ model.Meta) error {
	p := c.AppliedTo(s.Clients[c.Name])
	p.Version = s.Index
	s.Clients = cow.With(s.Clients, p.Name, p)
	return nil
}

// applyReportContacts records only wrong PINs in the audit log.
func applyReportContacts(c *commands.ReportContacts, s *state.State, m model.Meta) error {
	for _, r := range c.Clients {
		if n := r.Contact.WrongPINs; n > 0 {
			record(s, m, model.Entry{Act: c.Kind(), Object: "signing-client/" + r.Client, Result: model.Refused, Detail: model.Plural(n, "wrong PIN")})
		}

		p, ok := s.Clients[r.Client]
		if !ok || r.Since.Before(p.Since()) {
			continue
		}

		contact := p.Contacts[m.Node].Add(r.Contact)
		for _, t := range []*time.Time{&contact.Seen, &contact.Used, &contact.LastWrongPIN} {
			if t.After(m.Time) { // a clock that was ahead must not keep a client in contact
				*t = m.Time
			}
		}
		p.Contacts = cow.With(p.Contacts, m.Node, contact)
		s.Clients = cow.With(s.Clients, p.Name, p)
	}

	return nil
}

// applyReportCopies keeps a copy that has stopped, because another node's report of it may come later.
func applyReportCopies(c *commands.ReportCopies, s *state.State, m model.Meta) error {
	p := s.Clients[c.Client]
	if !p.Replicas || p.InDoubt() {
		return nil
	}

	copies := slices.Clone(p.Copies)
	for _, k := range c.Copies {
		if k.Seen.After(m.Time) { // a clock that was ahead must not keep it in contact
			k.Seen = m.Time
		}
		_, valid := p.Machine.With(k.Certificate)
		switch i := slices.IndexFunc(copies, func(known model.ClientCopy) bool { return known.ID == k.ID }); {
		case !valid: // the copy uses a credential that has ended
		case i < 0:
			copies = append(copies, k)
		case k.Stopped || (!copies[i].Stopped && !k.Seen.Before(copies[i].Seen)): // a stop is final; otherwise the later report wins
			copies[i] = k
		}
	}

	p.Copies = trimCopies(copies, m.Time)
	s.Clients = cow.With(s.Clients, p.Name, p)
	return nil
}

// trimCopies orders copies, the latest first, and drops those that are old or too many. The latest stays for UsesPrevious, and
// short jobs never displace a copy that runs.
func trimCopies(copies []model.ClientCopy, now time.Time) []model.ClientCopy {
	slices.SortStableFunc(copies, func(a, b model.ClientCopy) int { return b.Seen.Compare(a.Seen) })
	for i := len(copies) - 1; i >= 0; i-- {
		if (i > 0 && now.Sub(copies[i].Seen) >= model.CopyLife) || (copies[i].Stopped && len(copies) > model.MaxCopies) {
			copies = slices.Delete(copies, i, i+1)
		}
	}
	return copies[:min(len(copies), model.MaxCopies)]
}

// neverSeal notes that a key cannot be sealed any more.
func neverSeal(s *state.State, slot, fp string) {
	if u := s.Unmet[model.DestructionName(slot, fp)]; u.Sealable {
		u.Sealable = false
		s.Unmet = cow.With(s.Unmet, model.DestructionName(slot, fp), u)
	}
}

func applyReportUnmet(c *commands.ReportUnmet, s *state.State, m model.Meta) error {
	act, err := s.RunningAct(c.Act, c.Slot, m, commands.ActKeyCreate)
	if err != nil {
		return err
	}
	if act.Actor.Kind != model.ByClient || !s.HeldOnlySince(c.Slot, c.Key, act.Started) { // otherwise any key could be sealed
		return model.Refuse("no-action", c.Act)
	}

	asked := slices.Contains(c.Attributes, model.NotExtractable)
	u := model.Unmet{Slot: c.Slot, Key: c.Key, Client: act.Actor.Name, Attributes: c.Attributes}
	u.Promised = asked && s.Protocol() >= model.ProtocolPromises
	u.Sealable = u.Promised || (asked && !c.NoSeal) // an order knows which tokens cannot seal

	s.Unmet = cow.With(s.Unmet, model.DestructionName(c.Slot, c.Key), u)
	if len(s.Unmet) > model.KeptUnmet {
		maps.DeleteFunc(s.Unmet, func(_ string, u model.Unmet) bool { return u.Slot == c.Slot && !s.NeedsUnmet(u) })
	}
	return nil
}
