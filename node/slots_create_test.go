package node

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// outside is the module of a node as another program uses it: in a process that the node knows nothing of.
func outside(t testing.TB, m *Member) *hsm.Module {
	t.Helper()
	c := m.node.cfg.Modules[0]
	return hsmtest.Start(t, hsm.Config{Name: "outside", Path: c.Path, Env: c.Env, Lock: filepath.Join(t.TempDir(), "lock")})
}

// legacy is a token with keys that another program has made, and uses with manualCode.
func legacy(t testing.TB, m *Member, label string, keys ...string) *hsm.Token {
	t.Helper()
	other := outside(t, m)
	made, err := other.InitToken(t.Context(), label, []byte("officer-0123"), []byte(manualCode))
	if err != nil {
		t.Fatal(err)
	}

	token := other.Token(made.Serial)
	if err := token.Login(t.Context(), []byte(manualCode), false); err != nil {
		t.Fatal(err)
	}

	for _, key := range keys {
		spec := ecKey(key)
		spec.Usage = hsm.UseSign
		if _, err := token.Generate(t.Context(), spec); err != nil {
			t.Fatal(err)
		}
	}

	if err := m.node.modules[0].Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	return token
}

// unconfirmed are the fields that a refusal asks for.
func unconfirmed(t testing.TB, err error) (fields []string) {
	t.Helper()
	u, ok := errors.AsType[*acts.Unconfirmed](err)
	if !ok || !acts.IsRefusal(err) {
		t.Fatalf("nothing is to be confirmed: %v", err)
	}
	for _, n := range u.Needs {
		fields = append(fields, n.Field)
	}
	return fields
}

// TestTakeLegacyToken: a token that another program uses is taken. Its code stays, and its keys stay where they are, until
// somebody says otherwise who knows what that does.
func TestTakeLegacyToken(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	one := members[0]
	two := members[1]
	ctx := t.Context()
	token := legacy(t, one, "LegacyCA", "root-ca")
	take := slots.NewSlot{Label: "LegacyCA", Serial: token.Serial, Mode: model.Generated}
	create := func(m *Member, n slots.NewSlot) error {
		n.Code = []byte(manualCode)
		return m.Slots.Create(ctx, console, n)
	}

	err := create(one, take)
	if got := unconfirmed(t, err); !slices.Equal(got, []string{"replace_code"}) || !strings.Contains(err.Error(), "CKR_PIN_INCORRECT") {
		t.Errorf("%v: %v", got, err)
	}

	take.Mode = model.Manual
	if err := create(one, take); err != nil {
		t.Fatal(err)
	}
	if err := token.TryCode(ctx, []byte(manualCode)); err != nil {
		t.Errorf("the program that uses the token is locked out: %v", err)
	}
	if p := one.State().Slots["LegacyCA"].Sync; p.ByItself() {
		t.Errorf("the keys travel: %+v", p)
	}

	// Where the slot is there already and automatic, keys would go to the others at once.
	waitFor(t, one, "root-ca", "node1", coverage.Present)
	if err := one.Sync.SetPolicy(ctx, console, "LegacyCA", model.SyncPolicy{Mode: model.Automatic}, nil); err != nil {
		t.Fatal(err)
	}

	second := legacy(t, two, "LegacyCA", "sub-ca")
	take.Serial = second.Serial
	nodetest.Eventually(t, "node2 knows the policy", func() bool { return two.State().Slots["LegacyCA"].Sync.ByItself() })
	err = create(two, take)
	if got := unconfirmed(t, err); !slices.Equal(got, []string{"send_keys"}) || !strings.Contains(err.Error(), "1 key of this token would be copied to node1") {
		t.Errorf("%v: %v", got, err)
	}
	if open, _ := two.node.modules[0].Token(second.Serial).Holds(nil); open {
		t.Error("the token that was not taken is open")
	}

	take.SendKeys = true
	if err := create(two, take); err != nil {
		t.Fatal(err)
	}
	waitFor(t, one, "sub-ca", "node1", coverage.Present)
	waitFor(t, one, "root-ca", "node2", coverage.Present)

	empty := legacy(t, two, "Empty") // has nothing that could go anywhere
	if err := create(two, slots.NewSlot{Label: "Empty", Serial: empty.Serial, Mode: model.Generated, ReplaceCode: true}); err != nil {
		t.Fatal(err)
	}
	if err := empty.TryCode(ctx, []byte(manualCode)); !errors.Is(err, hsm.WrongCode) {
		t.Errorf("the code was to be replaced: %v", err)
	}
	if p := two.State().Slots["Empty"].Sync; p.Mode != model.Automatic {
		t.Errorf("a token without keys is as a new one: %+v", p)
	}
}

// TestGuardedElsewhere: a slot that people guard on one node is not opened by another one alone, unless somebody wants that.
func TestGuardedElsewhere(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	one := members[0]
	two := members[1]
	newSlot(t, members[:1], "Root", model.Manual)
	nodetest.Eventually(t, "node2 knows the slot", func() bool { return len(two.State().Slots["Root"].Seats) == 1 })
	if mode := slots.UsualMode(two.State().Slots["Root"].Seats, false); mode != model.Manual {
		t.Errorf("the usual mode is %s", mode)
	}

	alone := slots.NewSlot{Label: "Root", Mode: model.Generated}
	if got := unconfirmed(t, two.Slots.Create(t.Context(), console, alone)); !slices.Equal(got, []string{"open_alone"}) {
		t.Errorf("it takes %v", got)
	}
	if err := two.Slots.Create(t.Context(), console, slots.NewSlot{Label: "Root", Mode: model.Shared}); !acts.IsRefusal(err) ||
		!strings.Contains(err.Error(), "custodians") {
		t.Errorf("in shared mode: %v", err)
	}

	newPerson(t, one, "vera", model.SecurityOfficer)
	newPerson(t, one, "otto", model.SecurityOfficer) // one officer alone cannot be under a policy
	if err := one.Approvals.SetPolicy(t.Context(), console, "slot.set-mode", 1, model.SecurityOfficer, nil); err != nil {
		t.Fatal(err)
	}

	alone.OpenAlone = true
	nodetest.Eventually(t, "node2 knows the policy", func() bool { return two.State().CoveredAct("slot.set-mode") })
	if err := two.Slots.Create(t.Context(), console, alone); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "a policy requires approval") {
		t.Errorf("past the policy on modes: %v", err)
	}
}
