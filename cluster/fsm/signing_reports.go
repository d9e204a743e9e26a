package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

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
		trail.Record(s, m, model.Entry{Act: c.Kind(), Object: object, Result: model.Done, Scope: model.NewScope(nil, k.Key),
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
		trail.Record(s, m, model.Entry{Act: c.Kind(), Object: object, Result: model.Done, Scope: rules.ScopeOf(s, c),
			Detail: fmt.Sprintf("node %s, with certificate %s", m.Node, c.Agent.Certificate)})
	}

	p.Agents = cow.With(p.Agents, m.Node, c.Agent)
	s.Clients = cow.With(s.Clients, p.Name, p)
	return nil
}

// trackAgents ends the enrollment of each node that no longer takes part in the slot of its client, whichever command has caused that.
func trackAgents(s, before *state.State) {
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

// applyReportContacts records only wrong PINs in the audit log.
func applyReportContacts(c *commands.ReportContacts, s *state.State, m model.Meta) error {
	for _, r := range c.Clients {
		if n := r.Contact.WrongPINs; n > 0 {
			trail.Record(s, m, model.Entry{Act: c.Kind(), Object: "signing-client/" + r.Client, Result: model.Refused, Detail: model.Plural(n, "wrong PIN")})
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
