package state

import (
	"crypto/sha256"
	"encoding/hex"
	"math"

	"github.com/keyferry/keyferry/cluster/model"
)

// State is everything the nodes share, as of one log entry. It is immutable: a command makes a new
// State that shares what did not change. Readers need no lock and must change nothing they reach.
type State struct {
	Index     uint64                                `json:"index"`     // log index of the last command applied
	Cluster   model.Info                            `json:"cluster"`   // zero until CreateCluster
	Nodes     map[string]model.Node                 `json:"nodes"`     // by name
	Trust     map[string][]model.Edge               `json:"trust"`     // by trusting node, sorted by the trusted one
	Invites   map[string]model.Invite               `json:"invites"`   // by hash of the one-time code
	Slots     map[string]model.Slot                 `json:"slots"`     // by label
	Keys      map[string]map[string]model.Inventory `json:"keys"`      // slot label -> node -> what it holds there
	Packages  map[string]model.Package              `json:"packages"`  // by id
	Accounts  map[string]model.Account              `json:"accounts"`  // by name
	Apps      map[string]model.App                  `json:"apps"`      // by name
	Policies  map[string]model.Policy               `json:"policies"`  // by act
	Approvals map[string]model.Approval             `json:"approvals"` // by id
	Acts      map[string]model.Act                  `json:"acts"`      // by id: begun and not ended
	Audit     []model.Entry                         `json:"audit"`     // oldest first; the backing array is shared

	Custodians map[string]model.Custodian `json:"custodians"` // who can hold shares of codes, by account

	Provider model.Provider `json:"provider,omitzero" since:"8"` // of the company login

	AuditBase   string                  `json:"audit_base"`  // hash before the oldest entry of Audit
	Checkpoints []model.Checkpoint      `json:"checkpoints"` // as they came; the backing array is shared
	Signers     map[string]model.Signer `json:"signers"`     // of the checkpoints, by CertificateHash

	Settings model.Settings `json:"settings"`
	Lease    model.Lease    `json:"lease"` // who may change the settings now; zero until somebody does

	Destroyed map[string]model.Destruction `json:"destroyed"` // by Destruction.Name: keys that are destroyed everywhere by order

	Vanished map[string]model.Vanished `json:"vanished,omitempty"` // by fingerprint and slot: keys that are gone without a decision

	Uncertified map[string]model.Vanished `json:"uncertified,omitempty"` // likewise: keys whose last certificate is gone

	Unmet map[string]model.Unmet `json:"unmet,omitempty"` // likewise: keys that lack attributes which their clients have asked for

	AttributeRecords map[string]model.AttributeRecord `json:"attribute_records,omitempty" since:"8"` // likewise: keys whose attributes clients have changed

	Seals map[string]model.SealOrder `json:"seals,omitempty"` // likewise: keys that are to be, or have been, made non-extractable

	Exports  map[string]model.Export   `json:"exports,omitempty"`  // by recipient and slot: the exports that are open
	Exported map[string]model.Exported `json:"exported,omitempty"` // by key and recipient: who has got a key; never removed

	ImportKeys   map[string]model.ImportKey   `json:"import_keys,omitempty" since:"8"`   // by model.ImportKeyName
	WrappedFiles map[string]model.WrappedFile `json:"wrapped_files,omitempty" since:"8"` // by fingerprint and slot: the latest of each key

	Removed map[string]model.Slot `json:"removed,omitempty"` // by Slot.ID: slots that have lost their last token

	Backup model.Backup `json:"backup,omitzero"`

	Escrow model.Escrow `json:"escrow,omitzero"`

	Accepted map[string]model.Acceptance `json:"accepted,omitempty"` // by fingerprint and slot: keys that cannot travel, and stay where they are on purpose

	Certificates model.CertificateRecords `json:"certificates,omitempty"` // what tokens do not keep about the certificates of keys

	Issued []model.IssuedCertificate `json:"issued,omitempty"` // oldest first
	CRLs   map[string]model.CRL      `json:"crls,omitempty"`   // by fingerprint of the CA key

	CRLParts []model.CRLPart `json:"crl_parts,omitempty"` // in the order in which they were staged

	Watched map[string]model.WatchedCRL `json:"watched,omitempty" since:"8"` // by model.WatchedName: lists that are signed elsewhere

	Clients map[string]model.Client `json:"signing_clients,omitempty"` // by name: programs that have digests signed

	Delivered map[string]string `json:"delivered,omitempty"` // by node: the ID of its last UseItem in the audit log

	Destinations map[string]model.Destination `json:"destinations,omitempty"` // by name: those for backups that people have added
	Recipients   map[string]model.Recipient   `json:"recipients,omitempty"`   // likewise for notifications

	Risks map[string]model.AcceptedRisk `json:"risks,omitempty" since:"8"` // by model.RiskName

	Notices model.Notices `json:"notices,omitzero"`

	Forced []model.Forced          `json:"forced,omitempty"` // each time that a node was forced to rule, oldest first
	Stolen map[string]model.Stolen `json:"stolen"`           // by KeyHash of the identity key that the node had last

	view *viewOf // nil in the replicated State; see view.go
}

// Hash is the SHA-256 of the canonical form of s, in hexadecimal. Nodes at the same Index have the same
// Hash; where they have not, replication is broken.
func (s *State) Hash() string {
	h := sha256.New()
	if err := WriteSnapshotWithin(s, h, SnapshotLimits{Total: math.MaxInt64, Record: math.MaxInt64}); err != nil {
		panic("cluster: a state that cannot be encoded: " + err.Error()) // a hash does not fail to write
	}
	return hex.EncodeToString(h.Sum(nil))
}
