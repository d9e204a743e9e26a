package situation

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/members/peers"
)

// These problems show that two clusters have one ID: one was restored from a backup of the other, and both run.
const (
	twinDanger = "Both clusters have the same keys, and neither sees the revocations and other changes of the other."
	twinRepair = `run "keyferry repair --two-clusters" on each, and let them join again.`
)

var (
	oldNodeRuns = define(Kind{Code: "old_node_runs", severity: Bad, Plain: true, Local: true, link: showNodes,
		Says:   "The old node {subject} still runs, although the cluster was restored without it.",
		plural: "The old nodes {subjects} still run, although the cluster was restored without them.",
		remedy: twinDanger + " Check whether the old nodes have keys or changes that you need. Then stop their daemons, " + twinRepair})
	nodeDisplaced = define(Kind{Code: "node_displaced", severity: Bad, Plain: true, link: showNodes,
		Says:   "At the address of {node}, another cluster with the same ID answers.",
		plural: "At the addresses of {nodes}, another cluster with the same ID answers.",
		remedy: "One of the two was probably restored from a backup. " + twinDanger +
			" Decide which one to keep. Stop the daemons of the other one's nodes, " + twinRepair})
	foreignBackup = define(Kind{Code: "foreign_backup", severity: Bad, Local: true, link: showBackups,
		Says:   "Another cluster with the same ID has stored a backup in {subject}.",
		plural: "Another cluster with the same ID has stored backups in {subjects}.",
		remedy: "A restored copy or an old node has the keys of this cluster and misses its revocations, and a restore could take the wrong history. " +
			"Find that machine, switch it off, and move its files to another place, because they may have keys that you need. " +
			"If they stay, the alert ends 30 days after the last one was found."})
)

// twinProblems reports the running nodes of another cluster with the same ID.
func (v *Situation) twinProblems() (list []Problem) {
	for _, t := range v.Twins {
		if t.Member != "" {
			list = append(list, nodeDisplaced.problem(t.Member, "").
				withText("At the address of %s, another cluster with the same ID answers (%s).", t.Member, t.Address))
		} else {
			list = append(list, oldNodeRuns.problem(v.Node, t.Node, t.Address).
				withText("The old node %s still runs at %s, although the cluster was restored without it.", t.Node, t.Address))
		}
	}
	return list
}

// displaced reports whether another cluster answers at the address of a member.
func (v *Situation) displaced(name string) bool {
	if v.Apart != nil && v.Apart.Node == name && v.Status.Quorum {
		return true
	}
	return slices.ContainsFunc(v.Twins, func(t peers.Twin) bool { return t.Member == name })
}

// strangerProblems reports each destination that has backups of another cluster with the same ID.
func (v *Situation) strangerProblems() (list []Problem) {
	for _, destination := range slices.Sorted(maps.Keys(v.ForeignBackups)) {
		found := v.ForeignBackups[destination]
		list = append(list, foreignBackup.problem(v.Node, destination).
			withText("Another cluster with the same ID has stored %s in %s: %s. %s signed by a machine that calls itself %s, and is not a member.",
				inflect(len(found), "a backup", "backups"), destination, some(fileNames(found)), inflect(len(found), "It is", "The first is"), found[0].Point.Node))
	}
	return list
}

func fileNames(found []backups.ForeignBackup) (names []string) {
	for _, b := range found {
		names = append(names, b.Name)
	}
	return names
}
