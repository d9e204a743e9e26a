package coverage

import "slices"

var allPresences = [...]Presence{Present, Incomplete, Missing, Differs, NotExtractable, SlotDown, Unknown, Removed, LeftOut}

// A presenceSet has one bit for each of allPresences, and the lowest for any other value.
type presenceSet uint16

func setOf(presences ...Presence) (set presenceSet) {
	for _, p := range presences {
		set |= 1 << (1 + slices.Index(allPresences[:], p))
	}
	return set
}

var (
	gapSet        = setOf(slices.DeleteFunc(slices.Clone(allPresences[:]), func(p Presence) bool { return !p.Gap() })...)
	completeSet   = setOf(Present, LeftOut)
	unknownSet    = setOf(Unknown, SlotDown)
	incompleteSet = setOf(Incomplete)
)

func presencesOf(nodes map[string]Presence) (set presenceSet) {
	for _, p := range nodes {
		set |= setOf(p)
	}
	return set
}

// has reports whether the key has one of some presences on any node.
func (k *KeyCoverage) has(set presenceSet) bool {
	if k.presences == 0 {
		return presencesOf(k.Nodes)&set != 0
	}
	return k.presences&set != 0
}

// Has reports whether the key has one of some presences on any node. For a key from a Cache, it does not read Nodes.
func (k KeyCoverage) Has(presences ...Presence) bool { return k.has(setOf(presences...)) }
