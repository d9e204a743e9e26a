package keysync

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage"
)

func syncKey(i int) string { return fmt.Sprintf("%064x", i) }

// sentPackage is a package of node1 with the key 0 for node2.
func sentPackage(s *state.State, id string, change ...func(*model.Package)) {
	p := model.Package{ID: id, Slot: "CA", Source: "node1", Receivers: []string{"node2"}, Keys: []string{syncKey(0)}, Auto: true,
		Created: syncNow.Add(-time.Hour), Expires: syncNow.Add(time.Hour)}
	for _, f := range change {
		f(&p)
	}
	if s.Packages == nil {
		s.Packages = map[string]model.Package{}
	}
	s.Packages[id] = p
}

func turnedDown(reason string, ago time.Duration) func(*model.Package) {
	return func(p *model.Package) {
		p.Refusals = map[string]model.Refusal{"node2": {Node: "node2", Time: syncNow.Add(-ago), Reason: reason}}
	}
}

// TestWays: what becomes of the key that node1 has and node2 lacks, in each state of the cluster.
func TestWays(t *testing.T) {
	seat := func(s *state.State, node string, f func(*model.Seat)) {
		seats := maps.Clone(s.Slots["CA"].Seats)
		one := seats[node]
		f(&one)
		seats[node] = one
		slot := s.Slots["CA"]
		slot.Seats = seats
		s.Slots["CA"] = slot
	}
	auto := model.SyncPolicy{Mode: model.Automatic}
	for _, c := range []struct {
		what   string
		policy model.SyncPolicy
		f      func(*state.State)
		state  coverage.WayState // "": node2 is not asked for it
		reason string
		from   string
	}{
		{"nothing in the way", auto, func(*state.State) {}, coverage.WayDue, "", "node1"},
		{"by hand", model.SyncPolicy{}, func(*state.State) {}, coverage.WayByHand, "create a package", "node1"},
		{"not released", model.SyncPolicy{Mode: model.OnApproval}, func(*state.State) {}, coverage.WayReleases, "must be released for node2", "node1"},
		{"released", model.SyncPolicy{Mode: model.OnApproval}, func(s *state.State) {
			s.Keys["CA"]["node2"].Released[syncKey(0)] = syncNow
		}, coverage.WayDue, "", "node1"},
		{"another kind", model.SyncPolicy{Mode: model.Automatic, Types: []string{"EC"}}, func(*state.State) {}, coverage.WayBlocked,
			"is not set to copy RSA", "node1"},
		{"the receiver does not take part", model.SyncPolicy{Mode: model.Automatic, Nodes: []string{"node1", "node3"}}, func(*state.State) {}, "", "", ""},
		{"the sender does not take part", model.SyncPolicy{Mode: model.Automatic, Nodes: []string{"node2", "node3"}}, func(*state.State) {},
			coverage.WayBlocked, "is left out", ""},
		{"removed there", auto, func(s *state.State) {
			s.Keys["CA"]["node2"].Gone[syncKey(0)] = model.Gone{At: syncNow}
		}, coverage.WayRemoved, "removed on node2", ""},
		{"destroyed by order", auto, func(s *state.State) {
			d := model.Destruction{Slot: "CA", Key: s.Keys["CA"]["node1"].List().Get(syncKey(0)), By: "root"}
			s.Destroyed = map[string]model.Destruction{d.Name(): d}
		}, coverage.WayBlocked, "destroyed everywhere", ""},
		{"closed at the receiver", auto, func(s *state.State) {
			seat(s, "node2", func(x *model.Seat) { x.State, x.Reason = model.Down, "no code" })
		}, coverage.WayWaits, "no code", "node1"},
		{"never open at the receiver", auto, func(s *state.State) { seat(s, "node2", func(x *model.Seat) { x.Receiver = "" }) }, coverage.WayWaits,
			"has never been active", "node1"},
		{"closed at the sender", auto, func(s *state.State) {
			seat(s, "node1", func(x *model.Seat) { x.State = model.Down })
		}, coverage.WayBlocked, "closed on node1", ""},
		{"not listed yet", auto, func(s *state.State) {
			inv := s.Keys["CA"]["node2"]
			inv.Reported = time.Time{}
			s.Keys["CA"]["node2"] = inv
		}, coverage.WayWaits, "has not listed", "node1"},
		{"no edge", auto, func(s *state.State) { delete(s.Trust, "node2") }, coverage.WayBlocked, "does not trust node1", ""},
		{"an edge the other way only", auto, func(s *state.State) { s.Trust["node2"] = s.Trust["node2"][1:] }, coverage.WayBlocked, "does not trust node1", ""},
		{"it cannot leave the token", auto, func(s *state.State) {
			h := s.Keys["CA"]["node1"].List().Get(syncKey(0))
			h.Obstacle = "it is not extractable"
			s.Keys["CA"]["node1"] = s.Keys["CA"]["node1"].WithKey(syncKey(0), h)
		}, coverage.WayBlocked, "not extractable", ""},
		{"certificates of a key that cannot leave its token", auto, func(s *state.State) {
			holds(s, "node2", 0)
			h := s.Keys["CA"]["node1"].List().Get(syncKey(0))
			h.Obstacle, h.Certificates, h.Certs = coverage.ObstacleExtractable, 1, model.NewCerts([]string{strings.Repeat("ab", 32)})
			s.Keys["CA"]["node1"] = s.Keys["CA"]["node1"].WithKey(syncKey(0), h)
		}, coverage.WayDue, "", "node1"},
		{"certificates of a kind that no package has", auto, func(s *state.State) {
			holds(s, "node2", 0)
			h := s.Keys["CA"]["node1"].List().Get(syncKey(0))
			h.Obstacle, h.Certificates, h.Certs = coverage.ObstacleFormat+": a strange curve", 1, model.NewCerts([]string{strings.Repeat("ab", 32)})
			s.Keys["CA"]["node1"] = s.Keys["CA"]["node1"].WithKey(syncKey(0), h)
		}, coverage.WayBlocked, "strange curve", ""},
		{"another key of that name", auto, func(s *state.State) {
			h := s.Keys["CA"]["node1"].List().Get(syncKey(0))
			h.Fingerprint = syncKey(99)
			s.Keys["CA"]["node2"] = s.Keys["CA"]["node2"].WithKey(syncKey(99), h)
		}, coverage.WayBlocked, "never overwritten", "node1"},
		{"under way", auto, func(s *state.State) { sentPackage(s, "1") }, coverage.WayGoing, "", ""},
		{"expired on the way", auto, func(s *state.State) {
			sentPackage(s, "1", func(p *model.Package) { p.Expires = syncNow })
		}, coverage.WayDue, "expired", "node1"},
		{"refused", auto, func(s *state.State) { sentPackage(s, "1", turnedDown("the disk is full", time.Minute)) }, coverage.WayDue, "the disk is full", "node1"},
		{"two have it, the earlier first", auto, func(s *state.State) {
			holds(s, "node3", 0)
			h := s.Keys["CA"]["node3"].List().Get(syncKey(0))
			h.Since = syncNow.Add(-time.Minute)
			s.Keys["CA"]["node3"] = s.Keys["CA"]["node3"].WithKey(syncKey(0), h)
		}, coverage.WayDue, "", "node3 node1"},
		{"what one did not bring, the other tries", auto, func(s *state.State) {
			holds(s, "node3", 0)
			sentPackage(s, "1", turnedDown("damaged", time.Minute))
		}, coverage.WayDue, "damaged", "node3 node1"},
		{"and then the first again", auto, func(s *state.State) {
			holds(s, "node3", 0)
			sentPackage(s, "1", turnedDown("damaged", time.Hour))
			sentPackage(s, "2", turnedDown("damaged", time.Minute))
		}, coverage.WayDue, "damaged", "node1 node3"},
		{"enough on the way", auto, func(s *state.State) {
			for i := range coverage.MaxWaiting {
				holds(s, "node1", 100+i)
				sentPackage(s, fmt.Sprint(i), func(p *model.Package) { p.Keys = []string{syncKey(100 + i)} })
			}
		}, coverage.WayWaits, "20 packages are already waiting for node2", "node1"},
	} {
		s := syncState(c.policy, 1)
		c.f(s)
		var found []coverage.Way
		for _, w := range coverage.Ways(s, "CA", c.policy, syncNow) {
			if w.Node == "node2" && w.Key == syncKey(0) {
				found = append(found, w)
			}
		}
		if c.state == "" {
			if len(found) > 0 {
				t.Errorf("%s: %+v", c.what, found)
			}
			continue
		}
		if len(found) != 1 || found[0].State != c.state || !strings.Contains(found[0].Reason, c.reason) || strings.Join(found[0].Senders, " ") != c.from {
			t.Errorf("%s: %+v", c.what, found)
		}
	}
}

// TestTurns: who sends when. The second waits for the first as long as that one answers, and after each package that
// brought nothing again, so that not all send at once.
func TestTurns(t *testing.T) {
	now := syncNow
	peers := &simPeers{seen: map[string]acts.Seen{}}
	y := New(acts.NewHost(acts.Host{Node: "node3", Now: func() time.Time { return now }}), Deps{Peers: peers})
	s := syncState(model.SyncPolicy{Mode: model.Automatic}, 1)
	holds(s, "node3", 0)
	at := func(d time.Duration) (int, time.Duration) {
		now = syncNow.Add(d)
		due, again := y.dueItems(s, "CA")
		if again.IsZero() {
			return len(due), 0
		}
		return len(due), again.Sub(syncNow)
	}
	answers := func(last time.Time) { peers.seen["node1"] = acts.Seen{Last: last} }
	answers(time.Now().Add(time.Hour))
	if n, again := at(0); n != 0 || again != takeoverDelay {
		t.Errorf("while the first answers: %d keys, again after %v", n, again)
	}
	if n, _ := at(takeoverDelay - 1); n != 0 {
		t.Error("the second was too early")
	}
	if n, _ := at(takeoverDelay); n != 1 {
		t.Error("the second does not take over from one that answers and does nothing")
	}
	y.tasks.noticed = map[string]map[model.Pair]time.Time{}
	answers(time.Time{})
	if n, _ := at(0); n != 1 {
		t.Error("the second waits for one that does not answer")
	}
	answers(time.Now().Add(time.Hour))
	sentPackage(s, "1", turnedDown("damaged", 0))
	sentPackage(s, "2", turnedDown("damaged", 0)) // so it is the turn of node1 again
	if n, again := at(time.Second); n != 0 || again != coverage.RetryPause(2)+takeoverDelay {
		t.Errorf("after two packages: %d keys, again after %v", n, again)
	}
	sentPackage(s, "3", turnedDown("damaged", 0))
	if n, again := at(time.Second); n != 0 || again != coverage.RetryPause(3) {
		t.Errorf("after three packages, in its own turn: %d keys, again after %v", n, again)
	}
}

func TestRetryPause(t *testing.T) {
	last := time.Duration(0)
	for tries := 1; tries < 100; tries++ {
		p := coverage.RetryPause(tries)
		if p < last || p < coverage.RetryFirst || p > coverage.RetryMost {
			t.Fatalf("after %d tries %v, before that %v", tries, p, last)
		}
		last = p
	}
	if last != coverage.RetryMost {
		t.Errorf("the longest pause is %v", last)
	}
}

// TestUnwanted: a package is not taken when people have decided otherwise since it was made.
func TestUnwanted(t *testing.T) {
	for _, c := range []struct {
		what   string
		policy model.SyncPolicy
		f      func(*state.State)
		says   string // "": it is taken
	}{
		{"as it was", model.SyncPolicy{Mode: model.Automatic}, func(*state.State) {}, ""},
		{"by hand", model.SyncPolicy{Mode: model.ByHand}, func(*state.State) {}, "no longer copied automatically"},
		{"the receiver taken out", model.SyncPolicy{Mode: model.Automatic, Nodes: []string{"node1"}}, func(*state.State) {}, "node2 no longer participates"},
		{"the source taken out", model.SyncPolicy{Mode: model.Automatic, Nodes: []string{"node2"}}, func(*state.State) {}, "node1 no longer participates"},
		{"only on release", model.SyncPolicy{Mode: model.OnApproval}, func(*state.State) {}, "must be released"},
		{"released", model.SyncPolicy{Mode: model.OnApproval}, func(s *state.State) { s.Keys["CA"]["node2"].Released[syncKey(0)] = syncNow }, ""},
		{"certificates of a key that is there", model.SyncPolicy{Mode: model.OnApproval}, func(s *state.State) { holds(s, "node2", 0) }, ""},
		{"brought by hand, and removed", model.SyncPolicy{Mode: model.Automatic}, func(s *state.State) {
			s.Keys["CA"]["node2"].Gone[syncKey(0)] = model.Gone{At: syncNow}
		}, "removed on node2"},
		{"the slot is gone", model.SyncPolicy{Mode: model.Automatic}, func(s *state.State) { delete(s.Slots, "CA") }, "no longer copied automatically"},
	} {
		s := syncState(c.policy, 1)
		sentPackage(s, "1")
		c.f(s)
		err := checkStillWanted(s, s.Packages["1"], "node2")
		if c.says == "" && err != nil || c.says != "" && (!acts.IsRefusal(err) || !strings.Contains(err.Error(), c.says)) {
			t.Errorf("%s: %v", c.what, err)
		}
	}
}

// TestPausesByPackage: a package that cannot be had waits longer each time, and no other waits for it.
func TestPausesByPackage(t *testing.T) {
	y := New(acts.NewHost(acts.Host{Node: "node2"}), Deps{Dir: t.TempDir()})
	one, two := model.Package{SHA256: "aa"}, model.Package{SHA256: "bb"}
	failed := errors.New("it failed")
	for want := minBackoff; want < maxFetchBackoff; want *= 2 {
		y.tasks.ended(backoffKey(one), failed, maxFetchBackoff)
		if got := y.tasks.pause(backoffKey(one)).length; got != want {
			t.Fatalf("a pause of %v, not of %v", got, want)
		}
	}
	y.tasks.ended(backoffKey(one), failed, maxFetchBackoff)
	if got := y.tasks.pause(backoffKey(one)); got.length != maxFetchBackoff || !got.until.After(time.Now()) {
		t.Errorf("the longest pause: %+v", got)
	}
	if got := y.tasks.pause(backoffKey(two)); got != (backoffState{}) {
		t.Errorf("another package waits: %+v", got)
	}
	y.AnswersAgain()
	if got := y.tasks.pause(backoffKey(one)); got.length != maxFetchBackoff || got.until.After(time.Now()) {
		t.Errorf("after a node answers again: %+v", got)
	}

	if err := os.MkdirAll(filepath.Dir(y.part("aa")), 0o700); err != nil {
		t.Fatal(err)
	}
	y.tasks.ended(backoffKey(two), failed, maxFetchBackoff)
	for _, digest := range []string{"aa", "bb"} {
		if err := os.WriteFile(y.part(digest), []byte("half"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	y.forgetParts(map[string]bool{backoffKey(two): true})
	if _, err := os.Stat(y.part("aa")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("half of a file that nobody expects is kept: %v", err)
	}
	if _, err := os.Stat(y.part("bb")); err != nil {
		t.Errorf("half of a file that is expected: %v", err)
	}
}

func TestForgetHalves(t *testing.T) {
	dir := t.TempDir()
	st, err := store.Open(t.TempDir(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close()
	if err := st.Put(store.Staged, "aa", coverage.Staged{SHA256: "aa"}); err != nil {
		t.Fatal(err)
	}
	old := time.Now().Add(-25 * time.Hour)
	for name, at := range map[string]time.Time{".upload-1": time.Now(), ".made-1": time.Now(), ".part-new": time.Now(), ".part-old": old,
		".part-aa": time.Now(), "aa.keyferry": old, "without a record.keyferry": old} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Chtimes(path, at, at)); err != nil {
			t.Fatal(err)
		}
	}
	ForgetHalves(dir, st)
	entries, err := os.ReadDir(dir)
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	if got := strings.Join(names, " "); err != nil || got != ".part-new aa.keyferry" {
		t.Errorf("left: %s, %v", got, err)
	}
}
