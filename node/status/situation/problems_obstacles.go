package situation

import (
	"slices"

	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/status/words"
)

// An obstacle is a problem that keeps running nodes from working together. Each has a remedy that needs no majority, so none is a reason
// to force a node to continue without the others.
var (
	dataDiffers = define(Kind{Code: "data_differs", severity: Bad, Plain: true, link: link{"/cluster/compare", "Show differences"}, visible: nodeConnected,
		Says:   "The data of {node} differs from that of other nodes.",
		plural: "The data of {nodes} differs from that of other nodes."})
	clockWrong = define(Kind{Code: "clock_wrong", severity: Bad, Plain: true, link: showNodes, visible: nodeConnected,
		Says:   "The clock of {node} differs so much that certificates are refused.",
		plural: "The clocks of {nodes} differ so much that certificates are refused."})
	certificateInvalid = define(Kind{Code: "node_certificate_invalid", severity: Bad, Plain: true, link: showTrust, visible: nodeConnected,
		Says:   "{node} cannot connect, because a certificate is not valid.",
		plural: "{nodes} cannot connect, because a certificate is not valid."})
	nodeUnreachable = define(Kind{Code: "node_unreachable", severity: Bad, link: showNodes, visible: nodeConnected,
		Says:   "{node} is running, but other nodes cannot connect to it.",
		plural: "{nodes} are running, but other nodes cannot connect to them.",
		remedy: "Check that no firewall blocks connections to that port, and that peer.listen and peer.address are right on {node}."})
	addressChanged = define(Kind{Code: "address_changed", severity: Warn, Local: true, link: showNodes,
		Says: "The cluster has not recorded the new address of {node}."})
	nodeCloned = define(Kind{Code: "node_cloned", severity: Bad, link: showNodes,
		Says: "Two machines claim to be {node}.",
		remedy: "The cluster keeps working with the first one. Switch off the clone, which has the keys and authentication codes of {node}. " +
			"If you do not know who created it, declare {node} stolen."})

	obstacles = []*Kind{dataDiffers, nodeTooOld, clockWrong, certificateInvalid, nodeUnreachable, addressChanged, nodeDisplaced}
)

// nodeConnected reports whether a node is known to work with this one. For this node itself, that takes a majority.
func nodeConnected(v *Situation, id Identity) bool {
	if id.Node == v.Node {
		return v.Status.Quorum
	}
	return nodeOnline(v, id)
}

// obstructed returns the nodes that have an obstacle.
func (v *Situation) obstructed(o acts.Obstacle) []string {
	return slices.DeleteFunc(v.Names(), func(name string) bool { return v.Seen[name].Obstacle != o })
}

// Obstacles returns the known causes that keep nodes from working together.
func (v *Situation) Obstacles() []Problem {
	return slices.Concat(v.divergenceProblems(), v.tooOldProblems(), v.validityProblems(), v.directionProblems(), v.addressProblems(), v.twinProblems())
}

// divergenceProblems names the side without a majority, so that both sides report the same problem.
func (v *Situation) divergenceProblems() (list []Problem) {
	const cause = "Probably machines were returned to a snapshot, so changes such as revocations may be missing on one side."
	const remedy = `Run "keyferry cluster compare" on both sides, and then "keyferry cluster rejoin" on each node of the side that you give up.`
	if v.Seen[v.Node].Health.Rejoins {
		return []Problem{dataDiffers.problem(v.Node, "").withText("%s has given up its data, which differs from that of other nodes.", v.Node).
			addRemedy("Restart its daemon. It then takes their data.")}
	}

	others := v.obstructed(acts.Diverged)
	if len(others) > 0 && !v.Status.Quorum {
		return []Problem{dataDiffers.problem(v.Node, "").withText("The data of %s differs from that of %s.", v.Node, some(others)).
			addRemedy("%s %s changes nothing, and its applications can still use their keys. %s", cause, v.Node, remedy)}
	}

	for _, name := range others {
		p := dataDiffers.problem(name, "").withText("The data of %s differs from that of the majority, so it gets no updates.", name)
		if v.Seen[name].Health.Rejoins {
			list = append(list, p.addRemedy("It has given up its data. Restart its daemon."))
		} else {
			list = append(list, p.addRemedy("%s %s", cause, remedy))
		}
	}

	return list
}

// validityProblems reports the nodes that cannot connect because of a wrong clock or an invalid certificate.
func (v *Situation) validityProblems() (list []Problem) {
	const correct = "Correct the clock that is wrong, and use the same time source on all nodes. They connect again within a minute."
	differing := v.obstructed(acts.WrongClock)
	if len(differing) > 1 && len(v.Silent()) == len(v.State.Nodes)-1 { // no clock agrees with this one
		p := clockWrong.problem(v.Node, "").withText("The clock of %s shows %s, and differs so much from those of %s that certificates are refused.",
			v.Node, v.Now.UTC().Format(minutes), some(differing))
		return []Problem{p.addRemedy(correct)}
	}

	for _, name := range differing {
		list = append(list, clockWrong.problem(name, "").withText("%s", words.Sentence(v.Seen[name].Error+", so certificates are refused")).addRemedy(correct))
	}

	for _, name := range v.obstructed(acts.InvalidCertificate) {
		list = append(list, certificateInvalid.problem(name, "").
			withText("%s and %s cannot connect, although their clocks agree: %s.", v.Node, name, v.Seen[name].Error).
			addRemedy("A node renews its TLS certificate within a minute, if its admin token is active. For an identity certificate: %s",
				node.EndedRemedy("the node that has it")))
	}

	if len(list) > 0 || v.Status.Quorum {
		return list
	}

	// The others may be off, so there is only this node's own certificate to go by.
	if begins, ends := v.IdentityBegins, v.IdentityEnds[v.Node]; v.Now.Before(begins) || (!ends.IsZero() && v.Now.After(ends)) {
		list = append(list, certificateInvalid.problem(v.Node, "").
			withText("The clock of %s shows %s, but its identity certificate is valid only from %s until %s.",
				v.Node, v.Now.UTC().Format(minutes), begins.UTC().Format(minutes), ends.UTC().Format(minutes)).
			addRemedy("Check the clock first. %s", node.EndedRemedy(v.Node)))
	}
	return list
}

const minutes = "2006-01-02 15:04 UTC"

// directionProblems reports the nodes between which connections work in one direction only.
func (v *Situation) directionProblems() (list []Problem) {
	var unable []string // to connect to this node
	for _, name := range v.obstructed(acts.OneWay) {
		if seen := v.Seen[name]; seen.Answers {
			unable = append(unable, name)
		} else {
			list = append(list, nodeUnreachable.problem(name, "").withText("%s is running: %s", name, v.reported(seen.Error+".")))
		}
	}

	if len(unable) > 0 {
		address := v.State.Nodes[v.Node].PeerAddress
		if v.NewAddress != "" {
			address = v.NewAddress
		}
		list = append(list, nodeUnreachable.problem(v.Node, "").
			withText("%s cannot connect to %s at %s, although connections in the other direction work.", some(unable), v.thisNode(), address))
	}

	return list
}

func (v *Situation) addressProblems() []Problem {
	if v.NewAddress == "" || v.Status.Quorum { // with a majority, it is recorded in a moment
		return nil
	}
	return []Problem{addressChanged.problem(v.Node, "").
		withText("%s has the address %s, but the cluster knows it at %s.", phrase{"This node", v.Node}, v.NewAddress, v.State.Nodes[v.Node].PeerAddress).
		addRemedy("The nodes that it reaches follow it within seconds, unless another machine answers at the old address. "+
			`If they have moved too, run "keyferry nodes locate NODE ADDRESS" %s for each of them.`, v.here())}
}

// cloneProblems includes what the other nodes have seen, because neither of the two machines hears from the other.
func (v *Situation) cloneProblems() (list []Problem) {
	listed := map[string]bool{}
	for _, name := range v.Names() {
		for _, c := range v.Seen[name].Health.Clones {
			if v.Seen[name].Answers && !listed[c.Node] {
				listed[c.Node] = true
				list = append(list, nodeCloned.problem(c.Node, "").
					withText("Two machines claim to be %s. The clone is configured with the address %s.", c.Node, c.Address))
			}
		}
	}
	return list
}

// obstacleKeys selects the obstacles, on any node.
func obstacleKeys(causeIndex, Problem) (keys []problemKey) {
	for _, kind := range obstacles {
		keys = append(keys, problemKey{kind: kind})
	}
	return keys
}
