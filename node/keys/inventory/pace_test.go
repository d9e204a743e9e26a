package inventory

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
)

// TestPauseFor: all looks together take idleShare of a core and no more, however many slots there are.
func TestPauseFor(t *testing.T) {
	ms := func(n float64) time.Duration { return time.Duration(n * float64(time.Millisecond)) }
	many := func(n int, cost time.Duration) []time.Duration {
		all := make([]time.Duration, n)
		for i := range all {
			all[i] = cost
		}
		return all
	}

	for name, c := range map[string]struct {
		all  []time.Duration
		want []time.Duration // for the first and the last
	}{
		"an empty slot":            {many(1, ms(0.4)), []time.Duration{minScanPause}},
		"a small one":              {many(1, ms(8)), []time.Duration{ms(1280)}},
		"a large one":              {many(1, ms(230)), []time.Duration{ms(36800)}},
		"two alike":                {many(2, ms(8)), []time.Duration{ms(2560)}},
		"small ones leave room":    {[]time.Duration{ms(0.5), ms(0.5), ms(6)}, []time.Duration{minScanPause, ms(2667)}},
		"a large one has its part": {[]time.Duration{ms(4), ms(200)}, []time.Duration{ms(1280), ms(64000)}},
		"far too much":             {many(300, time.Minute), []time.Duration{maxScanPause}},
	} {
		t.Run(name, func(t *testing.T) {
			share := 0.0
			for _, cost := range c.all {
				share += float64(cost) / float64(pauseFor(cost, c.all))
			}
			if share > idleShare*1.001 && c.want[0] != maxScanPause {
				t.Errorf("looks take %.2f %% of a core", 100*share)
			}
			got := []time.Duration{pauseFor(c.all[0], c.all), pauseFor(c.all[len(c.all)-1], c.all)}
			for i, want := range []time.Duration{c.want[0], c.want[len(c.want)-1]} {
				if d := got[i] - want; d < -ms(1) || d > ms(1) {
					t.Errorf("pause %v, want %v", got[i], want)
				}
			}
		})
	}
}

// TestLookCost: a module that computes elsewhere is spared too.
func TestLookCost(t *testing.T) {
	busy := hsm.Effort{Time: 5 * time.Millisecond, CPU: 4 * time.Millisecond}
	far := hsm.Effort{Time: 400 * time.Millisecond, CPU: time.Millisecond}
	if got := scanCost(busy); got != 4*time.Millisecond+scanOverhead {
		t.Errorf("SoftHSM: %v", got)
	}
	if got := scanCost(far); got != 40*time.Millisecond+scanOverhead {
		t.Errorf("a network HSM: %v", got)
	}
}

// In virtual time, an idle slot stays within its share, finishes its rounds, and is searched within a second unless its files are watched.
func TestPaceWhileIdle(t *testing.T) {
	const search, looksInRound = 4 * time.Millisecond, 5
	for _, watched := range []bool{true, false} {
		p := pace{watched: watched}
		var spent, longest time.Duration
		start := time.Unix(1e9, 0)
		now := start
		depth := hsm.ScanNames

		left := 0
		rounds := 0
		for now.Sub(start) < 10*time.Hour {
			o := outcome{cost: search}
			if depth == hsm.ScanNames {
				left = looksInRound
				rounds++
			}

			if left > 0 {
				left--
				o.cost = scanTimeLimit
				o.more = left > 0
			}

			now = now.Add(o.cost)
			spent += o.cost
			p.record(now, depth, o, nil)
			var at time.Time
			at, depth = p.next(now, 1)
			pause := max(0, at.Sub(now))
			if o.more && (pause > 0 || (watched && depth != hsm.ScanMore)) {
				t.Fatalf("watched %v: a round continues after %v with depth %d", watched, pause, depth)
			}
			now, longest = now.Add(pause), max(longest, now.Add(pause).Sub(p.searched))
		}

		most := idleShare
		if !watched {
			most += searchShare
		}
		if share := spent.Seconds() / now.Sub(start).Seconds(); share > most || rounds < 400/watchedFactor || (!watched && longest > maxSearchPause) {
			t.Errorf("watched %v: %.2f %% of a core, %d rounds, pauses up to %v", watched, 100*share, rounds, longest)
		}
	}
}

// A few writes are each followed by a look at once. Only writes that continue have to wait, and never longer than maxSearchPause.
func TestPaceWhileWritten(t *testing.T) {
	var p pace
	now := time.Unix(1e9, 0)
	o := outcome{cost: 500 * time.Millisecond, changed: true, more: true, overtaken: true}
	for i := range 50 {
		now = now.Add(o.cost)
		p.record(now, hsm.ScanAll, o, nil)
		rest := max(0, p.rested.Sub(now))
		if (i < 2 && rest > 0) || (i > 2 && rest < o.cost) || rest > maxSearchPause {
			t.Fatalf("a pause of %v after look %d", rest, i)
		}
		now = now.Add(rest)
	}

	p.record(now, hsm.ScanMore, outcome{cost: scanTimeLimit}, nil)
	if p.due.Sub(now) > 15*time.Second {
		t.Errorf("after the writes, the next round is in %v", p.due.Sub(now))
	}
}

// A key that seems deleted is searched for again in time, during a round and after it.
func TestPaceKeepsDoubts(t *testing.T) {
	for _, more := range []bool{true, false} {
		p := pace{watched: true}
		now := time.Unix(1e9, 0)
		p.record(now, hsm.ScanAll, outcome{cost: scanTimeLimit, changed: true, more: true, again: now.Add(goneAfter)}, nil)
		now = now.Add(scanTimeLimit)
		p.record(now, hsm.ScanMore, outcome{cost: scanTimeLimit, more: more}, nil)
		if at, depth := p.next(now, 1); at.After(now) || depth != hsm.ScanFound {
			t.Errorf("more %v: the next look is in %v with depth %d", more, at.Sub(now), depth)
		}
	}
}

// A scan that the files have made cheap does not bring the next round forward, which costs as much as ever.
func TestPaceAfterACheapScan(t *testing.T) {
	p := pace{watched: true, round: 200 * time.Millisecond}
	now := time.Unix(1e9, 0)
	p.record(now, hsm.ScanAll, outcome{cost: 10 * time.Millisecond, changed: true}, nil)

	if pause := p.due.Sub(now); pause != period(p.round, busyShare) {
		t.Errorf("the next round is in %v", pause)
	}
}
