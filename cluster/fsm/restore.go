package fsm

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/fsm/internal/whereabouts"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file derives the first State of a restored cluster from the State in a backup. The restored cluster has one node. The other
// restore_*.go files decide who must take part, and record what the lost cluster had, so that a checklist can show what is still missing.

// AfterRestore returns the initial State of the new node.
func AfterRestore(s *state.State, r model.Restoring, m model.Meta) (*state.State, error) {
	if err := CheckRestorers(s, r.Open); err != nil {
		return nil, err
	}

	next := *s
	next.Index++
	endActs(&next, r.From, m)
	handleIncident(&next, state.Incident{Meta: m, Event: model.ClusterRestored, Protocol: r.Node.Protocol, Why: "the cluster was restored from a backup",
		Accounts: cow.SortedKeys(s.Accounts), Trusted: r.Open})
	clients := next.Clients // dropOtherNodes removes them with the last tokens of their slots
	if err := dropOtherNodes(&next, r, m); err != nil {
		return nil, err
	}

	closed := slices.DeleteFunc(append([]string{}, cow.SortedKeys(s.Accounts)...), func(name string) bool {
		return s.Accounts[name].Disabled || !next.Accounts[name].Disabled
	})

	next.Backup.After = &model.Restored{Time: m.Time, By: m.Actor.String(), Backup: r.Backup, From: r.From, Made: r.Made, Closed: closed}
	loseHistory(&next, s, model.LostHistory{Cause: model.LostInRestore, After: state.LastAuditSeq(s), Since: r.Made}, m)

	next.Clients = clients
	recordLostCluster(&next, s, r.Node.Name)
	beginChecklist(&next, s, r.Node.Name, r.Keys)
	next.Backup.After.NewOwner = r.Owner != nil
	next.Backup.After.Setup = s.LostSetup(r.Destinations)
	next.Backup.After.Seq = state.LastAuditSeq(s)
	next.Backup.After.Rehearsal = r.Rehearsal

	whereabouts.LogLastLosses(&next, s, m)
	recallDeliveries(&next, s)
	next.AssumeConsents(s)
	trail.Record(&next, m, model.Entry{Act: commands.ActRestored, Object: "backup/" + r.Backup, Result: model.Done,
		Detail: "from the backup that node " + r.From + " created at " + r.Made.UTC().Format(time.RFC3339) + "; " + model.Plural(len(closed), "account") + " closed"})
	return &next, nil
}

// dropOtherNodes makes the restored node the only member, and starts a new generation. It drops all that waited for the other nodes, such
// as packages, invitations and requests for approval. The slots stay, as do the records of destroyed keys and stolen nodes.
func dropOtherNodes(s *state.State, r model.Restoring, m model.Meta) error {
	if err := model.Check(r.Node.Validate(), model.CheckToken("generation", r.Generation)); err != nil {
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
		restoreOwner(s, r)
	}

	leaving := slices.DeleteFunc(cow.SortedKeys(s.Nodes), func(n string) bool { return n == name && same })
	f := model.Forced{Generation: r.Generation, Node: name, Time: m.Time, By: m.Actor.String(), Index: s.Index, Left: s.RecordsOfLeaving(leaving)}
	for _, n := range leaving {
		forgetNode(s, n, m)
	}

	node := r.Node.Keeping(model.Node{Status: model.Connected, Joined: m.Time})
	if same {
		node = r.Node.Keeping(old)
		node.Status = model.Connected
		node.NoVote = false
		node.Identity = old.Identity
	}
	if err := s.CheckNode(node); err != nil {
		return err
	}
	s.Nodes = cow.With(s.Nodes, name, node)

	putSlotsBack(s, slots)
	s.Removed = removed
	s.Accounts = accounts // with their roles for those slots

	dropWaiting(s, m)

	s.Cluster.Generation = r.Generation
	s.Forced = append(slices.Clone(s.Forced), f)
	s.Forced = s.Forced[max(0, len(s.Forced)-model.MaxForced):]
	return nil
}

// restoreOwner replaces the owner certificate that is lost.
func restoreOwner(s *state.State, r model.Restoring) {
	if s.Cluster.Next != nil {
		s.Cluster.Former = append(slices.Clone(s.Cluster.Former), s.Cluster.Next)
	}
	former := append(slices.Clone(s.Cluster.Former), s.Cluster.Owner)
	s.Cluster.Former = former[max(0, len(former)-model.MaxPast):]
	s.Cluster.Owner = r.Owner
	s.Cluster.Next = nil
	s.Backup.Code.Owner = model.CertificateHash(r.Owner)
	s.Backup.Code.Vouch = r.Vouch
}

// putSlotsBack brings back the slots that have lost their last token with the other nodes.
func putSlotsBack(s *state.State, slots map[string]model.Slot) {
	for _, label := range cow.SortedKeys(slots) {
		lost := slots[label]
		slot, stays := s.Slots[label]
		if !stays { // the slot's guards apply to its next token
			slot = lost
			slot.Seats = nil
			slot.Custody = nil
			slot.Vacant = nil
		}
		slot.Removed = lost.Removed // tokens that the restore loses become vacancies, not former tokens
		s.Slots = cow.With(s.Slots, label, slot)
	}
}

// dropWaiting drops all that has waited for the nodes and people of the lost cluster.
func dropWaiting(s *state.State, m model.Meta) {
	for _, id := range cow.SortedKeys(s.Packages) {
		if m.Time.Before(s.Packages[id].Expires) {
			s.Packages = cow.Without(s.Packages, id)
		}
	}

	s.Invites = nil
	s.Approvals = nil
	s.Lease = model.Lease{}
	s.Notices = s.Notices.AfterRestore(m.Time)
}

// endActs ends the acts that were running when the node named from created the backup, including the backup itself.
func endActs(s *state.State, from string, m model.Meta) {
	for _, id := range cow.SortedKeys(s.Acts) {
		act := s.Acts[id]
		e := model.Entry{Act: act.Act, Object: act.Object, ActID: id, Result: model.Failed, Scope: act.Scope,
			Detail: "it was under way on node " + act.Node + " when the backup was created; the restored cluster does not have its result"}
		if act.Act == commands.ActBackupCreate && act.Node == from {
			e.Result = model.Done
			e.Detail = "the backup from which the cluster was restored"
		}
		trail.Record(s, m, e)
	}
	s.Acts = nil
}

// disableAccounts disables all accounts except those in open, whose owners have authenticated, and returns the disabled ones.
// A user who was removed after the backup was created must not come back with it.
func disableAccounts(s *state.State, open []string) (closed []string) {
	closed = []string{}
	s.Accounts = maps.Clone(s.Accounts)
	for _, name := range cow.SortedKeys(s.Accounts) {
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

// recordLostCluster records the slots and keys of the lost cluster in s, which is being restored on one node.
func recordLostCluster(s, lost *state.State, node string) {
	after := s.Backup.After
	after.Nodes = cow.SortedKeys(lost.Nodes)
	earlier := lost.Backup.After
	if lost.Unfinished() { // keep what an earlier, unfinished restore still waits for
		after.Closed = append(after.Closed, lost.StillClosed()...)
		slices.Sort(after.Closed)
		if len(earlier.Nodes) > len(after.Nodes) && !earlier.ItemDismissed(model.ItemNodes) {
			after.Nodes = earlier.Nodes
		}
	}

	for _, label := range cow.SortedKeys(lost.Slots) {
		slot := s.Slots[label]
		vacated := lost.Slots[label].Vacated(func(name string) bool { _, stays := slot.Seats[name]; return !stays })
		slot.Vacant = vacated.Vacant
		if len(slot.Seats) == 0 || len(slot.Custody) == 0 {
			slot.Custody = vacated.Custody
		}
		s.Slots = cow.With(s.Slots, label, slot)
		here, vacant := slot.Vacancy(node)
		if !vacant {
			here = slot.Seats[node].Vacancy()
		}

		record := model.LostSlot{Label: label, Mode: here.Mode, Level: here.Level, Module: here.Module, Keys: lost.LostKeys(label)}
		record.Access = state.LostAccessOf(lost, label)
		lost.AddProtections(label, record.Keys)
		orderLostSeals(s, label, nil, record.Keys)
		after.Slots = cow.With(after.Slots, label, record)
	}
}
