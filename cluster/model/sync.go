package model

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// SyncPolicy says how the keys of a slot get to the nodes that lack them.
type SyncPolicy struct {
	Mode  string   `json:"mode,omitempty"`  // Automatic, OnApproval, ByHand or ByDevice; ByHand if empty
	Nodes []string `json:"nodes,omitempty"` // the participating nodes; if empty, all that have a token in the slot
	Types []string `json:"types,omitempty"` // key types that are copied automatically, such as "RSA"; all if empty; see KeyFamilies
	Most  int      `json:"most,omitempty"`  // if a node lacks more keys than this, they wait for release; 0 for no limit
	Seal  bool     `json:"seal,omitempty"`  // a key is made not extractable once all participating nodes have it
	Ready int      `json:"ready,omitempty"` // how many nodes must have a key before it counts as ready; 0 for all participating nodes

	Data bool `json:"data,omitempty"` // public data objects are copied, too; only with Automatic

	Certificates bool `json:"certificates,omitempty"` // certificates that belong to no key are copied, too; only with Automatic

	BackupFirst bool `json:"backup_first,omitempty"`          // a key is made non-extractable only once a stored backup restores it
	SkipBackup  bool `json:"skip_backup,omitempty" since:"8"` // a person has said that keys need not wait for that backup

	Deletions int `json:"deletions_after,omitempty"` // seconds after which the other nodes delete a key that a program has deleted on one; 0 for never

	Set     time.Time `json:"set,omitzero"` // when it was last changed
	By      string    `json:"by,omitempty"`
	Version uint64    `json:"version,omitempty"` // increases with each change; see cluster/rules/replaces.go
}

// Modes of a SyncPolicy.
const (
	Automatic  = "automatic" // a key travels as soon as it is seen
	OnApproval = "approval"  // it waits until a person has released it
	ByHand     = "manual"    // people make packages and carry them
	ByDevice   = "device"    // the HSMs copy them, and Keyferry carries nothing
)

// KeyFamilies are the kinds of keys that a policy can name.
func KeyFamilies() []string { return []string{"RSA", "EC", "Ed25519", "AES", "generic", familyMLDSA} }

// familyMLDSA stands for all parameter sets.
const familyMLDSA = "ML-DSA"

// ByItself tells whether a node's daemon sends keys of the slot: all of them, or those that were released.
func (p SyncPolicy) ByItself() bool { return p.Mode == Automatic || p.Mode == OnApproval }

// WaitsForBackup reports whether the policy seals keys, each only after its backup. It ignores BackupFirst, which is also unset in the
// policies of earlier versions for which nobody was asked.
func (p SyncPolicy) WaitsForBackup() bool { return p.Seal && !p.SkipBackup }

// Takes tells whether a node takes part as far as the policy goes; see Slot.Takes.
func (p SyncPolicy) Takes(node string) bool {
	return len(p.Nodes) == 0 || slices.Contains(p.Nodes, node)
}

// Moves tells whether a key travels by itself as far as its kind goes.
func (p SyncPolicy) Moves(h Held) bool {
	family, _, _ := strings.Cut(h.Type, " ")
	if strings.HasPrefix(family, familyMLDSA) {
		family = familyMLDSA
	}
	return len(p.Types) == 0 || slices.Contains(p.Types, family)
}

// SealsKeyPairs reports whether the policy makes key pairs of every type non-extractable. It seals only the types that it copies.
func (p SyncPolicy) SealsKeyPairs() bool {
	leftOut := func(family string) bool { return !p.Moves(Held{Type: family}) }
	return p.Seal && !slices.ContainsFunc([]string{"RSA", "EC", "Ed25519", familyMLDSA}, leftOut)
}

// Words say what a policy is, for a line of the audit trail.
func (p SyncPolicy) Words() string {
	words := []string{map[string]string{Automatic: "keys travel by themselves", OnApproval: "keys travel once they are released",
		ByDevice: "the HSMs copy keys themselves"}[p.Mode]}
	if words[0] == "" {
		words[0] = "by hand"
	}
	if len(p.Nodes) > 0 {
		words = append(words, "nodes "+strings.Join(p.Nodes, " "))
	}
	if len(p.Types) > 0 {
		words = append(words, "only "+strings.Join(p.Types, " "))
	}
	if p.Most > 0 {
		words = append(words, fmt.Sprintf("more than %s at once wait", Plural(p.Most, "key")))
	}
	if p.Seal {
		words = append(words, "sealed once all have them")
	}
	if p.BackupFirst {
		words = append(words, "but not before they are backed up")
	}
	if p.Ready > 0 {
		words = append(words, "ready on "+Plural(p.Ready, "node"))
	}
	if p.Data {
		words = append(words, "with public data objects")
	}
	if p.Certificates {
		words = append(words, "with certificates that belong to no key")
	}
	if p.Deletions > 0 {
		words = append(words, p.DeletionWords())
	}
	return strings.Join(words, ", ")
}

// CheckSync tells whether a policy can be set, as far as that can be told without a State. Set, By and Version do
// not count.
func CheckSync(p SyncPolicy) error {
	for _, t := range p.Types {
		if err := CheckOneOf("kind of keys", t, KeyFamilies()...); err != nil {
			return err
		}
	}
	if p.Seal && !p.ByItself() {
		return Errorf(Invalid, "keys can be made non-extractable only where they are synchronized automatically or after release: "+
			"otherwise nobody knows when the last node has them")
	}
	if p.BackupFirst && !p.Seal {
		return Errorf(Invalid, "keys wait for a backup only before they are made non-extractable: switch that on, too")
	}
	if p.Data && p.Mode != Automatic {
		return Errorf(Invalid, "data objects are copied only where keys are synchronized automatically (%s): switch them off", Automatic)
	}
	if p.Certificates && p.Mode != Automatic {
		return Errorf(Invalid, "certificates without a key are copied only in mode %s: choose that mode, or switch them off", Automatic)
	}
	if len(p.Nodes) > 0 {
		if err := CheckNames("the synchronization settings", p.Nodes, MaxNodes); err != nil {
			return err
		}
	}
	return Check(
		CheckOneOf("way in which keys travel", p.Mode, Automatic, OnApproval, ByHand, ByDevice),
		checkDeletions(p),
		CheckRange("number of kinds of keys", len(p.Types), 0, len(KeyFamilies())),
		CheckRange("keys that travel at once", p.Most, 0, MaxKeys),
		CheckRange("nodes that must have a key", p.Ready, 0, MaxNodes),
	)
}
