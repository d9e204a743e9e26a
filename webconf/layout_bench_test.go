package webconf

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/backups/catalog"
	model "github.com/keyferry/keyferry/internal/dev/statetest"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"golang.org/x/sys/unix"
)

// BenchmarkPlannedPages draws pages for a model of 100 nodes with 20 slots of 5,000 keys, which takes 8 GB. A real node gives the
// session, and all that a page does not take from the situation.
func BenchmarkPlannedPages(b *testing.B) {
	const nodes, slots, keys = 100, 20, 5000
	a := newCluster(b, 1)[0]
	a.administrator(b)
	site, err := url.Parse(a.site.URL)
	if err != nil {
		b.Fatal(err)
	}
	cookies := a.loggedIn(b).client.Jar.Cookies(site)
	s, seen, source := model.New(nodes, slots, keys, time.Now().Add(-2*time.Hour)), map[string]acts.Seen{}, new(situation.Source)
	s.Accounts = a.State().Accounts
	for name := range s.Nodes {
		seen[name] = acts.Seen{Answers: true, Health: acts.Health{Admin: true}}
	}
	look := func() *situation.Situation {
		v := source.LookHere(a.Member)
		v.State, v.Seen = s, seen
		return v
	}
	console := a.web.router(consoleRoutes(), func(c *call) error { c.now = source.Complete(look); return c.fromBrowser() }, errorPage)
	get := func(path, shows string) {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, a.site.URL+path, nil)
		for _, c := range cookies {
			r.AddCookie(c)
		}
		if console.ServeHTTP(w, r); w.Code != http.StatusOK || !bytes.Contains(w.Body.Bytes(), []byte(shows)) {
			b.Errorf("%s answers with %d, or does not show %q", path, w.Code, shows)
		}
	}
	report := func(what string, times int, change, work func()) {
		var elapsed, computed []time.Duration
		for range times {
			change()
			e, c := threadCost(b, work)
			elapsed, computed = append(elapsed, e), append(computed, c)
		}
		slices.Sort(elapsed)
		slices.Sort(computed)
		fmt.Printf("%-52s %5d ms, computing %5d ms\n", what, elapsed[times/2].Milliseconds(), computed[times/2].Milliseconds())
	}
	slot, made := model.Slot(0), keys
	nothing, overview := func() {}, func() { get("/", "Slot") }
	newKey := func() { s, made = model.WithKey(s, slot, "node1", model.Key(slot, made, time.Now())), made+1 }
	for b.Loop() {
		one := *s
		one.Slots = map[string]cluster.Slot{slot: s.Slots[slot]}
		report("floor: coverage of one slot without a cache", 1, nothing, func() { coverage.Of(&one, func(name string) acts.Seen { return seen[name] }, time.Now()) })
		report("/ for the first time after a start", 1, nothing, overview)
		for _, p := range plannedPages {
			draw := func() { get(p.path, p.shows) }
			report(p.path+" after a new key", 3, newKey, draw)
			report(p.path+" again", 3, nothing, draw)
		}
		report("coverage and backup of one key, for its page", 3, nothing, func() {
			fp := model.Key(slot, 1, time.Now()).Fingerprint
			coverage.OneKey(s, s.Slots[slot], fp, func(name string) acts.Seen { return seen[name] }, time.Now())
			catalog.OfKey(s, slot, fp)
		})
		report("/ after a new key has reached all nodes", 1, func() {
			for name := range s.Nodes {
				s = model.WithKey(s, slot, name, model.Key(slot, keys, time.Now()))
			}
		}, overview)
		report("/ after a node has gone offline", 1, func() { seen["node2"] = acts.Seen{Last: time.Now()} }, overview)
		report("/ after a node has lost all keys of a slot", 1, func() {
			s = model.WithInventory(s, slot, "node3", func(inv *cluster.Inventory) { inv.Keys = nil })
		}, overview)
		report("/ after a new key in that slot", 1, newKey, overview)
	}
	b.ReportMetric(0, "ns/op") // means nothing here
}

// plannedPages are the pages that are drawn, each with a text that only the model has.
var plannedPages = []struct{ path, shows string }{
	{"/", "Slot01"}, {"/keys", "key-0001"}, {"/coverage", "key-0001"}, {"/certificates", "key-0001"}, {"/search?q=key-012", "key-0123"},
	{"/slots", "Slot20"}, {"/backups", "node10"}, {"/sync", "Slot20"},
}

// threadCost returns how long work takes, and for how much of that its thread computes.
func threadCost(b *testing.B, work func()) (elapsed, computed time.Duration) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	clock := func() time.Duration {
		var t unix.Timespec
		if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t); err != nil {
			b.Fatal(err)
		}
		return time.Duration(t.Nano())
	}
	began, before := time.Now(), clock()
	work()
	return time.Since(began), clock() - before
}
