package fsm

import (
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applyDestroyKey(c *commands.DestroyKey, s *state.State, m model.Meta) error {
	if _, err := s.FindSlot(c.Slot); err != nil {
		return err
	}
	d := model.Destruction{Slot: c.Slot, Time: m.Time, By: m.Actor.String(), Reason: c.Reason, Nodes: map[string]model.Destroyed{}}
	called := false // on some node: other programs may have renamed it on others
	for _, node := range cow.SortedKeys(s.Keys[c.Slot]) {
		if h, has := s.Keys[c.Slot][node].List().Lookup(c.Key); has {
			d.Key, d.Nodes[node], called = h, model.Destroyed{}, called || h.Label == c.Label
		}
	}
	v, vanished := s.Vanished[model.DestructionName(c.Slot, c.Key)]
	if vanished { // so that a copy which appears later is destroyed
		d.Key, called = v.Key, v.Key.Label == c.Label
	}
	switch old, ordered := s.Destruction(c.Slot, c.Key); {
	case ordered && old.DeletedOn == "":
		return model.Refuse("destroyed-already", model.Clip(c.Key), c.Slot, model.By(old.By), old.Time.UTC().Format(time.RFC3339))
	case len(d.Nodes) == 0 && !vanished:
		return model.Refuse("no-key", model.Clip(c.Key), c.Slot)
	case !called:
		return model.Refuse("destroy-another", model.Clip(c.Key), c.Slot, model.Clip(d.Key.Label), model.Clip(c.Label))
	}
	return orderDestruction(s, model.EnderOf(m.Actor), d)
}

// destroyFoundCopy makes a node that shows a destroyed key destroy it. One that others have deleted stays on nodes that take no part.
func destroyFoundCopy(s *state.State, slot, fp, node string) {
	d, ordered := s.Destruction(slot, fp)
	if !ordered || d.DeletedOn != "" && !s.Slots[slot].Takes(node) || s.Restoring(d, node) {
		return
	}
	d.Nodes = cow.With(d.Nodes, node, model.Destroyed{Problem: d.Nodes[node].Problem})
	s.Destroyed = cow.With(s.Destroyed, d.Name(), d)
}

func applyReportDestroyed(c *commands.ReportDestroyed, s *state.State, m model.Meta) error {
	d, ordered := s.Destruction(c.Slot, c.Key)
	if !ordered {
		return model.Refuse("not-ordered", model.Clip(c.Key), c.Slot)
	}
	now := model.Destroyed{Problem: c.Problem}
	result := model.Failed
	if c.Problem == "" {
		now.Time, result = m.Time, model.Done
	}
	if old, asked := d.Nodes[m.Node]; asked && old.Problem == now.Problem && old.Time.IsZero() == now.Time.IsZero() {
		return nil
	}
	if !s.Replays(earlier.DestructionsAnonymous) {
		if result == model.Done && d.Untouched() {
			forgetCertificates(s, c.Slot, c.Key)
		}
	}
	d.Nodes = cow.With(d.Nodes, m.Node, now)
	s.Destroyed = cow.With(s.Destroyed, d.Name(), d)
	object, detail := c.Describe()
	trail.Record(s, m, model.Entry{Act: c.Kind(), Object: object, Result: result, Detail: detail, Scope: rules.ScopeOf(s, c)})
	return nil
}
