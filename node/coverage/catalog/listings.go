package catalog

import "github.com/keyferry/keyferry/cluster/state"

// A Listing is the list of keys that a node has of its token in a slot.
type Listing struct {
	Slot string `json:"slot"`
	Node string `json:"node"`
}

// IncompleteListings returns the tokens whose modules do not list all objects. Nothing shows that backups have all their keys. That
// remains so while the slot is closed.
func IncompleteListings(s *state.State) (list []Listing) {
	for slot, nodes := range sortedEntries(s.Keys) {
		for node, inventory := range sortedEntries(nodes) {
			if inventory.Incomplete {
				list = append(list, Listing{Slot: slot, Node: node})
			}
		}
	}
	return list
}

// Gap says what backups may lack because the listing is incomplete, as a sentence.
func (l Listing) Gap() string {
	return "The HSM of " + l.Node + " does not list all objects of slot " + l.Slot + ", so some of its keys may be in no backup."
}
