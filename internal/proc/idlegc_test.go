package proc

import (
	"runtime/debug"
	"runtime/metrics"
	"testing"
)

var garbage []byte

func TestAdjust(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(busyPercent))
	var p pacer
	for _, step := range []struct{ allocate, want int }{{2 * idleMost, busyPercent}, {0, idlePercent}, {idleMost / 4, idlePercent}, {2 * idleMost, busyPercent}} {
		garbage = make([]byte, step.allocate)
		p.adjust()
		sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		metrics.Read(sample)
		if int(sample[0].Value.Uint64()) != step.want {
			t.Errorf("after %d bytes, GOGC is %d, want %d", step.allocate, sample[0].Value.Uint64(), step.want)
		}
	}
}

func TestPaceGCRespectsGOGC(t *testing.T) {
	t.Setenv("GOGC", "200")
	PaceGC(t.Context()) // returns at once, or the test times out
}
