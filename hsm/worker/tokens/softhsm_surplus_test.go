package tokens

import (
	"testing"
	"time"
)

func TestSurplus(t *testing.T) {
	var s fileSurplus
	now := time.Now()
	for _, c := range []struct {
		what         string
		files, found int
		want         bool
	}{
		{"all are found", 4, 4, false},
		{"one is being written", 5, 4, false},
		{"and the next one", 6, 5, false},
		{"it stays", 6, 5, true},
		{"it was reported", 6, 5, false},
		{"also with more objects", 8, 7, false},
		{"it was removed", 7, 7, false},
		{"another one", 8, 7, false},
		{"which stays", 8, 7, true},
		{"the files are not known", 0, 7, false},
		{"still not", 0, 7, false},
	} {
		now = now.Add(settleTime)
		s.record(c.files, c.found, now)
		if s.confirmed(now) != c.want {
			t.Errorf("%s: want %v", c.what, c.want)
		}
	}
}
