package fsm

import (
	"io"
	"maps"
	"slices"
	"time"
)

// This file derives the first State of a restored cluster from the State in a backup. The restored cluster has one node. The other
// restore_*.go files decide who must take part, and record what the lost cluster had, so that a checklist can show what is still missing.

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

// The names of a restore and of the creation of a backup in the audit log.
const (
	actRestored  = "cluster.restore"
	backupCreate = "backup.create"
)

// ReadBackup reads the State in a backup.
func ReadBackup(from io.Reader) (*State, error) { return ReadSnapshot(from) }

// WriteBackup writes the State for a backup.
func (s *State) WriteBackup(to io.Writer) error { return WriteSnapshot(s, to) }

// AfterRestore returns the initial State of the new node.
func AfterRestore(s *State, r Restoring, m Meta) (*State, error) {
	if err := s.CheckRestorers(r.Open); err != nil {
		return nil, err
	}

	next := *s
	next.Index++
	next.endActs(r.From, m)
	next.meet(incident{Meta: m, event: ClusterRestored, protocol: r.Node.Protocol, why: "the cluster was restored from a backup",
		accounts: sorted(s.Accounts), trusted: r.Open})
	clients := next.SigningClients // dropOtherNodes removes them with the last tokens of their slots
	if err := next.dropOtherNodes(r, m); err != nil {
		return nil, err
	}

	closed := slices.DeleteFunc(append([]string{}, sorted(s.Accounts)...), func(name string) bool {
		return s.Accounts[name].Disabled || !next.Accounts[name].Disabled
	})

	next.Backup.After = &Restored{Time: m.Time, By: m.Actor.String(), Backup: r.Backup, From: r.From, Made: r.Made, Closed: closed}
	next.voidDrilledFiles("", VoidHistory)
	next.rechecked(ItemCode, ItemPeople) // the code has opened the backup, and the accounts are disabled

	next.SigningClients = clients
	next.recordLostCluster(s, r.Node.Name)
	next.beginChecklist(s, r.Node.Name, r.Keys)
	next.Backup.After.NewOwner = r.Owner != nil
	next.Backup.After.Setup = s.lostSetup(r.Destinations)
	next.Backup.After.Seq = LastAuditSeq(s)
	next.Backup.After.Rehearsal = r.Rehearsal

	next.logLastLosses(s, m)
	next.recallDeliveries(s)
	next.record(m, Entry{Act: actRestored, Object: "backup/" + r.Backup, Result: Done,
		Detail: "from the backup that node " + r.From + " created at " + r.Made.UTC().Format(time.RFC3339) + "; " + plural(len(closed), "account") + " closed"})
	return &next, nil
}

// dropOtherNodes makes the restored node the only member, and starts a new generation. It drops all that waited for the other nodes, such
// as packages, invitations and requests for approval. The slots stay, as do the records of destroyed keys and stolen nodes.
func (s *State) dropOtherNodes(r Restoring, m Meta) error {
	if err := check(r.Node.validate(), checkToken("generation", r.Generation)); err != nil {
		return err
	}

	name := r.Node.Name
	// forgetNode removes the slots that lose their last token, and the roles for them. Both are put back below.
	slots := s.Slots
	removed := s.Removed
	accounts := s.Accounts

	old, same := s.Nodes[name]
	same = same && old.Key == r.Node.Key

	if r.Owner != nil {
		s.restoreOwner(r)
	}

	leaving := slices.DeleteFunc(sorted(s.Nodes), func(n string) bool { return n == name && same })
	f := Forced{Generation: r.Generation, Node: name, Time: m.Time, By: m.Actor.String(), Index: s.Index, Left: s.leaving(leaving)}
	for _, n := range leaving {
		s.forgetNode(n, m)
	}

	node := r.Node.keeping(Node{Status: Connected, Joined: m.Time})
	if same {
		node = r.Node.keeping(old)
		node.Status = Connected
		node.NoVote = false
		node.Identity = old.Identity
	}
	if err := s.checkNode(node); err != nil {
		return err
	}
	s.Nodes = with(s.Nodes, name, node)

	s.putSlotsBack(slots)
	s.Removed = removed
	s.Accounts = accounts // with their roles for those slots

	s.dropWaiting(m)

	s.Cluster.Generation = r.Generation
	s.Forced = append(slices.Clone(s.Forced), f)
	s.Forced = s.Forced[max(0, len(s.Forced)-maxForced):]
	return nil
}

// restoreOwner replaces the owner certificate that is lost.
func (s *State) restoreOwner(r Restoring) {
	if s.Cluster.Next != nil {
		s.Cluster.Former = append(slices.Clone(s.Cluster.Former), s.Cluster.Next)
	}
	former := append(slices.Clone(s.Cluster.Former), s.Cluster.Owner)
	s.Cluster.Former = former[max(0, len(former)-maxPast):]
	s.Cluster.Owner = r.Owner
	s.Cluster.Next = nil
	s.Backup.Code.Owner = CertificateHash(r.Owner)
	s.Backup.Code.Vouch = r.Vouch
}

// putSlotsBack brings back the slots that have lost their last token with the other nodes.
func (s *State) putSlotsBack(slots map[string]Slot) {
	for _, label := range sorted(slots) {
		lost := slots[label]
		slot, stays := s.Slots[label]
		if !stays { // the slot's guards apply to its next token
			slot = lost
			slot.Seats = nil
			slot.Custody = nil
			slot.Vacant = nil
		}
		slot.Former = lost.Former // tokens that the restore loses become vacancies, not former tokens
		s.Slots = with(s.Slots, label, slot)
	}
}

// dropWaiting drops all that has waited for the nodes and people of the lost cluster.
func (s *State) dropWaiting(m Meta) {
	for _, id := range sorted(s.Packages) {
		if m.Time.Before(s.Packages[id].Expires) {
			s.Packages = without(s.Packages, id)
		}
	}

	s.Invites = nil
	s.Approvals = nil
	s.Lease = Lease{}
	s.Notices = s.Notices.afterRestore(m.Time)
}

// endActs ends the acts that were running when the node named from created the backup, including the backup itself.
func (s *State) endActs(from string, m Meta) {
	for _, id := range sorted(s.Acts) {
		act := s.Acts[id]
		e := Entry{Act: act.Act, Object: act.Object, ActID: id, Result: Failed, Scope: act.Scope,
			Detail: "it was under way on node " + act.Node + " when the backup was created; the restored cluster does not have its result"}
		if act.Act == backupCreate && act.Node == from {
			e.Result = Done
			e.Detail = "the backup from which the cluster was restored"
		}
		s.record(m, e)
	}
	s.Acts = nil
}

// disableAccounts disables all accounts except those in open, whose owners have authenticated, and returns the disabled ones.
// A user who was removed after the backup was created must not come back with it.
func (s *State) disableAccounts(open []string) (closed []string) {
	closed = []string{}
	s.Accounts = maps.Clone(s.Accounts)
	for _, name := range sorted(s.Accounts) {
		a := s.Accounts[name]
		a.Needed = false
		switch {
		case slices.Contains(open, name):
			a.Locks = nil
		case !a.Disabled:
			a.Disabled = true
			a.Version = s.Index
			closed = append(closed, name)
		}
		s.Accounts[name] = a
	}

	return closed
}
