package review

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestDestroyingACAKeyEndsItsCRL(t *testing.T) {
	l := model.CRL{Slot: "Slot01", Key: firstKey.Fingerprint, Settings: model.CRLSettings{On: true},
		Current: model.SignedCRL{DER: []byte{1}, NextUpdate: time.Date(2999, 1, 1, 0, 0, 0, 0, time.UTC)}}
	s := changed(healthy(2), func(s *state.State) { s.CRLs = map[string]model.CRL{l.Key: l} })

	r := dryRun(t, s, &commands.DestroyKey{Slot: l.Slot, Key: l.Key, Label: firstKey.Label})
	checkSays(t, r, Programs, "The CRL of key "+firstKey.Label, "Ends on 2999-01-01")
}
