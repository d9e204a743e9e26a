package explore

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

var (
	causeUnnamed = kind{"a fault of a machine is not named", true}
	remedyFails  = kind{"the remedy for a fault of a machine is refused", false}
)

// machineActions are faults of machines. Each requires that Keyferry names the fault, and then follows the remedy.
func machineActions() []action {
	return []action{
		{name: "move-node", weight: 2, takes: aNode, when: repairs, run: func(w *world, t target) error { return w.move(t.m) }},
		{name: "move-all", weight: 1, ops: "LocateNode", when: wholeCluster, run: (*world).moveAll},
		{name: "damage-file", weight: 3, takes: aNode | aNumber, hows: []string{"cluster/log.db", "cluster/log.db", "cluster/committed", "member.json", "owner.pem"},
			when: wholeCluster, run: (*world).damageFile},
		{name: "fill-disk", weight: 2, takes: aNode | aSlot | aNumber, run: (*world).fillDisk,
			when: func(w *world, t target) bool { return repairs(w, t) && len(w.running()) == 3 }},
		{name: "take-snapshots", weight: 8, run: (*world).takeSnapshots,
			when: func(w *world, t target) bool { return wholeCluster(w, t) && !w.canRollBack(w.members...) }},
		{name: "roll-back-node", weight: 3, takes: aNode, hows: []string{"all", "data", "data"}, ops: "RestoreCode", run: (*world).rollBackNode,
			when: func(w *world, t target) bool { return wholeCluster(w, t) && w.canRollBack(t.m) }},
		{name: "roll-back-tokens", weight: 2, takes: aNode, run: (*world).rollBackTokens,
			when: func(w *world, t target) bool { return wholeCluster(w, t) && w.canRollBackTokens(t.m) }},
		{name: "roll-back-majority", weight: 3, takes: aNode, hows: []string{"keep", "rejoin"}, ops: "RejoinCluster", run: (*world).rollBackMajority,
			when: func(w *world, t target) bool {
				return repairs(w, t) && len(w.running()) == 3 && w.canRollBack(w.members...) && (t.how == "keep" || w.onlyKeysChanged())
			}},
		{name: "roll-back-all", weight: 2, takes: aNode, run: (*world).rollBackAll,
			when: func(w *world, t target) bool {
				return w.program.carries && wholeCluster(w, t) && w.canRollBack(w.members...) && w.onlyKeysChanged()
			}},
	}
}

func repairs(w *world, _ target) bool { return w.program.repairs }

// wholeCluster reports whether the build has remedies for faults of machines, and the cluster has several members, which are all running.
func wholeCluster(w *world, t target) bool {
	return repairs(w, t) && len(w.members) > 1 && w.allRunning()
}

func (w *world) others(m *machine) []*machine {
	return slices.DeleteFunc(slices.Clone(w.members), func(o *machine) bool { return o == m })
}

// move gives machines new peer addresses, all at once.
func (w *world) move(machines ...*machine) error {
	for _, m := range machines {
		address, err := w.freeAddress()
		if err != nil {
			return err
		}
		m.peer = address
		w.note("%s: peer.listen becomes %s", m.name, m.peer)
		if err := w.configure(m); err != nil {
			return err
		}
	}
	return w.restart("stop", machines...)
}

func (w *world) moveAll(target) error {
	if err := w.move(w.members...); err != nil {
		return err
	}
	return w.locate(w.members)
}

// locate brings machines together of which none knows the address of another.
func (w *world) locate(machines []*machine) error {
	m := machines[0]
	if err := w.awaitAlert(m, "address_changed"); err != nil {
		return err
	}
	for _, o := range machines[1:] {
		if _, err := w.typed(m, "", "nodes", "locate", o.name, o.peer); err != nil {
			return w.broken(remedyFails, "%v", err)
		}
	}
	return nil
}

// awaitAlert waits until a node has an alert of one of the kinds.
func (w *world) awaitAlert(m *machine, kinds ...string) error {
	return w.eventually(func() error {
		var s status
		if err := m.get("/status", &s); err != nil || slices.ContainsFunc(s.alerts(), func(p problem) bool { return slices.Contains(kinds, p.Kind) }) {
			return err
		}
		return w.broken(causeUnnamed, "%s should have the alert %s, and has %+v", m.name, kinds[0], s.alerts())
	})
}

// damages are the ways in which a file is damaged, each with the command that does it.
var damages = [][]string{{"truncate", "--size", "10"}, {"truncate", "--size", "0"}, {"shred", "--exact", "--iterations", "0", "--zero"}, {"rm"}}

func (w *world) damageFile(t target) error {
	if err := w.stop(t.m, "kill"); err != nil {
		return err
	}

	file := t.m.path("data/" + t.how)
	damage := damages[t.fresh%len(damages)]
	w.note("%s$ %s %s", t.node, strings.Join(damage, " "), file)
	if err := exec.Command(damage[0], slices.Concat(damage[1:], []string{file})...).Run(); err != nil {
		return err
	}

	printed, err := w.typed(t.m, "", "repair", "--config", t.m.path("keyferry.toml"))
	if err != nil {
		return w.broken(remedyFails, "%v", err)
	}

	if !strings.Contains(printed, file) {
		if err := w.broken(causeUnnamed, "the repair does not name %s: %s", file, printed); err != nil {
			return err
		}
	}
	return w.start(t.m)
}

// fillDisk lets no write of a daemon succeed while another node creates a key. A limit on the size of files stands in for a full disk,
// because it needs no privileges.
func (w *world) fillDisk(t target) (err error) {
	other := w.other(t.m)
	pid := t.m.cmd.Process.Pid
	var limit unix.Rlimit
	if err := unix.Prlimit(pid, unix.RLIMIT_FSIZE, nil, &limit); err != nil {
		return err
	}

	w.note("%s: the disk is full", t.node)
	if err := unix.Prlimit(pid, unix.RLIMIT_FSIZE, &unix.Rlimit{Max: limit.Max}, nil); err != nil {
		return err
	}
	defer func() {
		w.note("%s: the disk has space again", t.node)
		err = cmp.Or(unix.Prlimit(pid, unix.RLIMIT_FSIZE, &limit, nil), err)
	}()

	if err := w.appendEntry(other); err != nil {
		return err
	}
	if err := w.awaitAlert(other, "disk_full", "disk_fails"); err != nil {
		return err
	}
	if create := (target{step: step{slot: t.slot, fresh: t.fresh, how: plain}, m: other}); roomForKey(w, create) {
		return w.createKey(create)
	}
	return nil
}

// appendEntry waits until a node can add an entry to the cluster's audit log. The act changes nothing else, so it may be repeated.
func (w *world) appendEntry(m *machine) error {
	return w.eventually(func() error {
		var s status
		file := m.path("audit.jsonl")
		defer os.Remove(file)
		if err := m.get("/status", &s); err != nil || !s.Quorum {
			return cmp.Or(err, w.broken(notSettled, "%s has no majority", m.name))
		}
		if _, err := w.run(m, "", "audit", "export", "--file", file); err != nil {
			return errors.Join(w.broken(notSettled, "%s cannot record an act", m.name), err)
		}
		return nil
	})
}
