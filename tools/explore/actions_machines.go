package explore

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/tools/explore/p11child"
	"github.com/keyferry/keyferry/tools/explore/world"
	"golang.org/x/sys/unix"
)

var (
	causeUnnamed = world.Kind{Name: "a fault of a machine is not named", Tolerable: true}
	remedyFails  = world.Kind{Name: "the remedy for a fault of a machine is refused"}
)

// machineActions are faults of machines. Each requires that Keyferry names the fault, and then follows the remedy.
func machineActions() []action {
	return []action{
		{name: "move-node", weight: 2, takes: aNode, run: func(w *world.World, t world.Target) error { return move(w, t.M) }},
		{name: "move-all", weight: 1, ops: "LocateNode", when: wholeCluster, run: moveAll},
		{name: "damage-file", weight: 3, takes: aNode | aNumber, hows: []string{"cluster/log.db", "cluster/log.db", "cluster/committed", "member.json", "owner.pem"},
			when: wholeCluster, run: damageFile},
		{name: "fill-disk", weight: 2, takes: aNode | aSlot | aNumber, run: fillDisk,
			when: func(w *world.World, t world.Target) bool { return len(w.Running()) == 3 }},
		{name: "take-snapshots", weight: 8, run: takeSnapshots,
			when: func(w *world.World, t world.Target) bool { return wholeCluster(w, t) && !canRollBack(w, w.Members...) }},
		{name: "roll-back-node", weight: 3, takes: aNode, hows: []string{"all", "data", "data"}, ops: "RestoreCode", run: rollBackNode,
			when: func(w *world.World, t world.Target) bool { return wholeCluster(w, t) && canRollBack(w, t.M) }},
		{name: "roll-back-tokens", weight: 2, takes: aNode, run: rollBackTokens,
			when: func(w *world.World, t world.Target) bool { return wholeCluster(w, t) && canRollBackTokens(w, t.M) }},
		{name: "roll-back-majority", weight: 3, takes: aNode, hows: []string{"keep", "rejoin"}, ops: "RejoinCluster", run: rollBackMajority,
			when: func(w *world.World, t world.Target) bool {
				return len(w.Running()) == 3 && canRollBack(w, w.Members...) && (t.How == "keep" || onlyKeysChanged(w))
			}},
		{name: "roll-back-all", weight: 2, takes: aNode, run: rollBackAll,
			when: func(w *world.World, t world.Target) bool {
				return wholeCluster(w, t) && canRollBack(w, w.Members...) && onlyKeysChanged(w)
			}},
	}
}

// wholeCluster reports whether the cluster has several members, which are all running.
func wholeCluster(w *world.World, _ world.Target) bool {
	return len(w.Members) > 1 && w.AllRunning()
}

// move gives machines new peer addresses, all at once.
func move(w *world.World, machines ...*world.Machine) error {
	for _, m := range machines {
		address, err := w.FreeAddress()
		if err != nil {
			return err
		}
		m.Peer = address
		w.Note("%s: peer.listen becomes %s", m.Name, m.Peer)
		if err := w.Configure(m); err != nil {
			return err
		}
	}
	return restart(w, "stop", machines...)
}

func moveAll(w *world.World, _ world.Target) error {
	if err := move(w, w.Members...); err != nil {
		return err
	}
	return locate(w, w.Members)
}

// locate brings machines together of which none knows the address of another.
func locate(w *world.World, machines []*world.Machine) error {
	m := machines[0]
	if err := awaitAlert(w, m, "address_changed"); err != nil {
		return err
	}
	for _, o := range machines[1:] {
		if _, err := w.Typed(m, "", "nodes", "locate", o.Name, o.Peer); err != nil {
			return w.Broken(remedyFails, "%v", err)
		}
	}
	return nil
}

// awaitAlert waits until a node has an alert of one of the kinds.
func awaitAlert(w *world.World, m *world.Machine, kinds ...string) error {
	return w.Eventually(func() error {
		var s world.Status
		if err := m.Get("/status", &s); err != nil || slices.ContainsFunc(s.Alerts(), func(p world.Problem) bool { return slices.Contains(kinds, p.Kind) }) {
			return err
		}
		return w.Broken(causeUnnamed, "%s should have the alert %s, and has %+v", m.Name, kinds[0], s.Alerts())
	})
}

// damages are the ways in which a file is damaged, each with the command that does it.
var damages = [][]string{{"truncate", "--size", "10"}, {"truncate", "--size", "0"}, {"shred", "--exact", "--iterations", "0", "--zero"}, {"rm"}}

func damageFile(w *world.World, t world.Target) error {
	if err := w.Stop(t.M, "kill"); err != nil {
		return err
	}

	file := t.M.Path("data/" + t.How)
	damage := damages[t.Fresh%len(damages)]
	w.Note("%s$ %s %s", t.Node, strings.Join(damage, " "), file)
	if err := exec.Command(damage[0], slices.Concat(damage[1:], []string{file})...).Run(); err != nil {
		return err
	}

	printed, err := w.Typed(t.M, "", "repair", "--config", t.M.Path("keyferry.toml"))
	if err != nil {
		return w.Broken(remedyFails, "%v", err)
	}

	if !strings.Contains(printed, file) {
		if err := w.Broken(causeUnnamed, "the repair does not name %s: %s", file, printed); err != nil {
			return err
		}
	}
	return w.Start(t.M)
}

// fillDisk lets no write of a daemon succeed while another node creates a key. A limit on the size of files stands in for a full disk,
// because it needs no privileges.
func fillDisk(w *world.World, t world.Target) (err error) {
	other := w.Other(t.M)
	pid := t.M.Cmd.Process.Pid
	var limit unix.Rlimit
	if err := unix.Prlimit(pid, unix.RLIMIT_FSIZE, nil, &limit); err != nil {
		return err
	}

	w.Note("%s: the disk is full", t.Node)
	if err := unix.Prlimit(pid, unix.RLIMIT_FSIZE, &unix.Rlimit{Max: limit.Max}, nil); err != nil {
		return err
	}
	defer func() {
		w.Note("%s: the disk has space again", t.Node)
		err = cmp.Or(unix.Prlimit(pid, unix.RLIMIT_FSIZE, &limit, nil), err)
	}()

	if err := appendEntry(w, other); err != nil {
		return err
	}
	if err := awaitAlert(w, other, "disk_full", "disk_fails"); err != nil {
		return err
	}
	if create := (world.Target{Step: world.Step{Slot: t.Slot, Fresh: t.Fresh, How: p11child.Plain}, M: other}); roomForKey(w, create) {
		return createKey(w, create)
	}
	return nil
}

// appendEntry waits until a node can add an entry to the cluster's audit log. The act changes nothing else, so it may be repeated.
func appendEntry(w *world.World, m *world.Machine) error {
	return w.Eventually(func() error {
		var s world.Status
		file := m.Path("audit.jsonl")
		defer os.Remove(file)
		if err := m.Get("/status", &s); err != nil || !s.Quorum {
			return cmp.Or(err, w.Broken(world.NotSettled, "%s has no majority", m.Name))
		}
		if _, err := w.Run(m, "", "audit", "export", "--file", file); err != nil {
			return errors.Join(w.Broken(world.NotSettled, "%s cannot record an act", m.Name), err)
		}
		return nil
	})
}
