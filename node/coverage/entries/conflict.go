package entries

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/reconcile"
)

// namesOf returns the two names of a key, each as a pair of its kind and its value.
func namesOf(h model.Held) [2][2]string { return [2][2]string{{"ID", h.ID}, {"label", h.Label}} }

// Conflict checks the names that the key fp would get on the node to from the node from. It returns another key on to that has one of them
// already, and whether that name is the "ID" or the "label". There is no conflict if the two keys may share a label, if they share the name on
// the sender too, or if the other key is about to be renamed.
func (s *Slot) Conflict(from, to, fp string) (other, what string) {
	mine := namesOf(s.held[to].List().Get(fp))
	sent := s.held[from].List().Get(fp)
	for i, name := range namesOf(sent) {
		if name == mine[i] || name[1] == "" || !s.renames(to, fp) {
			continue
		}
		for _, other := range s.named(to, name) {
			if name[0] == "label" && !sent.LabelClashes(s.held[to].List().Get(other)) {
				continue
			}
			if namesOf(s.held[from].List().Get(other))[i] != name && !s.renames(to, other) {
				return other, name[0]
			}
		}
	}

	return "", ""
}

// NamedLater reports whether one copy of a key has a newer "ID" or "label" than another.
func NamedLater(one, other model.Held, what string) bool {
	a := one.Entry.Decode()
	b := other.Entry.Decode()
	if what == "ID" {
		return one.ID != other.ID && a.ID.Version > b.ID.Version
	}
	return one.Label != other.Label && a.Label.Version > b.Label.Version
}

// renames reports whether a key on a node is about to get another name, or a certificate that may give it one.
func (s *Slot) renames(node, fp string) bool {
	unnamed := s.held[node].List().Get(fp).Label == ""
	return slices.ContainsFunc(s.Differences(node, fp), func(d reconcile.Difference) bool {
		return d.Kind == reconcile.Renamed || (unnamed && d.Kind == reconcile.Lacking)
	})
}

// named returns the keys with a name on a node, in order.
func (s *Slot) named(node string, name [2]string) []string {
	if s.names == nil {
		s.names = map[string]map[[2]string][]string{}
	}
	if s.names[node] == nil {
		index := map[[2]string][]string{}
		for fp, h := range s.held[node].List().All() {
			for _, n := range namesOf(h) {
				index[n] = append(index[n], fp)
			}
		}
		s.names[node] = index
	}
	return slices.Sorted(slices.Values(s.names[node][name]))
}
