package model

import (
	"fmt"
	"time"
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
