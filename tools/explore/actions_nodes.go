package explore

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/tools/explore/world"
)

var stops = []string{"stop", "kill"}

// nodeActions leave the cluster with a majority.
func nodeActions() []action {
	return []action{
		{name: "stop-node", weight: 5, takes: aNode, hows: stops,
			when: func(w *world.World, _ world.Target) bool { return len(w.Running()) == 3 },
			run:  func(w *world.World, t world.Target) error { return w.Stop(t.M, t.How) }},
		{name: "start-node", weight: 5, takes: anyNode,
			when: func(_ *world.World, t world.Target) bool { return t.M != nil && !t.M.Running() },
			run:  func(w *world.World, t world.Target) error { return w.Start(t.M) }},
		{name: "restart-node", weight: 2, takes: aNode, hows: stops, run: func(w *world.World, t world.Target) error { return restart(w, t.How, t.M) }},
		{name: "restart-all", weight: 2, hows: stops, run: func(w *world.World, t world.Target) error { return restart(w, t.How, w.Running()...) }},
		{name: "add-node", weight: 6, takes: anyNode, ops: "InitCluster InviteNode JoinCluster ReplaceOwner", run: addNode,
			when: func(w *world.World, t world.Target) bool { return t.M == nil && w.AllRunning() }},
		{name: "offline-owner", weight: 1, takes: aNode, ops: "InstallCertificates", run: carryToOwner,
			when: func(w *world.World, _ world.Target) bool { return w.AllRunning() && !w.HasPolicies() }},
		{name: "remove-node", weight: 2, takes: anyNode, ops: "RemoveNode", when: dispensable, run: removeNode},
		{name: "declare-stolen", weight: 2, takes: anyNode, ops: "SettleTheft", when: dispensable, run: declareStolen},
		{name: "replace-node", weight: 2, takes: anyNode, ops: "ReplaceNode", run: replaceNode,
			when: func(w *world.World, t world.Target) bool {
				return dispensable(w, t) && len(w.Members) == 3 && t.M != w.Owner && w.Owner != nil
			}},
		{name: "go-offline", weight: 3, takes: aNode | aNumber, hows: []string{"briefly", "restore"}, ops: "ChangeSettings RecordAttendance",
			when: mayGoOffline, run: goOffline},
		{name: "force-recovery", weight: 2, takes: anyNode, ops: "ForceRecovery", run: forceRecovery,
			when: func(w *world.World, t world.Target) bool { return forcible(w, t) && (t.M.Running() || !lags(w, t.M)) }},
		{name: "force-lagging-node", weight: 10, takes: anyNode, run: forceRecovery,
			when: func(w *world.World, t world.Target) bool { return forcible(w, t) && !t.M.Running() && lags(w, t.M) }},
	}
}

// forcible reports whether a member with a token could be forced to continue without the others. Under a policy on removing nodes,
// people would have to agree in its console first, which the explorer does not do.
func forcible(w *world.World, t world.Target) bool {
	if t.M == nil || len(w.Members) == 1 || len(t.M.Seats) == 0 {
		return false
	}

	known := w.Record
	if !t.M.Running() {
		known = t.M.Missed
	}
	return !known.Policies[world.Policy{Act: "node.remove"}]
}

// lags reports whether a stopped node has missed a change of accounts, policies, clients, slots, the recovery code or the card.
func lags(w *world.World, m *world.Machine) bool {
	return m.Missed.Settings(true) != w.Settings(true) || m.Missed.Code != w.Code || m.Missed.Card != w.Card
}

// dispensable reports whether all other nodes are running, and one of them has a token.
func dispensable(w *world.World, t world.Target) bool {
	return t.M != nil && !slices.ContainsFunc(w.Members, func(m *world.Machine) bool { return m != t.M && !m.Running() }) &&
		slices.ContainsFunc(w.Others(t.M), func(m *world.Machine) bool { return len(m.Seats) > 0 })
}

func restart(w *world.World, how string, machines ...*world.Machine) error {
	for _, m := range machines {
		if err := w.Stop(m, how); err != nil {
			return err
		}
	}
	for _, m := range machines {
		if err := w.Start(m); err != nil {
			return err
		}
	}
	return nil
}

type invitation struct{ Invitation string }

// join lets a new machine join and creates its slots.
func join(w *world.World, name string, i invitation) error {
	m, err := w.NewMachine(name)
	if err != nil {
		return err
	}

	delete(w.Left, name)
	if err := enter(w, m, i); err != nil {
		return err
	}

	for _, slot := range world.SlotNames {
		if err := createSlot(w, m, slot); err != nil {
			return err
		}
	}
	return nil
}

func enter(w *world.World, m *world.Machine, i invitation) error {
	w.Members = append(w.Members, m)
	if _, err := w.Typed(m, i.Invitation, "join"); err != nil {
		return fmt.Errorf("%s cannot join: %v", m.Name, err)
	}
	return awaitMember(w, m)
}

// awaitMember waits until a node has a majority and knows the members.
func awaitMember(w *world.World, m *world.Machine) error {
	return w.Eventually(func() error {
		var s world.Status
		if err := m.Get("/status", &s); err != nil {
			return err
		}
		return w.CheckMembers(m, s)
	})
}

func addNode(w *world.World, t world.Target) error {
	i, err := invite(w, t.Node)
	if err != nil {
		return err
	}
	return join(w, t.Node, i)
}

// invite first replaces the owner, if its key was lost with a node.
func invite(w *world.World, name string) (i invitation, err error) {
	m := w.First()
	if w.Owner != nil {
		err := w.ChangeInto(&i, m, "invite.add", "", "nodes", "invite", name)
		return i, err
	}

	var s offlineStatus
	if err := m.Get("/status", &s); err != nil || s.Ceremony != nil {
		return i, cmp.Or[error](err, world.Refusal("an offline machine invites no node, so it needs no new owner"))
	}
	if err := revokeMachines(w); err != nil {
		return i, err
	}

	w.StopAgents()
	if _, err := w.Change(m, "", "", "identity", "replace-owner", "--yes"); err != nil {
		return i, err
	}

	w.Owner = m
	clear(w.Left)                         // they cannot learn from a cluster with another owner that they have left
	if err := w.Eventually(func() error { // no node can join until all are certified, and the owner has changed
		var b backups
		if err := m.Get("/backups", &b); err != nil || b.Code.Confirmed {
			return cmp.Or(err, errors.New("the cluster still has its old owner"))
		}
		return w.ChangeInto(&i, m, "invite.add", "", "nodes", "invite", name)
	}); err != nil {
		return i, fmt.Errorf("the new owner does not certify the nodes: %v", err)
	}

	return i, confirmRecoveryCode(w, m)
}

// lose records that machines are gone with their tokens.
func lose(w *world.World, machines ...*world.Machine) {
	w.Doubt(w.Keys...)
	w.NodeLost = true
	w.Faulted = true
	for _, m := range slices.Clone(machines) {
		m.Kill()
		m.Agent.Kill()
		w.Left[m.Name] = m
		w.Members = slices.DeleteFunc(w.Members, func(o *world.Machine) bool { return o == m })
		if w.Owner == m {
			w.Owner = nil
		}
	}
}

func removeNode(w *world.World, t world.Target) error {
	if err := w.CheckPreview(t.M); err != nil {
		return err
	}
	if _, err := w.Change(w.Other(t.M), "node.remove", "", "nodes", "remove", t.Node); err != nil {
		return err
	}
	return afterRemoval(w, t.M)
}

// declareStolen also marks the keys of the node as dealt with, so that they stay in the history.
func declareStolen(w *world.World, t world.Target) error {
	m := w.Other(t.M)
	if _, err := w.Change(m, "node.remove", "", "nodes", "remove", t.Node, "--stolen", "--yes"); err != nil {
		return err
	}

	expose(w)
	if err := afterRemoval(w, t.M); err != nil {
		return err
	}

	delete(w.Left, t.Node)
	var thefts []struct {
		Record string
		Open   int
	}
	if err := m.Get("/cluster/stolen", &thefts); err != nil || thefts[0].Open == 0 {
		return err
	}
	_, err := w.Change(m, "", "", "nodes", "stolen", "--settle", thefts[0].Record)
	return err
}

// afterRemoval switches a removed machine off, once the others no longer need its vote. A client may know no other node.
func afterRemoval(w *world.World, m *world.Machine) error {
	running := m.Process
	m.Process = nil // so that lose leaves it running
	defer running.Kill()
	lose(w, m)
	for _, o := range w.Members {
		if err := awaitMember(w, o); err != nil {
			return err
		}
	}
	if len(w.Members) > 1 {
		return nil
	}
	return revokeMachines(w)
}

func replaceNode(w *world.World, t world.Target) error {
	if t.M.Running() { // only a node that is offline can be replaced
		if err := do(w, world.Step{Action: "stop-node", Node: t.Node, How: "kill"}); err != nil {
			return err
		}
	}

	out, err := w.Change(w.Other(t.M), "node.remove", "", "nodes", "replace", t.Node, "--yes", "-o", "json")
	if err != nil {
		return err
	}

	var i invitation
	_ = json.Unmarshal([]byte(out), &i) // there is none if the removal needed approval
	if err := afterRemoval(w, t.M); err != nil {
		return err
	}
	if i.Invitation == "" {
		return addNode(w, t)
	}
	return join(w, t.Node, i)
}

// forceRecovery loses all other nodes. A node that was stopped continues with what it knew then.
func forceRecovery(w *world.World, t world.Target) error {
	w.Note("All nodes but %s are lost.", t.Node)
	if !t.M.Running() {
		rollBack(w, t.M.Missed)
	}

	lose(w, w.Others(t.M)...)
	if !t.M.Running() {
		if err := w.Start(t.M); err != nil {
			return err
		}
		w.Mark = world.AuditEntry{}
	}

	w.WentBack = true
	suspend(w)
	doubtLists(w)
	if err := forceToContinue(w, t.M); err != nil {
		return err
	}
	return renewLocks(w, t.M)
}

// forceToContinue makes the last running node a cluster of its own.
func forceToContinue(w *world.World, m *world.Machine) error {
	var remains struct{ Obstacle, Sentence string }
	if err := w.Eventually(func() error {
		remains.Obstacle = ""
		if err := m.Get("/cluster/recover", &remains); err != nil || remains.Obstacle == "" {
			return err
		}
		return w.Broken(world.NotSettled, "%s cannot be forced to continue: %s", m.Name, remains.Obstacle)
	}); err != nil {
		return err
	}

	if _, err := w.Typed(m, remains.Sentence, "cluster", "recover", "--force"); err != nil {
		return fmt.Errorf("%s was not forced to continue: %v", m.Name, err)
	}
	return awaitMember(w, m)
}

// renewLocks follows a forced recovery, which may bring back a recovery code or a card that was replaced. People have only the latest ones,
// so the backups must not count as good until the code or card is replaced again.
func renewLocks(w *world.World, m *world.Machine) error {
	oldCode := w.Code != w.Codes[0]
	oldCard := w.Card != "" && w.Card != w.Cards[0]
	if oldCode || oldCard {
		if err := cmp.Or(w.Settle(), backUp(w, m), w.Settle()); err != nil && !world.Refused(err) {
			return err
		}
		if good, err := good(w); err != nil || good {
			return cmp.Or(err, w.Broken(world.EarlierLock, "the code was replaced: %t; the card: %t", oldCode, oldCard))
		}
	}

	if oldCode {
		if err := replaceRecoveryCode(w, world.Target{M: m}); err != nil {
			return err
		}
	}

	if !oldCard {
		return nil
	}
	return useCard(w, m)
}

// rollBack returns to an earlier record. What other programs have done to tokens since then stays.
func rollBack(w *world.World, earlier *world.Record) {
	for _, k := range w.Keys {
		if was := earlier.Key(k.Number); was != nil {
			was.Deleted = was.Deleted || k.Deleted
			was.Alias = k.Alias
			was.Unsure = true
		} else {
			earlier.Keys = append(earlier.Keys, &world.Key{Number: k.Number, Slot: k.Slot, Kind: k.Kind, Wraps: k.Wraps, Envelope: k.Envelope,
				Stem: k.Stem, Alias: k.Alias, Shares: k.Shares, Public: k.Public,
				Fingerprint: k.Fingerprint, Entry: k.Entry, Unsure: true})
		}
	}
	w.Record, w.DrillMissed = earlier, w.Drilled
	w.ForgetSubjects()
}
