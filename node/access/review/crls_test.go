package review

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/fsm"
)

func TestSwitchingCRLsOff(t *testing.T) {
	of := fsm.CRLRef{Slot: "Slot01", Key: firstKey.Fingerprint}
	off := func(l fsm.CRL) Review {
		l.Slot = of.Slot
		l.Key = of.Key
		l.Settings.On = true
		return dryRun(t, changed(healthy(2), func(s *fsm.State) { s.CRLs = map[string]fsm.CRL{of.Key: l} }), &fsm.SetCRL{Of: of})
	}

	r := off(fsm.CRL{Settings: fsm.CRLSettings{Public: true}, Revocations: []fsm.Revocation{{Serial: "1", Version: 1}},
		Current: fsm.SignedCRL{DER: []byte{1}, NextUpdate: time.Date(2999, 1, 1, 0, 0, 0, 0, time.UTC)}})
	checkSays(t, r, Programs, "Programs that check the CRL", "expires on 2999-01-01")
	checkSays(t, r, Programs, "Programs that fetch the CRL from a node", "no longer serve it")
	checkSays(t, r, Programs, "Revoked certificates", "No CRL has 1 revocation")

	if r := off(fsm.CRL{}); r.Asks() {
		t.Errorf("without any CRL: %+v", r)
	}
}
