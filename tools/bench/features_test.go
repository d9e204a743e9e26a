package bench

import (
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"
)

// The sizes of the two nodes, and the factor by which a feature may be slower on the larger one.
const (
	usualSize  = 100
	largeSize  = 1000
	growthAim  = 12
	featureRun = 3 // runs, of which the fastest counts: background work falls into some
)

const featuresMethod = "`make bench-features`: two real daemons with SoftHSM2, each a cluster of one node. One has 100 key pairs in its slot, the other 1,000. " +
	"Half are RSA-2048 and half P-256, each with a certificate from an RSA issuing CA below a root, so a key has three objects. " +
	"The CA has signed as many requests as there are keys, and revoked ten times as many certificates. A client has half as many recorded signatures. " +
	"Each figure is the processor time of the daemon, its workers and the command, until the node is quiet again, so it includes the scans that follow " +
	"a change. It is the least of three runs, which leaves out what follows after a pause: periodic scans, SoftHSM's second worker and automatic backups. " +
	"A drill and a restore run once. Reads find the node's caches filled; [Console](#console) has pages " +
	"after a change. The floor is the bare PKCS#11 calls on a copy of the token, or encoding the API's answer. " +
	"The ratios are the growth (aim: 12), and the larger time to its floor."

// A feature is something that people do, in each interface that has it.
type feature struct {
	name               string
	command, api, page action
	floor              floor
	once               bool // it takes seconds, so one run is exact enough
}

// An action does one thing on a site. The ones that change a key take a new one each time.
type action func(b *testing.B, s *site)

// BenchmarkFeatures times each feature with 100 and with 1,000 keys. -bench 'Features$/rename' selects some.
func BenchmarkFeatures(b *testing.B) {
	program := buildProgram(b)
	usual := newSite(b, program, usualSize)
	large := newSite(b, program, largeSize)
	out := newTable("Features", featuresMethod)

	for _, f := range features() {
		passed := b.Run(f.name, func(b *testing.B) {
			f.measure(b, out, usual, large)
			b.ReportMetric(0, "ns/op") // means nothing here
		})
		if !passed {
			return // a table with gaps replaces none
		}
	}

	out.keepOtherRows(b)
	out.save(b)
}

// measure adds a row for each interface of the feature.
func (f feature) measure(b *testing.B, out *table, usual, large *site) {
	usualFloor := f.floor.on(b, usual)
	largeFloor := f.floor.on(b, large)

	for _, way := range []struct {
		name string
		act  action
	}{{"command", f.command}, {"API", f.api}, {"page", f.page}} {
		if way.act == nil {
			continue
		}

		few := f.timeOn(b, usual, way.act)
		many := f.timeOn(b, large, way.act)
		floors := ""
		ratios := fmt.Sprintf("%.1f", many.Seconds()/few.Seconds())
		if largeFloor > 0 {
			floors = fmt.Sprintf("%s: %s; %s", f.floor.name, ms(usualFloor), ms(largeFloor))
			ratios += fmt.Sprintf("; %.1f", many.Seconds()/largeFloor.Seconds())
		}
		if many > growthAim*few {
			ratios += " **missed**"
		}
		out.add(f.name+": "+way.name, ms(few)+"; "+ms(many), floors, ratios)
	}
}

// timeOn returns the least processor time that an action causes.
func (f feature) timeOn(b *testing.B, s *site, act action) time.Duration {
	runs := featureRun
	if f.once {
		runs = 1
	}

	var took []time.Duration
	for range runs {
		before := s.whenQuiet(b)
		act(b, s)
		took = append(took, s.whenQuiet(b)-before)
	}

	return slices.Min(took)
}

// A floor is the work that a feature cannot do without. prepare returns that work, and is not timed itself.
type floor struct {
	name    string
	prepare func(b *testing.B, s *site) (work func())
}

// on returns the processor time of the floor, or zero if the feature has none.
func (f floor) on(b *testing.B, s *site) time.Duration {
	if f.prepare == nil {
		return 0
	}

	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	var took []time.Duration
	for range featureRun {
		work := f.prepare(b, s)
		before := threadTime(b)
		work()
		took = append(took, threadTime(b)-before)
	}

	return slices.Min(took)
}
