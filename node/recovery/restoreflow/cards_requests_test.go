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
	b := model.Backup{Cards: model.BackupCards{Need: 2, Lock: []byte("current")}}
	inDomain := func(label, lock string, nodes ...string) model.Slot {
		s := model.Slot{Label: label, Seats: map[string]model.Seat{}}
		s.Domain = model.Domain{ID: "d", Sealed: model.SealedDomain{Cards: true, Lock: []byte(lock), Code: b.Code.Digest()}}
		for _, node := range nodes {
			s.Seats[node] = model.Seat{}
		}
		return s
	}

	from := fileWithLock(backup.LevelCards, "current")
	open := "to open " + from.FileName()
	var l cardRequests
	check := func(after string, want ...string) {
		t.Helper()
		if got := l.sentences(func(lock []byte) string { return string(lock) + " holders" }); !slices.Equal(got, want) {
			t.Errorf("after %s:\ngot  %q\nwant %q", after, got, want)
		}
	}

	l.addDomain(b, model.Slot{Label: "plain"})
	l.addKeys(fileWithLock(backup.LevelSecret, "code"), "plain", false)
	check("what needs no cards")

	l.addKeys(from, "plain", false)
	l.addKeys(from, "ca", false)
	check("two slots in one file", "current holders. They answer 1 request on this node: "+open)

	l.addDomain(b, inDomain("ca", "current", "node1", "node2", "node3"))
	others := ". On the other nodes they answer 2 more, one for each new token that joins a key domain"
	purposes := "to join the key domain of slot ca; " + open
	check("a domain on three nodes", "current holders. They answer 2 requests on this node: "+purposes+others)

	l.addKeys(from, "root", true)
	purposes += "; " + open + " for slot root"
	check("a slot that waits for people", "current holders. They answer up to 3 requests on this node: "+purposes+others)

	l.addDomain(b, inDomain("old", "earlier", "node1"))
	check("a domain of earlier cards",
		"current holders. They answer up to 4 requests on this node: to join the key domain of slot ca; to join the key domain of slot old; "+
			open+"; "+open+" for slot root"+others,
		"earlier holders. They answer 1 request on this node: to relock the key domain of slot old")
}

func TestCardsAreAskedAfterTheLastNewToken(t *testing.T) {
	t.Parallel()
	r := round{s: new(state.State)}
	r.s.Backup.Cards.Need = 2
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
