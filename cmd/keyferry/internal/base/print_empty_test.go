package base

import (
	"bytes"
	"testing"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/terminaltest"
)

func TestEmptyTableIsASentenceOnlyAtATerminal(t *testing.T) {
	t.Parallel()
	terminal, _ := terminaltest.Open(t)
	for atTerminal, want := range map[bool]string{
		true:  "No keys.\n\nSLOT  NODE\nca    node1\n\nNo jobs.\n",
		false: "KEY  TYPE\n\nSLOT  NODE\nca    node1\n\nJOB  STATE\n",
	} {
		var out bytes.Buffer
		a := New(nil, &out, &out, "test")
		if atTerminal {
			a.Stdout = terminal
		}

		err := a.PrintTable(func(row func(...any)) {
			row("KEY", "TYPE", IfEmpty("No keys."))
			row("")
			row("SLOT", "NODE", IfEmpty("No slots."))
			row("ca", "node1")
			row()
			row("JOB", "STATE", IfEmpty("No jobs."))
		})
		if err != nil || out.String() != want {
			t.Errorf("at a terminal %t: %q, %v", atTerminal, &out, err)
		}
	}
}
