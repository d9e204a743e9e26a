package node

import (
	"bytes"
	"errors"
	"maps"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/backups/escrow"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
)

// Each kind of key takes each way to another token, with the signed statement at its end.
func TestEveryKindEveryWay(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	a := members[0]
	b := members[1]
	c := members[2]
	newSlot(t, members, "demo", model.Manual)
	soft := a.node.cfg.Modules[0]
	n := hsmtest.NewForeign(t, hsm.Config{Path: soft.Path, Env: soft.Env}, "demo", manualCode).CreateKinds()
	var want map[string]string
	nodetest.Eventually(t, "all keys are known", func() bool {
		want = labelsOn(t, a, "demo")
		return len(want) == n && maps.EqualFunc(want, a.State().Keys["demo"]["node1"].List().Map(), func(_ string, h model.Held) bool { return h.Obstacle == "" })
	})

	arrived := func(t *testing.T, m *Member, slot string) {
		t.Helper()
		if got := labelsOn(t, m, slot); !maps.Equal(got, want) {
			t.Errorf("the token has\n%q, want\n%q", got, want)
		}
	}

	if !hsmtest.SoftHSM27(t) {
		t.Run("Ed25519", func(t *testing.T) {
			t.Skip("SoftHSM before 2.7 cannot wrap these keys: set KEYFERRY_SOFTHSM to a newer library")
		})
	}

	t.Run("package", func(t *testing.T) {
		travellers(t, a, "demo", model.SyncPolicy{Mode: model.Automatic, Nodes: []string{"node1", "node2"}})
		nodetest.Eventually(t, "node2 has signed a receipt for each key", func() bool {
			imported := 0
			for _, p := range a.State().Packages {
				imported += p.Receipts["node2"].Imported
			}
			return imported == n
		})
		arrived(t, b, "demo")
	})

	t.Run("backup", func(t *testing.T) {
		code := recoveryCode(t, a)
		file := downloaded(t, a)
		if _, err := drill(t, a, file, code); err != nil {
			t.Fatal(err)
		}
		if d := a.State().Backup.Drills[0]; d.Proved != n {
			t.Errorf("the drill of %d keys: %+v", n, d)
		}

		opened, err := c.Restores.Open(t.Context(), console, bytes.NewReader(file), int64(len(file)), []byte(code), nil)
		if err != nil {
			t.Fatal(err)
		}
		if r, err := restoreKeys(t, c, restore.Choice{ID: opened.ID}); err != nil || r.Imported != n || !r.Receipt {
			t.Fatalf("the restore of %d keys: %+v, %v", n, r, err)
		}
		arrived(t, c, "demo")
	})

	t.Run("escrow", func(t *testing.T) {
		newSlot(t, members[:1], "vault", model.Generated)
		newSlot(t, members[:1], "recovered", model.Generated)
		allowEscrow(t, a, "vault")
		carl := callers.Unreviewed(newPerson(t, a, "carl", model.CryptoOfficer))
		vera := newPerson(t, a, "vera", model.Auditor)
		sofie := newPerson(t, a, "sofie", model.SecurityOfficer) // the node opens that slot alone, unlike the one that the keys are from
		newPerson(t, a, "otto", model.Auditor)
		_, err := a.Escrow.CreateMaster(t.Context(), console, escrow.NewMaster{Slot: "vault", Label: "escrow-2026"})
		if err := errors.Join(err, a.Approvals.SetPolicy(t.Context(), console, "escrow.recover", 1, model.Auditor, nil)); err != nil {
			t.Fatal(err)
		}

		for fp, label := range want {
			if err := a.Escrow.Take(t.Context(), carl, "demo", fp); err != nil {
				t.Errorf("%q: %v", label, err)
				continue
			}
			listed := a.State().Escrow.Keys[fp].Label
			nodetest.Eventually(t, "the copy of "+listed+" is verified", func() bool { return a.State().EscrowVerdict(a.State().Escrow.Keys[fp]).Good() })
			job, err := recovered(t, a, carl, escrow.Recovery{Key: listed, Slot: "recovered"}, vera, sofie)
			if _, err := finish(t, a, job, err); err != nil || listed == "" {
				t.Errorf("%q, listed as %q: %v", label, listed, err)
			}
		}

		arrived(t, a, "recovered")
	})
}

// labelsOn returns the exact labels of the extractable keys on a token, by fingerprint.
func labelsOn(t *testing.T, m *Member, slot string) map[string]string {
	t.Helper()
	token, err := m.Slots.Token(slot)
	if err != nil {
		t.Fatal(err)
	}
	labels := map[string]string{}
	for _, k := range objectsOf(t, token).Keys {
		if k.Extractable {
			labels[keyforms.Fingerprint(k)] = k.Label
		}
	}
	return labels
}
