package fsm

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestUsedCodesAreNotCalledValid(t *testing.T) {
	s := *play(t, new(state.State), founding()...)
	s.Invites = filled(s.Invites, model.MaxInvites, func(h string) model.Invite { return model.Invite{Hash: h, Expires: epoch.Add(time.Hour), Used: "key"} })
	_, err := try(t, &s, step{"node1", anna, &commands.AddInvite{Hash: testInvite(9), Seconds: 3600}})
	if err == nil || !strings.Contains(err.Error(), "100 invitation codes, including used ones") {
		t.Error(err)
	}
}
