package bench

import (
	"fmt"
	"slices"
	"time"
)

// The aims for an idle node, in a second.
const (
	idleCallsAim    = 5
	idleSearchesAim = 10
)

// countIdle adds the rows for the calls that the first node makes while nothing happens.
func (r *networkRun) countIdle(period time.Duration) {
	const steps = 10 // in a second, so that "any second" does not begin only at whole ones
	r.awaitListing()

	var calls, searches []int
	began := time.Now()
	for tick := time.Tick(time.Second / steps); time.Since(began) < period; {
		<-tick
		traffic := r.networks[0].Take()
		calls = append(calls, traffic.Calls)
		searches = append(searches, traffic.By["C_FindObjectsInit"])
	}

	mean := float64(sumOfCounts(calls)) / time.Since(began).Seconds()
	r.add(fmt.Sprintf("calls a second over %.0f seconds", period.Seconds()), fmt.Sprintf("mean %.1f, at most %d", mean, mostInWindow(calls, steps)),
		fmt.Sprint("aim: mean ", idleCallsAim), fmt.Sprintf("%.2f", mean/idleCallsAim))

	most := mostInWindow(searches, steps)
	r.add("searches in any second", fmt.Sprintf("at most %d; one every %s", most, ms(period/time.Duration(max(1, sumOfCounts(searches))))),
		fmt.Sprint("aim ", idleSearchesAim), fmt.Sprintf("%.2f", float64(most)/idleSearchesAim))
}

// awaitListing waits until the first node has read its token, which it does again after the restart for a self-test.
func (r *networkRun) awaitListing() {
	const pause, listingCalls = 20 * time.Second, 500
	r.networks[0].Take()
	for range 15 { // a node that never rests is measured all the same
		time.Sleep(pause)
		if r.networks[0].Take().Calls < listingCalls {
			return
		}
	}
}

func sumOfCounts(counts []int) (sum int) {
	for _, n := range counts {
		sum += n
	}
	return sum
}

// mostInWindow returns the largest sum of some counts in a row.
func mostInWindow(counts []int, size int) int {
	sums := make([]int, len(counts))
	for i := range counts {
		sums[i] = sumOfCounts(counts[i:min(len(counts), i+size)])
	}
	return slices.Max(sums)
}
