package base

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/terminaltest"
	"github.com/keyferry/keyferry/internal/progress"
	"github.com/spf13/cobra"
)

// readUntil returns what a terminal shows up to a text.
func readUntil(t *testing.T, screen *os.File, text string) string {
	t.Helper()
	var shown []byte
	for one := make([]byte, 1); !bytes.HasSuffix(shown, []byte(text)); shown = append(shown, one[0]) {
		if _, err := screen.Read(one); err != nil {
			t.Fatalf("%v after %q", err, shown)
		}
	}
	return string(shown)
}

func TestProgressLeavesPromptsAlone(t *testing.T) {
	t.Parallel()
	terminal, person := terminaltest.Open(t)
	defer time.AfterFunc(time.Minute, func() { terminal.Close() }).Stop() // ends readUntil

	a := New(terminal, terminal, terminal, "test")
	working := make(chan struct{})
	done := make(chan error)
	go func() {
		done <- a.WithOutput(func(*cobra.Command, []string) error {
			<-working
			sentence, err := a.AskSentence("yes, do it")
			<-working
			fmt.Fprintln(a.Out, "Got", sentence)
			return err
		})(nil, nil)
	}()

	readUntil(t, person, "Working (")
	working <- struct{}{}
	if shown := readUntil(t, person, "yes, do it\r\n"); !regexp.MustCompile(`\r +\rThis cannot`).MatchString(shown) {
		t.Errorf("the line was not erased before the prompt: %q", shown)
	}

	time.Sleep(progressDelay + 2*progressTick)
	person.WriteString("typed\n")
	if shown := readUntil(t, person, "typed"); shown != "typed" {
		t.Errorf("while a person types: %q", shown)
	}

	readUntil(t, person, "Working (")
	working <- struct{}{}
	if shown, err := readUntil(t, person, "Got typed"), <-done; err != nil || !strings.HasSuffix(shown, " \rGot typed") {
		t.Errorf("the result: %q, %v", shown, err)
	}
}

// A shorter text overwrites all of a longer one.
func TestProgressNamesTheStage(t *testing.T) {
	t.Parallel()
	terminal, person := terminaltest.Open(t)
	defer time.AfterFunc(time.Minute, func() { terminal.Close() }).Stop() // ends readUntil

	a := New(terminal, terminal, terminal, "test")
	a.StartProgress()
	defer a.Progress.Stop()

	const long = "Testing the HSM: 3 of 31 steps"
	a.Progress.Show(progress.Report{Stage: "Testing the HSM", Done: 3, Total: 31})
	readUntil(t, person, long+" (")
	a.Progress.Show(progress.Report{Stage: "Last"})
	readUntil(t, person, "Last (")
	if rest := readUntil(t, person, "\r"); len("Last ("+rest) < len(long) {
		t.Errorf("a part of the earlier text stays after %q", rest)
	}
}

func TestNoProgressInAPipe(t *testing.T) {
	t.Parallel()
	terminal, _ := terminaltest.Open(t)
	for _, a := range []*App{New(terminal, io.Discard, terminal, "test"), New(terminal, terminal, io.Discard, "test")} {
		a.StartProgress()
		if a.Progress != nil {
			t.Error("progress is shown")
		}
	}
}
