package api

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
)

// ListKeys returns the keys of the cluster with their state on each node, ordered by slot and label.
// This node reads its active tokens first, so a key that a program has just created there is included.
var ListKeys = declare[[]coverage.KeyCoverage](Spec{
	Name: "ListKeys", Summary: "List keys, and the nodes that have them",
	Method: get, Path: "/coverage", May: model.MayView, Reach: Network,
}, ListKeysRequest{Slot: "payments", Show: "gaps"})

// ListKeysRequest is the request of ListKeys.
type ListKeysRequest struct {
	Slot string `query:"slot" json:"-"` // Only keys of the slot with this label.
	// Only keys in this state: gaps, alone, stuck, accepted, certificates-differ, present, incomplete,
	// missing, differs, not-extractable, slot-down, removed, left-out or unknown.
	Show string `query:"show" json:"-"`
	Node string `query:"node" json:"-"` // Only keys on this node or, with show, in that state on this node.
	Text string `query:"text" json:"-"` // Only keys with this text in their label or ID, or at the start of their fingerprint.
	Page
}

// ListKeyProperties returns what each key is for, ordered by slot and label. As for ListKeys, this node
// reads its active tokens first.
var ListKeyProperties = declare[[]KeyProperties](Spec{
	Name: "ListKeyProperties", Summary: "List keys with their purposes and usages",
	Method: get, Path: "/coverage/properties", May: model.MayView, Reach: Network,
}, Page{})

// KeyProperties are what one chooses for a new key.
type KeyProperties struct {
	Slot string           `json:"slot"`
	Key  coverage.KeyName `json:"key"`
	Use  string           `json:"use"` // The purpose of the key: "ca", "ocsp", "other", or "escrow" for a master escrow key.

	Decrypts  *bool `json:"decrypts,omitempty"`   // Whether it is a private key that may decrypt or derive. It is absent if the usages are not known.
	WrapsOnly bool  `json:"wraps_only,omitempty"` // It is an AES key that wraps keys, and cannot decrypt them.
	Stays     bool  `json:"stays,omitempty"`      // No copy is extractable, and it is accepted that the key stays on its device.
}

// ListKeylessCertificates returns the certificates that belong to no key, with their state on each node.
var ListKeylessCertificates = declare[[]keysync.KeylessCertificate](Spec{
	Name: "ListKeylessCertificates", Summary: "List certificates without a key",
	Method: get, Path: "/coverage/certificates", May: model.MayView, Reach: Network,
}, ListKeylessCertificatesRequest{Slot: "payments"})

// ListKeylessCertificatesRequest is the request of ListKeylessCertificates.
type ListKeylessCertificatesRequest struct {
	Slot string `query:"slot" json:"-"` // Only certificates of the slot with this label.
	Page
}

// WaitForKeys responds once keys can be used on enough nodes, or the wait is over. The status is 200
// in both cases: check the field ready. The keys need not exist yet.
//
// Nodes that see the same token have only one copy. So the keys must also be on as many different
// tokens as nodes are required, or on all tokens if the slot has fewer.
//
// Unless nodes is 1, each key needs a second copy: on another token or, if the slot has only one, in a
// backup on another machine. The request is refused if the slot is on only one of several nodes, or if
// it needs such a backup and there is no destination for one.
//
// For one key, the response is about that key. For several, it lists them in the field keys, and
// only nodes that have all of them count.
var WaitForKeys = declare[Either[coverage.Readiness, coverage.Readinesses]](Spec{
	Name: "WaitForKeys", Summary: "Wait until keys are on enough nodes",
	Method: get, Path: "/slots/:slot/keys/ready", May: model.MayView, Reach: Network,
}, WaitForKeysRequest{SlotRef: exampleSlot, Labels: []string{"root-ca"}, Nodes: 2, Wait: 30})

// WaitForKeysRequest is the request of WaitForKeys.
type WaitForKeysRequest struct {
	SlotRef
	Labels []string `query:"label" json:"-"` // The label of each key, for up to 100 keys.
	IDs    []string `query:"id" json:"-"`    // The ID of each key, in lowercase hexadecimal. If labels are given too, they form pairs in order.
	Nodes  uint64   `query:"nodes" json:"-"` // How many nodes must have the keys. By default the synchronization settings decide, or else all. Only 1 accepts a single copy.
	Wait   uint64   `query:"wait" json:"-"`  // Seconds to wait, up to 60. The default is not to wait.
}

// AcceptKey records that a key which cannot be copied stays where it is. It is then no longer
// reported as missing on nodes or in backups. The status is 204 if the key has disappeared meanwhile.
var AcceptKey = declare[*coverage.KeyCoverage](Spec{
	Name: "AcceptKey", Summary: "Accept that a key stays in its HSM",
	Method: post, Path: "/slots/:slot/key/:key/accept", May: model.MayManageKeys, Reach: Network,
	Risky: []string{"keys accept"},
}, AcceptKeyRequest{exampleKey, "The root stays on node1."})

// AcceptKeyRequest is the request of AcceptKey.
type AcceptKeyRequest struct {
	KeyRef
	Reason string `json:"reason"` // Why the key stays. It is shown with the key.
}

// ReportKeyAgain reverses AcceptKey. The status is 204 if the key has disappeared meanwhile.
var ReportKeyAgain = declare[*coverage.KeyCoverage](Spec{
	Name: "ReportKeyAgain", Summary: "Report an accepted key again",
	Method: post, Path: "/slots/:slot/key/:key/report-again", May: model.MayManageKeys, Reach: Network, Lenient: true,
}, exampleKey)
