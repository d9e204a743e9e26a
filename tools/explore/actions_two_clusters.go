package explore

import (
	"cmp"
	"slices"
)

var unconfirmedRepair = kind{"a node gives up its cluster without a confirmation", false}

// maySplit reports whether three nodes run, and the tokens of each can come back to a cluster that has continued without them. A shared
// token cannot, because the shares of its custodians are given up with the second cluster.
func maySplit(w *world, t target) bool {
	staysOut := func(m *machine) bool {
		return len(m.seats) < len(slotNames) || slices.ContainsFunc(slotNames, m.shared) || slices.ContainsFunc(slotNames, m.failed)
	}
	return w.program.givesWay && len(w.running()) == 3 && forcible(w, t) && !slices.ContainsFunc(w.members, staysOut) &&
		w.find(func(k *key) bool { return w.twin(k) != nil }) == nil
}

// giveWay forces one node to continue. The others return as a second cluster, report that, give it up, and join again with their tokens.
func (w *world) giveWay(t target) error {
	others := w.others(t.m)
	if err := w.do(step{action: "force-recovery", node: t.node}); err != nil {
		return err
	}

	for _, m := range others {
		delete(w.left, m.name)
		defer func() {
			if w.member(m.name) == nil {
				m.kill()
			}
		}()
	}

	if err := w.formSecondCluster(t.m, others); err != nil {
		return err
	}

	for _, m := range others {
		if err := w.giveUpCluster(m); err != nil {
			return err
		}
	}

	for _, m := range others {
		if err := w.configure(m); err != nil {
			return err
		}
		if err := w.start(m); err != nil {
			return err
		}
		if err := w.joinAgain(m); err != nil {
			return err
		}
	}
	return nil
}

// formSecondCluster starts the machines that a forced recovery has removed, and waits until each reports two clusters. The forced node is
// off until they have a majority, or they would learn that they were left behind.
func (w *world) formSecondCluster(forced *machine, others []*machine) error {
	if err := w.stop(forced, "stop"); err != nil {
		return err
	}

	for _, m := range others {
		if err := w.startWithoutNAS(m); err != nil {
			return err
		}
	}

	for _, m := range others {
		if err := w.appendEntry(m); err != nil {
			return err
		}
	}

	if err := w.start(forced); err != nil {
		return err
	}

	for _, m := range others {
		if err := w.awaitAlert(m, "two_clusters"); err != nil {
			return err
		}
	}
	return w.awaitMember(forced)
}

// startWithoutNAS keeps the backups of a second cluster out of the destination, because the record has only one history.
func (w *world) startWithoutNAS(m *machine) error {
	was := w.withoutNAS
	w.withoutNAS = true
	err := w.configure(m)
	w.withoutNAS = was
	if err != nil {
		return err
	}

	w.note("%s: the destination nas is removed from the configuration, until the node has given way", m.name)
	return w.start(m)
}

// giveUpCluster stops a node of the second cluster, and follows the remedy of its alert.
func (w *world) giveUpCluster(m *machine) error {
	if err := w.stop(m, "stop"); err != nil {
		return err
	}

	repair := []string{"repair", "--config", m.path("keyferry.toml"), "--two-clusters"}
	if _, err := w.typed(m, "", repair...); !refused(err) {
		return cmp.Or(err, w.broken(unconfirmedRepair, "%s needs no --yes", m.name))
	}
	if _, err := w.typed(m, "", append(repair, "--yes")...); err != nil {
		return w.broken(remedyFails, "%v", err)
	}
	return nil
}
