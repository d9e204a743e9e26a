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
		meanwhile func(*attendance)
		late      time.Duration
		want      bool
	}{
		"there all the time":        {func(*attendance) {}, time.Second, true},
		"restarted":                 {func(a *attendance) { *a = attendance{} }, time.Second, false},
		"slot closed":               {func(a *attendance) { a.interrupt("zones") }, time.Second, false},
		"another slot closed":       {func(a *attendance) { a.interrupt("ca") }, time.Second, true},
		"no quorum":                 {(*attendance).interruptAll, time.Second, false},
		"suspended":                 {func(*attendance) {}, time.Minute, false},
		"back before the end":       {func(a *attendance) { a.interruptAll(); a.attend("zones", due, end.Add(-time.Second)) }, time.Second, true},
		"busy with other deletions": {func(a *attendance) { a.attend("zones", due, end) }, time.Minute, true},
	} {
		var a attendance
		a.attend("zones", due, syncNow)
		c.meanwhile(&a)
		if got := a.attend("zones", due, end.Add(c.late)).Before(end); got != c.want {
			t.Errorf("%s: confirms %v, want %v", name, got, c.want)
		}
	}
}
