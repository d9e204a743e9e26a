package webconf

import (
	"fmt"
	"html"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/views"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/figures"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/alertpages"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keylist"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
	"github.com/keyferry/keyferry/webconf/internal/listing"
	"github.com/keyferry/keyferry/webconf/internal/overview"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
	"github.com/keyferry/keyferry/webconf/internal/slotpages"
)

// A randomCluster is a situation, with what its generator knows of the part that the viewer sees.
type randomCluster struct {
	*situation.Situation
	keys, slots int
	gaps        int  // keys that an active token of an online node lacks
	onlyClosed  bool // every token has every key, works, and is on a node that is online
}

// isolatedSlot is hidden from the viewer of a randomCluster, if the cluster has it.
const isolatedSlot = "Slot04"

// newRandomCluster has closed and broken tokens, restarted and offline nodes, nodes without a slot, and gaps. Every third has only closed tokens.
func newRandomCluster(r *rand.Rand) randomCluster {
	v := pagetest.PlainSituation(1+r.IntN(5), 1+r.IntN(4), 0)
	c := randomCluster{Situation: v, onlyClosed: r.IntN(3) == 0}
	restarted := map[string]bool{}
	for _, name := range v.Names() {
		restarted[name] = r.IntN(4) == 0
		if name != v.Node && c.fails(r) {
			v.Seen[name] = acts.Seen{Last: v.Now.Add(-time.Hour)}
		}
	}

	for _, label := range v.SlotLabels() {
		for node, seat := range v.State.Slots[label].Seats { // tokens with one serial number would count as one copy
			seat.Serial = node
			v.State.Slots[label].Seats[node] = seat
		}
		c.disturbSlot(r, label, restarted)
		c.addKeys(r, label)
	}

	if slot, has := v.State.Slots[isolatedSlot]; has {
		slot.Isolated = true
		v.State.Slots[isolatedSlot] = slot
	}
	pagetest.BackUp(v.State)
	v.State.Accounts["viewer"] = model.Account{Name: "viewer", Roles: []model.RoleGrant{{Role: model.CryptoUser, Slots: []string{"Slot01"}}}}
	v.State = new(views.Cache).For(v.State, model.Actor{Kind: model.ByAccount, Name: "viewer"})
	v.Slots = access.Shown(v.State.Hidden(), v.Slots)
	v.Coverage = coverage.Of(v.State, func(name string) acts.Seen { return v.Seen[name] }, v.Now)
	v.Summary = coverage.Summarize(v.Coverage)
	return c
}

// fails decides whether something other than a closed slot goes wrong.
func (c *randomCluster) fails(r *rand.Rand) bool { return !c.onlyClosed && r.IntN(6) == 0 }

func (c *randomCluster) disturbSlot(r *rand.Rand, label string, restarted map[string]bool) {
	manual := r.IntN(2) == 0
	deactivated := r.IntN(4) == 0
	seats := c.State.Slots[label].Seats
	for _, name := range c.Names() {
		switch {
		case name != c.Node && r.IntN(8) == 0:
			delete(seats, name)
		case name != c.Node && c.fails(r):
			seat := seats[name]
			seat.State = model.Broken
			seats[name] = seat
		case deactivated && r.IntN(5) > 0:
			pagetest.CloseSeat(c.Situation, label, name, model.Manual, "account/alice")
		case manual && restarted[name]:
			pagetest.CloseSeat(c.Situation, label, name, model.Manual, "")
		}
	}
}

// addKeys puts some keys into a slot. This node has them all, so that none has vanished.
func (c *randomCluster) addKeys(r *rand.Rand, label string) {
	n := r.IntN(4)
	lacked := map[int]bool{}
	long := c.Now.Add(-48 * time.Hour)
	c.State.Keys[label] = map[string]model.Inventory{}
	for _, name := range c.Names() {
		seat, has := c.State.Slots[label].Seats[name]
		if !has {
			continue
		}

		keys := map[string]model.Held{}
		for i := range n {
			fp := acts.DigestHex(fmt.Append(nil, label, i))
			if name == c.Node || !c.fails(r) {
				keys[fp] = model.Held{Fingerprint: fp, ID: fp[:8], Label: fmt.Sprint("key-", i), Type: "EC P-384", Class: model.PrivateKey, Extractable: true, Since: long}
			} else if seat.State == model.Active && c.Seen[name].Answers {
				lacked[i] = true
			}
		}
		c.State.Keys[label][name] = model.Inventory{Reported: long}.WithKeys(keys)
	}

	if label != isolatedSlot {
		c.slots++
		c.keys += n
		c.gaps += len(lacked)
	}
}

// TestFiguresAgree checks on random clusters that the parts of each figure add up, and that the overview, the lines of "keyferry status", the
// lists and the alerts have the same numbers and words.
func TestFiguresAgree(t *testing.T) {
	t.Parallel()
	files, err := base.NewStatic()
	if err != nil {
		t.Fatal(err)
	}

	views, err := newViews(files)
	if err != nil {
		t.Fatal(err)
	}

	r := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	var closed, partlyClosed, unconfirmed, missing, isolated int
	for round := range 300 {
		c := newRandomCluster(r)
		alerts := c.Alerts()
		f := figures.Of(c.Situation, alerts)
		checkSums(t, c, f)
		checkAlerts(t, f, alerts)
		checkClosedIsNotLost(t, c, f, alerts)
		checkPages(t, c, f, func(p base.Page) string {
			p.Permits = pagetest.MayAll
			drawn, err := draw(views, p)
			if err != nil {
				t.Fatal(err)
			}
			return html.UnescapeString(string(drawn))
		})
		if t.Failed() {
			t.Fatalf("in round %d: %+v\n%+v", round, f.Lines(), f.Slots)
		}

		closed += f.Keys.Closed
		partlyClosed += f.Keys.PartlyClosed.Count
		unconfirmed += f.Keys.Unconfirmed.Count
		missing += f.Keys.Missing.Count
		isolated += len(c.State.Hidden().Labels)
	}

	if seen := []int{closed, partlyClosed, unconfirmed, missing, isolated}; slices.Contains(seen, 0) {
		t.Errorf("the clusters lack a kind of trouble: %v", seen)
	}
}

func checkSums(t *testing.T, c randomCluster, f *figures.Cluster) {
	t.Helper()
	k := f.Keys
	states := k.Complete
	for _, p := range k.Exceptions() {
		states += p.Count
	}

	var inSlots int
	for _, s := range f.Slots {
		inSlots += s.Keys.All
		if s.Tokens()+len(s.Absent) != len(c.State.Nodes) {
			t.Errorf("slot %s is not in one state on each node", s.Label)
		}
	}

	uses := k.Usable + k.Resting + k.Waiting + k.Unusable
	for _, n := range []int{k.All, states, uses, inSlots, f.KeyFigure().Count, f.Backups.Keys.Total(), c.Summary.Keys} {
		if n != c.keys {
			t.Errorf("%d keys are counted as %d", c.keys, n)
		}
	}
	if k.Missing.Count != c.gaps || c.Summary.Gaps != c.gaps {
		t.Errorf("%d keys have gaps, but %d are missing, and %d for programs", c.gaps, k.Missing.Count, c.Summary.Gaps)
	}
	if f.SlotFigure().Count != c.slots {
		t.Errorf("%d slots are counted as %d", c.slots, f.SlotFigure().Count)
	}
}

func checkAlerts(t *testing.T, f *figures.Cluster, alerts []situation.Alert) {
	t.Helper()
	closed := map[string]situation.SomeNodes{}
	unusable := map[string]bool{}
	var missing string
	for _, a := range alerts {
		for _, p := range a.Problems() {
			if p.Kind == "keys_missing" {
				missing = p.Text
			}
			if p.Kind == "keys_unusable" {
				unusable[p.Subject] = true
			}
		}
		for _, p := range situation.Separate(a.Problems()) {
			if p.Kind == "slot_closed" {
				closed[p.Subject] = append(closed[p.Subject], p.Node)
			}
		}
	}

	n := f.Keys.Missing.Count
	if (n > 0) != (missing != "") || (n > 0 && f.Keys.All > 1 && !strings.HasPrefix(missing, fmt.Sprintf("%d of %d keys", n, f.Keys.All))) {
		t.Errorf("%d keys are missing, but the alert says %q", n, missing)
	}

	for _, s := range f.Slots {
		if n := s.Keys.Unusable + s.Keys.Waiting; (n > 0) != unusable[s.Label] {
			t.Errorf("no node can use %d keys of slot %s, but the alerts are %v", n, s.Label, unusable)
		}
		if !slices.Equal(slices.Sorted(slices.Values(closed[s.Label])), slices.Sorted(slices.Values(slices.Concat(s.Resting, s.Waiting)))) {
			t.Errorf("the alerts have slot %s closed on %v", s.Label, closed[s.Label])
		}
	}
	if text := f.SlotFigure().Text(); len(closed) > 0 && strings.Contains(text, fmt.Sprintf("of %d active", len(f.Slots))) {
		t.Errorf("slots are closed, but the figure is %q", text)
	}

	for _, p := range f.Keys.Faults() {
		want := p.State
		if p.Count < f.Keys.All && p.Count != f.Keys.Usable {
			want = fmt.Sprintf("%d %s %s", p.Count, words.Are(p.Count), p.State)
		}
		if strings.Contains(f.Verdict.Word, ", but ") && !strings.Contains(f.Verdict.Word, want) {
			t.Errorf("the verdict lacks %q", p)
		}
	}
}

var soundsLost = regexp.MustCompile(`(?i)missing|vanished|not usable|no key is|not confirmed|not known|on no node|(^|: )0 of`)

// checkClosedIsNotLost checks the words about keys in a cluster that has no trouble but closed slots.
func checkClosedIsNotLost(t *testing.T, c randomCluster, f *figures.Cluster, alerts []situation.Alert) {
	t.Helper()
	if !c.onlyClosed || c.keys == 0 {
		return
	}

	said := []string{f.Verdict.Word, f.KeyFigure().Text()}
	for _, s := range f.Slots {
		said = append(said, s.KeyFigure.Text())
	}
	for _, s := range c.Copies() {
		if s.Unknown > 0 {
			said = append(said, s.Mark().Word)
		}
	}
	for i := range c.Coverage {
		said = append(said, keylist.CopiesOf(c.Situation, &c.Coverage[i]).Mark.Word)
	}
	for _, a := range alerts {
		said = append(said, a.Text())
	}

	for _, text := range said {
		if soundsLost.MatchString(text) {
			t.Errorf("slots are only closed, but the user reads %q", text)
		}
	}
	if tone := f.KeyFigure().Mark.Tone; tone == words.Bad {
		t.Errorf("slots are only closed, but the keys are marked %s", tone)
	}
}

func checkPages(t *testing.T, c randomCluster, f *figures.Cluster, show func(base.Page) string) {
	t.Helper()
	v := c.Situation
	lines := f.Lines()
	o := overview.Of(v, v.Alerts())
	front := show(base.Page{Name: "overview", Nav: "/", Data: alertpages.NewOverviewView(v, v.Alerts())})
	for i, line := range []figures.Line{lines.Nodes, lines.Slots, lines.Keys, lines.Backups} {
		if tile := o.Tiles[i]; tile.Text() != line.Text || !strings.Contains(front, tile.Mark.Word) {
			t.Errorf("the overview has %+v, and the status %q", tile, line.Text)
		}
	}
	if !strings.Contains(front, lines.Verdict.Text) {
		t.Errorf("the overview lacks the verdict %q", lines.Verdict.Text)
	}

	keys := show(keypages.NewKeysPage(v, keypages.KeyRequest{ByNode: true}))
	if v.Summary.Everywhere < v.Summary.Keys && !strings.Contains(keys, lines.Keys.Text) {
		t.Errorf("the list of keys lacks %q", lines.Keys.Text)
	}

	list := show(base.Page{Name: "slots", Nav: "/slots", Data: slotpages.NewSlotsView(v, "", listing.Request{})})
	for _, s := range f.Slots {
		if !strings.Contains(list, s.KeyNote().Word) {
			t.Errorf("the list of slots lacks %q", s.KeyNote().Word)
		}
	}

	if all := fmt.Sprint(lines, front, keys, list); strings.Contains(all, isolatedSlot) {
		t.Error("an isolated slot is named")
	}
}

// TestFiguresAfterARestart: one of three nodes waits for the codes of two slots, and a root is closed on purpose.
func TestFiguresAfterARestart(t *testing.T) {
	v := pagetest.PlainSituation(3, 4, 8)
	for _, label := range []string{"Slot01", "Slot02"} {
		pagetest.CloseSeat(v, label, "node2", model.Manual, "")
		pagetest.SetPresence(v, label, coverage.SlotDown, "node2")
	}
	pagetest.CloseEverywhere(v, "Slot03", "account/alice")
	pagetest.BackUp(v.State)
	v.Summary = coverage.Summarize(v.Coverage)

	l := figures.Of(v, v.Alerts()).Lines()
	for got, want := range map[string]string{
		l.Verdict.Text:        "6 keys are usable, but 4 are in a slot closed on node2. 2 are in a closed slot. All are backed up.",
		l.Slots.Text:          "4 slots: 1 active, 2 closed on node2, 1 closed on purpose",
		l.Keys.Text:           "8 keys: 2 complete, 4 in a slot closed on node2, 2 in a closed slot",
		l.BySlot[2].Keys.Text: "2 keys in a closed slot",
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
