package fsm

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// carriedAll sets the fields that only CarrySeat does.
func carriedAll(s *state.State) {
	k := s.Custodians["frida"]
	slot := s.Slots["payments"]
	k.Carried = map[string]model.CarriedKey{"other": {Public: []byte{4}, Sealed: testSealed}}
	slot.Custody = slices.Clone(slot.Custody)
	slot.Custody[0].SealedAs = 7
	slot.Domain.Sealed.Carried = &model.CarriedSeal{Lock: []byte{1}, Key: []byte{2}, Cards: true, Code: "code", Vouch: []byte{3},
		Officers: map[string]model.Officer{"node1": {Serial: "100", Lock: "lock", Key: "ab", SpareLock: "spare", SpareKey: "cd"}}}
	s.Custodians, s.Slots = cow.With(s.Custodians, "frida", k), cow.With(s.Slots, "payments", slot)
}

// carry applies a command of node1, which must leave nothing to repeat.
func carry(t *testing.T, s *state.State, c *commands.CarrySeat) *state.State {
	t.Helper()
	c.Cluster = s.Cluster.ID
	c.Slot = "payments"
	c.Serial = "100"
	if s = play(t, s, step{"node1", anna, c}); LacksSeat(s, c, "node1") {
		t.Error("the node would send it again")
	}
	return s
}

func TestCarriedSplit(t *testing.T) {
	const before, after, latest = -time.Hour, time.Hour, 2 * time.Hour // from the cluster's split
	for name, c := range map[string]struct {
		generation      int
		sameSecret      bool
		forked, created time.Duration
		holder          string // beside anna
		newest, waits   bool
	}{
		"custodians replaced on the node":    {1, true, after, latest, "clara", true, false},
		"custodians replaced in the cluster": {1, true, before, before, "berta", true, false},
		"custodians replaced on both sides":  {1, true, before, latest, "berta", true, false},
		"a new code on the node":             {2, false, after, latest, "clara", true, false},
		"a new code on both sides":           {1, false, before, latest, "clara", false, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := play(t, paidUp(t), step{"node1", anna, &commands.PutSplit{Slot: "payments", Split: testSplit(1, 2, "anna", "berta")}},
				step{"node2", anna, &commands.PutSeat{Slot: "payments", Seat: sharedSeat("200", 1)}},
				step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: sharedSeat("100", c.generation)}})
			old, _ := s.Slots["payments"].Newest()
			p := testSplit(c.generation, 2, "anna", "clara")
			p.Created = old.Created.Add(c.created)
			if !c.sameSecret {
				p.Check = strings.Repeat("d", 64)
			}

			slot := carry(t, s, &commands.CarrySeat{Splits: []model.Split{p}, Forked: old.Created.Add(c.forked)}).Slots["payments"]
			seat := slot.Seats["node1"]
			got, _ := slot.Generation(seat.Generation)
			newest, _ := slot.Newest()
			if !got.SameSecret(p) || got.Holders()[1] != c.holder || (got.ID == newest.ID) != c.newest || seat.Waits != c.waits {
				t.Errorf("waits %t, with %+v", seat.Waits, got)
			}
			if (got.Generation != p.Generation && got.SealedAs != p.Generation) || slot.NextGeneration() <= got.Generation {
				t.Errorf("generation %d, sealed as %d", got.Generation, got.SealedAs)
			}
			if other, _ := slot.Generation(1); !other.SameSecret(old) || slot.Due("node2") {
				t.Error("node2 loses its code, or is to take one that node1 has chosen")
			}
		})
	}
}

func TestReplacedCustodianStaysOut(t *testing.T) {
	current := testSplit(1, 2, "anna", "berta")
	current.Nodes = []string{"node2"}
	s := play(t, paidUp(t), append(admission("node3", 3), step{"node1", anna, &commands.PutSplit{Slot: "payments", Split: current}},
		step{"node2", anna, &commands.PutSeat{Slot: "payments", Seat: sharedSeat("200", 1)}})...)

	old := testSplit(1, 2, "anna", "clara")
	old.Check = strings.Repeat("d", 64)
	for _, token := range []model.Seat{{Node: "node1", Serial: "100"}, {Node: "node3", Serial: "300"}} {
		s = play(t, s, step{token.Node, anna, &commands.PutSeat{Slot: "payments", Seat: sharedSeat(token.Serial, 1)}},
			step{token.Node, anna, &commands.CarrySeat{Cluster: s.Cluster.ID, Slot: "payments", Serial: token.Serial, Splits: []model.Split{old}}})
		p := s.Slots["payments"].Custody[0]
		if stays, replaced := s.Holds("payments", "anna", p), s.Holds("payments", "clara", p); stays != nil || replaced == nil {
			t.Errorf("after %s has returned: %v for the custodian who stays, %v for the replaced one", token.Node, stays, replaced)
		}
	}

	next := testSplit(3, 2, "anna", "berta")
	next.Nodes = []string{"node1", "node2", "node3"}
	for _, decision := range []commands.Command{&commands.AdmitSeat{Slot: "payments", Node: "node1", Serial: "100"},
		&commands.PutSplit{Slot: "payments", Base: current.ID, Split: next}} {
		if err := play(t, s, step{"node2", anna, decision}).Holds("payments", "clara", s.Slots["payments"].Custody[0]); err != nil {
			t.Errorf("after %s: %v", decision.Kind(), err)
		}
	}
}

func TestCarriedCustodians(t *testing.T) {
	s := play(t, paidUp(t), step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: sharedSeat("100", 1)}})
	forked := epoch.AddDate(1, 0, 0)
	key := func(id string, hours time.Duration) model.Custodian {
		return model.Custodian{Key: id, Public: []byte{4}, Sealed: testSealed + "A", Created: forked.Add(hours * time.Hour), Changed: forked.Add(time.Hour)}
	}

	for threshold, necessary := range map[int]bool{3: false, 4: true} {
		p := testSplit(1, threshold, "anna", "berta", "new", "removed")
		p.Shares[1].Key = "second"
		got := carry(t, s.ScratchCopy(), &commands.CarrySeat{Forked: forked, Splits: []model.Split{p},
			Custodians: map[string]model.Custodian{"anna": key("key-anna", -1),
				"berta": key("second", 1), "new": key("key-new", 1), "removed": key("key-removed", -1), "stranger": key("key-stranger", 1)}})
		k := got.Custodians
		if k["anna"].Sealed == testSealed || k["berta"].Key != "key-berta" || !k["new"].HasPassphrase() || k["stranger"].HasPassphrase() ||
			k["removed"].HasPassphrase() != necessary {
			t.Errorf("with a threshold of %d: %+v", threshold, k)
		}
		if n := got.Live("payments", p); n != 2 {
			t.Errorf("%d can give a share, and two have an account", n)
		}
	}
}

func TestCarriedSpareCard(t *testing.T) {
	s := play(t, paidUp(t), step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: sharedSeat("100", 1)}})
	for _, card := range [][]byte{testCard(1), testCard(2)} {
		p := testSplit(1, 2, "anna", "berta")
		p.Shares[0].Key = ""
		p.Shares[0].Sealed = nil
		p.Shares[0].Cards = []model.CardShare{{Point: card, Sealed: []byte{1}}}
		s = carry(t, s, &commands.CarrySeat{Splits: []model.Split{p}})
	}
	if share := s.Slots["payments"].Custody[0].Shares[0]; len(share.Cards) != 2 || len(s.CardsOf(share)) > 0 {
		t.Errorf("both cards must have the share, and neither may count before it is registered: %+v", share)
	}
}

func TestCarriedDomain(t *testing.T) {
	domain := func(id, replaces string, day int) model.Domain {
		return model.Domain{ID: strings.Repeat(id, commands.DomainIDLength), Created: epoch.AddDate(0, 0, day), By: "account/anna", Node: "node1",
			Sealed: testDomain("", replaces).Sealed}
	}

	s := paidUp(t)
	both := []string{"100", "200"}
	officer := model.Officer{Serial: "100", Lock: model.LockID(nil), Key: strings.Repeat("ab", model.WrappedForBackups)}
	for _, c := range []struct {
		name string
		commands.CarrySeat
		want string
	}{
		{"another slot with the label", commands.CarrySeat{Domain: domain("1", "", 1), Tokens: both[:1], Officer: officer}, ""},
		{"created", commands.CarrySeat{Domain: domain("1", "", 1), Tokens: both}, "1"},
		{"not confirmed", commands.CarrySeat{Domain: domain("2", "", 3)}, "1"},
		{"replaced", commands.CarrySeat{Domain: domain("2", "1", 3)}, "2"},
		{"an earlier one", commands.CarrySeat{Domain: domain("3", "1", 2)}, "2"},
		{"replaced on both sides", commands.CarrySeat{Domain: domain("4", "1", 4), Forked: epoch}, "2"},
	} {
		s = carry(t, s, &c.CarrySeat)
		if slot := s.Slots["payments"]; slot.Domain.ID != strings.Repeat(c.want, commands.DomainIDLength) || slot.Officers["node1"] != officer {
			t.Errorf("%s: domain %q, SO PINs %v", c.name, slot.Domain.ID, slot.Officers)
		}
	}
}
