package fsm

import (
	"strings"
	"testing"
	"time"
)

func TestUsedCodesAreNotCalledValid(t *testing.T) {
	s := *play(t, new(State), founding()...)
	s.Invites = filled(s.Invites, maxInvites, func(h string) Invite { return Invite{Hash: h, Expires: epoch.Add(time.Hour), Used: "key"} })
	_, err := try(t, &s, step{"node1", anna, &AddInvite{Hash: testInvite(9), Seconds: 3600}})
	if err == nil || !strings.Contains(err.Error(), "100 invitation codes, including used ones") {
		t.Error(err)
	}
}
