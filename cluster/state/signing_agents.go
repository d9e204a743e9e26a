package state

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// A client on the nodes is a PKCS#11 client that runs on each node of its slot. It has one PIN, which the nodes pass to each other, and
// of which the state has only a hash. Each node enrolls its own agent, so a node's credential ends when the node leaves the slot.

// RunsOn reports whether c is a client on the nodes, and a node takes part in its slot.
func (s *State) RunsOn(c model.Client, node string) bool {
	slot := s.Slots[c.Slot]
	_, seated := slot.Seats[node]
	return c.OnNodes && seated && slot.Takes(node)
}

// ClientPINs returns the hashes of the PINs of all clients on the nodes, also of those that wait for approval.
func (s *State) ClientPINs() (hashes []string) {
	for _, c := range s.Clients {
		if c.OnNodes {
			hashes = append(hashes, c.Code.Hash)
		}
	}

	for _, a := range s.Approvals {
		if a.State != model.ApprovalWaiting || (a.Kind != model.ActSigningAdd && a.Kind != commands.ActSigningCode) {
			continue
		}
		switch cmd, _ := commands.DecodeCommand(a.Kind, a.Data); c := cmd.(type) {
		case *commands.AddClient:
			hashes = append(hashes, c.Client.Code.Hash)
		case *commands.IssueClientCode:
			hashes = append(hashes, c.Code)
		}
	}
	return hashes
}

// FreeSlotID returns the lowest slot ID that no client on the nodes has.
func (s *State) FreeSlotID() (int, error) {
	var taken []int
	for _, c := range s.Clients {
		if c.OnNodes {
			taken = append(taken, c.SlotID)
		}
	}

	for id := range model.MaxSlotID + 1 {
		if !slices.Contains(taken, id) {
			return id, nil
		}
	}
	return 0, model.Refuse("client-nodes-full", model.MaxSlotID+1)
}

// FreeTokenLabel returns a label that no other client on the nodes has, because programs select their token by it. That is the label of
// the slot for its first client, and else the name of the client.
func (s *State) FreeTokenLabel(p model.Client) string {
	taken := map[string]bool{}
	for _, c := range s.Clients {
		taken[c.TokenLabel] = true
	}

	if !taken[p.Slot] {
		return p.Slot
	}

	label := p.Name[:min(len(p.Name), model.MaxLabel)]
	for number := 2; taken[label]; number++ {
		suffix := fmt.Sprint("-", number)
		label = p.Name[:min(len(p.Name), model.MaxLabel-len(suffix))] + suffix
	}
	return label
}
