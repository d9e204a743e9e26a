package main

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/explain"
	"github.com/keyferry/keyferry/node/slots/custody"
)

// The steps of giving a token another shared code.
const (
	beforeToken = "shared: next stored"
	afterToken  = "shared: set on the token"
	afterStore  = "code: stored"
)

// TestKilledWhileChangingToCards kills a node with SIGKILL at each step of the change from passphrases to cards: one that gets
// the shares from another node, and the one on which the custodians take part. TestCardsOpenSlots tries one of these.
func TestKilledWhileChangingToCards(t *testing.T) {
	if os.Getenv("KEYFERRY_WRITES") != "all" {
		t.Skip(`run "make crash"`)
	}

	t.Parallel()
	for _, step := range []string{beforeToken, afterToken, afterStore} {
		for _, victim := range []int{0, 2} {
			t.Run(fmt.Sprintf("%s on node%d", step, victim+1), func(t *testing.T) {
				t.Parallel()
				c := newCardCluster(t)
				c.passphraseSlots(cardSlot)
				th := c.steal(c.nodes[2])
				c.start(c.nodes[2])
				c.majority()
				for _, k := range c.custodians() {
					c.registerAtDesk(k)
				}
				c.requireCards(cardSlot)
				c.needs(c.nodes[0], cardSlot, "node1 switch", "node2 switch", "node3 open", "node3 switch")
				c.killDuringChange(th, c.nodes[victim], step)

				c.powerCut()
				c.start(c.nodes...)
				c.majority()
				c.needs(c.nodes[0], cardSlot, "node1 open", "node2 open", "node3 open")
				c.cards(c.nodes[0], c.bert, c.cleo)
				c.signs(cardSlot, c.nodes...)
			})
		}
	}
}

// killDuringChange starts a node again whose token still has the old code. The custodians take part on node1, and that node is
// killed at a step. Afterwards, fewer do not open the token, and the same people can finish the change.
func (c *cardCluster) killDuringChange(th *thief, victim *cardNode, step string) {
	c.t.Helper()
	first := c.nodes[0]
	witness := c.nodes[1]
	victim.daemon.stop()
	if err := setSteps(victim.conf, step); err != nil {
		c.t.Fatal(err)
	}

	c.start(victim)
	c.majority()
	c.waitsFor(victim, "switch")
	c.passphrases(first, c.anna, c.bert)
	c.cards(first, c.anna)
	out, err := c.give(first, c.bert, c.desk.of(c.bert))
	if end := victim.daemon.wait(); err == nil || !strings.Contains(end, "killed") {
		c.t.Fatalf("%s has ended so: %s. The command: %v\n%s", victim.name, end, err, out)
	}

	c.t.Logf("while %s is killed: %v\n%s", victim.name, err, out)
	if old := th.opens(cardSlot, victim); old != (step == beforeToken) {
		c.t.Errorf("after a kill at %q, the old code opens the token: %t", step, old)
	}

	c.majority()
	if claimed := c.claims(witness, cardSlot); slices.Contains(claimed, victim.name) {
		c.t.Errorf("only cards are said to open the tokens of %v, but %s has not reported its new code", claimed, victim.name)
	}

	c.start(victim)
	c.majority()
	c.waitsFor(victim, "open")
	if step != afterStore { // the node cannot know which code its token has, so it needs both
		for _, at := range []*cardNode{witness, victim} {
			if claimed := c.claims(at, cardSlot); slices.Contains(claimed, victim.name) {
				c.t.Errorf("%s says that only cards open the tokens of %v, but that of %s may have the old code", at.name, claimed, victim.name)
			}
		}
		if out := witness.must("", "forecast", "--node", victim.name); !strings.Contains(out, "anna (smart card)") {
			c.t.Errorf("the forecast does not say that cards are needed, too:\n%s", out)
		}
		c.passphrases(first, c.bert, c.cleo)
		c.closed("two passphrases", cardSlot, victim)
	}

	c.cards(first, c.cleo)
	c.closed("one card", cardSlot, victim)
	c.cards(first, c.anna)
	c.signs(cardSlot, victim)

	// The old code has opened the token, or the shares for other nodes were lost with the node that was killed.
	if due := c.due(); len(due) > 0 {
		c.needs(first, cardSlot, due...)
		c.passphrases(first, c.anna, c.cleo)
		c.cards(first, c.anna, c.cleo)
	}
	c.needs(first, cardSlot)
	c.onlyCards(th, witness, "node1", "node2", "node3")
}

// waitsFor waits until node1 knows that a node needs custodians for a purpose.
func (c *cardCluster) waitsFor(n *cardNode, purpose string) {
	c.t.Helper()
	n.wait(n.name+" waits for custodians: "+purpose, func() bool {
		return strings.Contains(squeezed(c.nodes[0].must("", "custodians", "needs")), cardSlot+" "+n.name+" "+purpose)
	})
}

// due returns what the tokens with the old code need, as each node knows of its own.
func (c *cardCluster) due() (needs []string) {
	for _, n := range c.nodes {
		if strings.Contains(squeezed(n.must("", "custodians", "needs")), cardSlot+" "+n.name+" switch") {
			needs = append(needs, n.name+" switch")
		}
	}
	return needs
}

func squeezed(text string) string { return strings.Join(strings.Fields(text), " ") }

// onlyCards waits until a node says of the tokens of these nodes that only cards open them. The old code must open just the others.
func (c *cardCluster) onlyCards(th *thief, at *cardNode, want ...string) {
	c.t.Helper()
	await.Within(time.Minute, func() bool { return slices.Equal(c.mapClaims(at, cardSlot), want) })
	if got := c.claims(at, cardSlot); !slices.Equal(got, want) {
		c.t.Fatalf("%s says that only cards open the tokens of %v, want %v", at.name, got, want)
	}
	for _, n := range c.nodes {
		if old := th.opens(cardSlot, n); old == slices.Contains(want, n.name) {
			c.t.Fatalf("only cards are said to open the tokens of %v. The old code opens that of %s: %t", want, n.name, old)
		}
	}
}

// mapClaims returns the nodes whose tokens only cards open, by the custody map.
func (c *cardCluster) mapClaims(at *cardNode, slot string) (nodes []string) {
	c.t.Helper()
	var held []custody.HeldCode
	c.read(at, &held, "slots", "codes")
	for _, code := range held {
		if code.Slot == slot && code.Cards {
			nodes = append(nodes, code.Node)
		}
	}
	return nodes
}

// claims is mapClaims, and requires that the forecast, "who can use this key" and the custodians' page say the same.
func (c *cardCluster) claims(at *cardNode, slot string) (nodes []string) {
	c.t.Helper()
	var differ []string
	if !await.Within(10*time.Second, func() bool { // a report of a node may come between two questions
		nodes = c.mapClaims(at, slot)
		differ = c.differentClaims(at, slot, nodes)
		return len(differ) == 0
	}) {
		c.t.Errorf("on %s, the custody map says that only cards open the tokens of %v, but\n%s", at.name, nodes, strings.Join(differ, "\n"))
	}
	return nodes
}

func (c *cardCluster) differentClaims(at *cardNode, slot string, nodes []string) (differ []string) {
	c.t.Helper()
	var forecasts []coverage.Forecast
	c.read(at, &forecasts, "forecast")

	page := c.page(at, "/slots/"+slot+"/custody")
	for _, n := range c.nodes {
		cards := slices.Contains(nodes, n.name)
		f := forecasts[slices.IndexFunc(forecasts, func(f coverage.Forecast) bool { return f.Node == n.name })]
		if why := f.Slots[0].Why; strings.Contains(why, "anna, bert, cleo") == cards || (cards && strings.Count(why, "(smart card)") != 3) {
			differ = append(differ, "the forecast for "+n.name+" is: "+why)
		}
		rows := regexp.MustCompile(`(?s)<th scope="row">`+n.name+`</th>.*?</tr>`).FindAllString(page[strings.Index(page, `id="tokens"`):], -1)
		if len(rows) != 1 || strings.Contains(rows[0], "Only smart cards activate it") != cards || strings.Contains(rows[0], "without smart cards") == cards {
			differ = append(differ, fmt.Sprintf("the custodians' page has for %s: %q", n.name, rows))
		}
	}

	var who explain.Answer
	c.read(at, &who, "keys", "access", slot, "root")
	passphrases := slices.ContainsFunc(who.Sections, func(s explain.Section) bool {
		return slices.ContainsFunc(s.Lines, func(l explain.Line) bool {
			return strings.Contains(l.How, "rebuild the shared code") && !strings.Contains(l.How, "smart card")
		})
	})

	if all := len(nodes) == len(c.nodes); passphrases == all || (!all && strings.Contains(who.Summary, "card")) {
		differ = append(differ, at.must("", "keys", "access", slot, "root"))
	}
	return differ
}

// page returns a page of a node's console, as anna gets it.
func (c *cardCluster) page(at *cardNode, path string) string {
	c.t.Helper()
	if at.session == nil {
		at.session = &visitor{c.t, at.url(), &http.Client{Jar: sure(cookiejar.New(nil)), Timeout: time.Minute,
			Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}, http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}}
		at.session.post(http.StatusOK, "/login", "name", c.anna.name, "password", c.anna.own())
	}
	return at.session.get(path)
}
