package hsmevents

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
)

// A fakeModule shows one token, unless that is nil.
type fakeModule struct {
	token   *hsm.TokenInfo
	down    bool
	forgets bool // only a new process shows the token
}

func (m *fakeModule) Name() string { return "luna" }

func (m *fakeModule) PID() int {
	if m.down {
		return 0
	}
	return 1
}

func (m *fakeModule) Info(ctx context.Context) (hsm.Info, error) {
	if m.forgets {
		return hsm.Info{}, nil
	}
	return m.Fresh(ctx)
}

func (m *fakeModule) RecentInfo(ctx context.Context) (hsm.Info, error) { return m.Info(ctx) }

func (m *fakeModule) Fresh(context.Context) (hsm.Info, error) {
	if m.token == nil {
		return hsm.Info{}, nil
	}
	return hsm.Info{Tokens: []hsm.TokenInfo{*m.token}}, nil
}

// An unreliable cluster can lack a majority, or lose its answers.
type unreliable struct {
	acts.Replica
	alone, silent bool
}

func (u *unreliable) Status() cluster.Status {
	s := u.Replica.Status()
	s.Quorum = !u.alone
	return s
}

func (u *unreliable) Apply(ctx context.Context, cmd commands.Command, caller callers.Caller) (uint64, error) {
	index, err := u.Replica.Apply(ctx, cmd, caller)
	if u.silent {
		return 0, model.Uncertain
	}
	return index, err
}

// A rig is a watcher with one token, and a clock that the test advances.
type rig struct {
	t       *testing.T
	h       *acts.Host
	cluster *unreliable
	module  fakeModule
	token   Token
	now     time.Time
	w       *Watcher
}

func soundToken() *hsm.TokenInfo {
	return &hsm.TokenInfo{Serial: "42", Number: "42", Initialized: true, CodeSet: true}
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, h: nodetest.Host(t), module: fakeModule{token: soundToken()}, now: time.Now()}
	r.token = Token{Slot: "ca", Module: "luna", Serial: "42", Expected: true}
	r.cluster = &unreliable{Replica: r.h.Cluster}
	r.h.Cluster = r.cluster
	r.restart()
	r.pass(tick)
	return r
}

func (r *rig) restart() {
	r.w = New(r.h, func() []Module { return []Module{&r.module} }, func() []Token { return []Token{r.token} })
	r.w.started = r.now
}

func (r *rig) pass(d time.Duration) {
	for end := r.now.Add(d); r.now.Before(end); r.now = r.now.Add(tick) {
		r.w.round(r.t.Context(), r.now)
	}
}

// wants lets half a minute pass, and compares the acts of all entries about HSMs. "!" follows those with an alert.
func (r *rig) wants(want ...string) {
	r.t.Helper()
	r.pass(30 * time.Second)
	var got []string
	for _, e := range r.h.State().Audit {
		if act, ours := strings.CutPrefix(e.Act, "hsm."); ours {
			got = append(got, act+strings.Repeat("!", min(1, len(e.Alert))))
		}
	}
	if !slices.Equal(got, want) {
		r.t.Fatalf("the entries are %q, want %q", got, want)
	}
}

func TestTokenEventIsOneEntry(t *testing.T) {
	for want, change := range map[string]func(*rig){
		"token-gone!":      func(r *rig) { r.module.token = nil },
		"token-erased!":    func(r *rig) { r.module.token.CodeSet = false },
		"token-error!":     func(r *rig) { r.module.token.ErrorState = true },
		"token-locked!":    func(r *rig) { r.module.token.CodeLocked = true },
		"token-final-try!": func(r *rig) { r.module.token.CodeFinalTry = true },
		"token-refuses!":   func(r *rig) { r.token.Refuses = true },
	} {
		t.Run(want, func(t *testing.T) {
			r := newRig(t)
			change(r)
			r.restart() // it has happened while the daemon was stopped
			r.wants(want)
			r.restart()
			r.wants(want)

			r.module.token = soundToken()
			r.token.Refuses = false
			r.wants(want, "token-ok")
		})
	}
}

func TestMissingTokenIsTold(t *testing.T) {
	r := newRig(t)
	r.module.token = nil
	r.restart()
	r.w.Missing = func(_ Token, missing bool) { r.token.Absent = missing } // as its slot does
	r.pass(tick)
	if r.token.Absent {
		t.Error("one answer has counted as proof")
	}

	r.wants("token-gone!")
	if !r.token.Absent {
		t.Error("the slot does not know that its token is gone")
	}

	r.module.token = soundToken()
	r.pass(lookInterval)
	r.wants("token-gone!", "token-ok")
	if r.token.Absent {
		t.Error("the token is back, and still counts as missing")
	}
}

func TestNoEventWithoutProof(t *testing.T) {
	r := newRig(t)
	r.module.token = nil
	r.restart()
	r.pass(tick) // one answer lacks it
	r.module.token = soundToken()
	r.module.token.CodeCountLow = true
	r.wants()

	r.module.forgets = true
	r.wants()

	r.module = fakeModule{}
	r.token.Expected = false // it is in a safe
	r.wants()

	r.token = Token{Slot: "other", Module: "luna", Serial: "42", Expected: true}
	r.module.token = &hsm.TokenInfo{Serial: "42", Initialized: true} // its module never says that it has a code
	r.wants()
}

func TestConsequenceIsNoNewEvent(t *testing.T) {
	r := newRig(t)
	r.module.token.CodeLocked = true
	r.token.Refuses = true
	r.wants("token-locked!")
	r.module.token.CodeLocked = false // the stored code is not tried again until a person says so
	r.wants("token-locked!")

	r = newRig(t)
	r.token.Emptied = true
	r.token.Refuses = true
	r.wants()
}

func TestErasureOfEmptiedToken(t *testing.T) {
	r := newRig(t)
	r.token.Emptied = true
	r.pass(2 * tick) // the wipe is still running
	r.module.token.CodeSet = false
	r.wants()

	r = newRig(t)
	r.token.Emptied = true
	r.pass(separateAfter + lookInterval)
	r.restart()
	r.module.token.CodeSet = false
	r.wants("token-erased!")
}

func TestCrashLoopIsOneEvent(t *testing.T) {
	r := newRig(t)
	for i := range 6 {
		if i == 3 {
			r.restart()
		}
		r.w.ModuleFailed("luna", errors.New("signal: segmentation fault"))
		r.wants("module-failed!")
	}

	r.module.down = true
	r.pass(stableAfter)
	r.wants("module-failed!")
	r.module.down = false
	r.wants("module-failed!", "module-ok")
}

func TestEventsWaitForTheCluster(t *testing.T) {
	r := newRig(t)
	r.cluster.alone = true
	r.module.token = nil
	r.wants()
	r.module.token = soundToken()
	r.wants()

	r.restart()
	r.cluster.alone = false
	r.cluster.silent = true
	r.wants("token-gone!")
	r.cluster.silent = false
	r.wants("token-gone!", "token-ok")
}
