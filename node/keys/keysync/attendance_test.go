package keysync

import (
	"testing"
	"time"
)

// TestAttendance: a node confirms a deletion only if it had no break when the delay ended.
func TestAttendance(t *testing.T) {
	end := syncNow.Add(time.Hour)
	due := map[string]time.Time{"ksk": end}
	for name, c := range map[string]struct {
		meanwhile func(*uptime)
		late      time.Duration
		want      bool
	}{
		"there all the time":        {func(*uptime) {}, time.Second, true},
		"restarted":                 {func(a *uptime) { *a = uptime{} }, time.Second, false},
		"slot closed":               {func(a *uptime) { a.interrupt("zones") }, time.Second, false},
		"another slot closed":       {func(a *uptime) { a.interrupt("ca") }, time.Second, true},
		"no quorum":                 {(*uptime).interruptAll, time.Second, false},
		"suspended":                 {func(*uptime) {}, time.Minute, false},
		"back before the end":       {func(a *uptime) { a.interruptAll(); a.record("zones", due, end.Add(-time.Second)) }, time.Second, true},
		"busy with other deletions": {func(a *uptime) { a.record("zones", due, end) }, time.Minute, true},
	} {
		var a uptime
		a.record("zones", due, syncNow)
		c.meanwhile(&a)
		if got := a.record("zones", due, end.Add(c.late)).Before(end); got != c.want {
			t.Errorf("%s: confirms %v, want %v", name, got, c.want)
		}
	}
}
