package peers

import (
	"strings"
	"testing"
	"time"
)

// In a script, each word is a round of two seconds. A small letter is a process that calls, and a capital one the process that answers.
func TestCallers(t *testing.T) {
	for _, c := range []struct{ name, script, calling, clone string }{
		{"healthy", "aA aA aA aA aA", "", ""},
		{"stopped", "aA aA aA aA a - -", "", ""},
		{"restarted", "aA aA bB bB bB bB", "", ""},
		{"late calls from before a restart", "aA aA bB abB abB bB", "", ""},
		{"just moved", "aA aA b b b", "", ""},
		{"moved", "aA aA b b b b", "b", ""},
		{"moved, and found", "aA b b b b bB", "", ""},
		{"moved, and stopped", "aA b b b b - - -", "", ""},
		{"behind a firewall", "aA aA aA a a a a", "a", ""},
		{"cloned", "aA abA abA abA abA abA", "", "b"},
		{"cloned, and the original stops", "aA abA abA abA abA b b b b b", "", "b"},
		{"the clone has stopped", "aA abA abA abA abA aA aA aA", "", ""},
		{"the clone restarts after the original has gone", "aA abA abA abA abA b c c c c", "c", ""},
		{"somebody has chosen the clone", "aA abA abA abA abA abB abB abB abB", "", "a"},
	} {
		b := NewAddressBook(6 * time.Second)
		now := time.Unix(1e9, 0)
		for round := range strings.FieldsSeq(c.script) {
			now = now.Add(2 * time.Second)
			for _, process := range strings.Split(strings.Trim(round, "-"), "") {
				if small := strings.ToLower(process); small == process {
					b.Called("node2", process, process, now)
				} else {
					b.Answered("node2", small, now.Add(time.Millisecond))
				}
			}
		}

		if calling, clone := b.Calling("node2", now), b.Clone("node2", now); calling != c.calling || clone != c.clone {
			t.Errorf("%s: calling %q, clone %q", c.name, calling, clone)
		}
	}
}

func TestFoundUntilRecorded(t *testing.T) {
	b := NewAddressBook(time.Second)
	b.Found("node2", "old", "new")
	for _, c := range [][2]string{{"old", "new"}, {"newer", "newer"}, {"old", "old"}} {
		if got := b.Address("node2", c[0]); got != c[1] {
			t.Errorf("with %s recorded: %s, not %s", c[0], got, c[1])
		}
	}
}

func TestCallersAreBounded(t *testing.T) {
	b := NewAddressBook(time.Second)
	for i := range 100 {
		b.Called("node2", strings.Repeat("x", i), "", time.Unix(int64(i), 0))
	}
	if n := len(b.nodes["node2"].callers); n != maxCallers {
		t.Errorf("%d callers are kept", n)
	}
}
