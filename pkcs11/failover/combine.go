// While objects are being copied between nodes, no single node may have all of them. A node that has caught up with the cluster's
// metadata then marks its listing as current, and names its gaps: the objects that it lacks, or has in an outdated form. This file
// fills those gaps from the listings of other nodes, and from the cache.

package failover

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// combine builds one listing from the listings of several nodes, which are keyed by node name. cached may be nil. A listing with
// an index below minIndex does not count as current.
//
// The result is complete if at least one listing is current. If all nodes have a current listing, it does not depend on cached.
func combine(listings map[string]p11client.Listing, cached *p11client.Objects, minIndex uint64) p11client.Listing {
	var currentNodes, otherNodes []string
	for _, name := range slices.Sorted(maps.Keys(listings)) {
		if listings[name].Current && listings[name].Index >= minIndex {
			currentNodes = append(currentNodes, name)
		} else {
			otherNodes = append(otherNodes, name)
		}
	}

	// First take the objects of current listings that are up to date.
	b := listingBuilder{ids: map[objectID]bool{}, refs: map[string]bool{}}
	for _, name := range currentNodes {
		l := listings[name]
		b.listing.Complete = true
		b.listing.Index = max(b.listing.Index, l.Index)
		b.add(l.Objects, func(ref string) bool {
			_, outdated := l.Gaps.Outdated[ref]
			return !outdated
		})
	}

	// Some objects exist, but their nodes show them in no current listing. Take those from their own node if it is of an earlier
	// release, whose listings are never current; or else from the cache; or else from any node that is behind.
	holders := unlistedHolders(listings, currentNodes)
	exists := func(ref string) bool { return len(holders[ref]) > 0 }
	for _, name := range otherNodes {
		if listings[name].Index >= minIndex {
			b.add(listings[name].Objects, func(ref string) bool { return slices.Contains(holders[ref], name) })
		}
	}
	if cached != nil {
		b.add(cached.All, exists)
	}
	for _, name := range otherNodes {
		b.add(listings[name].Objects, exists)
	}

	// An outdated object is better than none. But a certificate is left out if one that replaces it is listed, because Java finds no
	// key whose old certificate is listed beside the new one. So objects without a replacement go first.
	for _, name := range currentNodes {
		replacements := listings[name].Gaps.Outdated
		b.add(listings[name].Objects, func(ref string) bool { return len(replacements[ref]) == 0 })
	}
	for _, name := range currentNodes {
		replacements := listings[name].Gaps.Outdated
		b.add(listings[name].Objects, func(ref string) bool { return !slices.ContainsFunc(replacements[ref], b.has) })
	}
	return b.listing
}

// unlistedHolders returns, by the ShortRef of an object, the nodes that have it according to the gaps of current listings, but do
// not show it in a current listing of their own.
func unlistedHolders(listings map[string]p11client.Listing, currentNodes []string) map[string][]string {
	holders := map[string][]string{}
	for _, name := range currentNodes {
		for holder, refs := range listings[name].Gaps.Elsewhere {
			if holder != name && slices.Contains(currentNodes, holder) {
				continue
			}
			for _, ref := range refs {
				holders[ref] = append(holders[ref], holder)
			}
		}
	}
	return holders
}

// A listingBuilder collects objects. The first version that it gets of each object wins.
type listingBuilder struct {
	listing p11client.Listing
	ids     map[objectID]bool
	refs    map[string]bool // by ShortRef
}

// add adds those objects that are new, and whose ShortRef is wanted.
func (b *listingBuilder) add(objects []p11client.Object, wanted func(ref string) bool) {
	for _, o := range objects {
		if b.ids[idOf(o)] || !wanted(o.ShortRef()) {
			continue
		}
		b.listing.Objects = append(b.listing.Objects, o)
		b.ids[idOf(o)] = true
		b.refs[o.ShortRef()] = true
	}
}

// has reports whether an object with this ShortRef was added.
func (b *listingBuilder) has(ref string) bool { return b.refs[ref] }
