package api

import (
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups/restore"
)

// ListVanishedKeys returns the keys whose last copy is gone although nobody has decided that, by slot
// and label. A key leaves the list when it is back on a token, or its loss is confirmed.
var ListVanishedKeys = declare[[]model.Vanished](Spec{
	Name: "ListVanishedKeys", Summary: "List vanished keys",
	Method: get, Path: "/keys/vanished", May: model.MayView, Reach: Network,
}, Page{})

// GetAbsentKey returns a key that has vanished, is destroyed, or was removed from its last token, and
// the backup that restores it. To restore it, pass "stored" to OpenBackup on the same node.
var GetAbsentKey = declare[restore.AbsentKey](Spec{
	Name: "GetAbsentKey", Summary: "Get a vanished or destroyed key",
	Method: get, Path: "/slots/:slot/key/:key/absent", May: model.MayView, Reach: Network,
}, exampleKey)

// ConfirmKeyLoss records that vanished keys are gone for good, and returns them. Their alert ends, and
// their last backups may be deleted. It is for people, so API tokens cannot use it.
var ConfirmKeyLoss = declare[[]model.Vanished](Spec{
	Name: "ConfirmKeyLoss", Summary: "Confirm the loss of vanished keys",
	Method: post, Path: "/slots/:slot/keys/confirm-loss", May: model.MayManageKeys, MaxBody: MaxKeyList,
	Risky: []string{"keys confirm-loss"},
}, ConfirmKeyLossRequest{SlotRef: exampleSlot, Keys: []string{"test-2025"}, Reason: "The test has ended."})

// ConfirmKeyLossRequest is the request of ConfirmKeyLoss.
type ConfirmKeyLossRequest struct {
	SlotRef
	Keys   []string `json:"keys"`   // The fingerprints, labels or IDs of up to 500 keys.
	Reason string   `json:"reason"` // Why they are no longer needed, for the audit log.

	Certificate bool `json:"certificate,omitempty"` // Only their certificates have vanished. The keys and their backups stay.
}

// WithdrawDestruction ends an order to destroy a key that no node has carried out, and returns that order.
var WithdrawDestruction = declare[model.Destruction](Spec{
	Name: "WithdrawDestruction", Summary: "Withdraw an order to destroy a key",
	Method: post, Path: "/slots/:slot/key/:key/withdraw-destruction", May: model.MayManageKeys, Reach: Network,
}, exampleKey)

// ForgetDestroyedKeys drops the finished orders from before a date, to make room for new ones. Copies
// of their keys that appear later are no longer destroyed.
var ForgetDestroyedKeys = declare[ForgetDestroyedKeysResponse](Spec{
	Name: "ForgetDestroyedKeys", Summary: "Forget old orders to destroy keys",
	Method: post, Path: "/keys/destroyed/forget", May: model.MayManageCodes, Reach: Network,
	Risky: []string{"keys forget-destroyed"},
}, ForgetDestroyedKeysRequest{Before: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)})

// ForgetDestroyedKeysRequest is the request of ForgetDestroyedKeys.
type ForgetDestroyedKeysRequest struct {
	Before time.Time `json:"before"` // Orders from this time on stay.
}

// ForgetDestroyedKeysResponse is the response of ForgetDestroyedKeys.
type ForgetDestroyedKeysResponse struct {
	Left int `json:"left"` // The number of orders that the cluster still has.
}
