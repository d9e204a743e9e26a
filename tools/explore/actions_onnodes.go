package explore

import "github.com/keyferry/keyferry/tools/explore/world"

// The client on the nodes takes part in the actions about grants and closing. world/clients_on_nodes.go has its PINs, and
// world/node_agents.go its agents.

var onNodesActions = []action{
	{name: "grant-on-nodes", weight: 6, takes: aSeat,
		when: func(w *world.World, _ world.Target) bool {
			_, exists := w.Clients[world.Local]
			return !exists
		},
		run: func(w *world.World, t world.Target) error {
			return grant(w, t.M, world.Local, world.Terms{Slot: t.Slot, Uses: "ca,other"})
		}},
}
