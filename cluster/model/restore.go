package model

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
)

// Restored records the last restore of the cluster from a backup.
type Restored struct {
	Time   time.Time `json:"time"`
	By     string    `json:"by"`
	Backup string    `json:"backup"` // the ID of the backup
	From   string    `json:"from"`   // node that created it
	Made   time.Time `json:"made"`   // when the backup was created
	Closed []string  `json:"closed"` // accounts that the restore has disabled, until they are enabled again

	Nodes    []string            `json:"nodes,omitempty"`     // members of the lost cluster, in order; the restored node may have one of these names
	Slots    map[string]LostSlot `json:"slots,omitempty"`     // the slots of the lost cluster, by label
	NewOwner bool                `json:"new_owner,omitempty"` // the restore has replaced the owner certificate

	Setup LostSetup `json:"setup,omitzero"`

	Seq       uint64 `json:"seq,omitempty"`       // the number of the last audit entry in the backup
	Rehearsal bool   `json:"rehearsal,omitempty"` // the cluster exists only to rehearse a restore

	Dismissed []Dismissal `json:"dismissed,omitempty"` // items of the checklist, oldest first
	Finished  time.Time   `json:"finished,omitzero"`   // when no item was open any more
}

// Restoring holds the parameters for restoring a cluster on one new node. It is not a command, because no cluster exists yet.
type Restoring struct {
	Generation string // NewID
	Node       Node   // the restored node; a former member if it has the same identity key
	Owner      []byte // owner certificate (POC), DER, where the one in the backup is lost; else nil
	Vouch      []byte // RecoveryCode.Vouch for Owner
	Backup     string // its id
	From       string
	Made       time.Time
	Open       []string // accounts whose owners have proved their passwords
	Rehearsal  bool     // see Restored

	Keys         []FoundKey // for the checklist
	Destinations []string   // for the checklist: the backup destinations in the node's own configuration
}

// LostAccess says who could use or obtain the keys of a slot when its cluster was lost.
type LostAccess struct {
	Tokens []LostToken `json:"tokens,omitempty"` // empty if the restore has recorded nothing
	Grants []LostGrant `json:"grants,omitempty"` // all that are not about one token

	// Interim has the tokens of a cluster that was lost again before its restore was finished. They say where the slot was closed. They
	// do not count as access, because nobody may have accepted them.
	Interim []LostToken `json:"interim,omitempty"`
}

// A LostToken is a token that a slot had.
type LostToken struct {
	Node    string `json:"node"`
	Mode    string `json:"mode"`
	Kept    bool   `json:"kept,omitempty"`    // the node had stored the code that people know
	Adopted bool   `json:"adopted,omitempty"` // it was in generated mode, but people may have had its code
	Level   int    `json:"level,omitempty"`
	Closed  bool   `json:"closed,omitempty"` // it was not active, and a person had deactivated the slot
}

func (t LostToken) Strictness() int { return Vacancy{Mode: t.Mode, Kept: t.Kept}.Strictness() }

// A LostGrant is one way to the keys of a slot, as far as a restore has to preserve it.
type LostGrant struct {
	Way       string       `json:"way"`
	Name      string       `json:"name,omitempty"`
	Members   List[string] `json:"members,omitzero"`
	Together  int          `json:"together,omitempty"`
	Approvals int          `json:"approvals,omitempty"`
	Terms     string       `json:"terms,omitempty"` // a digest
}

func (g LostGrant) Grant() access.Grant {
	return access.Grant{Way: access.Way(g.Way), Name: g.Name, Members: g.Members.Items(), Together: g.Together, Approvals: g.Approvals, Terms: g.Terms}
}

func (a LostAccess) Validate() error {
	return Check(CheckRange("number of tokens", max(len(a.Tokens), len(a.Interim)), 0, 2*MaxNodes),
		CheckEach(slices.Concat(a.Tokens, a.Interim), func(t LostToken) error {
			return Check(CheckName("node name", t.Node), CheckOneOf("mode", t.Mode, Generated, Manual, Shared))
		}),
		CheckEach(a.Grants, func(g LostGrant) error {
			return Check(CheckText("way", g.Way, MaxText), CheckText("holder", g.Name, MaxText))
		}))
}

// Restorers says who has to take part in a restore, so that it can be finished.
type Restorers struct {
	Needed  []string `json:"needed"`            // accounts that are enough together, and none of which can be left out
	Instead []string `json:"instead,omitempty"` // other accounts with a role that is needed of one of them
	Beyond  []string `json:"beyond,omitempty"`  // steps that no people of the backup can take without changing a policy or a role
}

// A BlockedStep is a step that the participants cannot take.
type BlockedStep struct {
	What   string
	Policy Policy // the policy that the participants cannot satisfy
	Later  bool   // the keys can be restored without this step
}

func (b BlockedStep) String() string {
	how := ""
	if b.Policy.Signed {
		how = " with passkeys"
	}
	return fmt.Sprintf("%s needs %s by the role %s%s, besides the person who asks (policy on %s)",
		b.What, Plural(b.Policy.Needs, "approval"), b.Policy.Role, how, b.Policy.Act)
}

// Items of the checklist.
const (
	ItemModules  = "modules"
	ItemSlots    = "slots"
	ItemKeys     = "keys"
	ItemAccounts = "accounts"
	ItemClients  = "clients"
	ItemNodes    = "nodes"
	ItemOwner    = "owner"
	ItemBackup   = "backup"

	ItemProtection   = "protection"
	ItemDestinations = "destinations"
	ItemRecipients   = "recipients"
	ItemCRLs         = "crls"

	ItemAccess = "access"
	ItemClosed = "closed"
)

// A Dismissal is a person's decision that an item of the checklist, or some of its keys, needs nothing more.
type Dismissal struct {
	Item   string    `json:"item"`
	Slot   string    `json:"slot,omitempty"` // the slot of the keys
	Keys   int       `json:"keys,omitempty"` // the number of keys; see LostKey.Dismissed
	Time   time.Time `json:"time"`
	By     string    `json:"by"`
	Reason string    `json:"reason"`
}

// A FoundKey says which backup has a key of the lost cluster.
type FoundKey struct {
	Slot, Fingerprint, Label string

	Uploaded bool   // the key is in the backup that is restored
	Stored   string // or in this other backup: "destination/file"

	Latest LatestCopy
}

// IsDeactivated reports whether a person has deactivated a slot on some node.
func (s Slot) IsDeactivated() bool {
	for _, seat := range s.Seats {
		if seat.ClosedBy != "" {
			return true
		}
	}
	return false
}

// IsClosedEverywhere reports whether a person has deactivated a slot, and no admitted token of it is active.
func (s Slot) IsClosedEverywhere() bool {
	for _, seat := range s.Seats {
		if seat.State == Active && !seat.Waits {
			return false
		}
	}
	return s.IsDeactivated()
}

// LastTokens returns the tokens that a slot had when the cluster was last lost.
func (a LostAccess) LastTokens() []LostToken {
	if len(a.Interim) > 0 {
		return a.Interim
	}
	return a.Tokens
}

// WasClosed reports whether a person had deactivated a slot of the lost cluster on some node, or the slot opened only for ceremonies.
func (l LostSlot) WasClosed() bool {
	return slices.ContainsFunc(l.Access.LastTokens(), func(t LostToken) bool { return t.Closed })
}

// An ExpectedKey is what a backup says about one key.
type ExpectedKey struct {
	Fingerprint string  `json:"fingerprint"`
	Key         LostKey `json:"key"`
}

// Validate limits what a report can store for a key.
func (k LostKey) Validate() error {
	return Check(CheckText("purpose", k.Use, MaxText), CheckRange("length of the label", len(k.Label), 0, maxLatestCopy),
		CheckText("the file name of the backup", k.Stored, MaxText), CheckRange("length of the description of a key",
			len(k.Latest.ID)+len(k.Latest.Node)+len(k.Latest.Editions)+len(k.Latest.Backup), 0, maxLatestCopy),
		CheckBlob("key label", k.Latest.Label, MaxKeyLabel), k.Latest.Certs.Validate(), CheckOneOf("mode", k.Guard, "", Manual, Shared),
		CheckRange("number of nodes", len(k.Only.Items()), 0, MaxNodes),
		CheckEach(k.Only.Items(), func(node string) error { return CheckName("node name", node) }))
}

// maxLatestCopy is far more than the ID of a key and one checksum for each node take.
const maxLatestCopy = 8192

// Tightens reports whether a report of k would change the protections that are recorded for a key.
func (k LostKey) Tightens(recorded LostKey) bool {
	return k.Only != recorded.Only || (k.Sealed && !recorded.Sealed) || k.Strictness() > recorded.Strictness()
}

// Revives reports whether p is a package from a backup in which a person has asked for the key that d destroys, and the node has yet to
// report the result of the import.
func (p Package) Revives(d Destruction) bool {
	_, answered := p.Receipts[p.Source]
	return p.Backup != nil && !answered && p.Slot == d.Slot && !p.Created.Before(d.Time) && slices.Contains(p.Backup.Destroyed, d.Key.Fingerprint)
}

func (k LostKey) Strictness() int { return Vacancy{Mode: cmp.Or(k.Guard, Generated)}.Strictness() }

// NeedsMoreThan reports whether each token that had the key was guarded better than v.
func (k LostKey) NeedsMoreThan(v Vacancy) bool {
	return k.Guard != "" && k.Strictness() > v.Strictness()
}

// WeakenedBy returns the access that the token of a node adds to a lost key, because it is guarded less than those that had the key.
func (k LostKey) WeakenedBy(slot Slot, node, fp string) []access.Change {
	seat := slot.Seats[node]
	if !k.NeedsMoreThan(seat.Vacancy()) {
		return nil
	}

	before := TokenGrants(RemovedToken{Node: node, Serial: seat.Serial, Mode: k.Guard})
	after := TokenGrants(RemovedToken{Node: node, Serial: seat.Serial, Mode: seat.Mode, Kept: seat.Kept})
	changes := access.Widened(before, GrantsInSlot(slot.Label, after))
	for i := range changes {
		changes[i].Key = fp
	}
	return changes
}

// A LostSetup is what the machines of a lost cluster had, and no backup brings back.
type LostSetup struct {
	Protectors   map[string]string       `json:"protectors,omitempty"`   // by node: what protected its node key, unless that was a plain file
	Destinations map[string]LostOutbound `json:"destinations,omitempty"` // by name
	Recipients   map[string]LostOutbound `json:"recipients,omitempty"`   // by name
}

// A LostOutbound is a destination or recipient that has to work again.
type LostOutbound struct {
	Address string `json:"address,omitempty"`   // empty if the cluster did not know it
	Node    string `json:"node,omitempty"`      // a node whose configuration file had it; empty if it was added for the cluster
	Secret  string `json:"secret_id,omitempty"` // identifies the lost secrets of an added one
}

// ItemDismissed reports whether an item of the checklist is dismissed as a whole. ItemKeys and ItemAccess never are: a dismissal
// covers only some keys, or the access at its time.
func (r *Restored) ItemDismissed(item string) bool {
	return item != ItemKeys && item != ItemAccess && slices.ContainsFunc(r.Dismissed, func(d Dismissal) bool { return d.Item == item })
}
