// This file decides when a slot is scanned. A new key should be known within a second, and an idle node should use less than 2 % of
// one core. There are two kinds of work: a search finds added and removed objects, and a round compares the names of the known
// objects, in as many scans as it takes. Slots whose module has a budget of calls are polled instead: see polls.go.

package inventory

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
)

const (
	// minScanPause is the shortest pause between periodic scans.
	minScanPause = 250 * time.Millisecond
	// maxSearchPause is the longest pause after which a new key is still known within a second.
	maxSearchPause = 750 * time.Millisecond
	// maxScanPause limits the pause between rounds, so that no slot is forgotten.
	maxScanPause = 10 * time.Minute
	// scanTimeLimit limits how long one scan compares names. A new key waits that long at most for a round.
	scanTimeLimit = 100 * time.Millisecond
	// idleShare is the share of a core for the rounds of all slots while nothing changes.
	idleShare = 1.0 / 160
	// searchShare is the share for searches between rounds, in modules without files.
	searchShare = 1.0 / 160
	// busyShare is the share for the rounds of a slot during busyPeriod after a change, when more are likely.
	busyShare  = 1.0 / 20
	busyPeriod = 10 * time.Second
	// writeShare is the share for scans while writes continue, after writeBurst scans in a row were overtaken by writes.
	writeShare = 1.0 / 4
	writeBurst = 3
	// watchedFactor multiplies the pause between idle rounds if files are watched. They cover writes that the kernel does not
	// report, and usages and dates on large tokens.
	watchedFactor = 8
	// deviceDivisor divides the time spent waiting for a module: a device costs this machine nothing, but has other work.
	deviceDivisor = 10
	// scanOverhead is the cost of a scan besides the module's work: messages between daemon and worker, and the comparison with
	// the cluster's state.
	scanOverhead = time.Millisecond
	// scanRetry is the pause after a failed scan, and between checks for slots that were opened.
	scanRetry = time.Second
)

// scanCost converts the effort of a scan into its cost for pacing.
func scanCost(e hsm.Effort) time.Duration { return max(e.CPU, e.Time/deviceDivisor) + scanOverhead }

// period returns how often work of some cost can be done with a part of a core.
func period(cost time.Duration, part float64) time.Duration {
	return time.Duration(float64(cost) / part)
}

// An outcome holds the results of a scan that affect the next one.
type outcome struct {
	withheld  bool // see slotScan
	cost      time.Duration
	calls     int // see hsm.Effort
	changed   bool
	large     bool      // see hsm.Objects; a change then brings no round forward
	overtaken bool      // the token was written to again before the scan ended
	more      bool      // the round is not finished
	again     time.Time // when to scan again for a change whose report was delayed; zero if there is none
}

// A pace decides when one slot is scanned.
type pace struct {
	watched   bool // the module reports writes
	last      outcome
	overtaken int       // how many searches in a row were overtaken by writes
	changed   time.Time // when a scan last found something, or followed a write
	searched  time.Time // when a scan last searched
	due       time.Time // when the next round begins
	rested    time.Time // from when writes trigger a scan again

	spent  time.Duration // the cost of the current round so far
	round  time.Duration // the usual cost of a round
	search time.Duration // the usual cost of a search
}

// record notes a scan that has just ended. others are the costs of a round in the other open slots.
func (p *pace) record(now time.Time, depth hsm.Depth, o outcome, others []time.Duration) {
	inRound := (depth != hsm.ScanFound && depth != hsm.ScanRecent) || p.last.more
	if depth == hsm.ScanMore && !o.changed { // this scan did not search, so it settles no delayed report, and must not postpone the next search
		o.again = p.last.again
	} else {
		p.endSearch(now, o)
	}

	p.last = o
	if depth == hsm.ScanNames || depth == hsm.ScanAll { // a round begins, perhaps before the last one has ended
		p.spent = 0
	}
	if (o.changed && !o.large) || depth == hsm.ScanAll { // a write may not be finished yet
		p.changed = now
		p.due = retry.Soonest(p.due, now.Add(bounded(period(p.round, busyShare))))
	}

	switch {
	case inRound && o.more:
		p.spent += o.cost
	case inRound:
		p.endRound(now, p.spent+o.cost, others)
	case !o.changed:
		p.search = movingAverage(p.search, o.cost)
	}
}

// endSearch notes a search. After writeBurst searches in a row that writes have overtaken, further writes trigger a scan only after a
// pause.
func (p *pace) endSearch(now time.Time, o outcome) {
	p.searched = now
	p.rested = now
	p.overtaken++
	if !o.overtaken {
		p.overtaken = 0
	}
	if p.overtaken >= writeBurst {
		p.rested = now.Add(min(period(o.cost, writeShare), maxSearchPause))
	}
}

// endRound notes a finished round, and schedules the next one.
func (p *pace) endRound(now time.Time, cost time.Duration, others []time.Duration) {
	if now.Before(p.changed.Add(busyPeriod)) {
		cost = max(cost, p.round) // files may have saved this round its work, but the next one does not rely on them
		p.due = now.Add(bounded(period(cost, busyShare)))
		return
	}
	p.round = movingAverage(p.round, cost)
	pause := pauseFor(p.round, append(others, p.round))
	if p.watched {
		pause *= watchedFactor
	}
	p.due = now.Add(pause)
}

// fail notes a failed scan.
func (p *pace) fail(now time.Time) {
	p.last = outcome{}
	p.searched = now
	p.due = now.Add(scanRetry)
	p.rested = now.Add(scanRetry)
}

// next returns when the next scan is due if nothing is written, and its depth. slots is the number of open slots.
func (p *pace) next(now time.Time, slots int) (time.Time, hsm.Depth) {
	search := p.last.again
	if !p.watched {
		alone := period(p.search, searchShare)
		search = retry.Soonest(search, p.searched.Add(max(minScanPause, alone, min(alone*time.Duration(slots), maxSearchPause))))
	}
	switch {
	case p.last.more && (search.IsZero() || now.Before(search)):
		return p.rested, hsm.ScanMore
	case p.last.more, !search.IsZero() && search.Before(p.due):
		return search, hsm.ScanFound
	}
	return p.due, hsm.ScanNames
}

// movingAverage returns a moving average, because other work on the machine may disturb one scan.
func movingAverage(before, cost time.Duration) time.Duration {
	if before == 0 {
		return cost
	}
	return (3*before + cost) / 4
}

func bounded(pause time.Duration) time.Duration { return min(max(minScanPause, pause), maxScanPause) }

// pauseFor returns the pause between the rounds of one slot. Each slot gets an equal part of idleShare, and cheap slots
// leave their unused part to the others.
func pauseFor(cost time.Duration, all []time.Duration) time.Duration {
	left := idleShare
	for i, c := range slices.Sorted(slices.Values(all)) {
		part := left / float64(len(all)-i)
		need := float64(c) / float64(minScanPause)
		if need > part {
			return bounded(period(cost, part))
		}
		left -= need
	}
	return minScanPause
}
