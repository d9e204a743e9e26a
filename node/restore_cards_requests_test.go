package node

import (
	"bytes"
	"crypto/ecdh"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/card"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/domains"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/recovery/restoreflow"
	"github.com/keyferry/keyferry/node/slots"
)

// A cardRuin is what people have left of a cluster whose backups need smart cards.
type cardRuin struct {
	files [][]byte
	codes []string
	cards []*ecdh.PrivateKey
}

// vaultWithCards gives a cluster cards, and then a key domain with one key.
func vaultWithCards(t *testing.T, members ...*Member) *cardRuin {
	t.Helper()
	a := members[0]
	threePeople(t, a)
	need(a.Cluster.Apply(t.Context(), &commands.RemoveAccount{Name: "olga"}, console))(t) // with two officers, cards need approval
	r := &cardRuin{codes: []string{recoveryCode(t, a)}}
	r.cards = requireCards(t, a)

	newDomain(t, members...)
	awaitProtected(t, newKey(t, a, vault, ecKey("ca")), members...)
	return r
}

func (r *cardRuin) backUp(t *testing.T, m *Member, members ...*Member) {
	t.Helper()
	nodetest.Settle(t, append(members, m)...)
	r.files = append(r.files, backupOf(t, m))
}

// restore restores the cluster on a new machine, and returns the numbers of requests that the plan has announced.
func (r *cardRuin) restore(t *testing.T) (n *Node, here, elsewhere int) {
	t.Helper()
	n = open(t, testConfig(t, t.TempDir(), "node1"))
	for _, file := range r.files {
		need(n.RestoreFlow().Add(console.Actor, "", bytes.NewReader(file)))(t)
	}
	r.unlock(t, n)

	plan := strings.Join(need(n.RestoreFlow().View(t.Context(), console.Actor))(t).Plan.Cards, "\n")
	t.Log(plan)
	sum := func(pattern string) (total int) {
		for _, found := range regexp.MustCompile(pattern).FindAllStringSubmatch(plan, -1) {
			total += need(strconv.Atoi(found[1]))(t)
		}
		return total
	}

	if err := n.Restore(t.Context(), console.Actor, []byte(r.codes[len(r.codes)-1]), anna); err != nil {
		t.Fatal(err)
	}
	return n, sum(`They answer (\d+) request`), sum(`they answer (\d+) more`)
}

func (r *cardRuin) unlock(t *testing.T, n *Node) {
	t.Helper()
	for _, code := range r.codes {
		if err := n.RestoreFlow().Unlock(console.Actor, []byte(code)); err != nil {
			t.Fatal(err)
		}
	}
}

// answer continues the restore on a node until it has a number of keys, and returns the requests that the cards have answered.
func (r *cardRuin) answer(t *testing.T, n *Node, keys int) (requests []card.Asked) {
	t.Helper()
	m := need(n.Member())(t)
	if err := n.RestoreFlow().Continue(console.Actor, restoreflow.Answers{}); err != nil {
		t.Fatal(err)
	}

	var v restoreflow.View
	defer func() { t.Logf("%s: %+v", n.Name(), v.Steps) }()
	for {
		nodetest.Eventually(t, n.Name()+" asks for cards, or has its keys", func() bool {
			v, _ = n.RestoreFlow().View(t.Context(), console.Actor) // fails once the restore is finished
			has := 0
			for _, byNode := range m.State().Keys {
				has += byNode[n.Name()].List().Len()
			}
			return v.Cards != nil || has == keys
		})
		if v.Cards == nil {
			return requests
		}

		requests = append(requests, need(card.ParseRequest([]byte(v.Cards.Cards.Text)))(t))
		giveCards(t, m, *v.Cards, r.cards...)
	}
}

// Two key domains on three nodes, and two files with the same lock, take one request on each node.
func TestRestoreAsksCardsOnceOnEachNode(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	ctx := t.Context()
	r := vaultWithCards(t, members...)
	for _, m := range members {
		nodetest.CatchUp(t, members[0], m)
		if err := m.Slots.Create(ctx, console, slots.NewSlot{Label: "bank", Mode: model.Generated, Sync: model.Automatic, Domain: true}); err != nil {
			t.Fatal(err)
		}
	}

	newSlot(t, members[:2], "apart", model.Generated)
	for _, m := range members[:2] { // each of these keys is in one file only
		newKey(t, m, "apart", ecKey("of-"+m.Name()))
		if err := m.Keys.Look(ctx, "apart"); err != nil {
			t.Fatal(err)
		}
	}
	r.backUp(t, members[0], members[1:]...)
	r.backUp(t, members[1])
	stopAll(members...)

	first, here, elsewhere := r.restore(t)
	requests := r.answer(t, first, 3)
	if len(requests) != 1 || here != 1 {
		t.Fatalf("%d requests on the first node, and %d in the plan, want 1", len(requests), here)
	}
	if domains, files := requests[0].Opens(); len(domains) != 2 || len(files) != 2 {
		t.Errorf("the request names the domains %q and the backups %v, want two of each", domains, files)
	}

	asked := 0
	m := need(first.Member())(t)
	for _, name := range []string{"node2", "node3"} {
		n := open(t, testConfig(t, t.TempDir(), name))
		invitation := need(m.Invite(ctx, console, name, time.Hour))(t)
		need(n.Join(ctx, invitation.Address, invitation.Fingerprint, invitation.Code))(t)
		nodetest.CatchUp(t, m, need(n.Member())(t))
		r.unlock(t, n)
		asked += len(r.answer(t, n, 1))
		nodetest.Eventually(t, name+" is in both domains", func() bool {
			seat, seated := m.State().Slots["bank"].Seats[name]
			return seated && seat.Domain != ""
		})
	}
	if asked != 2 || elsewhere != 2 {
		t.Errorf("%d requests on the other nodes, and %d in the plan, want 2", asked, elsewhere)
	}
}

// The domain was not relocked after a change, so its key is only in the earlier file.
func TestRestoreAsksCardsAsPlannedAfterAChange(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		change func(*testing.T, *Member, *cardRuin)
		relock bool
		want   int
	}{
		{name: "of the recovery code", want: 1, change: func(t *testing.T, m *Member, r *cardRuin) {
			code := need(m.Backups.NewCode(console.Actor, true))(t)
			r.codes = append(r.codes, string(code))
			if err := m.Backups.ConfirmCode(t.Context(), console, code); err != nil {
				t.Fatal(err)
			}
		}},
		{name: "of the cards", want: 3, change: chooseCardsAgain}, // relock; join and the later file; the earlier file
		{name: "of the cards, with relocking", want: 1, change: chooseCardsAgain, relock: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			m := newCluster(t, 1)[0]
			r := vaultWithCards(t, m)
			r.backUp(t, m)
			c.change(t, m, r)
			if c.relock {
				giveCards(t, m, *hold(t, m, domains.Relock, r.codes[0]).Cards, r.cards...)
			}

			newSlot(t, []*Member{m}, "later", model.Generated)
			newKey(t, m, "later", ecKey("web"))
			if err := m.Keys.Look(t.Context(), "later"); err != nil {
				t.Fatal(err)
			}
			r.backUp(t, m)
			stopAll(m)

			n, planned, _ := r.restore(t)
			r.unlock(t, n)
			if asked := len(r.answer(t, n, 2)); asked != c.want || planned != c.want {
				t.Errorf("%d requests, and %d in the plan, want %d", asked, planned, c.want)
			}
		})
	}
}

func chooseCardsAgain(t *testing.T, m *Member, _ *cardRuin) {
	if err := m.Backups.Protect(t.Context(), console, 2, []string{"Anna", "Bob"}); err != nil {
		t.Fatal(err)
	}
}
