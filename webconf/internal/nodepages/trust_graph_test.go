package nodepages

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

// TestTrustGraph: boxes lie in the drawing and apart, lines end at them, and one-way trust points at who is trusted.
func TestTrustGraph(t *testing.T) {
	oneWay := func(i, j int) (coverage.TrustEdge, bool) { return coverage.TrustEdge{}, i == 1 && j == 0 }
	for n := 1; n <= mostDrawn+1; n++ {
		ids := pagetest.IdentitiesOf(pagetest.PlainSituation(n, 0, 0), "text", oneWay)
		g := newTrustGraph(ids, "node1")
		if (g == nil) != (n == 1 || n > mostDrawn) {
			t.Fatalf("%d nodes: %+v", n, g)
		}
		if g == nil {
			continue
		}
		for i, a := range g.Nodes {
			if a.Left() < 0 || a.Top() < 0 || a.Left()+boxWidth > g.Width || a.Top()+boxHeight > g.Height {
				t.Errorf("%d nodes: %s is outside", n, a.Name)
			}
			for _, b := range g.Nodes[i+1:] {
				if max(a.X-b.X, b.X-a.X) < boxWidth && max(a.Y-b.Y, b.Y-a.Y) < boxHeight {
					t.Errorf("%d nodes: %s and %s overlap", n, a.Name, b.Name)
				}
			}
		}
		if one := len(g.Lines) - g.Mutual; one != 1 || g.Mutual != n*(n-1)/2-1 {
			t.Errorf("%d nodes: %d lines one way, %d both", n, one, g.Mutual)
		}
		for _, l := range g.Lines {
			if !l.Mutual && (l.From != "node1" || l.To != "node2") {
				t.Errorf("%d nodes: the trust of %s in %s", n, l.From, l.To)
			}
			for _, b := range g.Nodes { // no line runs through a box that it does not belong to
				if b.Name != l.From && b.Name != l.To && through(l, b) {
					t.Errorf("%d nodes: the line from %s to %s runs through %s", n, l.From, l.To, b.Name)
				}
			}
		}
		if text := g.Text(); !strings.Contains(text, "One way only: node1 accepts packages from node2.") {
			t.Errorf("%d nodes: %s", n, text)
		}
	}
}

// through tells whether a line passes through a box.
func through(l graphLine, b graphNode) bool {
	for i := range 200 {
		x, y := l.X1+(l.X2-l.X1)*i/200, l.Y1+(l.Y2-l.Y1)*i/200
		if x > b.Left() && x < b.Left()+boxWidth && y > b.Top() && y < b.Top()+boxHeight {
			return true
		}
	}
	return false
}
