package failover

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/internal/p11client"
)

// combine builds one listing from those of several nodes, by their names. It is complete if one of them is current. If all nodes
// have a current listing, it does not depend on what the agent has known.
func combine(listings map[string]p11client.Listing, known *p11client.Objects, floor uint64) (whole p11client.Listing) {
	current := slices.DeleteFunc(slices.Sorted(maps.Keys(listings)), func(n string) bool { return !listings[n].Current || listings[n].Index < floor })
	taken, refs := map[identity]bool{}, map[string]bool{}
	take := func(objects []p11client.Object, wanted func(ref string) bool) {
		for _, o := range objects {
			if !taken[identify(o)] && wanted(o.ShortRef()) {
				whole.Objects, taken[identify(o)], refs[o.ShortRef()] = append(whole.Objects, o), true, true
			}
		}
	}

	unheard := map[string][]string{} // by object: nodes that have it, but show it in no current listing
	for _, n := range current {
		l := listings[n]
		whole.Complete, whole.Index = true, max(whole.Index, l.Index)
		take(l.Objects, func(ref string) bool { _, old := l.Gaps.Outdated[ref]; return !old })
		for holder, held := range l.Gaps.Elsewhere {
			if holder == n || !slices.Contains(current, holder) {
				for _, ref := range held {
					unheard[ref] = append(unheard[ref], holder)
				}
			}
		}
	}

	// Those come from their node if it is of an earlier release, from memory, or from any node that is behind, in that order.
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(listings)), func(n string) bool { return slices.Contains(current, n) })
	for _, n := range others {
		take(listings[n].Objects, func(ref string) bool { return listings[n].Index >= floor && slices.Contains(unheard[ref], n) })
	}
	exists := func(ref string) bool { return len(unheard[ref]) > 0 }
	if known != nil {
		take(known.All, exists)
	}
	for _, n := range others {
		take(listings[n].Objects, exists)
	}

	// An outdated object is better than none, but Java finds no key whose old certificate is listed beside the new one.
	for _, n := range current {
		take(listings[n].Objects, func(ref string) bool { return len(listings[n].Gaps.Outdated[ref]) == 0 })
	}
	for _, n := range current {
		take(listings[n].Objects, func(ref string) bool {
			return !slices.ContainsFunc(listings[n].Gaps.Outdated[ref], func(successor string) bool { return refs[successor] })
		})
	}
	return whole
}
