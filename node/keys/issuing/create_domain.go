// This file decides whether a token may create private keys while its slot has a key domain. The packages that create keys
// cannot ask package domains, because that package depends on them.

package issuing

import (
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// CheckDomainAllowsKeys refuses to create a private key on a token that has failed the test of its slot's key domain. Such a token may hold the domain
// key all the same. It would then create the private key as a key of the domain, but that key would not be protected, and would reach
// no other node and no backup.
func CheckDomainAllowsKeys(s *state.State, label, node string) error {
	slot := s.Slots[label]
	why := slot.Seats[node].NoDomain
	if why == "" || !slot.OutsideDomain(node) {
		return nil
	}
	return acts.Refuse("the token of %s takes no new private keys while it is not in the key domain of slot %q: %s", node, label, why)
}
