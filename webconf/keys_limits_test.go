package webconf

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

// TestLimitProblems: an HSM that keeps its keys is a warning where they are to be copied automatically, and says what can be done.
func TestLimitProblems(t *testing.T) {
	sends := modules.KeyLimit{Slot: "Slot01", Module: "luna", Way: hsm.OnlySend, Why: "The test failed.", Remedy: "Switch the policy on."}
	takes := modules.KeyLimit{Slot: "Slot01", Module: "luna", Way: hsm.OnlyReceive, Why: "The test failed."}
	for _, c := range []struct {
		mode     string
		limits   []modules.KeyLimit
		severity string
		text     string
	}{
		{model.ByHand, nil, "", ""},
		{model.ByHand, []modules.KeyLimit{sends}, situation.Info, "no private keys leave slot Slot01"},
		{model.Automatic, []modules.KeyLimit{sends}, situation.Warn, "no private keys leave slot Slot01"},
		{model.Automatic, []modules.KeyLimit{takes}, situation.Warn, "takes no private keys"},
		{model.Automatic, []modules.KeyLimit{sends, takes}, situation.Warn, "neither to node1 nor from it"},
	} {
		v := pagetest.PlainSituation(2, 1, 1)
		slot := v.State.Slots["Slot01"]
		slot.Sync.Mode = c.mode
		v.State.Slots["Slot01"] = slot
		v.Limits = c.limits

		list := v.LimitProblems()
		if len(c.limits) == 0 {
			if len(list) > 0 {
				t.Errorf("%+v", list)
			}
			continue
		}

		if len(list) != 1 || list[0].Severity != c.severity || !strings.Contains(list[0].Text, c.text) || strings.Count(list[0].Remedy, "The test failed.") != 1 {
			t.Errorf("%+v: %+v", c, list)
		}
	}
}

// TestGapProblems: nodes whose HSMs have no way in common to wrap keys.
func TestGapProblems(t *testing.T) {
	v := pagetest.PlainSituation(2, 1, 1)
	if list := v.GapProblems(); len(list) > 0 {
		t.Errorf("%+v", list)
	}

	slot := v.State.Slots["Slot01"]
	seat := slot.Seats["node2"]
	seat.Sends = hsm.SchemeRSA
	seat.Opens = hsm.SchemeRSA
	seat.ReceiverRSA = "jws"
	slot.Seats["node2"] = seat
	slot.Sync.Mode = model.Automatic
	v.State.Slots["Slot01"] = slot
	list := v.GapProblems()
	if len(list) != 2 || list[0].Severity != situation.Warn || list[0].Text != "Keys of slot Slot01 cannot be copied from node1 to node2." ||
		!strings.HasPrefix(list[0].Remedy, "The HSM of node1 wraps keys by ECDH only, and that of node2 unwraps them by RSA-OAEP") ||
		!strings.Contains(list[0].Remedy, "Allow the same mechanism on both, or add a node") {
		t.Errorf("%+v", list)
	}
}
