package fsm

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// A PKCS#11 client gets its credential from the machine that enrolls with its one-time code. Nodes check the code and the
// certificates, and report their hashes.

func applyEnrollClient(c *commands.EnrollClient, s *state.State, m model.Meta) error {
	p, ok := s.Clients[c.Name]
	if !ok || p.Code.Hash != c.Code || !p.Code.Works(m.Time) {
		return model.Refuse("client-code", c.Name)
	}
	if err := s.MayRegister(p, c.Certificate, m.Time); err != nil {
		return err
	}

	p.Code.Used = true
	p.Contacts = nil
	p.Copies = nil
	p.Machine = model.Machine{Name: c.Machine, Address: c.Address, Enrolled: m.Time, PIN: c.PIN, Certificate: c.Certificate}
	if p.Replicas {
		p.Machine.NodeKeys = s.NodeKeys()
	}
	s.Clients = cow.With(s.Clients, p.Name, p)
	return nil
}

func applyRenewClient(c *commands.RenewClient, s *state.State, m model.Meta) error {
	p := s.Clients[c.Name]
	from, has := p.Machine.With(c.From)
	switch {
	case !has || !m.Time.Before(from.Until):
		return model.Refuse("client-replaced", c.Name)
	// A client for replicas needs a working enrollment code to renew, and any other client must not send one.
	case (p.Replicas || c.Code != "") && (!p.Replicas || p.Code.Hash != c.Code || !p.Code.Works(m.Time)):
		return model.Refuse("client-code", c.Name)
	case m.Time.Before(p.Machine.NextRenewal()):
		return model.Refuse("client-renewals", c.Name, model.MaxRenewals)
	}

	if err := s.MayRegister(p, c.Certificate, m.Time); err != nil {
		return err
	}

	recent := slices.DeleteFunc(slices.Clone(p.Machine.Renewals), func(t time.Time) bool { return m.Time.Sub(t) >= 24*time.Hour })
	p.Machine.Previous = from
	p.Machine.Certificate = c.Certificate
	p.Machine.Renewals = append(recent, m.Time)
	if p.Replicas {
		p.Code.Used = true
		p.Machine.NodeKeys = s.NodeKeys()
	}
	s.Clients = cow.With(s.Clients, p.Name, p)
	return nil
}

func applyIssueClientCode(c *commands.IssueClientCode, s *state.State, m model.Meta) error {
	p := s.Clients[c.Name]
	if c.Secret {
		p.Token = c.Code
		p.Unseen = false
		p.Version = s.Index
		s.Clients = cow.With(s.Clients, p.Name, p)
		return nil
	}

	if p.InDoubt() {
		p.Machine = model.Machine{}
		p.Contacts = nil
		p.ClosedByEvent = model.OnPurpose
		switch {
		case p.OpenUntil.IsZero():
			p = p.AsOpen(model.ClientSwitch{}, time.Time{})
		case p.Switched.Time.IsZero(): // the event has erased who closed it, and OpenUntil may be the end of a period that is still to come
			p = p.AsClosed(s.SwitchBy(m, "it stays closed with its new enrollment code"))
		}
	}

	p.Unseen = false
	p.Code = model.EnrollmentCode{Hash: c.Code, Until: m.Time.Add(model.CodeLife)}
	if p.OnNodes {
		p.Code.Until = time.Time{}
		p.Agents = nil
	}

	p.Version = s.Index
	if !s.Replays(earlier.CredentialsOutliveEvents) {
		p.Code.By = m.Actor.String()
	}
	s.Clients = cow.With(s.Clients, p.Name, p)
	return nil
}
