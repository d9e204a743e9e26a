package review

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestSwitchingCRLsOff(t *testing.T) {
	of := model.CRLRef{Slot: "Slot01", Key: firstKey.Fingerprint}
	off := func(l model.CRL) Review {
		l.Slot = of.Slot
		l.Key = of.Key
		l.Settings.On = true
		return dryRun(t, changed(healthy(2), func(s *state.State) { s.CRLs = map[string]model.CRL{of.Key: l} }), &commands.SetCRL{Of: of})
	}

	r := off(model.CRL{Settings: model.CRLSettings{Public: true}, Revocations: []model.Revocation{{Serial: "1", Version: 1}},
		Current: model.SignedCRL{DER: []byte{1}, NextUpdate: time.Date(2999, 1, 1, 0, 0, 0, 0, time.UTC)}})
	checkSays(t, r, Programs, "Programs that check the CRL", "expires on 2999-01-01")
	checkSays(t, r, Programs, "Programs that fetch the CRL from a node", "no longer serve it")
	checkSays(t, r, Programs, "Revoked certificates", "No CRL has 1 revocation")

	if r := off(model.CRL{}); r.Asks() {
		t.Errorf("without any CRL: %+v", r)
	}
}
