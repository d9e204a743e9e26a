package coverage

import (
	"github.com/keyferry/keyferry/internal/cow"
)

// A Group stands for keys of one slot and type that have the same holders and the same presence on each node. A group of several
// has only keys whose copies are alike and have no obstacle, and for which nothing is accepted or being deleted.
type Group struct {
	*KeyCoverage     // the first of them
	Keys         int // their number
}

// Groups lets a caller visit the nodes once for thousands of keys. It joins the keys that share their Nodes in a Cache.
func Groups(list []KeyCoverage) (groups []Group) {
	type likeness struct {
		nodes   cow.ID
		keyType string
	}
	index := map[likeness]int{}

	last := likeness{}
	at := 0
	for i := range list {
		k := &list[i]
		// Only a Cache sets presences and shares maps. An obstacle or an acceptance belongs to one key, which then is a group of its own.
		if k.presences == 0 || !k.unhindered || k.Accepted != nil {
			groups = append(groups, Group{k, 1})
			continue
		}

		if like := (likeness{cow.IDOf(k.Nodes), k.Key.Type}); like != last {
			var known bool
			if at, known = index[like]; !known {
				at = len(groups)
				index[like] = len(groups)
				groups = append(groups, Group{KeyCoverage: k})
			}
			last = like
		}

		groups[at].Keys++
	}

	return groups
}
