package webconf

import (
	"flag"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/coverage/statetest"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

var plannedSlots = flag.Int("planned-slots", 20, "the slots in the model of BenchmarkPlannedPages")

// A modelConsole draws the real pages for a model of a cluster. A real node gives the session, and all that a page does not take
// from the situation.
type modelConsole struct {
	directConsole
	source situation.Source

	mu    sync.Mutex
	state *state.State
	seen  map[string]acts.Seen
}

func newModelConsole(t testing.TB, a *appliance, s *state.State) *modelConsole {
	m := &modelConsole{directConsole: directConsole{a: a, cookies: sessionCookies(t, a)}, state: s, seen: map[string]acts.Seen{}}
	s.Accounts = a.State().Accounts
	for name := range s.Nodes {
		m.seen[name] = acts.Seen{Answers: true, Health: acts.Health{Admin: true, Findings: &acts.PeerProblems{}}}
	}
	m.handler = a.web.console.Router(consoleRoutes(), func(c *base.Call) error { c.Situation = m.source.GlanceAt(m.look); return c.FromBrowser() }, base.ErrorPage)
	return m
}

func (m *modelConsole) look() *situation.Situation {
	v := m.a.web.console.Situations.CurrentHere(m.a.Member)
	m.mu.Lock()
	defer m.mu.Unlock()
	v.State = m.state
	v.Seen = m.seen
	return v
}

// change replaces the state, or who answers. A comparison may be running.
func (m *modelConsole) change(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

// BenchmarkPlannedPages draws pages for a model of 100 nodes with 20 slots of 5,000 keys, which takes 8 GB. It prints a table like
// those of tools/bench/RESULTS.md.
func BenchmarkPlannedPages(b *testing.B) {
	const nodes, keys = 100, 5000
	a := newCluster(b, 1)[0]
	a.administrator(b)
	m := newModelConsole(b, a, statetest.New(nodes, *plannedSlots, keys, time.Now().Add(-2*time.Hour)))

	timed := func(work func()) time.Duration {
		began := time.Now()
		work()
		return time.Since(began).Round(time.Millisecond)
	}

	// measure draws a page after a change, and waits for the comparison. It returns the time for the page, and how it ended.
	measure := func(path, shows string, change func()) (took time.Duration, result string) {
		m.change(change)
		var html string
		took = timed(func() { html = m.get(b, path) })
		rest := timed(func() {
			for m.source.GlanceAt(m.look).Comparing {
			}
		})

		switch {
		case strings.Contains(html, "Keys are being compared</h2>"):
			return took, fmt.Sprintf("%s, without a result; compared after %s", took, took+rest)
		case !strings.Contains(html, shows):
			b.Errorf("%s does not show %q", path, shows)
		case strings.Contains(html, `id="compared"`):
			return took, fmt.Sprintf("%s, with the last result; compared after %s", took, took+rest)
		}

		return took, took.String()
	}

	row := func(what string, took time.Duration, result string) {
		fmt.Printf("| %s | %s | aim 1 s | %.2f |\n", what, result, took.Seconds())
	}

	overview := func(when string, change func()) {
		took, result := measure("/", "Slot", change)
		row("page / "+when, took, result)
	}

	allPages := func(when string, change func()) {
		for _, p := range plannedPages {
			took, result := measure(p.path, p.shows, change)
			row("page "+p.path+" "+when, took, result)
		}
	}

	slot := statetest.Slot(0)
	made := keys
	newKey := func() {
		m.state = statetest.WithKey(m.state, slot, "node1", statetest.Key(slot, made, time.Now()))
		made++
	}

	for b.Loop() {
		fmt.Print("| what | measured | floor or aim | ratio |\n|---|---|---|---|\n")
		one := *m.state
		seen := func(name string) acts.Seen { return m.seen[name] }
		one.Slots = map[string]model.Slot{slot: one.Slots[slot]}
		fmt.Printf("| coverage of one slot without a cache | %s | | |\n", timed(func() { coverage.Of(&one, seen, time.Now()) }))
		overview("for the first time after a start", func() {})
		allPages("after a new key", newKey)

		fmt.Printf("| coverage and backup of one key, for its page | %s | | |\n", timed(func() {
			fp := statetest.Key(slot, 1, time.Now()).Fingerprint
			coverage.OneKey(m.state, m.state.Slots[slot], fp, seen, time.Now())
			catalog.OfKey(m.state, slot, fp)
		}))

		overview("after a new key has reached all nodes", func() {
			for name := range m.state.Nodes {
				m.state = statetest.WithKey(m.state, slot, name, statetest.Key(slot, keys, time.Now()))
			}
		})

		overview("after a node has gone offline", func() { m.seen = statetest.Set(m.seen, "node2", acts.Seen{Last: time.Now()}) })
		overview("after a node has lost the keys of all slots", func() {
			for label := range m.state.Slots {
				m.state = statetest.WithInventory(m.state, label, "node3", func(inv *model.Inventory) { *inv = inv.WithKeys(nil) })
			}
		})
		allPages("after a new key, while that node lacks them", newKey)
		overview("when all those slots are compared again", func() { m.seen = statetest.Set(m.seen, "node2", m.seen["node1"]) })
	}

	b.ReportMetric(0, "ns/op") // means nothing here
}

// plannedPages are the pages that are drawn, each with a text that only the model has.
var plannedPages = []struct{ path, shows string }{
	{"/", "Slot01"}, {"/keys", "key-0001"}, {"/keys?view=nodes", "key-0001"}, {"/certificates", "key-0001"}, {"/search?q=key-012", "key-0123"},
	{"/slots", "Slot02"}, {"/backups", "node10"}, {"/sync", "Slot02"},
}
