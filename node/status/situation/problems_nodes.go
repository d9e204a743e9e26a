package situation

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/status/words"
)

var (
	showNodes  = link{"/cluster", "Show nodes"}
	leftBehind = define(Kind{Code: "left_behind", severity: Bad, Plain: true, Local: true, link: link{"/removed", "Show next steps"},
		Says: "The cluster was forced to continue without {node}."})
	nodeRemoved = define(Kind{Code: "node_removed", severity: Bad, Plain: true, Local: true, link: leftBehind.link,
		Says: "{node} was removed from the cluster."})
	nodeSealed = define(Kind{Code: "node_sealed", severity: Bad, Plain: true, Local: true,
		Says:   "Node {node} is sealed.",
		remedy: `Its slots are closed, and it takes no part in the cluster. Run "keyferry unseal" on it.`})
)

// Sealed returns the only problem of a sealed node, which has no Situation.
func Sealed(node string) Problem { return nodeSealed.problem(node, "") }

// excluded reports whether this node was removed or left behind.
func (v *Situation) excluded() bool { return v.Left != nil || !v.Removed.IsZero() }

func (v *Situation) exclusionProblem() Problem {
	effect := phrasef("%s shows old data. Its HSM and the keys in it were not changed.", phrase{"WebConf here", "WebConf on " + v.Node})
	if l := v.Left; l != nil {
		return leftBehind.problem(v.Node, "").
			withText("%s is no longer part of the cluster: %s was forced to continue without it, %s.", v.Node, l.Node, v.relative(l.Time)).
			addRemedy("It activates no slots, and %s The node can join again.", effect)
	}
	return nodeRemoved.problem(v.Node, "").withText("%s was removed from cluster %s.", v.Node, v.State.Cluster.Name).
		addRemedy("It gets no updates and activates no slots, and %s", effect)
}

var (
	twoClusters = define(Kind{Code: "two_clusters", severity: Bad, Plain: true, Local: true, link: showNodes,
		Says:    "A node was forced to continue without {node}, so there are two clusters.",
		remedy:  "Neither sees changes in the other. Decide which one to keep.",
		visible: func(v *Situation, _ Identity) bool { return v.Status.Quorum }})
	noMajority = define(Kind{Code: "no_majority", severity: Bad, Plain: true, Local: true, link: showNodes, causes: obstacleKeys,
		Says:   "{node} cannot reach a majority of the cluster.",
		plural: "{nodes} cannot reach a majority of the cluster, so nothing can be changed.",
		remedy: "You can still view everything and activate slots, and programs can use their keys. " +
			"Package files can be imported. New packages, codes and accounts have to wait."})
)

func (v *Situation) quorumProblems() []Problem {
	if a := v.Apart; a != nil && v.Status.Quorum {
		return []Problem{twoClusters.problem(v.Node, "").
			withText("There are two clusters now: %s was forced to continue without %s, %s.", a.Node, v.Node, v.relative(a.Time)).
			addRemedy("To keep %s, remove %s %s.", phrase{"this one", "the one with " + v.Node}, a.Node, v.here()).
			addRemedy(`To keep the other, give up %s. On each node that you give up, stop the daemon, run "keyferry repair --two-clusters", `+
				"and let the node join again.",
				phrase{"this side", "the side of " + v.Node})}
	}

	if v.Status.Quorum {
		return nil
	}

	p := noMajority.problem(v.Node, "").withText("%s cannot reach a majority of the cluster, so nothing can be changed.", phrase{"This node", v.Node})
	if voters := v.Status.Voters; len(voters) > 1 {
		cannotWrite := func(name string) bool { return v.Seen[name].Answers && v.Seen[name].Health.DiskError != "" }
		p = p.addRemedy("At least %d of %s must run and reach each other.", len(voters)/2+1, words.And(voters))
		switch offline := v.offline(); {
		case len(v.Obstacles()) > 0 || slices.ContainsFunc(voters, cannotWrite):
			p = p.addRemedy("Another alert names the probable cause.")
		case len(offline) > 0:
			p = p.addRemedy("Offline: %s. If they are permanently lost, one node can be forced to continue without them.", words.And(offline))
		case v.Votes().Answer == len(voters):
			p = p.addRemedy("All of them answer. After a restart, they need a few seconds to elect a leader.")
		}
	}

	return []Problem{p}
}

var (
	nodeOffline = define(Kind{Code: "node_offline", severity: Warn, Plain: true, link: showNodes, visible: nodeOnline, causes: offlineCauses,
		Says:   "Node {node} is offline.",
		plural: "Nodes {nodes} are offline.",
		remedy: "Its keys and slots are not known until it is back. Check that it is running and that the nodes can reach each other."})
	diskFull = define(Kind{Code: "disk_full", severity: Bad, Plain: true, link: showNodes, visible: nodeOnline,
		Says:   "The disk of node {node} is full.",
		plural: "The disks of {nodes} are full.",
		remedy: "It cannot send or receive keys and gets no updates from the cluster. " +
			"Free some space on the disk with its data_dir. The node then continues automatically.",
		pluralRemedy: "These nodes cannot send or receive keys and get no updates from the cluster. " +
			"Free some space on the disk with the data_dir of each. They then continue automatically."})
	diskFails = define(Kind{Code: "disk_fails", severity: Bad, link: showNodes, visible: nodeOnline,
		Says:   "Node {node} cannot write to its disk.",
		plural: "{nodes} cannot write to their disks.",
		remedy: "It gets no updates and does not lead the cluster. Check the disk with its data_dir, and whether its file system is frozen or read-only. " +
			"The node continues automatically when the disk works again."})
	snapshotFails = define(Kind{Code: "snapshot_fails", severity: Warn, link: showNodes, visible: nodeOnline, causes: onSameNode(diskFull, diskFails),
		Says:   "Node {node} cannot save a snapshot of the cluster's data.",
		plural: "{nodes} cannot save a snapshot of the cluster's data.",
		remedy: "No data is lost, but the node needs more and more disk space, and takes longer to start. " +
			"If the data is too large, remove slots or nodes that are no longer used. Otherwise, check the disk that holds the node's data_dir."})
	clockDiffers = define(Kind{Code: "clock_differs", severity: Warn, Plain: true, link: showNodes, visible: clockComparable,
		Says:   "The clock of {node} differs from that of another node, or, on an offline machine, is earlier than an entry of the audit log.",
		plural: "The clocks of {nodes} differ from that of this node.",
		remedy: "With this difference no node can join, and if it reaches five minutes, no keys are copied between the two nodes. " +
			"Use the same time source on all nodes."})
)

func (v *Situation) nodeProblems() (list []Problem) {
	for _, name := range v.offline() {
		p := nodeOffline.problem(name, "").withText("Node %s has been offline since %s started.", name, v.thisNode())
		if last := v.Seen[name].Last; !last.IsZero() {
			p = p.withText("Node %s is offline, last seen %s.", name, v.relative(last))
		}
		if v.State.Nodes[name].Protector == model.ByPassphrase {
			p = p.addRemedy("Its node key is protected by a passphrase: after every start, somebody must run keyferry unseal on it.")
		}
		if slices.Contains(v.Status.Voters, name) && v.Status.Quorum {
			p = p.addRemedy("%s", v.Votes())
		}
		list = append(list, p)
	}

	for _, name := range v.Names() {
		seen := v.Seen[name]
		if seen.Answers && seen.Health.DiskFull {
			list = append(list, diskFull.problem(name, ""))
		} else if seen.Answers && seen.Health.DiskError != "" {
			list = append(list, diskFails.problem(name, "").withText("Node %s cannot write to its disk: %s", name, words.Stopped(seen.Health.DiskError)))
		}
		if seen.Answers && seen.Health.SnapshotError != "" {
			list = append(list, snapshotFails.problem(name, "").
				withText("Node %s cannot save a snapshot of the cluster's data: %s", name, words.Stopped(seen.Health.SnapshotError)))
		}
		if seen.Answers && seen.Clock.Past(v.ClockLimit) {
			list = append(list, clockDiffers.problem(name, "").withText("%s", words.Sentence(seen.Clock.Of(name, v.Node))))
		}
	}

	return list
}

// offline returns the nodes that do not answer, are not known to run, and at whose address no other cluster answers.
func (v *Situation) offline() []string {
	return slices.DeleteFunc(v.Names(), func(name string) bool { return v.Seen[name].Runs() || v.displaced(name) })
}

// nodeOnline is also true for a removed node, whose problems are no longer those of the cluster.
func nodeOnline(v *Situation, id Identity) bool {
	_, member := v.State.Nodes[id.Node]
	return !member || v.Seen[id.Node].Answers
}

// clockComparable reports whether a difference of a node's clock would be noticed. This node cannot compare its clock with itself, so a
// problem with its own clock is resolved only once all nodes answer and agree with it.
func clockComparable(v *Situation, id Identity) bool {
	if id.Node != v.Node {
		return nodeOnline(v, id)
	}
	return !slices.ContainsFunc(v.Names(), func(n string) bool { return !v.Seen[n].Answers || v.Seen[n].Clock.Past(v.ClockLimit) })
}

func offlineCauses(c causeIndex, p Problem) []problemKey {
	if !c.v.Status.Quorum {
		return []problemKey{{noMajority, c.v.Node, ""}}
	}
	if ends := c.v.IdentityEnds[p.Node]; !ends.IsZero() && !ends.After(c.v.Now) {
		return []problemKey{{identityExpires, p.Node, ""}}
	}
	return nil
}

var (
	reloadFailed = define(Kind{Code: "reload_failed", severity: Warn, Local: true,
		Says:   "{node} could not reload its configuration.",
		remedy: "Run keyferry reload on the node to see the cause, correct it, and run the command again. A restart may fail for the same cause."})
	restartNeeded = define(Kind{Code: "restart_needed", severity: Info, Plain: true, Local: true,
		Says:   "Changed settings of {node} need a restart.",
		plural: "Changed settings of {nodes} need a restart.",
		remedy: "Before a restart, run keyferry serve --check to test them, and keyferry forecast to see what it would close."})
)

// reloadProblems reports differences between the configuration file and the running daemon. After a reload by SIGHUP, no command has
// shown them. The text omits the error, because that can quote the file, which only root and the daemon may read.
func (v *Situation) reloadProblems() (list []Problem) {
	r := v.Reloaded
	if r.Error != "" {
		list = append(list, reloadFailed.problem(v.Node, "").
			withText("%s could not reload its configuration %s, and keeps its earlier settings.", v.Node, v.relative(r.Time)))
	}
	if len(r.Restart) > 0 {
		list = append(list, restartNeeded.problem(v.Node, "").
			withText("Changed settings of %s are not applied until its daemon restarts: %s.", v.Node, words.And(r.Restart)))
	}
	return list
}

var (
	reportOverdue = define(Kind{Code: "report_overdue", severity: Bad, link: showNodes, visible: nodeOnline,
		Says:   "{node} cannot find out or report its current state.",
		plural: "{nodes} cannot find out or report their current state.",
		causes: onSameNode(noMajority, moduleStopped, diskFull, diskFails)})
	keysUnlisted = define(Kind{Code: "slot_too_full", severity: Bad, Plain: true, visible: slotOpen,
		Says:   "Slot {subject} on {node} holds more keys than can be listed.",
		remedy: "They are not shown and not copied to other nodes. Delete keys that are no longer needed, or create new keys in another slot."})
	listingIncomplete = define(Kind{Code: "listing_incomplete", severity: Warn, Plain: true, link: showBackups,
		Says: "The HSM of {node} does not list all objects of slot {subject}.",
		remedy: "No key is deleted on other nodes because of this, and Keyferry finds known keys by their names. " +
			"New keys of other programs may be missed, and are then not copied or backed up. " +
			"Raise the module's limit for the results of a search, or keep fewer keys in the slot."})
)

// reportProblems finds the nodes that cannot list their tokens or report to the cluster. Pages show old data for them.
func (v *Situation) reportProblems() (list []Problem) {
	type group struct{ what, cause string }
	for _, name := range v.Names() {
		seen := v.Seen[name]
		if !seen.Answers {
			continue
		}

		late := map[group][]acts.Overdue{}
		var order []group
		for _, o := range seen.Health.Overdue {
			if v.onlyAwaitsUpgrade(o) { // upgrading covers it
				continue
			}

			g := group{o.What, o.Cause}
			if o.Cause == acts.CauseMajority {
				g.what = "" // it can report nothing at all
			}
			if late[g] == nil {
				order = append(order, g)
			}
			late[g] = append(late[g], o)
		}

		for _, g := range order {
			if g.cause != acts.CauseMajority || v.Status.Quorum { // otherwise noMajority covers it
				list = append(list, v.overdueProblem(name, g.what, g.cause, late[g]))
			}
		}

		for _, label := range slices.Sorted(maps.Keys(seen.Health.Unlisted)) {
			n := seen.Health.Unlisted[label]
			list = append(list, keysUnlisted.problem(name, label).withLink(v.PageOn(name, "/slots"), "Show slots").
				withText("%s of slot %s on %s %s not listed: the slot holds more than the maximum of %d.",
					words.Plural(n, "key"), label, name, words.Are(n), v.State.Keys[label][name].List().Len()))
		}
		list = append(list, v.uncountedProblems(name)...)
	}

	return list
}

// listingProblems reports the tokens whose modules do not list all objects.
func (v *Situation) listingProblems() (list []Problem) {
	for _, l := range catalog.IncompleteListings(v.State) {
		list = append(list, listingIncomplete.problem(l.Node, l.Slot))
	}
	return list
}

// uncountedProblems reports the closed slots of a node whose replicated list of keys is full. After a restart, the node cannot count the
// keys that do not fit into the list until the slot is activated.
func (v *Situation) uncountedProblems(name string) (list []Problem) {
	for _, label := range slices.Sorted(maps.Keys(v.State.Keys)) {
		inv := v.State.Keys[label][name]
		if inv.Full() && v.Seen[name].Health.Unlisted[label] == 0 && v.State.Slots[label].Seats[name].State != model.Active {
			list = append(list, keysUnlisted.problem(name, label).withSeverity(Warn).withLink(v.PageOn(name, "/slots"), "Show slots").
				withText("Slot %s on %s may hold more than the maximum of %d keys that can be listed.", label, name, inv.List().Len()).
				addRemedy("Activate the slot to count them."))
		}
	}
	return list
}

// overdueProblem summarizes the reports of a node that are late for one cause.
func (v *Situation) overdueProblem(name, what, cause string, late []acts.Overdue) Problem {
	since := slices.MinFunc(late, func(a, b acts.Overdue) int { return a.Since.Compare(b.Since) }).Since
	var names []string
	for _, o := range late {
		if o.Name != "" {
			names = append(names, o.Name)
		}
	}

	slots := inflect(len(names), "slot ", "slots ") + some(names)
	why := words.Stopped(late[0].Why)
	p := reportOverdue.problem(name, "").addRemedy("The problem started %s. The node keeps trying.", v.relative(since))
	switch what {
	case model.ActUse, model.ActUseLimit, model.ActCounts:
		return v.usesProblem(p, name, late)
	case acts.DueKeys:
		p = p.withText("The keys of %s on %s cannot be listed: %s", slots, name, why).
			addRemedy("Pages show old data for them, and new keys are not copied to other nodes.").withLink(v.PageOn(name, "/slots"), "Show slots")
	case acts.DueMark:
		p = p.withText("If a program deletes a key of %s on %s, the other nodes do not delete it: %s", slots, name, why).
			addRemedy("Deleted keys stay on the other nodes until somebody deletes them everywhere.").withLink(v.PageOn(name, "/slots"), "Show slots")
	case acts.DueSlot:
		p = p.withText("%s cannot report the state of %s to the other nodes: %s", name, slots, why).
			addRemedy("Their pages show the previous state.").withLink(v.PageOn(name, "/slots"), "Show slots")
	case acts.DueApp:
		p = p.withText("%s cannot report the result of restarting %s to the other nodes: %s", name, some(names), why).
			addRemedy("Their pages show the previous restart.").withLink(v.PageOn(name, "/applications"), "Show applications")
	case acts.DueReceipts:
		p = p.withText("%s cannot send its receipts to the other nodes: %s", name, why).
			addRemedy("They do not know yet what was imported there.").withLink(v.PageOn(name, "/sync"), "Show packages")
	case acts.DueAudit:
		p = p.withText("%s cannot write to the audit log of the cluster: %s", name, why).
			addRemedy("Until then, its entries are kept on its disk.").withLink(v.PageOn(name, "/audit"), "Show audit log")
	default:
		p = p.withText("%s cannot report anything to the other nodes: %s", name, why).addRemedy("Their pages show old data for it.")
	}

	return p.addRemedy("%s", map[string]string{
		acts.CauseHSM:      fmt.Sprintf("Check that the HSM is connected and responds. The log of %s has details.", name),
		acts.CauseMajority: fmt.Sprintf("Check that %s can reach the other nodes.", name),
		acts.CauseNode:     fmt.Sprintf("Check whether the disk of %s is full or broken. Its log has details.", name),
		acts.CauseUpgrade:  "Upgrade the nodes that run an older version.",
		acts.CauseCluster:  fmt.Sprintf("If the reason does not show what to do, report this as a bug in Keyferry and include the log of %s.", name),
	}[cause])
}
