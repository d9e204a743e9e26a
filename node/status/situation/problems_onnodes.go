package situation

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/node/status/paths"
)

var clientNotServed = define(Kind{Code: "client_not_served", severity: Warn,
	Says: "Programs on {node} cannot use the client {subject}."})

// unservedClients reports the nodes that have failed to connect a client on the nodes.
func (v *Situation) unservedClients() (list []Problem) {
	for _, name := range slices.Sorted(maps.Keys(v.State.Clients)) {
		c := v.State.Clients[name]
		for _, node := range slices.Sorted(maps.Keys(c.Agents)) {
			if problem := c.Agents[node].Problem; problem != "" && v.Now.Before(c.Until) {
				list = append(list, clientNotServed.problem(node, name).addRemedy("That is because %s.", problem).
					withLink(paths.SigningClient(name), "Show client"))
			}
		}
	}
	return list
}
