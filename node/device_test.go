package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/miekg/pkcs11"
)

// misbehaving puts a module that can misbehave before the one of a node.
func misbehaving(t *testing.T, node string, f **hsmtest.Faulty) func(*Config) {
	return func(c *Config) {
		if c.Name != node {
			return
		}
		m := &c.Modules[0]
		// The self-test gets a SoftHSM of its own. In the background, it would use up the faults that a test counts on.
		tested, err := nodetest.SelfTestOnce(m.Path)(m.Path, func() ([]hsm.Ability, error) {
			return hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "self-test").SelfTest(t.Context())
		})
		c.SelfTest = func(string, func() ([]hsm.Ability, error)) ([]hsm.Ability, error) { return tested, err }
		var cfg hsm.Config
		cfg, *f = hsmtest.NewFaulty(t, filepath.Dir(c.Dir), hsm.Config{Path: m.Path, Env: m.Env})
		m.Path, m.Env = cfg.Path, cfg.Env
	}
}

// slotID is what the module of a node calls a slot.
func slotID(t *testing.T, m *Member, label string) uint {
	t.Helper()
	info, err := m.node.modules[0].Info(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, token := range info.Tokens {
		if token.Label == label {
			return token.SlotID
		}
	}
	t.Fatalf("%s has no token %s", m.Name(), label)
	return 0
}

// TestDeviceAway takes the device of a slot away from a node and puts it back. The page says so, its keys do not count
// as removed, it opens by itself, and what was made meanwhile comes.
func TestDeviceAway(t *testing.T) {
	t.Parallel()
	var faulty *hsmtest.Faulty
	members := newCluster(t, 2, misbehaving(t, "node2", &faulty))
	newSlot(t, members, "demo", model.Manual)
	travellers(t, members[0], "demo", model.SyncPolicy{Mode: model.Automatic})
	newKey(t, members[0], "demo", ecKey("before"))
	travelled(t, members, "demo", 1)
	faulty.Set(t, hsmtest.Fault{Call: "*", Slot: slotID(t, members[1], "demo"), Do: hsmtest.Lose, Value: pkcs11.CKR_DEVICE_REMOVED})
	var seat model.Seat
	nodetest.Eventually(t, "node1 knows that the device is away", func() bool {
		seat = members[0].State().Slots["demo"].Seats["node2"]
		return seat.State == model.Down
	})
	if !strings.Contains(seat.Reason, "device") || !strings.Contains(seat.Reason, "automatically") {
		t.Errorf("the reason: %s", seat.Reason)
	}
	newKey(t, members[0], "demo", ecKey("meanwhile"))
	waitFor(t, members[1], "meanwhile", "node1", coverage.Present)
	faulty.Set(t)
	travelled(t, members, "demo", 2)
	for _, m := range members {
		if inv := m.State().Keys["demo"]["node2"]; len(inv.Gone) != 0 {
			t.Errorf("%s counts keys as removed: %v", m.Name(), inv.Gone)
		}
	}
	if faulty.Logins(t) == 0 {
		t.Error("the module that can misbehave was not used")
	}
}

// TestHalfRefused has the HSM of a node refuse half of what comes. The other half arrives; the rest is shown with the
// reason, is not tried again at once, and arrives when the HSM is well.
func TestHalfRefused(t *testing.T) {
	t.Parallel()
	var faulty *hsmtest.Faulty
	var ahead atomic.Int64 // The clocks of all nodes go slowly until the test sets them, so that it need not hurry or wait.
	began := time.Now()
	now := func(c *Config) {
		c.Now = func() time.Time { return began.Add(time.Since(began)/50 + time.Duration(ahead.Load())) }
	}
	members := newCluster(t, 2, now, misbehaving(t, "node2", &faulty))
	newSlot(t, members, "demo", model.Manual)
	const keys = 10
	for i := range keys {
		newKey(t, members[0], "demo", ecKey(fmt.Sprintf("key %d", i)))
	}
	waitFor(t, members[0], "key 9", "node1", coverage.Present)
	// A key is put on the token with two copies: its public key, then itself.
	faulty.Set(t, hsmtest.Fault{Call: "C_CopyObject", Every: 4, Do: hsmtest.Return, Value: pkcs11.CKR_DEVICE_MEMORY})
	travellers(t, members[0], "demo", model.SyncPolicy{Mode: model.Automatic})
	b := members[1]
	nodetest.Eventually(t, "half of the keys have come", func() bool { return b.State().Keys["demo"]["node2"].List().Len() == keys/2 })
	shown := func() (reasons []string) {
		for _, k := range members[0].Keys.Coverage() {
			if k.Nodes["node2"] == coverage.Missing {
				reasons = append(reasons, k.Reasons["node2"])
			}
		}
		return reasons
	}
	nodetest.Eventually(t, "the other half is shown with the reason", func() bool {
		reasons := shown()
		return len(reasons) == keys/2 && !slices.ContainsFunc(reasons, func(r string) bool {
			return !strings.Contains(r, "CKR_DEVICE_MEMORY") || !strings.Contains(r, "The HSM is full") || !strings.Contains(r, "tried again at")
		})
	})
	if o, err := b.Sync.Here(t.Context(), "demo"); err != nil || o.Loose != 0 || len(o.Keys) != keys/2+1 {
		t.Errorf("on the token: %d keys, %d loose objects, %v", len(o.Keys), o.Loose, err)
	}
	faulty.Set(t)
	ahead.Store(int64(time.Minute))
	for _, m := range members {
		m.Sync.Nudge()
	}
	travelled(t, members, "demo", keys)
	if n := len(b.State().Packages); n != 2 {
		t.Errorf("%d packages were made", n)
	}
}

// TestStartsWithoutHSM starts a node whose HSM takes long to answer. The node does not wait for it: it takes part, and its
// slots open once the HSM is there.
func TestStartsWithoutHSM(t *testing.T) {
	t.Parallel()
	var faulty *hsmtest.Faulty
	members := newCluster(t, 1, misbehaving(t, "node1", &faulty))
	newSlot(t, members, "demo", model.Generated)
	faulty.Set(t, hsmtest.Fault{Call: "C_Initialize", Do: hsmtest.Slow, Value: 15000}) // each time: a second worker may start before the node stops
	m := reopen(t, members[0])
	if m.Identity.Open() {
		t.Error("the node has waited for its HSM")
	}
	faulty.Set(t)
	if _, err := m.Cluster.Apply(t.Context(), &commands.PutApp{App: model.App{Name: "meanwhile", Restart: model.Restart{Kind: model.RestartNone}}},
		console); err != nil {
		t.Error(err)
	}
	nodetest.Eventually(t, "the HSM is there", m.Identity.Open)
	awaitSlotState(t, m, "demo", model.Active)

	faulty.Set(t, hsmtest.Fault{Call: "C_Initialize", Do: hsmtest.Hang})
	m = reopen(t, m)
	began := time.Now()
	m.node.Close()
	if took := time.Since(began); took > 40*time.Second { // the module has 12 s to end
		t.Errorf("a node that waits for its HSM was closed after %v", took)
	}
}

// TestModuleCrashesWhileMakingToken: the token has its code by then, which only the node knows. It finds the token by itself, as
// it does after a start.
func TestModuleCrashesWhileMakingToken(t *testing.T) {
	t.Parallel()
	var faulty *hsmtest.Faulty
	m := newCluster(t, 1, misbehaving(t, "node1", &faulty))[0]
	faulty.Set(t, hsmtest.Fault{Call: "C_Logout", Do: hsmtest.Crash, Once: true})
	if err := m.Slots.Create(t.Context(), console, slots.NewSlot{Label: "demo", Mode: model.Generated}); err == nil {
		t.Fatal("the module did not crash")
	}
	nodetest.Eventually(t, "the slot is open", func() bool { return m.State().Slots["demo"].Seats["node1"].State == model.Active })
}

// TestDeviceFailsAtCodes has a token answer with an error when its code is changed: after it has done so, or without. Whoever
// has the code that it has then opens it, and no code is lost.
func TestDeviceFailsAtCodes(t *testing.T) {
	t.Parallel()
	const nothing, before, after = 0, 1, 2
	var fails atomic.Int32
	m := newCluster(t, 1, func(c *Config) {
		c.Write = func(place string, write func() error) error {
			if place != "token: "+hsm.OpSetCode {
				return write()
			}
			failed := &hsm.Error{Code: hsm.Device, Detail: "CKR_DEVICE_ERROR"}
			switch fails.Swap(nothing) {
			case before:
				return failed
			case after:
				return errors.Join(write(), failed)
			}
			return write()
		}
	})[0]
	const chosen = "battery staple"
	ctx := t.Context()
	for _, c := range []struct {
		what, from, to string
		change         func(slot string) error
		old, new       string // codes with which people open it, where it has the old one and the new one
	}{
		{"rotated", model.Generated, model.Generated, func(s string) error { return m.Slots.Rotate(ctx, console, s) }, "", ""},
		{"given to people", model.Generated, model.Manual, func(s string) error {
			return m.Slots.SetMode(ctx, console, s, model.Manual, nil, []byte(chosen))
		}, "", chosen},
		{"taken from people", model.Manual, model.Generated, func(s string) error {
			return m.Slots.SetMode(ctx, console, s, model.Generated, []byte(manualCode), nil)
		}, manualCode, ""},
		{"changed by people", model.Manual, model.Manual, func(s string) error {
			return m.Slots.ChangeCode(ctx, console, s, []byte(manualCode), []byte(chosen))
		}, manualCode, chosen},
	} {
		for how, mode := range map[int32]string{before: c.from, after: c.to} {
			slot := fmt.Sprintf("%s %d", c.what, how)
			newSlot(t, []*Member{m}, slot, c.from)
			fails.Store(how)
			if err := c.change(slot); !errors.Is(err, hsm.Device) {
				t.Errorf("%s: %v", slot, err)
			}
			code := map[int32]string{before: c.old, after: c.new}[how]
			nodetest.Eventually(t, slot+" is open with the code that its token has", func() bool {
				v, err := m.Slots.One(slot)
				if err == nil && v.State != model.Active && code != "" {
					m.Slots.Activate(ctx, console, slot, []byte(code))
				}
				rec := storedSeat(t, m, slot)
				return err == nil && v.State == model.Active && v.Mode == mode && rec.Pending == nil && !rec.Leaving
			})
			if code == "" {
				nodetest.Eventually(t, slot+" is rotated", func() bool { return m.Slots.Rotate(ctx, console, slot) == nil })
			}
		}
	}
}

// TestTokenStaysAway starts a node without the device of a generated slot. The slot is tried now and then, not all the time.
func TestTokenStaysAway(t *testing.T) {
	t.Parallel()
	var faulty *hsmtest.Faulty
	m := newCluster(t, 1, misbehaving(t, "node1", &faulty))[0]
	newSlot(t, []*Member{m}, "demo", model.Generated)
	faulty.Set(t, hsmtest.Fault{Call: "C_GetTokenInfo", Slot: slotID(t, m, "demo"), Do: hsmtest.Return, Value: pkcs11.CKR_TOKEN_NOT_PRESENT})
	var tries atomic.Int32
	m.node.cfg.Log = slog.New(counting{m.node.cfg.Log.Handler(), "slot cannot be activated", &tries})
	m = reopen(t, m)
	awaitSlotState(t, m, "demo", model.Down)
	seen, since := int32(0), time.Now()
	nodetest.Eventually(t, "the slot was tried, and then left alone for three seconds", func() bool {
		if n := tries.Load(); n != seen {
			seen, since = n, time.Now()
		}
		return seen > 20 || seen > 0 && time.Since(since) > 3*time.Second
	})
	if seen > 20 {
		t.Errorf("the slot was tried %d times without a pause", seen)
	}
	faulty.Set(t)
	awaitSlotState(t, m, "demo", model.Active)
}

// counting is a log handler that counts one message.
type counting struct {
	slog.Handler
	message string
	count   *atomic.Int32
}

func (c counting) Enabled(context.Context, slog.Level) bool { return true }

func (c counting) Handle(ctx context.Context, r slog.Record) error {
	if r.Message == c.message {
		c.count.Add(1)
	}
	return c.Handler.Handle(ctx, r)
}

func (c counting) WithAttrs(attrs []slog.Attr) slog.Handler {
	return counting{c.Handler.WithAttrs(attrs), c.message, c.count}
}
