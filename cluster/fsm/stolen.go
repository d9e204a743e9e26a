package fsm

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// recordTheft remembers a node before it is removed, and takes back what could be used in its name.
func recordTheft(s *state.State, n model.Node, m model.Meta) error {
	if len(s.Stolen) >= model.MaxStolen {
		return model.Refuse("stolen-full", model.MaxStolen)
	}
	r := model.Stolen{Node: n.Name, Time: m.Time, By: m.Actor.String(), Barred: []string{n.Key}, Serials: []string{}, Protector: n.Protector,
		Keys: map[string]model.StolenKey{}}
	for _, p := range n.Past {
		r.Barred = append(r.Barred, p.Key)
	}
	if n.Serial != "" {
		r.Serials = append(r.Serials, n.Serial)
	}
	for _, label := range cow.SortedKeys(s.Slots) {
		seat := s.Slots[label].Seats[n.Name]
		if len(r.Serials) < model.MaxStolenSerials && seat.Serial != "" && !slices.Contains(r.Serials, seat.Serial) {
			r.Serials = append(r.Serials, seat.Serial)
		}
	}
	for _, serial := range s.RemovedSerials(n.Name) {
		if len(r.Serials) < model.MaxStolenSerials && !slices.Contains(r.Serials, serial) {
			r.Serials = append(r.Serials, serial)
		}
	}
	exposed := s.Exposed(n.Name)
	r.Held = len(exposed)
	for _, k := range exposed[:min(len(exposed), model.MaxStolenKeys)] {
		r.Keys[k.Name()] = k
	}
	s.Stolen = cow.With(s.Stolen, n.Key, r)
	handleIncident(s, state.Incident{Meta: m, Event: model.NodeStolen, Protocol: s.Protocol(), Why: "node " + n.Name + " was stolen", Node: n,
		Accounts: cow.SortedKeys(s.Accounts)})
	withdrawStolenNode(s, n.Name, m)
	trail.Record(s, m, model.Entry{Act: commands.ActStolen, Object: "node/" + n.Name, Result: model.Done,
		Detail: "it held " + model.Plural(r.Held, "key") + "; identity key " + n.Key + " and its tokens are barred"})
	return nil
}

// withdrawStolenNode withdraws the packages from and for a stolen node, and its place in applications.
func withdrawStolenNode(s *state.State, node string, m model.Meta) {
	for _, id := range cow.SortedKeys(s.Packages) {
		p := s.Packages[id]
		_, done := p.Receipts[node]
		to := slices.Index(p.Receivers, node)
		if p.Source != node && (to < 0 || done) {
			continue
		}
		if p.Source != node {
			p.Receivers = slices.Delete(slices.Clone(p.Receivers), to, to+1)
		}
		if (p.Source == node || len(p.Receivers) == 0) && m.Time.Before(p.Expires) {
			p.Expires = m.Time
		}
		s.Packages = cow.With(s.Packages, id, p)
	}
	for _, name := range cow.SortedKeys(s.Apps) {
		if app := s.Apps[name]; len(app.Nodes) > 1 && slices.Contains(app.Nodes, node) {
			app.Nodes = slices.DeleteFunc(slices.Clone(app.Nodes), func(n string) bool { return n == node })
			s.Apps = cow.With(s.Apps, name, app)
		}
	}
}

func applySettleStolen(c *commands.SettleStolen, s *state.State, m model.Meta) error {
	r, ok := s.Stolen[c.Record]
	if !ok {
		return model.Refuse("no-stolen-node")
	}
	if _, ok := r.Keys[c.Key]; c.Key != "" && !ok {
		return model.Refuse("no-stolen-key", r.Node)
	}
	keys := maps.Clone(r.Keys)
	for name, k := range r.Keys {
		if (c.Key == "" || c.Key == name) && k.Dealt.IsZero() {
			k.Dealt, k.By = m.Time, m.Actor.String()
			keys[name] = k
		}
	}
	r.Keys = keys
	s.Stolen = cow.With(s.Stolen, c.Record, r)
	return nil
}
