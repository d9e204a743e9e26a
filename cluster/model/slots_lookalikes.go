package model

import (
	"cmp"

	"github.com/keyferry/keyferry/internal/cow"
)

// Lookalikes maps each node to the sorted other nodes that may see its token: the serial numbers are equal, and one of the two has no
// transport key that would tell them apart. That is no proof of one token, so it serves only to avoid counting too many copies.
// Tokens in software are files of their node, and NSS gives all of them the same address.
func (s Slot) Lookalikes() map[string][]string {
	var alike map[string][]string
	nodes := cow.SortedKeys(s.Seats)
	for _, node := range nodes {
		for _, other := range nodes {
			if node == other || !s.Seats[node].looksLike(s.Seats[other]) {
				continue
			}
			if alike == nil {
				alike = map[string][]string{}
			}
			alike[node] = append(alike[node], other)
		}
	}
	return alike
}

func (s Seat) looksLike(other Seat) bool {
	if s.Serial == "" || s.Serial != other.Serial || s.Software || other.Software {
		return false
	}
	return s.tokenMark() == "" || other.tokenMark() == ""
}

// tokenMark returns what identifies the token among those of all nodes, or "".
func (s Seat) tokenMark() string { return cmp.Or(s.KeyRing, statedTransport(s.Receiver)) }
