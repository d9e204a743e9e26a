// Package newkeys has the rule of key domains for new keys. It is apart from package domains, which depends on those that create keys.
package newkeys

import (
	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/node/acts"
)

// Check refuses a new private key on a token that has failed the test of its slot's domain. The token may well have the domain
// key, and so would create one that is not protected, and that reaches no other node and no backup.
func Check(s *fsm.State, label, node string) error {
	slot := s.Slots[label]
	why := slot.Seats[node].NoDomain
	if why == "" || !slot.OutsideDomain(node) {
		return nil
	}
	return acts.Refuse("the token of %s takes no new private keys while it is not in the key domain of slot %q: %s", node, label, why)
}
