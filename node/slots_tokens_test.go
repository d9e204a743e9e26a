package node

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/access/review"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

const tpmSerial = "0000000000000000"

// sameSerials gives all tokens of a node one serial number, as TPMs do (a stand-in before SoftHSM).
func sameSerials(t *testing.T, node string, f **hsmtest.Faulty) func(*Config) {
	return func(c *Config) {
		misbehaving(t, node, f)(c)
		if c.Name == node {
			(*f).Disguise(t, hsmtest.Disguise{Serial: tpmSerial})
		}
	}
}

// TestSharedSerials has slots at a device whose tokens have one serial number. Each opens with its own code, also after a
// restart, and the cluster knows them apart.
func TestSharedSerials(t *testing.T) {
	t.Parallel()
	var faulty *hsmtest.Faulty
	m := newCluster(t, 1, sameSerials(t, "node1", &faulty))[0]
	for _, label := range []string{"payroll", "invoices"} {
		newSlot(t, []*Member{m}, label, model.Generated)
	}

	mod := m.node.modules[0]
	for _, label := range []string{"archive", "vault"} {
		if _, err := mod.InitToken(t.Context(), label, []byte("officer-0123456789"), []byte(manualCode+label)); err != nil {
			t.Fatal(err)
		}
	}

	take := func(serial, label, code string) error {
		return m.Slots.Create(t.Context(), console, slots.NewSlot{Label: label, Serial: serial, Mode: model.Manual, Code: []byte(code)})
	}

	if err := take(tpmSerial, "archive", manualCode+"archive"); err != nil { // as the device's tool shows it
		t.Error(err)
	}
	if err := take(tpmSerial+":vault", "vault", manualCode+"vault"); err != nil { // as Keyferry shows it
		t.Error(err)
	}
	if err := take(tpmSerial, "none", manualCode); err == nil || !strings.Contains(err.Error(), "several tokens have this serial number") {
		t.Errorf("a token that is not there: %v", err)
	}

	serials := func(m *Member) (all []string) {
		for _, v := range m.Slots.Here() {
			all = append(all, m.State().Slots[v.Label].Seats["node1"].Serial)
		}
		return all
	}

	want := []string{tpmSerial + ":archive", tpmSerial + ":invoices", tpmSerial + ":payroll", tpmSerial + ":vault"}
	if got := serials(m); !slices.Equal(got, want) {
		t.Errorf("the cluster knows the tokens as %q", got)
	}

	m = reopen(t, m)
	for _, label := range []string{"payroll", "invoices"} {
		awaitSlotState(t, m, label, model.Active)
	}

	for _, label := range []string{"archive", "vault"} {
		if err := m.Slots.Activate(t.Context(), console, label, []byte(manualCode+label)); err != nil {
			t.Error(err)
		}
	}

	for _, v := range shownTokens(t, m) {
		if v.Problem != "" || (v.Use == modules.UseSlot && v.Slot != v.Label) || v.Use == modules.UseNone {
			t.Errorf("the overview has %+v", v)
		}
	}
}

// The review of a dry run is the one that the real call accepts, also if the token has another label than its slot, as smart cards do.
func TestReviewOfATokenWithAnotherLabel(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	made, err := m.node.modules[0].InitToken(t.Context(), "SmartCard-HSM", []byte("officer-0123456789"), []byte(manualCode))
	if err != nil {
		t.Fatal(err)
	}

	create := func(gate review.Gate) error {
		return m.Slots.Create(t.Context(), gate.Guard(console), slots.NewSlot{Label: "ca", Serial: made.Serial, Mode: model.Manual, Code: []byte(manualCode)})
	}

	r, stopped := review.Of(create(review.Gate{Node: m.Name(), Peers: m.Peers, Log: m, DryRun: true}))
	if !stopped || r.Action != "slot.create" {
		t.Fatalf("the dry run stops: %t, with %+v", stopped, r)
	}
	if err := create(review.Gate{Node: m.Name(), Peers: m.Peers, Log: m, Seen: r.Digest}); err != nil {
		t.Error(err)
	}
}

// shownTokens returns the tokens in the overview of the first module. It asks again while the module is too busy to answer in time.
func shownTokens(t *testing.T, m *Member) []modules.TokenView {
	t.Helper()
	var v modules.View
	nodetest.Eventually(t, "the module answers", func() bool {
		if v = m.Overview(t.Context())[0]; v.Problem != "" {
			t.Log(v.Problem)
		}
		return v.Problem == ""
	})
	return v.Tokens
}

// TestTakeNewToken takes a token that another program has made while the node runs. The module is restarted for that, once
// and only for people who may make slots.
func TestTakeNewToken(t *testing.T) {
	t.Parallel()
	var soft ModuleConfig
	m := newCluster(t, 1, func(c *Config) { soft = c.Modules[0] })[0]
	made, err := hsmtest.Start(t, hsm.Config{Name: "other", Path: soft.Path, Env: soft.Env}).
		InitToken(t.Context(), "archive", []byte("officer-0123456789"), []byte(manualCode))
	if err != nil {
		t.Fatal(err)
	}

	mod := m.node.modules[0]
	before := mod.PID()
	overview := shownTokens(t, m)
	if !slices.ContainsFunc(overview, func(v modules.TokenView) bool { return v.Serial == made.Serial && v.Use == modules.UseNone }) {
		t.Errorf("the overview does not show the new token: %+v", overview)
	}

	take := func(by callers.Caller, serial string) error {
		return m.Slots.Create(t.Context(), by, slots.NewSlot{Label: "archive", Serial: serial, Mode: model.Manual, Code: []byte(manualCode)})
	}

	if err := take(callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: "nobody"}), made.Serial); !errors.Is(err, model.Denied) || mod.PID() != before {
		t.Errorf("somebody who may not: %v; the module was process %d and is %d", err, before, mod.PID())
	}
	if err := take(console, "0123"); err == nil || !strings.Contains(err.Error(), "has no token with the serial number 0123") {
		t.Errorf("a token that is not there: %v", err)
	}
	if err := take(console, made.Serial); err != nil {
		t.Error(err)
	}
	awaitSlotState(t, m, "archive", model.Active)
}

// TestReaddress starts a node whose records are of a program that went by serial numbers alone: two slots have one address,
// and refusals that came from each other's tokens. Its identity is in another module.
func TestReaddress(t *testing.T) {
	t.Parallel()
	var faulty *hsmtest.Faulty
	m := newCluster(t, 1, func(c *Config) {
		tpm, f := hsmtest.NewFaulty(t, t.TempDir(), hsmtest.SoftHSM(t, t.TempDir()))
		f.Disguise(t, hsmtest.Disguise{Serial: tpmSerial})
		c.Modules = append(c.Modules, ModuleConfig{Name: "tpm", Path: tpm.Path, Env: tpm.Env})
		faulty = f
	})[0]

	for _, label := range []string{"payroll", "invoices"} {
		if err := m.Slots.Create(t.Context(), console, slots.NewSlot{Label: label, Module: "tpm", Mode: model.Generated}); err != nil {
			t.Fatal(err)
		}
	}

	for _, label := range []string{"payroll", "invoices"} {
		storeSeat(t, m, label, map[string]any{"Serial": tpmSerial, "Label": "", "Refused": true, "Told": label == "payroll"})
	}

	before := faulty.Logins(t)
	m = reopen(t, m)
	for _, label := range []string{"payroll", "invoices"} {
		awaitSlotState(t, m, label, model.Active)
	}

	for label, serial := range map[string]string{"payroll": tpmSerial, "invoices": tpmSerial + ":invoices"} {
		if rec := storedSeat(t, m, label); rec.Serial != serial || rec.Refused {
			t.Errorf("%s: %+v", label, rec)
		}
	}

	if n := faulty.Logins(t) - before; n != 2 {
		t.Errorf("%d codes were tried on two tokens", n)
	}
}
