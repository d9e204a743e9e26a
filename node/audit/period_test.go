package audit

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
)

func TestExportRefusesReversedPeriod(t *testing.T) {
	var file bytes.Buffer
	err := new(Trail).Export(t.Context(), callers.Caller{}, &file, trailEpoch.Add(time.Second), trailEpoch)
	if !errors.Is(err, model.Invalid) || file.Len() > 0 {
		t.Errorf("%d bytes were exported: %v", file.Len(), err)
	}

	for _, period := range [][2]time.Time{{}, {trailEpoch, {}}, {{}, trailEpoch}, {trailEpoch, trailEpoch}} {
		if err := CheckPeriod(period[0], period[1]); err != nil {
			t.Errorf("%v: %v", period, err)
		}
	}
}

func TestVerdictHasPeriod(t *testing.T) {
	w := newSignedTrail(t, 23)
	w.state.AuditBase = w.state.Audit[6].Hash
	w.state.Audit = w.state.Audit[7:]
	v := verify(t, w.export(t), w.poc)
	if !v.Since.Equal(trailEpoch.Add(7*time.Second)) || !v.Until.Equal(trailEpoch.Add(22*time.Second)) {
		t.Errorf("from %v until %v", v.Since, v.Until)
	}
}
