//go:build !race

package fsm_test

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	. "github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// An offline machine has a search of its own. The other one begins with three nodes, and its moves leave no request or invitation waiting.

// offlineDepth allows for a node that joins, is removed, and uses its invitation again after the declaration.
const offlineDepth = 5

var errNoMove = errors.New("the move is not possible")

type offlineMove struct {
	name string
	do   func(*state.State) (*state.State, error)
}

var oldInvitation = strings.Repeat("0", 64)

var offlineMoves = []offlineMove{
	{"switch the declaration", switchOffline},
	{"invite", func(s *state.State) (*state.State, error) {
		return sendOrRequest(s, &commands.AddInvite{Hash: oldInvitation, Seconds: 60})
	}},
	{"join", func(s *state.State) (*state.State, error) {
		if len(s.Nodes) > 1 {
			return nil, errNoMove
		}
		admitted, err := Branch(s, nodes[node1], daemon(node1), &commands.AdmitNode{Invite: oldInvitation, Node: machineAs(nodes[node2], node2)})
		if err != nil {
			return nil, err
		}
		return Branch(admitted, nodes[node2], daemon(node2), &commands.ConnectNode{Status: model.Connected})
	}},
	{"remove node", func(s *state.State) (*state.State, error) {
		return sendOrRequest(s, &commands.RemoveNode{Node: nodes[node2], GiveUp: true})
	}},
	{"add client", func(s *state.State) (*state.State, error) {
		c := model.Client{Name: "ejbca", Slot: ca, Uses: model.KeyKinds(), Token: model.CertificateHash([]byte("ejbca")),
			Until: Clock(s).AddDate(1, 0, 0), PerMinute: 1}
		return sendOrRequest(s, &commands.AddClient{Client: c})
	}},
	{"revoke client", func(s *state.State) (*state.State, error) {
		return sendOrRequest(s, &commands.RevokeClient{Name: "ejbca", Slot: ca})
	}},
	{"approve", approveOne},
	{"restore", restoreOnce},
}

func machineAs(machine string, node int) model.Node {
	n := fixedNode(machine)
	n.Name = nodes[node]
	n.Protocol = model.Protocol
	return n
}

// sendOrRequest sends a command as anna. If it needs approval, it leaves a request waiting.
func sendOrRequest(s *state.State, cmd commands.Command) (*state.State, error) {
	next, err := Branch(s, nodes[node1], account("anna"), cmd)
	if !errors.Is(err, model.NeedsApproval) {
		return next, err
	}

	request := &commands.RequestApproval{ID: "id-" + strconv.FormatUint(s.Index, 10), Command: cmd.Kind(), Data: certain(json.Marshal(cmd))}
	return Branch(s, nodes[node1], account("anna"), request)
}

func switchOffline(s *state.State) (*state.State, error) {
	leased, err := Branch(s, nodes[node1], account("anna"), &commands.TakeLease{ID: "lease"})
	if err != nil {
		return nil, err
	}
	return Branch(leased, nodes[node1], account("anna"), &commands.SetSettings{Lease: "lease", Replaces: s.Settings.Version, Offline: !s.Settings.Offline})
}

func approveOne(s *state.State) (*state.State, error) {
	for _, id := range slices.Sorted(maps.Keys(s.Approvals)) {
		if a := s.Approvals[id]; a.State == model.ApprovalWaiting {
			return Branch(s, nodes[node1], account("bert"), &commands.Approve{ID: id, Hash: a.Hash})
		}
	}
	return nil, errNoMove
}

// restoreOnce restores a state on a new machine, with all its people.
func restoreOnce(s *state.State) (*state.State, error) {
	if s.Backup.After != nil {
		return nil, errNoMove
	}

	r := model.Restoring{Generation: "restored", Node: machineAs("other-node1", node1), Backup: "backup", From: nodes[node1], Made: Clock(s),
		Open: slices.Sorted(maps.Keys(s.Accounts))}
	return AfterRestore(s, r, model.Meta{Time: Clock(s), Node: nodes[node1], Actor: founder})
}

// loneRoot returns one node with an active manual slot, and with policies on some acts.
func loneRoot(t *testing.T, acts []string) *state.State {
	u := &turn{world: world{s: new(state.State)}, who: founder}
	done := u.do(node1, &commands.CreateCluster{ID: "c1", Name: "Root", Owner: fixedIdentity("owner").Raw, Node: machineAs(nodes[node1], node1)}) &&
		u.create(place{0, node1, ca}, model.Manual)
	for _, p := range honest {
		done = done && u.command(&commands.PutAccount{Name: p.name, Roles: p.roles, Hash: SamplePassword, New: true})
	}
	for _, act := range acts {
		done = done && u.command(&commands.SetPolicy{Act: act, Needs: 1, Role: model.SecurityOfficer})
	}

	if !done {
		t.Fatalf("setting up: %v", u.refusal)
	}
	return u.s
}

// brokenOffline returns the promise of an offline machine that a move has broken, or "".
func brokenOffline(before, after *state.State) string {
	restored := before.Settings.Offline && before.Backup.After == nil && after.Backup.After != nil
	switch {
	case restored && !after.Settings.Offline:
		return "a restore ends the declaration"
	case restored && !after.Backup.After.Slots[ca].WasClosed():
		return "a restore leaves the slot active"
	case after.Settings.Offline && len(after.Nodes) != 1:
		return "an offline machine has another node"
	case after.Settings.Offline && len(after.Clients) > 0:
		return "an offline machine has a client"
	}
	return ""
}

// In every short sequence, an offline machine has one node and no clients, and its restore closes its slot.
func TestSearchOffline(t *testing.T) {
	made := map[string]bool{}
	var explore func(s *state.State, by []string)
	explore = func(s *state.State, by []string) {
		for _, m := range offlineMoves {
			next, err := m.do(s)
			if err != nil {
				continue
			}

			made[m.name] = true
			sequence := append(slices.Clip(by), m.name)
			if broken := brokenOffline(s, next); broken != "" {
				t.Fatalf("%s: %s", broken, strings.Join(sequence, ", "))
			}
			if len(sequence) < offlineDepth {
				explore(next, sequence)
			}
		}
	}

	explore(loneRoot(t, nil), nil)
	explore(loneRoot(t, []string{"invite.add", "signing.add"}), nil)
	for _, m := range offlineMoves {
		if !made[m.name] {
			t.Errorf("the move %q was never made", m.name)
		}
	}
}
