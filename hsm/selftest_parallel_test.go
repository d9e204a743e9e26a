package hsm_test

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/internal/progress"
	"github.com/keyferry/keyferry/internal/testenv"
)

// tooFewForLanes is a limit on sessions under which a self-test does one step at a time.
const tooFewForLanes = 7

// A self-test on a network HSM runs steps at once, and has the result of one that does not. A device that is nearly full, or that
// has few sessions, must not make the steps fail.
func TestParallelSelfTest(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	const fault = "refuses C_UnwrapKey/4 100=10" // it cannot receive generic secrets
	alone := newRemote(t, 0, fault)
	alone.Limit(tooFewForLanes, false)
	want := selfTest(t, alone.Token)
	if !lineOf(t, want, "RSA 2048").OK || lineOf(t, want, "generic 256").OK {
		t.Fatalf("one step at a time: %+v", want)
	}

	const ample = "room 100"
	for _, room := range []string{ample, "room 7"} {
		r := newRemote(t, 0, fault, room)
		r.Delay(5 * time.Millisecond) // until steps have overlapped
		var got []hsm.Ability
		ended := make(chan error, 1)
		go func() {
			var err error
			got, err = r.SelfTest(t.Context())
			ended <- err
		}()

		await.Until(t, 3*time.Minute, "the free sessions are counted", func() bool { return r.Take().Sessions > tooFewForLanes })
		if room == ample { // otherwise the lanes can end before the next poll
			await.Until(t, time.Minute, "the steps begin", func() bool { return r.Take().By["C_GetAttributeValue"] > 0 })
			await.Until(t, time.Minute, "their calls overlap", func() bool { return r.Take().AtOnce > 1 })
		}
		r.Delay(0)

		if err := <-ended; err != nil || !slices.Equal(got, want) {
			t.Errorf("with %s: %+v, %v\nwant %+v", room, got, err, want)
		}
		if left := len(r.other.Objects()); left != 0 {
			t.Errorf("with %s, %d objects stay", room, left)
		}
	}
}

// A test reports its steps, and begins again after a restart of the module, which need not wait for its end.
func TestRecheckYieldsToRestart(t *testing.T) {
	testenv.Extended(t)
	t.Parallel()
	r := newRemote(t, 0)
	r.Delay(50 * time.Millisecond) // until the restart

	reports := make(chan progress.Report, 1000)
	ctx := progress.With(t.Context(), func(p progress.Report) { reports <- p })
	var tested []hsm.Ability
	var err error
	go func() {
		defer close(reports)
		tested, err = r.Recheck(ctx)
	}()

	starts := 0
	restarted := false
	for p := range reports {
		switch {
		case p.Total == 0:
			starts++
		case !restarted:
			restarted = true
			if err := r.Module().Restart(t.Context()); err != nil {
				t.Error(err)
			}
			r.Delay(0)
		}
	}

	if starts < 2 || err != nil || len(tested) == 0 || !tested[0].OK {
		t.Errorf("after %d starts: %+v, %v", starts, tested, err)
	}
}

// The proof of a key domain on a network HSM stops for a restart of the module, and begins again.
func TestDomainProofYieldsToRestart(t *testing.T) {
	t.Parallel()
	cfg, network := networkForDomains(t)

	var interrupted atomic.Bool
	cfg.Fault = func(op string, call func() error) error {
		err := call()
		if op == hsm.OpStopTests {
			network.Delay(0)
		}
		if op == hsm.OpProveDomain && hsm.CodeOf(err) == hsm.Stale {
			interrupted.Store(true)
		}
		return err
	}
	token := hsmtest.NewToken(t, hsmtest.Start(t, cfg), "remote")
	want := token.ProveDomain(t.Context())

	network.Take()
	network.Delay(200 * time.Millisecond) // until the proof is asked to stop
	ended := make(chan error, 1)
	go func() { ended <- token.ProveDomain(t.Context()) }()
	await.Until(t, time.Minute, "the proof begins", func() bool { return network.Take().By["C_GenerateKey"] > 0 })

	if err := token.Module().Restart(t.Context()); err != nil {
		t.Error(err)
	}
	network.Delay(0)
	if err := <-ended; hsm.CodeOf(err) != hsm.CodeOf(want) || !interrupted.Load() {
		t.Errorf("interrupted: %v, with the result %v, want %v", interrupted.Load(), err, want)
	}
}
