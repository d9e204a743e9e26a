package situation

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// An isolated slot is hidden from some people. They get a view: a copy of the replicated state without the slots that they may not see.

// maxViews bounds the caches for people from whom slots are hidden. It allows one for each slot at the size that Keyferry is designed for.
const maxViews = 32

// of returns the Source to use for a state or a view of it. Each view has a Source of its own, because the caches of a Source compare a
// state with the one before.
func (s *Source) of(state *state.State) *Source {
	key := state.Hidden().Key()
	if key == "" || s.isView {
		return s
	}
	s.viewsMu.Lock()
	defer s.viewsMu.Unlock()
	if s.views[key] == nil {
		if s.views == nil || len(s.views) >= maxViews {
			s.views = map[string]*Source{}
		}
		s.views[key] = &Source{Console: s.Console, isView: true}
	}
	return s.views[key]
}

// conceal removes the hidden slots from the fields that do not come from v.State, such as the health of other nodes. v.State is a view,
// and so lacks them already.
func (v *Situation) conceal() {
	h := v.State.Hidden()
	if !h.Any() {
		return
	}

	v.Limits = access.Shown(h, v.Limits)
	v.Needs = access.Shown(h, v.Needs)
	v.Modules = access.Shown(h, v.Modules)
	v.Seen = access.Shown(h, v.Seen)
	for name, seen := range v.Seen {
		seen.Health.Unlisted = maps.Clone(seen.Health.Unlisted)
		maps.DeleteFunc(seen.Health.Unlisted, func(label string, _ int) bool { return h.Slot(label) })
		if f := seen.Health.Findings; f != nil {
			seen.Health.Findings = &acts.PeerProblems{List: slices.DeleteFunc(slices.Clone(f.List), mayNameAnyKey), More: f.More}
		}
		v.Seen[name] = seen
	}

	v.AppHolds = access.Shown(h, v.AppHolds)
	for name, why := range v.AppWaits {
		v.AppWaits[name] = h.Redact(why)
	}
}

// mayNameAnyKey reports whether nothing shows which slots the text of a finding is about.
func mayNameAnyKey(f acts.PeerProblem) bool {
	return f.Node == "" && f.Subject == "" && !KindOf(f.Kind).Plain
}
