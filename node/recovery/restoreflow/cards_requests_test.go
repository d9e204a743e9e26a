package restoreflow

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func fileWithLock(level, lock string) *file {
	from := new(file)
	from.Level = level
	from.Lock = []byte(lock)
	return from
}

func TestPlanCountsTheRequestsForCards(t *testing.T) {
	t.Parallel()
	lost := new(state.State)
	lost.Backup.Cards = model.BackupCards{Need: 2, Lock: []byte("current")}
	inDomain := func(label, lock string, nodes ...string) model.Slot {
		s := model.Slot{Label: label, Seats: map[string]model.Seat{}}
		s.Domain = model.Domain{ID: "d", Sealed: model.SealedDomain{Cards: true, Lock: []byte(lock), Code: lost.Backup.Code.Digest()}}
		for _, node := range nodes {
			s.Seats[node] = model.Seat{}
		}
		return s
	}

	first := fileWithLock(backup.LevelCards, "current")
	second := fileWithLock(backup.LevelCards, "current")
	second.Node = "node2"
	plain := fileWithLock(backup.LevelSecret, "code")
	files := []*file{first, second, plain}

	var p plannedCards
	add := func(slot model.Slot, from *file, late bool) {
		p.add(slot, append(domainUses(lost.Backup, slot), importUses(slot.Label, files, map[*file][]string{from: {"key"}})...), late)
	}
	check := func(after string, want ...string) {
		t.Helper()
		if got := p.sentences(lost, "node1", files, func(lock []byte) string { return string(lock) + " holders" }); !slices.Equal(got, want) {
			t.Errorf("after %s:\ngot  %q\nwant %q", after, got, want)
		}
	}

	add(model.Slot{Label: "plain"}, plain, false)
	check("what needs no cards")

	add(model.Slot{Label: "web"}, first, false)
	add(model.Slot{Label: "mail"}, second, false)
	purposes := "to open " + first.FileName() + " and " + second.FileName()
	check("two files with one lock", "current holders. They answer 1 request on this node: "+purposes)

	add(inDomain("bank", "current", "node1", "node2"), first, false)
	add(inDomain("ca", "current", "node1", "node2", "node3"), first, false)
	purposes = "to join the key domains of the slots bank and ca, and " + purposes
	others := ". On the other nodes they answer 2 more, one for each node with a new token in a key domain"
	check("two domains on three nodes", "current holders. They answer 1 request on this node: "+purposes+others)

	add(model.Slot{Label: "root"}, first, true)
	late := "; to open " + first.FileName() + " for slot root"
	check("a slot that waits for people", "current holders. They answer up to 2 requests on this node: "+purposes+late+others)

	add(inDomain("old", "earlier", "node1"), nil, false)
	check("a domain of cards that may be lost",
		"current holders. They answer up to 3 requests on this node: "+purposes+"; to join the key domain of slot old"+late+others,
		"earlier holders. They answer 1 request on this node: to relock the key domain of slot old")
}

func TestCardsAreAskedAfterTheLastNewToken(t *testing.T) {
	t.Parallel()
	r := round{s: new(state.State)}
	r.s.Backup.Cards = model.BackupCards{Need: 2, Lock: []byte("cards")}
	steps := []Step{
		{Slot: "a", State: Pending, Action: Join},
		{Slot: "b", State: Pending, Action: Import, from: fileWithLock(backup.LevelCards, "cards")},
		{Slot: "c", State: Pending, Action: Import, from: fileWithLock(backup.LevelSecret, "code")},
	}

	for need, held := range map[Need]bool{NewCode: true, Code: false, Module: false, Account: false} { // only a new code can always be given
		got := append(slices.Clone(steps), waiting(Create, need, ""))
		r.awaitNewTokens(got)

		for _, s := range got[:2] {
			if held {
				checkStep(t, s, Waiting, Cards, "once all new tokens have their codes")
			} else {
				checkStep(t, s, Pending, "", "")
			}
		}
		checkStep(t, got[2], Pending, "", "")
	}
}
