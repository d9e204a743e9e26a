// An HSM may refuse for good to take a usage from a key. The order then stays, because the token still has to follow. This
// file remembers such orders, so that the node does not fill the audit log with further attempts. It tries again for a new order, and after
// a restart.

package objects

import (
	"errors"

	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage"
)

// An orderID names an order to change attributes. The orders for several keys can have the same index.
type orderID struct {
	slot  string
	key   string // fingerprint
	index uint64
}

// refusedOrders has the cause for each order that has been carried out except for the usages. It is replaced, and never changed.
type refusedOrders map[orderID]string

// keepsUsages reports whether an error means that another attempt would not clear the usages either: the module has refused the change, or
// has ignored it without an error of its own.
func keepsUsages(err error) bool {
	e, fromHSM := errors.AsType[*hsm.Error](err)
	if !fromHSM {
		return false
	}
	return e.Code == hsm.Unsupported || (e.Code == hsm.Device && e.RV == 0)
}

// refusals returns the refused orders, including some that have ended since.
func (o *Objects) refusals() refusedOrders {
	refused, _ := o.refused.Load().(refusedOrders)
	return refused
}

// waitingRefusals returns the refused orders that the state still has.
func (o *Objects) waitingRefusals(s *state.State) refusedOrders {
	waiting := refusedOrders{}
	for id, cause := range o.refusals() {
		if s.Keys[id.slot][o.h.Name()].Attributes[id.key].Index == id.index {
			waiting[id] = cause
		}
	}
	return waiting
}

func (o *Objects) rememberRefusal(id orderID, cause string) {
	o.refusing.Lock()
	defer o.refusing.Unlock()

	refused := o.waitingRefusals(o.h.State())
	refused[id] = cause
	o.refused.Store(refused)
}

// staysRefused reports whether this node's HSM has refused the order for a key, and the key still has such a usage. Somebody may have cleared
// it with the HSM's own tools, or destroyed the key.
func (v *clientView) staysRefused(fingerprint string) bool {
	mine := v.inventories()[v.node]
	_, refused := v.refused[orderID{slot: v.client.Slot, key: fingerprint, index: mine.Attributes[fingerprint].Index}]
	return refused && coverage.UsagesOf(mine.List().Get(fingerprint))&coverage.RevokedUsages(v.state, v.client.Slot, fingerprint) != 0
}

// descriptionPending reports whether a node has yet to change the subject or the dates of a key. An order that only takes usages does not make
// a listing outdated, because the listing leaves them out.
func (v *clientView) descriptionPending(node, fingerprint string) bool {
	pending, waits := v.inventories()[node].Attributes[fingerprint]
	_, refused := v.refused[orderID{slot: v.client.Slot, key: fingerprint, index: pending.Index}]
	if !waits || (refused && node == v.node) {
		return false
	}

	order := v.state.ChangedAttributes(v.client.Slot, fingerprint)
	return len(order.Key)+len(order.Public) > 0
}
