package model

import "time"

// A LostSlot is a slot as the lost cluster had it. Mode, Level and Module are those of the token that the restored node had or
// is to get.
type LostSlot struct {
	Label  string             `json:"label"`
	Mode   string             `json:"mode"`
	Level  int                `json:"level,omitempty"`
	Module string             `json:"module"`
	Keys   map[string]LostKey `json:"keys,omitempty"` // by fingerprint: those of all nodes, except keys that were to be destroyed

	Later    bool   `json:"later,omitempty"`      // the restored backup lacks the slot, and another one has it
	Isolated bool   `json:"isolated,omitempty"`   // with Later: it was isolated, so its keys stay hidden until it is created
	AsOf     uint64 `json:"as_of,omitempty"`      // the last audit entry of a later backup that has decided which keys are wanted
	AsOfHash string `json:"as_of_hash,omitempty"` // the hash of that entry

	Access   LostAccess `json:"access,omitzero"`
	Accepted []string   `json:"accepted,omitempty"` // identifies the wider access that a person has accepted
	Creating []string   `json:"creating,omitempty"` // nodes that have begun to create a token for the custodians
}

// A LostKey is a key that the lost cluster had.
type LostKey struct {
	Label string `json:"label,omitempty"`
	Use   string `json:"use,omitempty"`   // UseCA or UseOCSP; empty: another purpose
	Bound bool   `json:"bound,omitempty"` // no node could take it out of its HSM

	Uploaded  bool   `json:"uploaded,omitempty"`  // it is in the backup that was restored
	Stored    string `json:"stored,omitempty"`    // or in this one, as far as the lost cluster knew: "destination/file"
	Dismissed bool   `json:"dismissed,omitempty"` // the checklist does not wait for it

	Latest LatestCopy `json:"latest,omitzero"`

	Offered bool `json:"offered,omitempty"`  // only another history has it, so a person decides whether to restore it
	GivenUp bool `json:"given_up,omitempty"` // a later backup says that the cluster had destroyed or removed it

	Guard  string       `json:"guard,omitempty"`  // Manual or Shared: the mode of the least protected token that had it; else empty
	Only   List[string] `json:"only,omitzero"`    // the nodes that had it, if it was not copied automatically and others lacked it
	Sealed bool         `json:"sealed,omitempty"` // it was non-extractable, or about to become so for its client; see SealOrder
}

// maxLatestCopy is far more than the ID of a key and one checksum for each node take.
const maxLatestCopy = 8192

// Validate limits what a report can store for a key.
func (k LostKey) Validate() error {
	return Check(
		CheckText("purpose", k.Use, MaxText),
		CheckRange("length of the label", len(k.Label), 0, maxLatestCopy),
		CheckText("the file name of the backup", k.Stored, MaxText),
		CheckRange("length of the description of a key", len(k.Latest.ID)+len(k.Latest.Node)+len(k.Latest.Editions)+len(k.Latest.Backup), 0, maxLatestCopy),
		CheckBlob("key label", k.Latest.Label, MaxKeyLabel),
		k.Latest.Certs.Validate(),
		CheckOneOf("mode", k.Guard, "", Manual, Shared),
		CheckRange("number of nodes", len(k.Only.Items()), 0, MaxNodes),
		CheckEach(k.Only.Items(), func(node string) error { return CheckName("node name", node) }),
	)
}

// Tightens reports whether a report of k would change the protections that are recorded for a key.
func (k LostKey) Tightens(recorded LostKey) bool {
	return k.Only != recorded.Only || (k.Sealed && !recorded.Sealed) || k.Strictness() > recorded.Strictness()
}

// An ExpectedKey is what a backup says about one key.
type ExpectedKey struct {
	Fingerprint string  `json:"fingerprint"`
	Key         LostKey `json:"key"`
}

// A LatestCopy describes a key as it was when its cluster was lost, so that no older backup restores earlier names or certificates.
type LatestCopy struct {
	ID       string `json:"id,omitempty"`       // CKA_ID in hexadecimal
	Node     string `json:"node,omitempty"`     // a node that had it like that
	Editions string `json:"editions,omitempty"` // its checksums in package catalog
	Backup   string `json:"backup,omitempty"`   // the ID of a backup that is known to have it like that
	Outdated bool   `json:"outdated,omitempty"` // the uploaded backup has only an earlier edition
	Secret   bool   `json:"secret,omitempty"`   // it is a secret key, so no other key may have its label

	Label string `json:"label,omitempty"` // CKA_LABEL; empty unless the state has both names exactly
	Certs Certs  `json:"certs,omitempty"` // identifies its certificates

	ProtectedSince time.Time `json:"protected_since,omitzero"` // see Held; zero unless a key domain protected all copies
	Born           bool      `json:"born_protected,omitempty"` // likewise
}
