package fsm

import (
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// applyCloseClient also withdraws the requests to open the client, so that no vote from before counts. A job that ends its own
// period does not.
func applyCloseClient(c *commands.CloseClient, s *state.State, m model.Meta) error {
	p, ok := s.Clients[c.Name]
	if !ok || p.Slot != c.Slot {
		return model.Refuse("no-signing-client", c.Name)
	}
	if c.Period != 0 && (!p.InPeriod() || p.Switched.Index != c.Period) {
		return model.Refuse("period-over", c.Name)
	}

	s.Clients = cow.With(s.Clients, c.Name, p.AsClosed(s.SwitchBy(m, c.Reason)))
	if c.Period != 0 {
		return nil
	}

	withdrawRequests(s, m, "the client was closed by "+m.Actor.String(), func(a model.Approval) bool { return a.OpensClient(c.Name) })
	return nil
}

func applyOpenClient(c *commands.OpenClient, s *state.State, m model.Meta) error {
	p := s.Clients[c.Name]
	by := s.SwitchBy(m, c.Reason)
	var until time.Time
	if c.Seconds > 0 {
		until = m.Time.Add(c.Period())
	}

	switch {
	case !p.InPeriod():
	case !m.Time.Before(p.OpenUntil):
		recordEndOfPeriod(s, p, m)
	case c.Seconds > 0 && !until.After(p.OpenUntil):
		// It stays the same period. Nodes would measure a new one from the start, which a clock that is set back could use to extend it.
		by = p.Switched
	}

	s.Clients = cow.With(s.Clients, c.Name, p.AsOpen(by, until))
	return nil
}

// applyEndPeriod ignores a report that comes after another node's, or after the next period has begun.
func applyEndPeriod(c *commands.EndPeriod, s *state.State, m model.Meta) error {
	p := s.Clients[c.Client]
	if !p.InPeriod() || p.Switched.Index != c.Period {
		return nil
	}

	recordEndOfPeriod(s, p, m)
	s.Clients = cow.With(s.Clients, p.Name, p.AsClosed(model.ClientSwitch{Index: s.Index, Time: p.OpenUntil}))
	return nil
}

func recordEndOfPeriod(s *state.State, p model.Client, m model.Meta) {
	m.Actor = model.Actor{Kind: model.ByNode, Name: m.Node}
	trail.Record(s, m, model.Entry{Act: model.ActSigningClose, Object: "signing-client/" + p.Name, Result: model.Done,
		Detail: "its period ended at " + p.OpenUntil.UTC().Format(time.RFC3339)})
}
