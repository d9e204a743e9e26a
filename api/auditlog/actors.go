package auditlog

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// An ActorGroup is one of the groups into which those who act fall. Each entry belongs to exactly one.
type ActorGroup string

// The groups of actors.
const (
	People   ActorGroup = "people"   // with their login, or on the command line of a node
	Programs ActorGroup = "programs" // with an API token, or as a client
	Nodes    ActorGroup = "nodes"    // by themselves
)

// ActorGroups lists the groups in the order of forms.
var ActorGroups = []ActorGroup{People, Programs, Nodes}

// GroupOf says who has caused an entry. A refused login belongs to the node that has recorded it, because nobody knows who tried.
func GroupOf(e model.Entry) ActorGroup {
	switch {
	case e.Actor.Kind == model.ByNode:
		return Nodes
	case e.Act == new(commands.CarrySeat).Kind(): // a returning node sends it in the name of root, so that policies apply
		return Nodes
	case e.Actor.Kind == model.ByClient, e.Actor.Token != "":
		return Programs
	}
	return People
}
