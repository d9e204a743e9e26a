package fsm

import (
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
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
	p.Own = nil
	p.Version = 0
	p.Code = model.EnrollmentCode{Hash: p.Code.Hash}
	p.Machine = model.Machine{}
	p.Contacts = nil
	p.Copies = nil
	p.SlotID = 0
	p.TokenLabel = ""
	p.Agents = nil
	p.Unseen = m.Actor.Token != "" && p.Certificate == "" && !p.OnNodes // the nodes write a PIN into its file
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
	case p.PKCS11 && !p.Unseen:
		p.Code.Until = m.Time.Add(model.CodeLife)
	}

	if !s.Replays(earlier.ClientsLackVersion) {
		p.Version = s.Index
	}
	s.Clients = cow.With(s.Clients, p.Name, p)
	doubtFirstCRLs(s, func(key string) bool { return s.ListsKey(p.Slot, key) })
	return nil
}

func applyChangeClient(c *commands.ChangeClient, s *state.State) error {
	p := c.AppliedTo(s.Clients[c.Name])
	p.Version = s.Index
	s.Clients = cow.With(s.Clients, p.Name, p)
	return nil
}

func applyReopenClient(c *commands.ReopenClient, s *state.State) error {
	s.Clients = cow.With(s.Clients, c.Name, s.Clients[c.Name].AsOpen(model.ClientSwitch{}, time.Time{}))
	return nil
}

func applyRevokeClient(c *commands.RevokeClient, s *state.State, m model.Meta) error {
	if p, ok := s.Clients[c.Name]; !ok || p.Slot != c.Slot {
		return model.Refuse("no-signing-client", c.Name)
	}
	forgetClients(s, m, func(p model.Client) bool { return p.Name == c.Name })
	return nil
}

func forgetClients(s *state.State, m model.Meta, which func(model.Client) bool) {
	for _, name := range cow.SortedKeys(s.Clients) {
		if which(s.Clients[name]) {
			s.Clients = cow.Without(s.Clients, name)
			endClientAPITokens(s, name, m)
		}
	}
	if len(s.Clients) == 0 {
		s.Clients = nil // as a snapshot has it
	}
}
