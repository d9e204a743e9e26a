package custody

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

const passphrase = "a passphrase of "

func person(name string) model.Actor { return model.Actor{Kind: model.ByAccount, Name: name} }

// A world is a node without an HSM that has a slot "vault" with custodians: any two of those who are named.
type world struct {
	*Custody
	t     testing.TB
	split model.Split
	token *slotsOf
}

// slotsOf stands in for the slots of the node. It waits for what a test says.
type slotsOf struct {
	Slots
	waits  []acts.ShareNeed
	opened []byte // the code that it was opened with
}

func (f *slotsOf) One(slot string) (slots.View, error) { return slots.View{Label: slot}, nil }

func (f *slotsOf) IsOpenWith(string, []byte) (bool, error) { return false, nil }

func (f *slotsOf) AwaitShares() []acts.ShareNeed { return slices.Clone(f.waits) }

func (f *slotsOf) OpenShared(_ context.Context, _ callers.Caller, _ string, _ int, codes []slots.SharedCode, _ time.Time) (err error) {
	f.opened, err = codes[0].Derive(4, 255)
	f.waits = nil
	return err
}

func newWorld(t testing.TB, names ...string) *world {
	t.Helper()
	h := nodetest.Host(t)
	w := &world{t: t, token: &slotsOf{}}
	w.Custody = New(h, Deps{Slots: w.token, People: people.New(h, people.Deps{WeakHashes: true}), ClusterName: func() string { return "Test" }})
	t.Cleanup(w.Close)
	seat := model.Seat{Module: "softhsm", Serial: "2", Mode: model.Generated, State: model.Active, MinCode: 4, MaxCode: 255}
	w.apply(&commands.PutSeat{Slot: "vault", Seat: seat}, h.Self())

	for _, name := range names {
		w.apply(&commands.PutAccount{Name: name, Roles: []model.RoleGrant{{Role: model.CryptoUser}}, New: true,
			Hash: "$argon2id$v=19$m=65536,t=3,p=1$c2FsdHNhbHQ$aGFzaGhhc2hoYXNoaGFzaA"}, nodetest.Console)
		if err := w.SetUp(t.Context(), callers.Unreviewed(person(name)), []byte(passphrase+name), false); err != nil {
			t.Fatal(err)
		}
	}

	if err := w.Publish(t.Context(), nodetest.Console, NewCustody{Slot: "vault", Threshold: 2, Holders: names}); err != nil {
		t.Fatal(err)
	}
	w.split, _ = h.State().Slots["vault"].Newest()
	return w
}

func (w *world) apply(c commands.Command, by callers.Caller) {
	w.t.Helper()
	if _, err := w.h.Cluster.Apply(w.t.Context(), c, by); err != nil {
		w.t.Fatal(err)
	}
}

// come has a custodian enter the passphrase.
func (w *world) come(name string) []acts.Opening {
	w.t.Helper()
	job, err := w.Activate(w.t.Context(), callers.Unreviewed(person(name)), Activation{Passphrase: []byte(passphrase + name)})
	if err != nil {
		w.t.Fatal(err)
	}
	done, _ := w.h.Jobs.Wait(w.t.Context(), job)
	return done.Openings
}

// kept counts the needs for which the node keeps shares.
func (w *world) kept() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.sets)
}

// Shares are kept until enough have come, and no longer.
func TestSharesAreNotKept(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "anna", "berta", "clara")
	w.token.waits = []acts.ShareNeed{{Slot: "vault", Purpose: acts.ForOpening, Splits: []string{w.split.ID}}}
	if list := w.come("anna"); len(list) != 1 || list[0].Result != acts.Waits || w.kept() != 1 {
		t.Errorf("the first: %+v, and %d needs have shares", list, w.kept())
	}
	if list := w.come("clara"); len(list) != 1 || list[0].Result != acts.Opened || w.kept() != 0 {
		t.Errorf("the second: %+v, and %d needs have shares", list, w.kept())
	}
	if len(w.token.opened) != tokens.MaxGenerated {
		t.Errorf("the code has %d characters", len(w.token.opened))
	}

	w.token.waits = []acts.ShareNeed{{Slot: "vault", Purpose: acts.ForOpening, Splits: []string{w.split.ID}}}
	w.come("berta")
	w.Close()
	if w.kept() != 0 {
		t.Error("a node that ends keeps shares")
	}
}

// TestSharesOfOthers hands in shares that do not fit.
func TestSharesOfOthers(t *testing.T) {
	t.Parallel()
	m := newWorld(t, "anna", "berta", "clara")
	m.apply(&commands.RemoveAccount{Name: "anna"}, nodetest.Console)
	p := m.split

	m.token.waits = []acts.ShareNeed{{Slot: "vault", Purpose: acts.ForOpening, Splits: []string{p.ID}}}
	junk := make([]byte, shareSize)
	for name, c := range map[string]struct {
		actor model.Actor
		given givenShare
		says  string
	}{
		"junk":                  {person("berta"), givenShare{"vault", acts.ForOpening, "", p.ID, junk}, "from other custodians"},
		"from other custodians": {person("berta"), givenShare{"vault", acts.ForOpening, "", "s9", junk}, "from other custodians"},
		"no holder":             {person("zoe"), givenShare{"vault", acts.ForOpening, "", p.ID, junk}, "no share"},
		"removed":               {person("anna"), givenShare{"vault", acts.ForOpening, "", p.ID, junk}, "no custodian passphrase"},
		"console":               {nodetest.Console.Actor, givenShare{"vault", acts.ForOpening, "", p.ID, junk}, "custodian with an account"},
		"no need":               {person("berta"), givenShare{"vault", acts.ForLeaving, "x", p.ID, junk}, "no longer needs"},
		"no slot":               {person("berta"), givenShare{"nowhere", acts.ForOpening, "", p.ID, junk}, "no longer needs"},
	} {
		list := m.accept(t.Context(), callers.Unreviewed(c.actor), []givenShare{c.given})
		if len(list) != 1 || list[0].Result != acts.NotOpened || !strings.Contains(list[0].Detail, c.says) {
			t.Errorf("%s: %+v", name, list)
		}
	}

	if n := m.Needs(); len(n) != 1 || n[0].Have != 0 {
		t.Errorf("they count: %+v", n)
	}
}

// A custodian's share goes to the nodes that its split is for. Another one may say of its own token what it likes.
func TestSharesForTheirSplit(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "anna", "bert")
	s := *w.h.State()
	slot := s.Slots["vault"]
	p, _ := slot.Newest()
	seats := map[string]model.Seat{"node9": {Node: "node9", Mode: model.Shared, Generation: p.Generation, State: model.Down}}
	for k, v := range slot.Seats {
		seats[k] = v
	}

	slot.Seats = seats
	s.Slots = map[string]model.Slot{"vault": slot}
	for _, name := range []string{"anna", "bert"} {
		for node, want := range map[string]int{"node1": 1, "node9": 0} {
			keys, _, err := w.open(t.Context(), callers.Unreviewed(person(name)), "", []byte(passphrase+name), true)
			if err != nil {
				t.Fatal(err)
			}
			given, problems := w.shares(&s, node, []acts.ShareNeed{{Slot: "vault", Purpose: acts.ForOpening, Splits: []string{p.ID}}}, name, keys, nil)
			if len(given) != want || len(problems) > 0 {
				t.Errorf("%s is for %v, and %s is given %d shares of %s, %v", p.ID, p.Nodes, node, len(given), name, problems)
			}
		}
	}
}

// TestLateCodes waits for custodians who do not come. The codes that people have chosen for them are wiped.
func TestLateCodes(t *testing.T) {
	t.Parallel()
	c := newRequests(nil)
	chosen := []byte("correct horse")
	c.pending["late"] = &request{code: chosen, until: time.Now().Add(requestLife)}
	c.dropExpired(time.Now())
	if string(chosen) != "correct horse" {
		t.Error("the code is wiped before its time is over")
	}
	c.dropExpired(time.Now().Add(2 * time.Hour))
	if string(chosen) == "correct horse" || len(c.pending) != 0 {
		t.Errorf("after two hours there is still the code %q", chosen)
	}
}
