package node

import (
	"bytes"
	"crypto/ecdh"
	"crypto/rand"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
)

// cardAnswers answers a request as "keyferry card answer" does.
func cardAnswers(t *testing.T, request string, key *ecdh.PrivateKey) []byte {
	t.Helper()
	asked, err := card.ParseRequest([]byte(request))
	if err != nil {
		t.Fatal(err)
	}

	answer, err := asked.Answer(key)
	if err != nil {
		t.Fatal(err)
	}

	text, err := answer.Text()
	if err != nil {
		t.Fatal(err)
	}
	return []byte(text)
}

// requireCards has the cards of Anna and Bob protect the keys in backups.
func requireCards(t *testing.T, m *Member) (keys []*ecdh.PrivateKey) {
	t.Helper()
	for _, holder := range []string{"Anna", "Bob"} {
		k, err := ecdh.P256().GenerateKey(rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		asked, err := m.Backups.AskCard(console.Actor, holder)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := m.Backups.AddCard(t.Context(), console, cardAnswers(t, asked.Text, k)); err != nil {
			t.Fatal(err)
		}
		keys = append(keys, k)
	}

	if err := m.Backups.Protect(t.Context(), console, 2, []string{"Anna", "Bob"}); err != nil {
		t.Fatal(err)
	}
	return keys
}

// TestRestoreForgetsCards: the HSM's module is killed while a restore waits for the second card, and then the node stops. Each time
// the first card has to be read again, and nothing has changed on the tokens and in the cluster.
func TestRestoreForgetsCards(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	newSlot(t, []*Member{m}, "demo", model.Generated)
	newKey(t, m, "demo", ecKey("ca-2026"))
	code := recoveryCode(t, m)
	keys := requireCards(t, m)
	file := downloaded(t, m)

	objects := func() (n [2]int) {
		t.Helper()
		admin, err := m.Identity.adminToken()
		if err != nil {
			t.Fatal(err)
		}
		slot, err := m.Slots.Token("demo")
		if err != nil {
			t.Fatal(err)
		}
		return [2]int{len(objectsOf(t, admin).Keys), len(objectsOf(t, slot).Keys)}
	}

	give := func(r restore.Opened, key *ecdh.PrivateKey) (restore.Opened, error) {
		return m.Restores.GiveCard(t.Context(), console, r.ID, cardAnswers(t, r.Cards.Text, key))
	}

	opened := func() restore.Opened { // and the first card is read
		t.Helper()
		r, err := m.Restores.Open(t.Context(), console, bytes.NewReader(file), int64(len(file)), []byte(code), nil)
		if err != nil {
			t.Fatal(err)
		}
		if r, err = give(r, keys[0]); err != nil || r.Cards.Missing != 1 {
			t.Fatalf("after the first card: %+v, %v", r.Cards, err)
		}
		return r
	}

	before := objects()
	unchanged := func(after string) {
		t.Helper()
		if now := objects(); now != before || len(m.State().Packages) > 0 {
			t.Errorf("after %s the tokens have %d keys, and %d before; %d packages", after, now, before, len(m.State().Packages))
		}
	}

	r := opened()
	pid := m.node.modules[0].PID()
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "the module runs again", func() bool {
		now := m.node.modules[0].PID()
		return now != 0 && now != pid && m.State().Slots["demo"].Seats["node1"].State == model.Active && m.Identity.Open()
	})
	if _, err := give(r, keys[1]); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "has forgotten the cards") {
		t.Errorf("the second card after the module was killed: %v", err)
	}
	unchanged("the module was killed")

	r = opened()
	cfg := m.node.cfg
	m.node.Close()
	m = again(t, cfg)
	nodetest.Eventually(t, "the slot is open again", func() bool { _, err := m.Slots.Token("demo"); return err == nil && m.Identity.Open() })
	if _, err := give(r, keys[1]); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "open it again with the recovery code") {
		t.Errorf("the second card after the node has stopped: %v", err)
	}
	unchanged("the node has stopped")
	if r, err := give(opened(), keys[1]); err != nil || r.Cards.Missing != 0 {
		t.Errorf("both cards: %+v, %v", r.Cards, err)
	}
}

// TestCardsAreRecorded: holders find the number of a request in the audit log, which also says whose cards have answered. A last
// answer that could not be used is asked for again.
func TestCardsAreRecorded(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	newSlot(t, []*Member{m}, "demo", model.Manual)
	newKey(t, m, "demo", ecKey("ca-2026"))
	code := recoveryCode(t, m)
	keys := requireCards(t, m)
	file := downloaded(t, m)

	recorded := func(act string, says ...string) {
		t.Helper()
		if !slices.ContainsFunc(m.State().Audit, func(e model.Entry) bool {
			return e.Act == act && !slices.ContainsFunc(says, func(s string) bool { return !strings.Contains(e.Detail, s) })
		}) {
			t.Errorf("no entry %s says %q", act, says)
		}
	}

	_, drill, err := m.Restores.Drill(t.Context(), console, bytes.NewReader(file), int64(len(file)), []byte(code), nil)
	if err != nil {
		t.Fatal(err)
	}
	recorded("backup.ask-cards", drill.Cards.Number, "drill")
	if _, err := m.Restores.GiveDrillCard(t.Context(), console, drill.ID, cardAnswers(t, drill.Cards.Text, keys[0])); err != nil {
		t.Fatal(err)
	}
	recorded("backup.read-card", drill.Cards.Number, "Anna")

	r, err := m.Restores.Open(t.Context(), console, bytes.NewReader(file), int64(len(file)), []byte(code), nil)
	if err != nil {
		t.Fatal(err)
	}

	recorded("backup.ask-cards", r.Cards.Number, "restore")
	give := func(key *ecdh.PrivateKey) (restore.Opened, error) {
		return m.Restores.GiveCard(t.Context(), console, r.ID, cardAnswers(t, r.Cards.Text, key))
	}

	if _, err := give(keys[0]); err != nil {
		t.Fatal(err)
	}
	if err := m.Slots.Deactivate(t.Context(), console, "demo"); err != nil {
		t.Fatal(err)
	}
	if _, err := give(keys[1]); err == nil {
		t.Fatal("the keys were handed to a closed slot")
	}
	if jobs, err := m.Restores.Restore(t.Context(), console, restore.Choice{ID: r.ID, Keys: []string{"ca-2026"}}); !acts.IsRefusal(err) ||
		!strings.Contains(err.Error(), "Bob") {
		t.Fatalf("a restore of keys that were not opened: %d jobs, %v", len(jobs), err)
	}

	if err := m.Slots.Activate(t.Context(), console, "demo", []byte(manualCode)); err != nil {
		t.Fatal(err)
	}

	now, err := give(keys[1])
	restarted := acts.IsRefusal(err) && strings.Contains(err.Error(), "open the backup again") // a login restarts a module that has run for a while
	if !restarted && (err != nil || now.Cards.Missing != 0) {
		t.Fatalf("the same answer again: %+v, %v", now.Cards, err)
	}
	recorded("backup.read-card", r.Cards.Number, "Bob")
}
