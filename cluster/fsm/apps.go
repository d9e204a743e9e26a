package fsm

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applyPutApp(c *commands.PutApp, s *state.State, m model.Meta) error {
	a := c.App
	old, exists := s.Apps[a.Name]
	if !exists && len(s.Apps) >= model.MaxApps {
		return model.Refuse("apps-full", len(s.Apps))
	}
	for _, label := range a.Slots {
		if _, err := s.FindSlot(label); err != nil && !slices.Contains(old.Slots, label) {
			return err
		}
	}
	for _, name := range a.Nodes {
		if _, err := s.FindNode(name); err != nil && !slices.Contains(old.Nodes, name) {
			return err
		}
	}
	if err := s.CheckAfter(a); err != nil {
		return err
	}
	a.Delivery = a.Delivery.Filled()
	a.Runs, a.Version = old.Runs, s.Index
	a.KeepTurns(old)
	s.Apps = cow.With(s.Apps, a.Name, a)
	endDeliveries(s, old, a, m)

	for _, slot := range a.Slots {
		if !slices.Contains(old.Slots, slot) {
			doubtFirstCRLs(s, func(key string) bool { return s.ListsKey(slot, key) })
		}
	}
	return nil
}

func applyRemoveApp(c *commands.RemoveApp, s *state.State, m model.Meta) error {
	if _, ok := s.Apps[c.Name]; !ok {
		return model.Refuse("no-app", c.Name)
	}
	for _, name := range cow.SortedKeys(s.Apps) {
		if slices.Contains(s.Apps[name].After, c.Name) {
			return model.Refuse("app-starts-after", name, c.Name)
		}
	}
	endDeliveries(s, s.Apps[c.Name], model.App{}, m)
	s.Apps = cow.Without(s.Apps, c.Name)
	return nil
}

func applyReportRun(c *commands.ReportRun, s *state.State, m model.Meta) error {
	a, ok := s.Apps[c.App]
	if !ok {
		return model.Refuse("no-app", c.App)
	}
	r := c.Run
	r.Time = m.Time
	a.Runs = cow.With(a.Runs, m.Node, r)
	a.EndTurn(m.Node)
	s.Apps = cow.With(s.Apps, c.App, a)
	return nil
}

func applyTakeTurn(c *commands.TakeTurn, s *state.State, m model.Meta) error {
	a, ok := s.Apps[c.App]
	if !ok {
		return model.Refuse("no-app", c.App)
	}

	for _, other := range s.Instances(a) {
		switch {
		case other == m.Node || c.Way == model.TurnWait || c.Way == model.TurnNow:
		case a.HasTurn(other, m.Time):
			return model.Refuse("app-turn-taken", c.App, other)
		case a.Failed(other) && c.Way == model.TurnSafe:
			return model.Refuse("app-failed", c.App, other)
		}
	}

	turn := model.Turn{Since: m.Time}
	if c.Way != model.TurnWait {
		turn.Until = m.Time.Add(time.Duration(c.Seconds) * time.Second)
	}

	a.Turns = cow.With(a.Turns, m.Node, turn)
	s.Apps = cow.With(s.Apps, c.App, a)
	return nil
}
