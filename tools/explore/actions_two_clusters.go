package explore

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/tools/explore/world"
)

var unconfirmedRepair = world.Kind{Name: "a node gives up its cluster without a confirmation"}

// maySplit reports whether three nodes run, and the tokens of each can come back to a cluster that has continued without them. A shared
// token cannot, because the shares of its custodians are given up with the second cluster.
func maySplit(w *world.World, t world.Target) bool {
	staysOut := func(m *world.Machine) bool {
		return len(m.Seats) < len(world.SlotNames) || slices.ContainsFunc(world.SlotNames, m.Shared) || slices.ContainsFunc(world.SlotNames, m.Failed)
	}
	return len(w.Running()) == 3 && forcible(w, t) && !slices.ContainsFunc(w.Members, staysOut) &&
		w.Find(func(k *world.Key) bool { return w.Twin(k) != nil }) == nil
}

// giveWay forces one node to continue. The others return as a second cluster, report that, give it up, and join again with their tokens.
func giveWay(w *world.World, t world.Target) error {
	others := w.Others(t.M)
	if err := do(w, world.Step{Action: "force-recovery", Node: t.Node}); err != nil {
		return err
	}

	for _, m := range others {
		delete(w.Left, m.Name)
		defer func() {
			if w.Member(m.Name) == nil {
				m.Kill()
			}
		}()
	}

	if err := formSecondCluster(w, t.M, others); err != nil {
		return err
	}

	for _, m := range others {
		if err := giveUpCluster(w, m); err != nil {
			return err
		}
	}

	for _, m := range others {
		if err := w.Configure(m); err != nil {
			return err
		}
		if err := w.Start(m); err != nil {
			return err
		}
		if err := joinAgain(w, m); err != nil {
			return err
		}
	}
	return nil
}

// formSecondCluster starts the machines that a forced recovery has removed, and waits until each reports two clusters. The forced node is
// off until they have a majority, or they would learn that they were left behind.
func formSecondCluster(w *world.World, forced *world.Machine, others []*world.Machine) error {
	if err := w.Stop(forced, "stop"); err != nil {
		return err
	}

	for _, m := range others {
		if err := startWithoutNAS(w, m); err != nil {
			return err
		}
	}

	for _, m := range others {
		if err := appendEntry(w, m); err != nil {
			return err
		}
	}

	if err := w.Start(forced); err != nil {
		return err
	}

	for _, m := range others {
		if err := awaitAlert(w, m, "two_clusters"); err != nil {
			return err
		}
	}
	return awaitMember(w, forced)
}

// startWithoutNAS keeps the backups of a second cluster out of the destination, because the record has only one history.
func startWithoutNAS(w *world.World, m *world.Machine) error {
	was := w.WithoutNAS
	w.WithoutNAS = true
	err := w.Configure(m)
	w.WithoutNAS = was
	if err != nil {
		return err
	}

	w.Note("%s: the destination nas is removed from the configuration, until the node has given way", m.Name)
	return w.Start(m)
}

// giveUpCluster stops a node of the second cluster, and follows the remedy of its alert.
func giveUpCluster(w *world.World, m *world.Machine) error {
	if err := w.Stop(m, "stop"); err != nil {
		return err
	}

	repair := []string{"repair", "--config", m.Path("keyferry.toml"), "--two-clusters"}
	if _, err := w.Typed(m, "", repair...); !world.Refused(err) {
		return cmp.Or(err, w.Broken(unconfirmedRepair, "%s needs no --yes", m.Name))
	}
	if _, err := w.Typed(m, "", append(repair, "--yes")...); err != nil {
		return w.Broken(remedyFails, "%v", err)
	}
	return nil
}
