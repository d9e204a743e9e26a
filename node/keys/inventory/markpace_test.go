package inventory

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPaceOfMarks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w rollbackWatch
		for _, step := range []struct {
			name            string
			took            time.Duration
			failed          bool
			pause, outdated time.Duration
		}{
			{"a quick mark", time.Millisecond, false, markPause, markPause},
			{"one slow mark", time.Second, false, 2 * time.Second, 2 * time.Second},
			{"a second slow mark", time.Second, false, 20 * time.Second, 20 * time.Second},
			{"a failure", time.Millisecond, true, markRetry, markPause},
			{"a mark after a failure", time.Millisecond, false, markPause, markPause},
		} {
			w.late.record(step.took, step.failed)
			w.outdated = false
			pause := time.Until(w.nextLate())
			w.outdated = true
			outdated := time.Until(w.nextLate())
			if pause != step.pause || outdated != step.outdated {
				t.Errorf("after %s, the pause is %v, and %v for an old copy", step.name, pause, outdated)
			}
		}

		w.late.record(time.Second, true)
		w.late.skipPause()
		if w.late.next().After(time.Now()) {
			t.Errorf("a skipped pause lasts until %v", w.late.next())
		}
	})
}
