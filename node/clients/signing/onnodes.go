// A client on the nodes gets a PIN instead of an enrollment code, and defaults that fit a program which creates its own keys.

package signing

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
)

// OnNodes connects the clients that run on the nodes.
type OnNodes interface {
	NewPIN() (pin, hash string, err error)
	Await(ctx context.Context, client string) // until its nodes serve it, or have reported why they cannot
}

// withNodeDefaults fills in what the request for a client on the nodes leaves open.
func withNodeDefaults(n NewClient, slot model.Slot) NewClient {
	if len(n.Uses) == 0 && !n.UsesOfKeys {
		n.Uses = slices.DeleteFunc(model.KeyKinds(), func(kind string) bool {
			return !slices.ContainsFunc(model.UsesOfKey(kind), slot.Settings.Allows)
		})
	}
	if n.Days == 0 {
		n.Days = maxDays
	}
	if len(n.Rights) > 0 {
		return n
	}

	n.Rights = []string{model.RightSign, model.RightDecrypt}
	if len(n.Keys) > 0 { // it was given keys, so it does not manage its own
		return n
	}

	n.Rights = append(n.Rights, model.RightCertificates, model.RightRename)
	if slot.AllowsNew(n.Uses) {
		n.Rights = append(n.Rights, model.RightCreate)
	}
	if !copiesAutomatically(slot) && slot.AllowsNew(n.Uses) {
		n.Rights = append(n.Rights, model.RightSingleCopies)
	}
	return n
}

// copiesAutomatically reports whether a new key of a slot reaches a second HSM without a person.
func copiesAutomatically(slot model.Slot) bool {
	return slot.Sync.Mode == model.Automatic && coverage.CountTokens(slot, coverage.TakesPart(slot)) >= 2
}

// NodeWarnings returns a sentence for each node on which programs cannot use a client on the nodes.
func NodeWarnings(s *state.State, c model.Client) (list []string) {
	_, added := s.Clients[c.Name] // otherwise it waits for approval
	if !added || c.InDoubt() {
		return nil
	}

	for _, node := range slices.Sorted(maps.Keys(s.Nodes)) {
		switch own := c.Agents[node]; {
		case own.Ready || !s.RunsOn(c, node):
		case own.Problem == "":
			list = append(list, fmt.Sprintf("programs on %s cannot use the client %s yet, because that node has not connected it", node, c.Name))
		default:
			list = append(list, fmt.Sprintf("programs on %s cannot use the client %s: %s", node, c.Name, own.Problem))
		}
	}
	return list
}

// singleCopyWarnings says if the new keys of a client on the nodes stay in one HSM, since it gets the right for that by default.
func singleCopyWarnings(s *state.State, c model.Client) []string {
	slot := s.Slots[c.Slot]
	switch {
	case !c.OnNodes || !c.May(model.RightSingleCopies) || copiesAutomatically(slot):
		return nil
	case slot.Sync.Mode == model.Automatic:
		return []string{fmt.Sprintf("each key that the client %s creates is in one HSM until slot %q has a second one", c.Name, c.Slot)}
	}
	return []string{fmt.Sprintf("each key that the client %s creates stays in one HSM at first, because slot %q does not copy keys automatically", c.Name, c.Slot)}
}

// redactAgents returns the enrollments of nodes without the hashes of their proofs.
func redactAgents(agents map[string]model.NodeAgent) map[string]model.NodeAgent {
	agents = maps.Clone(agents)
	for node, own := range agents {
		own.PIN = ""
		agents[node] = own
	}
	return agents
}
