package proc_test

import (
	"errors"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/keyferry/keyferry/internal/proc"
	"github.com/keyferry/keyferry/internal/testenv"
	"golang.org/x/sys/unix"
)

var capabilitySet = regexp.MustCompile(`(?m)^Cap(Inh|Prm|Eff|Amb):\t0*([0-9a-f]+)$`)

// capabilities returns the sets that /proc shows for a program started by start.
func capabilities(t *testing.T, start func(*exec.Cmd) error) string {
	var status strings.Builder
	cmd := exec.Command("cat", "/proc/self/status")
	cmd.Stdout = &status
	if err := start(cmd); err != nil {
		return err.Error()
	}
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}

	var sets []string
	for _, m := range capabilitySet.FindAllStringSubmatch(status.String(), -1) {
		sets = append(sets, m[1]+"="+m[2])
	}
	return strings.Join(sets, " ")
}

func TestNoCapabilities(t *testing.T) {
	if !testenv.AsNobody(t, unix.CAP_NET_BIND_SERVICE) {
		return
	}

	var wg sync.WaitGroup
	for range 16 {
		wg.Go(func() {
			if got := capabilities(t, proc.Start); got != "Inh=0 Prm=0 Eff=0 Amb=0" {
				t.Errorf("the child has %s", got)
			}
			if got := capabilities(t, (*exec.Cmd).Start); got != "Inh=400 Prm=400 Eff=400 Amb=400" {
				t.Errorf("a thread of the parent is left with %s", got)
			}
		})
	}

	wg.Wait()
}

// The children of a daemon without ambient capabilities, such as one that root starts by hand, keep what they would have.
func TestOtherwiseUnchanged(t *testing.T) {
	want := capabilities(t, (*exec.Cmd).Start)
	if !strings.HasPrefix(want, "Inh=0 ") {
		t.Skipf("user %d has inheritable capabilities: %s", os.Getuid(), want)
	}
	if got := capabilities(t, proc.Start); got != want {
		t.Errorf("the child has %s, want %s", got, want)
	}
}

func TestLaxTimers(t *testing.T) {
	slack := func(start func(*exec.Cmd) error) string {
		var out strings.Builder
		cmd := exec.Command("cat", "/proc/self/timerslack_ns")
		cmd.Stdout = &out
		if err := errors.Join(start(cmd), cmd.Wait()); err != nil {
			t.Fatal(err)
		}
		return out.String()
	}

	usual := slack((*exec.Cmd).Start)
	if lax := slack(proc.StartLax); lax != "1000000\n" {
		t.Errorf("the timers have a slack of %q", lax)
	}
	if next := slack(proc.Start); next != usual {
		t.Errorf("the next child has a slack of %q instead of %q", next, usual)
	}
}
