package fsm

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"testing"
)

var masterPoint = []byte("\x04" + strings.Repeat("m", pointP521-1))

// testEscrowed is a key as its node has it taken into escrow.
func testEscrowed(key, master string) *PutEscrowed {
	blob := []byte("wrapped " + key)
	sum := sha256.Sum256(blob)
	return &PutEscrowed{
		Key:      key,
		Escrowed: Escrowed{Slot: "payments", Label: key, Type: "EC P-256", Use: UseOther, Master: master, SHA256: hex.EncodeToString(sum[:]), Wrapped: blob},
	}
}

// recovery is the act by which a key comes back to slot "payments" of node1.
func recovery(id, key string) *BeginAct {
	return &BeginAct{
		ID:         id,
		Act:        escrowRecover,
		Object:     "slot/payments",
		Slot:       "payments",
		Permission: MayRecover,
		Keys:       ListOf(ActKey{Fingerprint: key, Label: key}),
		Nodes:      ListOf("node1"),
	}
}

// escrowHistory has two master escrow keys in slot "vault" of node2, a key in escrow, and its recovery, which vera has approved.
func escrowHistory() []step {
	master := func(key string) *AddMaster {
		return &AddMaster{Key: key, Slot: "vault", Label: key, Public: masterPoint}
	}

	vault := testSeat("280")
	vault.Relay = "software"
	return []step{
		{"node2", anna, &PutSeat{Slot: "vault", Seat: vault}},
		{"node2", anna, &SetPartition{Slot: "vault", Uses: []string{UseEscrow}, Accounts: AllAccounts}},
		{"node2", daemon2, &ReportKeys{Slot: "vault", Put: []Held{testHeld("master-1"), testHeld("master-2")}}},
		{"node2", anna, master("master-1")},
		{"node1", anna, taking("act-take", "key-2")},
		{"node1", anna, testEscrowed("key-2", "master-1")},
		{"node1", anna, &SetPolicy{Act: escrowRecover, Needs: 1, Role: Auditor}},
		{"node1", anna, &EndAct{ID: "act-take", Result: Done}},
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

	pack := func(key, slot, act string) *RecordPackage {
		p := testPackage("pkg-escrow", "node1")
		p.Keys = []string{key}
		p.Slot = slot
		p.Backup = &FromBackup{ID: act, Node: "node1", Made: epoch, Escrow: true}
		return &RecordPackage{Package: p}
	}

	unruled := *s
	unruled.Policies = without(s.Policies, escrowRecover)
	few := *s
	few.Policies = with(s.Policies, escrowRecover, Policy{Act: escrowRecover, Needs: 9, Role: Auditor})
	back := play(t, s, step{"node1", anna, taking("act-9", "key-9")}, step{"node1", anna, testEscrowed("key-9", "master-1")},
		step{"node1", daemon1, &ReportKeys{Slot: "payments", Put: []Held{testHeld("key-9")}}},
		step{"node1", daemon1, &ReportKeys{Slot: "payments", Remove: []string{"key-9"}}})
	back.Policies = with(s.Policies, keysRestore, Policy{Act: keysRestore, Needs: 2, Role: Auditor})
	level := func(slot, node, serial string, level int) *State {
		return play(t, s, step{"node1", anna, &SetLevel{Slot: slot, Node: node, Serial: serial, Level: level}})
	}

	guarded := *s
	guarded.Policies = with(s.Policies, keyDestroy, Policy{Act: keyDestroy, Needs: 1, Role: Auditor})
	packaged := *s
	packaged.Policies = with(s.Policies, syncBuild, Policy{Act: syncBuild, Needs: 2, Role: Auditor})
	misnamed := recovery("act-5", "key-2")
	misnamed.Keys = ListOf(ActKey{Fingerprint: misnamed.Keys.Items()[0].Fingerprint, Label: "a test key"})
	unguarded := *s

	unguarded.Policies = nil
	forgotten := play(t, s, step{"node2", daemon2, &ReportKeys{Slot: "vault", Remove: []string{"master-1"}}})
	for name, c := range map[string]struct {
		s    *State
		st   step
		says string // empty: it is done
	}{
		"the approved key": {s, step{"node1", daemon1, pack("key-2", "payments", "act-escrow")}, ""},
		"another key":      {s, step{"node1", daemon1, pack("key-1", "payments", "act-escrow")}, "not approved"},
		"another node": {s, step{"node2", daemon2, &RecordPackage{Package: func() Package {
			p := pack("key-2", "payments", "act-escrow").Package
			p.Receivers = []string{"node2"}
			return p
		}()}}, "not approved"},
		"no act":                        {s, step{"node1", anna, pack("key-2", "payments", "act-none")}, "not approved"},
		"the same approval again":       {s, step{"node1", anna, recovery("act-again", "key-2")}, "needs the approval of 1 person"},
		"a recovery without a policy":   {&unruled, step{"node1", anna, recovery("act-5", "key-2")}, "alone"},
		"a request without a policy":    {&unruled, asks("approval-5", "node1", anna, recovery("act-5", "key-2")), "alone"},
		"too few people":                {few.self(), step{"node1", anna, recovery("act-5", "key-2")}, "9 other people with the role auditor must approve this"},
		"a key that is not in escrow":   {s, step{"node1", anna, recovery("act-5", "key-1")}, "not in escrow"},
		"a key that was deleted there":  {back.self(), step{"node1", anna, recovery("act-5", "key-9")}, "needs the approval of 2 people"},
		"a policy on packages":          {&packaged, step{"node1", anna, recovery("act-5", "key-2")}, "needs the approval of 2 people"},
		"a request under another label": {s, asks("approval-5", "node1", anna, misnamed), "not in escrow"},
		"a node recovers":               {s, step{"node1", daemon1, recovery("act-5", "key-2")}, "not allowed"},
		"the master key destroyed": {s, step{"node2", anna, &DestroyKey{Slot: "vault", Key: "master-1", Label: "ca-2026"}},
			"1 key in escrow needs the master escrow key \"master-1\": key-2"},
		"the master key removed": {s, step{"node2", anna, &BeginAct{
			ID:         "act-6",
			Act:        keyRemoveHere,
			Object:     "slot/vault",
			Slot:       "vault",
			Permission: MayManageKeys,
			Keys:       ListOf(ActKey{Fingerprint: "master-1", Label: ""}),
		}}, "1 key in escrow needs"},
		"the master key taken off":        {s, step{"node2", anna, &RemoveMaster{Key: "master-1"}}, "1 key in escrow needs"},
		"a master key that nothing needs": {s, step{"node2", anna, &RemoveMaster{Key: "master-2"}}, ""},
		"a slot that is for other keys": {s, step{"node1", anna, &AddMaster{Key: "key-1", Slot: "payments", Label: "x", Public: masterPoint}},
			"does not allow key escrow"},
		"such a slot as the default":      {s, step{"node1", anna, &SetEscrowSlot{Slot: "payments"}}, "does not allow key escrow"},
		"a default slot of a lower level": {level("payments", "node2", "200", 3), step{"node1", anna, &SetEscrowSlot{Slot: "vault"}}, "security level is too low"},
		"escrow at a lower level":         {level("payments", "node1", "100", 3), step{"node1", anna, testEscrowed("key-1", "master-1")}, "has a lower level (0)"},
		"a copy replaced": {play(t, &unguarded, step{"node1", anna, taking("act-9", "key-2")}),
			step{"node1", anna, testEscrowed("key-2", "master-1")}, ""},
		"a guarded copy replaced": {&guarded, step{"node1", anna, testEscrowed("key-2", "master-1")}, "a policy protects that copy"},
		"a master key replaced": {s, step{"node2", anna, &AddMaster{Key: "master-1", Slot: "vault", Label: "x", Public: masterPoint}},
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

	high := play(t, level("vault", "node2", "280", 3), step{"node1", anna, &SetLevel{Slot: "payments", Node: "node1", Serial: "100", Level: 3}},
		step{"node1", anna, taking("act-9", "key-1")}, step{"node1", anna, testEscrowed("key-1", "master-1")},
		step{"node1", anna, &SetLevel{Slot: "payments", Node: "node1", Serial: "100", Level: 2}})
	if _, err := try(t, high, step{"node1", anna, recovery("act-7", "key-1")}); !isCode(err, Conflict) ||
		!strings.Contains(err.Error(), "never go to a lower level") {
		t.Errorf("a key of level 3 recovered to level 2: %v", err)
	}
}

// Other nodes hand out a key when they see the act that recovers it, so nothing in that act is taken on its sender's word.
func TestForgedRecovery(t *testing.T) {
	guarded := ruled(t, escrowHistory()[:7]...)
	open := *guarded
	open.Policies = without(guarded.Policies, escrowRecover)
	for name, change := range map[string]func(*BeginAct){
		"as it is":      func(*BeginAct) {},
		"with a signer": func(c *BeginAct) { c.Signer = "payments" },
		"with a signer, no key": func(c *BeginAct) {
			c.Signer = "payments"
			c.Keys = List[ActKey]{}
		},
	} {
		for p := range grants {
			for _, actor := range []Actor{daemon1, console, anna} {
				for _, s := range []*State{guarded, &open} {
					c := recovery("act-forged", "key-2")
					c.Permission = p
					change(c)
					if c.validate() != nil {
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
	if _, err := try(t, guarded, asks("approval-forged", "node1", anna, elsewhere)); !isCode(err, Invalid) {
		t.Errorf("a recovery that is checked for one slot and goes to another: %v", err)
	}
}

func (s State) self() *State { return &s }

// TestMasterByRSA: a master escrow key has one public key, and an RSA key waits until all nodes know of such keys.
func TestMasterByRSA(t *testing.T) {
	s := ruled(t, escrowHistory()[:4]...)
	public := []byte(strings.Repeat("r", 422))
	add := &AddMaster{Key: "master-2", Slot: "vault", Label: "by RSA", RSA: public}
	masters := play(t, s, step{"node2", anna, add}).Escrow.Masters
	if !bytes.Equal(masters["master-2"].Transport(), public) || !bytes.Equal(masters["master-1"].Transport(), masterPoint) {
		t.Errorf("keys are wrapped for %+v", masters)
	}

	both := *add
	short := *add
	both.Public = masterPoint
	short.RSA = public[:294]
	if both.validate() == nil || short.validate() == nil {
		t.Errorf("with a point as well: %v; RSA 2048: %v", both.validate(), short.validate())
	}
}

// TestLargeEscrowed: a key of any type may have an ML-DSA chain.
func TestLargeEscrowed(t *testing.T) {
	for _, size := range []int{maxMLDSA, maxMLDSA + 1} {
		c := testEscrowed("key-1", "master-1")
		c.Escrowed.Wrapped = make([]byte, size)
		sum := sha256.Sum256(c.Escrowed.Wrapped)
		c.Escrowed.SHA256 = hex.EncodeToString(sum[:])
		if err := c.validate(); (err == nil) != (size <= maxMLDSA) {
			t.Errorf("%d bytes: %v", size, err)
		}
	}
}

func TestFormerMasterKeyGoesToClients(t *testing.T) {
	client := testClient("build")
	client.Keys = nil
	for _, clients := range [][]step{nil, {{"node1", anna, &AddSigningClient{Client: client}}}} {
		s := play(t, twoCopies(t), append(clients, person("otto", everyRole...),
			step{"node1", anna, &SetPolicy{Act: signingAdd, Needs: 1, Role: SecurityOfficer}})...)
		s.Escrow.Masters = map[string]MasterKey{"root": {Slot: "payments"}}
		if needs := s.NeedsApproval(&RemoveMaster{Key: "root"}, anna, "node1", epoch); needs != (len(clients) > 0) {
			t.Errorf("with %d clients, it needs approval: %t", len(clients), needs)
		}
	}
}
