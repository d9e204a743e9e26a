package explore

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

var stops = []string{"stop", "kill"}

// nodeActions leave the cluster with a majority.
func nodeActions() []action {
	return []action{
		{name: "stop-node", weight: 5, takes: aNode, hows: stops,
			when: func(w *world, _ target) bool { return len(w.running()) == 3 },
			run:  func(w *world, t target) error { return w.stop(t.m, t.how) }},
		{name: "start-node", weight: 5, takes: anyNode,
			when: func(_ *world, t target) bool { return t.m != nil && !t.m.running() },
			run:  func(w *world, t target) error { return w.start(t.m) }},
		{name: "restart-node", weight: 2, takes: aNode, hows: stops, run: func(w *world, t target) error { return w.restart(t.how, t.m) }},
		{name: "restart-all", weight: 2, hows: stops, run: func(w *world, t target) error { return w.restart(t.how, w.running()...) }},
		{name: "add-node", weight: 6, takes: anyNode, ops: "InitCluster InviteNode JoinCluster ReplaceOwner", run: (*world).addNode,
			when: func(w *world, t target) bool { return t.m == nil && w.allRunning() }},
		{name: "remove-node", weight: 2, takes: anyNode, ops: "RemoveNode", when: dispensable, run: (*world).removeNode},
		{name: "declare-stolen", weight: 2, takes: anyNode, ops: "SettleTheft", when: dispensable, run: (*world).declareStolen},
		{name: "replace-node", weight: 2, takes: anyNode, ops: "ReplaceNode", run: (*world).replaceNode,
			when: func(w *world, t target) bool {
				return dispensable(w, t) && len(w.members) == 3 && t.m != w.owner && w.owner != nil
			}},
		{name: "go-offline", weight: 3, takes: aNode | aNumber, hows: []string{"briefly", "restore"}, ops: "ChangeSettings",
			when: mayGoOffline, run: (*world).goOffline},
		{name: "force-recovery", weight: 2, takes: anyNode, ops: "ForceRecovery", run: (*world).forceRecovery,
			when: func(w *world, t target) bool { return forcible(w, t) && (t.m.running() || !w.lags(t.m)) }},
		{name: "force-lagging-node", weight: 10, takes: anyNode, run: (*world).forceRecovery,
			when: func(w *world, t target) bool { return forcible(w, t) && !t.m.running() && w.lags(t.m) }},
	}
}

// forcible reports whether a member with a token could be forced to continue without the others. Under a policy on removing nodes,
// people would have to agree in its console first, which the explorer does not do.
func forcible(w *world, t target) bool {
	if t.m == nil || len(w.members) == 1 || len(t.m.seats) == 0 {
		return false
	}

	known := w.record
	if !t.m.running() {
		known = t.m.missed
	}
	return !known.policies[policy{Act: "node.remove"}]
}

// lags reports whether a stopped node has missed a change of accounts, policies, clients, slots, the recovery code or the card.
func (w *world) lags(m *machine) bool {
	return m.missed.settings(true) != w.settings(true) || m.missed.code != w.code || m.missed.card != w.card
}

// dispensable reports whether all other nodes are running, and one of them has a token.
func dispensable(w *world, t target) bool {
	return t.m != nil && !slices.ContainsFunc(w.members, func(m *machine) bool { return m != t.m && !m.running() }) &&
		slices.ContainsFunc(w.others(t.m), func(m *machine) bool { return len(m.seats) > 0 })
}

func (w *world) restart(how string, machines ...*machine) error {
	for _, m := range machines {
		if err := w.stop(m, how); err != nil {
			return err
		}
	}
	for _, m := range machines {
		if err := w.start(m); err != nil {
			return err
		}
	}
	return nil
}

type invitation struct{ Code, Address, Fingerprint, Invitation string }

// join lets a new machine join and creates its slots.
func (w *world) join(name string, i invitation) error {
	m, err := w.newMachine(name)
	if err != nil {
		return err
	}

	delete(w.left, name)
	if err := w.enter(m, i); err != nil {
		return err
	}

	for _, slot := range slotNames {
		if err := w.createSlot(m, slot); err != nil {
			return err
		}
	}
	return nil
}

func (w *world) enter(m *machine, i invitation) error {
	w.members = append(w.members, m)
	secret := i.Invitation
	args := []string{"join"}
	if secret == "" { // an older program
		secret = i.Code
		args = append(args, "--address", i.Address, "--fingerprint", i.Fingerprint)
	}
	if _, err := w.typed(m, secret, args...); err != nil {
		return fmt.Errorf("%s cannot join: %v", m.name, err)
	}
	return w.awaitMember(m)
}

// awaitMember waits until a node has a majority and knows the members.
func (w *world) awaitMember(m *machine) error {
	return w.eventually(func() error {
		var s status
		if err := m.get("/status", &s); err != nil {
			return err
		}
		return w.checkMembers(m, s)
	})
}

func (w *world) addNode(t target) error {
	i, err := w.invite(t.node)
	if err != nil {
		return err
	}
	return w.join(t.node, i)
}

// invite first replaces the owner, if its key was lost with a node.
func (w *world) invite(name string) (i invitation, err error) {
	m := w.first()
	if w.owner != nil {
		err := w.changeInto(&i, m, "invite.add", "", "nodes", "invite", name)
		return i, err
	}

	var s offlineStatus
	if err := m.get("/status", &s); err != nil || s.Ceremony != nil {
		return i, cmp.Or[error](err, refusal("an offline machine invites no node, so it needs no new owner"))
	}
	if err := w.revokeMachines(); err != nil {
		return i, err
	}

	w.stopAgents()
	if _, err := w.change(m, "", "", "identity", "replace-owner", "--yes"); err != nil {
		return i, err
	}

	w.owner = m
	clear(w.left)                         // they cannot learn from a cluster with another owner that they have left
	if err := w.eventually(func() error { // no node can join until all are certified, and the owner has changed
		var b backups
		if err := m.get("/backups", &b); err != nil || b.Code.Confirmed {
			return cmp.Or(err, errors.New("the cluster still has its old owner"))
		}
		return w.changeInto(&i, m, "invite.add", "", "nodes", "invite", name)
	}); err != nil {
		return i, fmt.Errorf("the new owner does not certify the nodes: %v", err)
	}

	return i, w.confirmRecoveryCode(m)
}

// lose records that machines are gone with their tokens.
func (w *world) lose(machines ...*machine) {
	w.doubt(w.keys...)
	w.nodeLost = true
	w.faulted = true
	for _, m := range slices.Clone(machines) {
		m.kill()
		m.agent.kill()
		if w.program.carries || !slices.ContainsFunc(slotNames, m.shared) {
			w.left[m.name] = m
		}
		w.members = slices.DeleteFunc(w.members, func(o *machine) bool { return o == m })
		if w.owner == m {
			w.owner = nil
		}
	}
}

// other returns a member that is not m.
func (w *world) other(m *machine) *machine { return w.others(m)[0] }

// giveUp returns the flag that the removal of a node with a shared token needs.
func (m *machine) giveUp() string {
	return fmt.Sprint("--give-up=", slices.ContainsFunc(slotNames, m.shared))
}

func (w *world) removeNode(t target) error {
	if err := w.checkPreview(t.m); err != nil {
		return err
	}
	if _, err := w.change(w.other(t.m), "node.remove", "", "nodes", "remove", t.node, t.m.giveUp()); err != nil {
		return err
	}
	return w.afterRemoval(t.m)
}

// declareStolen also marks the keys of the node as dealt with, so that they stay in the history.
func (w *world) declareStolen(t target) error {
	m := w.other(t.m)
	if _, err := w.change(m, "node.remove", "", "nodes", "remove", t.node, "--stolen", "--yes", t.m.giveUp()); err != nil {
		return err
	}

	w.expose()
	if err := w.afterRemoval(t.m); err != nil {
		return err
	}

	delete(w.left, t.node)
	var thefts []struct {
		Record string
		Open   int
	}
	if err := m.get("/cluster/stolen", &thefts); err != nil || thefts[0].Open == 0 {
		return err
	}
	_, err := w.change(m, "", "", "nodes", "stolen", "--settle", thefts[0].Record)
	return err
}

// afterRemoval switches a removed machine off, once the others no longer need its vote. A client may know no other node.
func (w *world) afterRemoval(m *machine) error {
	running := m.process
	m.process = nil // so that lose leaves it running
	defer running.kill()
	w.lose(m)
	for _, o := range w.members {
		if err := w.awaitMember(o); err != nil {
			return err
		}
	}
	if len(w.members) > 1 {
		return nil
	}
	return w.revokeMachines()
}

func (w *world) replaceNode(t target) error {
	if t.m.running() { // only a node that is offline can be replaced
		if err := w.do(step{action: "stop-node", node: t.node, how: "kill"}); err != nil {
			return err
		}
	}

	out, err := w.change(w.other(t.m), "node.remove", "", "nodes", "replace", t.node, "--yes", t.m.giveUp(), "-o", "json")
	if err != nil {
		return err
	}

	var i invitation
	_ = json.Unmarshal([]byte(out), &i) // there is none if the removal needed approval
	if err := w.afterRemoval(t.m); err != nil {
		return err
	}
	if i.Code == "" {
		return w.addNode(t)
	}
	return w.join(t.node, i)
}

// forceRecovery loses all other nodes. A node that was stopped continues with what it knew then.
func (w *world) forceRecovery(t target) error {
	w.note("All nodes but %s are lost.", t.node)
	if !t.m.running() {
		w.rollBack(t.m.missed)
	}

	w.lose(w.others(t.m)...)
	if !t.m.running() {
		if err := w.start(t.m); err != nil {
			return err
		}
		w.mark = auditEntry{}
	}

	var remains struct{ Obstacle, Sentence string }
	if err := w.eventually(func() error {
		remains.Obstacle = ""
		if err := t.m.get("/cluster/recover", &remains); err != nil || remains.Obstacle == "" {
			return err
		}
		return w.broken(notSettled, "%s cannot be forced to continue: %s", t.node, remains.Obstacle)
	}); err != nil {
		return err
	}

	if _, err := w.typed(t.m, remains.Sentence, "cluster", "recover", "--force"); err != nil {
		return fmt.Errorf("%s was not forced to continue: %v", t.node, err)
	}

	w.wentBack = true
	w.suspend()
	w.doubtLists()
	if err := w.awaitMember(t.m); err != nil {
		return err
	}
	return w.renewLocks(t.m)
}

// renewLocks follows a forced recovery, which may bring back a recovery code or a card that was replaced. People have only the latest ones,
// so the backups must not count as good until the code or card is replaced again.
func (w *world) renewLocks(m *machine) error {
	oldCode := w.code != w.codes[0]
	oldCard := w.card != "" && w.card != w.cards[0]
	if oldCode || oldCard {
		if err := cmp.Or(w.settle(), w.backUp(m), w.settle()); err != nil && !refused(err) {
			return err
		}
		if good, err := w.good(); err != nil || good {
			return cmp.Or(err, w.broken(earlierLock, "the code was replaced: %t; the card: %t", oldCode, oldCard))
		}
	}

	if oldCode {
		if err := w.replaceRecoveryCode(target{m: m}); err != nil {
			return err
		}
	}

	if !oldCard {
		return nil
	}
	return w.useCard(m)
}

// rollBack returns to an earlier record. What other programs have done to tokens since then stays.
func (w *world) rollBack(earlier *record) {
	for _, k := range w.keys {
		if was := earlier.key(k.number); was != nil {
			was.deleted = was.deleted || k.deleted
			was.alias = k.alias
			was.unsure = true
		} else {
			earlier.keys = append(earlier.keys, &key{number: k.number, slot: k.slot, kind: k.kind, wraps: k.wraps, envelope: k.envelope,
				stem: k.stem, alias: k.alias, shares: k.shares, public: k.public,
				fingerprint: k.fingerprint, entry: k.entry, unsure: true})
		}
	}
	w.record, w.drillMissed = earlier, w.drilled
	w.forgetSubjects()
}
