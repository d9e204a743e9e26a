package fsm

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

var masterPoint = []byte("\x04" + strings.Repeat("m", commands.PointP521-1))

// testEscrowed is a key as its node has it taken into escrow.
func testEscrowed(key, master string) *commands.PutEscrowed {
	blob := []byte("wrapped " + key)
	sum := sha256.Sum256(blob)
	return &commands.PutEscrowed{
		Key: key,
		Escrowed: model.Escrowed{Slot: "payments", Label: key, Type: "EC P-256", Use: model.UseOther, Master: master,
			SHA256: hex.EncodeToString(sum[:]), Wrapped: blob},
	}
}

// recovery is the act by which a key comes back to slot "payments" of node1.
func recovery(id, key string) *commands.BeginAct {
	return &commands.BeginAct{
		ID:         id,
		Act:        model.ActEscrowRecover,
		Object:     "slot/payments",
		Slot:       "payments",
		Permission: model.MayRecover,
		Keys:       model.ListOf(model.ActKey{Fingerprint: key, Label: key}),
		Nodes:      model.ListOf("node1"),
	}
}

// escrowHistory has two master escrow keys in slot "vault" of node2, a key in escrow, and its recovery, which vera has approved.
func escrowHistory() []step {
	master := func(key string) *commands.AddMaster {
		return &commands.AddMaster{Key: key, Slot: "vault", Label: key, Public: masterPoint}
	}

	vault := testSeat("280")
	vault.Relay = "software"
	return []step{
		{"node2", anna, &commands.PutSeat{Slot: "vault", Seat: vault}},
		{"node2", anna, &commands.SetSlotSettings{Slot: "vault", Uses: []string{model.UseEscrow}, Accounts: model.AllAccounts}},
		{"node2", daemon2, &commands.ReportKeys{Slot: "vault", Put: []model.Held{testHeld("master-1"), testHeld("master-2")}}},
		{"node2", anna, master("master-1")},
		{"node1", anna, taking("act-take", "key-2")},
		{"node1", anna, testEscrowed("key-2", "master-1")},
		{"node1", anna, &commands.SetPolicy{Act: model.ActEscrowRecover, Needs: 1, Role: model.Auditor}},
		{"node1", anna, &commands.EndAct{ID: "act-take", Result: model.Done}},
		{"node2", anna, master("master-2")},
		asks("approval-escrow", "node1", anna, recovery("act-escrow", "key-2")),
		approves("vera", "approval-escrow", "node1", anna, recovery("", "key-2")),
		{"node1", anna, recovery("act-escrow", "key-2")},
	}
}

// TestEscrow: a key comes back only by an act that others have approved for exactly this key, slot and node; and what keys in escrow
// need stays.
func TestEscrow(t *testing.T) {
	s := ruled(t, escrowHistory()...)
	if s.Escrow.Default != "vault" || s.Escrow.ActiveMaster() != "master-1" {
		t.Fatalf("new keys are wrapped for %q of slot %q", s.Escrow.ActiveMaster(), s.Escrow.Default)
	}

	pack := func(key, slot, act string) *commands.RecordPackage {
		p := testPackage("pkg-escrow", "node1")
		p.Keys = []string{key}
		p.Slot = slot
		p.Backup = &model.FromBackup{ID: act, Node: "node1", Made: epoch, Escrow: true}
		return &commands.RecordPackage{Package: p}
	}

	unruled := *s
	unruled.Policies = cow.Without(s.Policies, model.ActEscrowRecover)
	few := *s
	few.Policies = cow.With(s.Policies, model.ActEscrowRecover, model.Policy{Act: model.ActEscrowRecover, Needs: 9, Role: model.Auditor})
	back := play(t, s, step{"node1", anna, taking("act-9", "key-9")}, step{"node1", anna, testEscrowed("key-9", "master-1")},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("key-9")}}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Remove: []string{"key-9"}}})
	back.Policies = cow.With(s.Policies, model.ActKeysRestore, model.Policy{Act: model.ActKeysRestore, Needs: 2, Role: model.Auditor})
	level := func(slot, node, serial string, level int) *state.State {
		return play(t, s, step{"node1", anna, &commands.SetLevel{Slot: slot, Node: node, Serial: serial, Level: level}})
	}

	guarded := *s
	guarded.Policies = cow.With(s.Policies, model.ActKeyDestroy, model.Policy{Act: model.ActKeyDestroy, Needs: 1, Role: model.Auditor})
	packaged := *s
	packaged.Policies = cow.With(s.Policies, model.ActSyncBuild, model.Policy{Act: model.ActSyncBuild, Needs: 2, Role: model.Auditor})
	misnamed := recovery("act-5", "key-2")
	misnamed.Keys = model.ListOf(model.ActKey{Fingerprint: misnamed.Keys.Items()[0].Fingerprint, Label: "a test key"})
	unguarded := *s

	unguarded.Policies = nil
	forgotten := play(t, s, step{"node2", daemon2, &commands.ReportKeys{Slot: "vault", Remove: []string{"master-1"}}})
	for name, c := range map[string]struct {
		s    *state.State
		st   step
		says string // empty: it is done
	}{
		"the approved key": {s, step{"node1", daemon1, pack("key-2", "payments", "act-escrow")}, ""},
		"another key":      {s, step{"node1", daemon1, pack("key-1", "payments", "act-escrow")}, "not approved"},
		"another node": {s, step{"node2", daemon2, &commands.RecordPackage{Package: func() model.Package {
			p := pack("key-2", "payments", "act-escrow").Package
			p.Receivers = []string{"node2"}
			return p
		}()}}, "not approved"},
		"no act":                        {s, step{"node1", anna, pack("key-2", "payments", "act-none")}, "not approved"},
		"the same approval again":       {s, step{"node1", anna, recovery("act-again", "key-2")}, "needs the approval of 1 person"},
		"a recovery without a policy":   {&unruled, step{"node1", anna, recovery("act-5", "key-2")}, "alone"},
		"a request without a policy":    {&unruled, asks("approval-5", "node1", anna, recovery("act-5", "key-2")), "alone"},
		"too few people":                {self(few), step{"node1", anna, recovery("act-5", "key-2")}, "9 other people with the role auditor must approve this"},
		"a key that is not in escrow":   {s, step{"node1", anna, recovery("act-5", "key-1")}, "not in escrow"},
		"a key that was deleted there":  {self(*back), step{"node1", anna, recovery("act-5", "key-9")}, "needs the approval of 2 people"},
		"a policy on packages":          {&packaged, step{"node1", anna, recovery("act-5", "key-2")}, "needs the approval of 2 people"},
		"a request under another label": {s, asks("approval-5", "node1", anna, misnamed), "not in escrow"},
		"a node recovers":               {s, step{"node1", daemon1, recovery("act-5", "key-2")}, "not allowed"},
		"the master key destroyed": {s, step{"node2", anna, &commands.DestroyKey{Slot: "vault", Key: "master-1", Label: "ca-2026"}},
			"1 key in escrow needs the master escrow key \"master-1\": key-2"},
		"the master key removed": {s, step{"node2", anna, &commands.BeginAct{
			ID:         "act-6",
			Act:        model.ActKeyRemoveHere,
			Object:     "slot/vault",
			Slot:       "vault",
			Permission: model.MayManageKeys,
			Keys:       model.ListOf(model.ActKey{Fingerprint: "master-1", Label: ""}),
		}}, "1 key in escrow needs"},
		"the master key taken off":        {s, step{"node2", anna, &commands.RemoveMaster{Key: "master-1"}}, "1 key in escrow needs"},
		"a master key that nothing needs": {s, step{"node2", anna, &commands.RemoveMaster{Key: "master-2"}}, ""},
		"a slot that is for other keys": {s, step{"node1", anna, &commands.AddMaster{Key: "key-1", Slot: "payments", Label: "x", Public: masterPoint}},
			"does not allow key escrow"},
		"such a slot as the default": {s, step{"node1", anna, &commands.SetEscrowSlot{Slot: "payments"}}, "does not allow key escrow"},
		"a default slot of a lower level": {level("payments", "node2", "200", 3), step{"node1", anna, &commands.SetEscrowSlot{Slot: "vault"}},
			"security level is too low"},
		"escrow at a lower level": {level("payments", "node1", "100", 3), step{"node1", anna, testEscrowed("key-1", "master-1")}, "has a lower level (0)"},
		"a copy replaced": {play(t, &unguarded, step{"node1", anna, taking("act-9", "key-2")}),
			step{"node1", anna, testEscrowed("key-2", "master-1")}, ""},
		"a guarded copy replaced": {&guarded, step{"node1", anna, testEscrowed("key-2", "master-1")}, "a policy protects that copy"},
		"a master key replaced": {s, step{"node2", anna, &commands.AddMaster{Key: "master-1", Slot: "vault", Label: "x", Public: masterPoint}},
			"already the master escrow key"},
		"escrow under a lost master key":  {forgotten, step{"node1", anna, testEscrowed("key-1", "master-1")}, "no node has the master escrow key"},
		"escrow under another master key": {s, step{"node1", anna, testEscrowed("key-1", "master-2")}, "at the same moment"},
	} {
		next, err := try(t, c.s, c.st)
		if (c.says == "" && err != nil) || (c.says != "" && (err == nil || !strings.Contains(err.Error(), c.says))) {
			t.Errorf("%s: %v, want %q", name, err, c.says)
		}
		if name == "the approved key" && err == nil && next.Packages["pkg-escrow"].Source != "node1" {
			t.Errorf("recorded %+v", next.Packages["pkg-escrow"])
		}
	}

	high := play(t, level("vault", "node2", "280", 3), step{"node1", anna, &commands.SetLevel{Slot: "payments", Node: "node1", Serial: "100", Level: 3}},
		step{"node1", anna, taking("act-9", "key-1")}, step{"node1", anna, testEscrowed("key-1", "master-1")},
		step{"node1", anna, &commands.SetLevel{Slot: "payments", Node: "node1", Serial: "100", Level: 2}})
	if _, err := try(t, high, step{"node1", anna, recovery("act-7", "key-1")}); !isCode(err, model.Conflict) ||
		!strings.Contains(err.Error(), "never go to a lower level") {
		t.Errorf("a key of level 3 recovered to level 2: %v", err)
	}
}

// Other nodes hand out a key when they see the act that recovers it, so nothing in that act is taken on its sender's word.
func TestForgedRecovery(t *testing.T) {
	guarded := ruled(t, escrowHistory()[:7]...)
	open := *guarded
	open.Policies = cow.Without(guarded.Policies, model.ActEscrowRecover)
	for name, change := range map[string]func(*commands.BeginAct){
		"as it is":      func(*commands.BeginAct) {},
		"with a signer": func(c *commands.BeginAct) { c.Signer = "payments" },
		"with a signer, no key": func(c *commands.BeginAct) {
			c.Signer = "payments"
			c.Keys = model.List[model.ActKey]{}
		},
	} {
		for p := range model.Permissions {
			for _, actor := range []model.Actor{daemon1, console, anna} {
				for _, s := range []*state.State{guarded, &open} {
					c := recovery("act-forged", "key-2")
					c.Permission = p
					change(c)
					if c.Validate() != nil {
						continue
					}
					if _, err := try(t, s, step{"node1", actor, c}); err == nil {
						t.Errorf("%s: %s recovers a key without approval, by the permission %s", name, actor, p)
					}
				}
			}
		}
	}

	elsewhere := recovery("act-forged", "key-2")
	elsewhere.Object = "slot/vault"
	if _, err := try(t, guarded, asks("approval-forged", "node1", anna, elsewhere)); !isCode(err, model.Invalid) {
		t.Errorf("a recovery that is checked for one slot and goes to another: %v", err)
	}
}

func self(s state.State) *state.State { return &s }

// TestMasterByRSA: a master escrow key has one public key, and an RSA key waits until all nodes know of such keys.
func TestMasterByRSA(t *testing.T) {
	s := ruled(t, escrowHistory()[:4]...)
	public := []byte(strings.Repeat("r", 422))
	add := &commands.AddMaster{Key: "master-2", Slot: "vault", Label: "by RSA", RSA: public}
	masters := play(t, s, step{"node2", anna, add}).Escrow.Masters
	if !bytes.Equal(masters["master-2"].Transport(), public) || !bytes.Equal(masters["master-1"].Transport(), masterPoint) {
		t.Errorf("keys are wrapped for %+v", masters)
	}

	both := *add
	short := *add
	both.Public = masterPoint
	short.RSA = public[:294]
	if both.Validate() == nil || short.Validate() == nil {
		t.Errorf("with a point as well: %v; RSA 2048: %v", both.Validate(), short.Validate())
	}
}

// TestLargeEscrowed: a key of any type may have an ML-DSA chain.
func TestLargeEscrowed(t *testing.T) {
	for _, size := range []int{commands.MaxWrappedKey, commands.MaxWrappedKey + 1} {
		c := testEscrowed("key-1", "master-1")
		c.Escrowed.Wrapped = make([]byte, size)
		sum := sha256.Sum256(c.Escrowed.Wrapped)
		c.Escrowed.SHA256 = hex.EncodeToString(sum[:])
		if err := c.Validate(); (err == nil) != (size <= commands.MaxWrappedKey) {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
}

func TestFormerMasterKeyGoesToClients(t *testing.T) {
	client := testClient("build")
	client.Keys = nil
	for _, clients := range [][]step{nil, {{"node1", anna, &commands.AddClient{Client: client}}}} {
		s := play(t, twoCopies(t), append(clients, person("otto", everyRole...),
			step{"node1", anna, &commands.SetPolicy{Act: model.ActSigningAdd, Needs: 1, Role: model.SecurityOfficer}})...)
		s.Escrow.Masters = map[string]model.MasterKey{"root": {Slot: "payments"}}
		if needs := NeedsApproval(s, &commands.RemoveMaster{Key: "root"}, anna, "node1", epoch); needs != (len(clients) > 0) {
			t.Errorf("with %d clients, it needs approval: %t", len(clients), needs)
		}
	}
}
