package bench

import (
	"fmt"
	"testing"
)

// A rateRow is an operation whose rate is compared.
type rateRow struct {
	name        string
	threads     int
	do          operation
	connections []int // to p11-kit; the best of them counts
}

// rivals are the ways to the same kind of token.
type rivals struct {
	client, direct *library
	remoted        []*library // p11-kit's clients
}

func newRivals(b *testing.B, client *library) rivals {
	direct, remoted := newPeers(b, 8)
	return rivals{client, direct, remoted}
}

// A comparison has the rates of one row.
type comparison struct {
	own, peer, floor turns
	connections      int // with which p11-kit was fastest
}

func (r rivals) measure(b *testing.B, row rateRow) (c comparison) {
	peers := make([]turns, len(row.connections))
	for range clientRounds {
		c.own = append(c.own, rateOn(b, row.threads, row.do, r.client))
		for i, n := range row.connections {
			peers[i] = append(peers[i], rateOn(b, row.threads, row.do, r.remoted[:n]...))
		}
		c.floor = append(c.floor, rateOn(b, row.threads, row.do, r.direct))
	}

	for i, peer := range peers {
		if i == 0 || peer.median() > c.peer.median() {
			c.peer = peer
			c.connections = row.connections[i]
		}
	}
	return c
}

func (c comparison) addTo(t *table, row rateRow, aim string) {
	beside := "direct: " + c.floor.rates()
	ratios := c.own.over(c.floor)
	if c.peer != nil {
		beside = fmt.Sprintf("p11-kit over TLS, connections: %d: %s%s; %s", c.connections, c.peer.rates(), aim, beside)
		ratios = c.own.over(c.peer) + "; " + ratios
	}
	t.add(fmt.Sprintf("%s, threads: %d", row.name, row.threads), c.own.rates(), beside, ratios)
}

// clientAims adds the rows for P-256, in which a run stands for a turn. It reports whether all runs have succeeded.
func clientAims(b *testing.B, t *table, build clientBuild) bool {
	rows := []struct {
		rateRow
		aim  string
		runs comparison
	}{
		{rateRow: rateRow{"P-256", 1, signs(kindP256, false), []int{1}}, aim: ", aim 1.6"},
		{rateRow: rateRow{"P-256", 8, signs(kindP256, false), []int{1, 2, 8}}, aim: ", aim 1.1"},
	}

	run := func(b *testing.B) {
		_, m := newClientFleet(b, build)
		beside := newRivals(b, loadLibrary(b, m.module).withKeys(b))
		for i := range rows {
			rows[i].runs.addRun(beside.measure(b, rows[i].rateRow))
		}
	}
	for range 3 {
		if !b.Run("Aims", run) {
			return false
		}
	}

	for _, row := range rows {
		row.runs.addTo(t, row.rateRow, row.aim)
	}
	return true
}

func (c *comparison) addRun(run comparison) {
	c.own = append(c.own, run.own.median())
	c.peer = append(c.peer, run.peer.median())
	c.floor = append(c.floor, run.floor.median())
	c.connections = run.connections
}
