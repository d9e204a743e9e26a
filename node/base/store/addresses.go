// This file stores the addresses at which a person has located other nodes, until the cluster records them.

package store

// addresses is the bucket of located nodes: node -> address.
var addresses = []byte("addresses")

// An address says where a node was found, and which address the cluster had recorded for it then.
type address struct {
	Node     string `json:"node"`
	Recorded string `json:"recorded"`
	Found    string `json:"found"`
}

// PutAddress stores that a node was found at an address other than the recorded one.
func (s *Store) PutAddress(node, recorded, found string) error {
	return s.Put(addresses, node, address{node, recorded, found})
}

// DropAddress deletes what PutAddress has stored for a node.
func (s *Store) DropAddress(node string) error { return s.Drop(addresses, node) }

// EachAddress calls visit for all that PutAddress has stored. visit may change the store.
func (s *Store) EachAddress(visit func(node, recorded, found string)) error {
	list, err := All[address](s, addresses)
	for _, a := range list {
		visit(a.Node, a.Recorded, a.Found)
	}
	return err
}
