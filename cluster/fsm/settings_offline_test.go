package fsm

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func declaringOffline() []step {
	return []step{{"node1", console, &commands.TakeLease{ID: "lease"}}, {"node1", console, &commands.SetSettings{Lease: "lease", Offline: true}}}
}

// The setting must not silence a cluster in operation, in whichever order its nodes and clients come.
func TestOfflineMachineStaysAlone(t *testing.T) {
	alone := play(t, new(state.State), founding()...)
	joining := admission("node2", 2)
	invite, admit := joining[0], joining[1]
	client := &commands.AddClient{Client: model.Client{Name: "ejbca", Slot: "ca"}}
	declare := &commands.SetSettings{Lease: "lease", Offline: true}

	leased := play(t, alone, declaringOffline()[0])
	withClient := *leased
	withClient.Clients = map[string]model.Client{"ejbca": client.Client}
	offline := play(t, alone, declaringOffline()...)
	if !offline.Settings.Offline {
		t.Fatal("one node without clients is not declared an offline machine")
	}

	for name, c := range map[string]struct {
		before *state.State
		cmd    commands.Command
		says   string
	}{
		"two nodes":             {play(t, leased, joining...), declare, "2 nodes"},
		"a client":              {&withClient, declare, "has clients"},
		"an earlier invitation": {play(t, play(t, alone, invite), declaringOffline()...), admit.cmd, "--offline=false"},
		"a later client":        {offline, client, "--offline=false"},
	} {
		err := apply(c.cmd, c.before.ScratchCopy(), model.Meta{Time: c.before.LastTime(), Node: "node1", Actor: console})
		if err == nil || !strings.Contains(model.AsError(err).Message, c.says) {
			t.Errorf("%s: %v, want %q", name, err, c.says)
		}
	}

	ended := play(t, offline, step{"node1", console, &commands.TakeLease{ID: "next"}},
		step{"node1", console, &commands.SetSettings{Lease: "next", Replaces: offline.Settings.Version}})
	if s := play(t, ended, joining...); len(s.Nodes) != 2 {
		t.Errorf("after the end of the declaration, the cluster has %d nodes", len(s.Nodes))
	}
}

func TestOfflineMachineRefusesInvitationBeforeApproval(t *testing.T) {
	alone := play(t, new(state.State), founding()...)
	invite := admission("node2", 2)[0]
	guarded := func(s *state.State) *state.State {
		next := *s
		next.Policies = map[string]model.Policy{model.ActInviteAdd: {Needs: 1, Role: model.SecurityOfficer}}
		return &next
	}

	_, err := try(t, guarded(alone), invite)
	wantCode(t, err, model.NeedsApproval)

	offline := play(t, alone, declaringOffline()...)
	for _, s := range []*state.State{offline, guarded(offline)} {
		if _, err := try(t, s, invite); err == nil || !strings.Contains(model.AsError(err).Message, "--offline=false") {
			t.Errorf("with %d policies: %v", len(s.Policies), err)
		}
	}
}

func TestEntryAhead(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	report := func(days int) model.Entry {
		return model.Entry{Time: now.AddDate(0, 0, days), Act: "seat.report", Result: model.Done, Actor: model.Actor{Kind: model.ByNode}}
	}
	closing := func(days int) model.Entry {
		return model.Entry{Time: now.AddDate(0, 0, days), Act: "slot.deactivate", Result: model.Done, Actor: console}
	}

	for name, c := range map[string]struct {
		log  []model.Entry
		want bool
	}{
		"a year later":                       {[]model.Entry{closing(-365), report(0)}, false},
		"set back, and started since":        {[]model.Entry{closing(900), report(0), report(0)}, true},
		"corrected after a start ahead":      {[]model.Entry{closing(-365), report(900), report(0)}, true},
		"a ceremony after it was once ahead": {[]model.Entry{report(900), closing(0), report(0)}, false},
	} {
		s := &state.State{Settings: model.Settings{Offline: true}, Audit: c.log}
		if e, got := state.EntryAhead(s, now); got != c.want {
			t.Errorf("%s: got %t, with the entry of %s", name, got, e.Time)
		}
	}
}

// The backup of a ceremony is created while the slot is active. A restore closes it all the same.
func TestOfflineSlotsCountAsClosed(t *testing.T) {
	for _, c := range []struct {
		offline bool
		mode    string
		want    bool
	}{{true, model.Manual, true}, {true, model.Shared, true}, {true, model.Generated, false}, {false, model.Manual, false}} {
		s := &state.State{Settings: model.Settings{Offline: c.offline},
			Slots: map[string]model.Slot{"ca": {Label: "ca", Seats: map[string]model.Seat{"node1": {Node: "node1", Mode: c.mode, State: model.Active}}}}}
		if got := (model.LostSlot{Access: state.LostAccessOf(s, "ca")}).WasClosed(); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
