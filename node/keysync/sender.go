package keysync

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/sys/retry"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/syncpkg"
)

// Keys that travel by themselves: this node sends what others lack whenever it is its turn, and takes what is for
// it (receiver.go). Both sides look at the replicated state only, and everything that they have begun can be found
// there or in the journal again, so there is nothing that a crash could lose.

// An engine sends what others lack and takes what is for this node, without people.
type engine struct {
	h        *acts.Host
	around   Around
	trust    *trustees
	files    *Files
	builder  *Builder
	receipts *Receipts
	imports  *Importer
	travel   travel
	porter   porter

	attendance attendance
}

// A porter does what the engine decides on, between a node's tokens and package files: the engine itself. A simulation of more
// nodes than there are HSMs has one of its own.
type porter interface {
	build(ctx context.Context, actor cluster.Actor, o order, pr *acts.Progress) error
	bring(ctx context.Context, p cluster.Package) error
}

func (y *engine) build(ctx context.Context, actor cluster.Actor, o order, pr *acts.Progress) error {
	return y.builder.build(ctx, actor, o, pr)
}

// Idle reports whether nothing is being sent, and nobody has nudged the engine since it last looked for work.
func (y *engine) Idle() bool { return y.travel.idle() }

// HasFailed notes that tries to get a package have failed for some time.
func (y *engine) HasFailed(p cluster.Package, long time.Duration) {
	y.travel.mu.Lock()
	defer y.travel.mu.Unlock()
	y.travel.paused[fileOf(p)] = pause{length: long}
}

// Nudge has the engine look for work now.
func (y *engine) Nudge() { y.travel.nudge() }

const (
	// sendPause and sendShare bound what looking for work costs: the state may change many times a second.
	sendPause = 20 * time.Millisecond
	sendShare = 20          // a look of 5 ms is followed by a pause of 100 ms
	sendSaved = time.Second // of such pauses are made in advance while nothing happens, so that one key does not wait at each step
	idleMost  = time.Minute
	fullPause = 2 * time.Second // before it is looked again whether a full disk has room

	// takeOver is how long a node that is not the first of those that could send a key waits for each one before it
	// that answers. One that does not answer is not waited for.
	takeOver = 10 * time.Second

	// maxTravelling bounds the keys of one package that travels by itself, so that a receiver that stops begins again
	// with little, and others see that it goes on.
	maxTravelling = 500
)

// travel is what this node does by itself about packages, slot by slot.
type travel struct {
	mu      sync.Mutex
	wake    chan struct{}
	busy    map[string]bool                       // by "send/" or "receive/" and slot: one round at a time
	paused  map[string]pause                      // by the same, and by "package/" and SHA-256: what failed waits
	noticed map[string]map[cluster.Pair]time.Time // by slot: when this node first saw that a key is due
	census  map[string]*coverage.Census           // by slot
}

func newTravel() travel {
	return travel{wake: make(chan struct{}, 1), busy: map[string]bool{}, paused: map[string]pause{}, noticed: map[string]map[cluster.Pair]time.Time{}, census: map[string]*coverage.Census{}}
}

func (t *travel) nudge() {
	select {
	case t.wake <- struct{}{}:
	default:
	}
}

// begin runs f for a slot unless it is running for it already, or waits after a failure. What fails waits longer each
// time before it is begun again. It returns when that will be.
func (t *travel) begin(run func(task func()), what string, f func() error) (again time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.paused[what]; t.busy[what] || time.Now().Before(p.until) {
		return p.until
	}
	t.busy[what] = true
	run(func() {
		err := f()
		t.ended(what, err, sendMost)
		t.mu.Lock()
		delete(t.busy, what)
		t.mu.Unlock()
		t.nudge()
	})
	return time.Time{}
}

// idle reports whether nothing is being sent, and the last nudge was heard.
func (t *travel) idle() bool { return len(t.wake) == 0 && t.running("send/") == 0 }

// running counts what goes on of one kind.
func (t *travel) running(kind string) (n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for what := range t.busy {
		if strings.HasPrefix(what, kind) {
			n++
		}
	}
	return n
}

// ended makes what has failed wait, longer each time.
func (t *travel) ended(what string, err error, most time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err == nil {
		delete(t.paused, what)
		return
	}
	p := t.paused[what]
	p.length = min(max(2*p.length, travelPause), most)
	p.until = time.Now().Add(p.length)
	t.paused[what] = p
}

// pause is how long something waits after its last failure, and until when.
func (t *travel) pause(what string) pause {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.paused[what]
}

// forgive lets what failed be tried at once, because something has changed.
func (t *travel) forgive(what ...string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, w := range what {
		delete(t.paused, w)
	}
}

// forgiveAll lets everything be tried at once.
func (t *travel) forgiveAll() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for what, p := range t.paused {
		t.paused[what] = pause{length: p.length}
	}
}

// How long what failed waits before it is tried again. Each try to send, to destroy or to seal is in the audit trail,
// which a token that always refuses must not fill; a try to fetch a file is not.
const (
	travelPause = time.Second
	fetchMost   = time.Minute
	sendMost    = 30 * time.Minute
)

// Travel watches the state and begins what there is to do.
func (y *engine) Travel(ctx context.Context) {
	wasFull := false
	var rested time.Time // when the pauses for all looks so far are over
	for {
		s, changed := y.h.Cluster.Watch()
		began := time.Now()
		next := began.Add(idleMost)
		if isFull := y.around.Full(); isFull {
			wasFull, next = true, began.Add(fullPause)
		} else if wasFull { // what failed for want of room need not wait any longer
			wasFull = false
			y.travel.forgiveAll()
		}
		if y.h.Cluster.Status().Quorum {
			for _, at := range []time.Time{y.receiveDue(ctx, s), y.sendDue(ctx, s), y.obeyDue(ctx, s), y.followDue(ctx, s), y.dataDue(ctx, s)} {
				if !at.IsZero() && at.Before(next) {
					next = at
				}
			}
		} else {
			y.attendance.interruptAll()
			next = began.Add(time.Second)
		}
		rested = time.Now().Add(max(rested.Sub(began), -sendSaved) + sendShare*time.Since(began))
		if !sleep(ctx, max(sendPause, time.Until(rested))) {
			return
		}
		select {
		case <-changed:
		case <-y.travel.wake:
		case <-time.After(time.Until(next)):
		case <-ctx.Done():
			return
		}
	}
}

// sleep pauses, and tells whether ctx goes on.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// sendDue begins a round in each slot in which it is this node's turn, and returns when to look again.
func (y *engine) sendDue(ctx context.Context, s *cluster.State) (again time.Time) {
	later := func(at time.Time) { again = retry.Soonest(again, at) }
	maps.DeleteFunc(y.travel.census, func(label string, _ *coverage.Census) bool {
		slot := s.Slots[label]
		return !slot.Sync.ByItself() || !y.around.Slots.IsOpen(label)
	})
	for label, slot := range s.Slots {
		if !y.around.Slots.IsOpen(label) {
			y.travel.forgive("send/"+label, "destroy/"+label, "seal/"+label, "follow/"+label) // once it is open again, what failed may do
			continue
		}
		if !slot.Sync.ByItself() {
			continue
		}
		due, at := y.turns(s, label)
		later(at)
		y.addressable(s, label, due)
		if len(due) > 0 {
			later(y.travel.begin(y.h.Go, "send/"+label, func() error { return y.sendRound(ctx, label, due) }))
		}
	}
	return again
}

// A parcel is what a node lacks of a key: all of it, or certificates that came to it later.
type parcel struct {
	key   string // fingerprint
	certs bool
}

// addressable takes the nodes out to which no package can be addressed now, so that they do not keep keys from others. So
// are those that would refuse each, since one of the two clocks is wrong; every console tells of that. They are looked at
// again with each change, and each minute.
func (y *engine) addressable(s *cluster.State, label string, due map[parcel][]string) {
	problems := map[parcel]string{} // by node
	for what, nodes := range due {
		due[what] = slices.DeleteFunc(nodes, func(name string) bool {
			to := parcel{name, what.certs}
			problem, known := problems[to]
			if !known {
				if _, problem = y.trust.receiver(s, label, name, what.certs); y.around.Peers.Seen(name).Clock.Past(syncpkg.MaxSkew) {
					problem = "its clock is wrong"
				}
				problems[to] = problem
			}
			return problem != ""
		})
		if len(due[what]) == 0 {
			delete(due, what)
		}
	}
}

// turns are the keys of a slot that this node is to send now, and to whom; and when the next of them will be.
func (y *engine) turns(s *cluster.State, label string) (due map[parcel][]string, again time.Time) {
	me, now := y.h.Name(), y.h.Now()
	was, seen := y.travel.noticed[label], map[cluster.Pair]time.Time{}
	due = map[parcel][]string{}
	if y.travel.census[label] == nil {
		y.travel.census[label] = coverage.NewCensus()
	}
	for _, w := range y.travel.census[label].Ways(s, label, s.Slots[label].Sync, now) {
		if _, answered := s.Packages[w.Package].Receipts[w.Node]; answered { // if no report follows, it is due again without a change of state
			again = retry.Soonest(again, now.Add(travelPause))
		}
		rank := slices.Index(w.Senders, me)
		if w.State != coverage.WayDue || rank < 0 {
			continue
		}
		pair := cluster.Pair{Key: w.Key, Node: w.Node}
		first, known := was[pair]
		if !known {
			first = now
		}
		seen[pair] = first
		at := w.Next
		if at.After(first) { // after a package that did not arrive the others wait for their turn again
			first = at
		}
		for _, before := range w.Senders[:rank] {
			if y.around.Peers.Seen(before).Answers {
				first = first.Add(takeOver)
			}
		}
		if rank > 0 && first.After(at) && first.After(now) {
			at = first
		}
		if at.After(now) {
			again = retry.Soonest(again, at)
			continue
		}
		what := parcel{w.Key, w.Certs}
		due[what] = append(due[what], w.Node)
	}
	y.travel.noticed[label] = seen
	return due, again
}

// sendRound makes packages with what is due: one for all receivers that lack the same keys, and one for all that lack
// certificates of the same keys.
func (y *engine) sendRound(ctx context.Context, label string, due map[parcel][]string) error {
	type group struct {
		to    string
		certs bool
	}
	groups := map[group][]string{} // the keys
	for what, nodes := range due {
		for _, nodes := range byScheme(y.h.State().Slots[label], y.h.Name(), nodes, what.certs) {
			to := group{strings.Join(nodes, "\x00"), what.certs}
			groups[to] = append(groups[to], what.key)
		}
	}
	var errs []error
	for _, to := range slices.SortedFunc(maps.Keys(groups), func(a, b group) int { return strings.Compare(a.to, b.to) }) {
		keys := groups[to]
		slices.Sort(keys)
		for nodes := range slices.Chunk(strings.Split(to.to, "\x00"), syncpkg.MaxReceivers) {
			for chunk := range slices.Chunk(keys, maxTravelling) {
				if ctx.Err() != nil {
					return ctx.Err()
				}
				errs = append(errs, y.send(ctx, nodes, order{slot: label, keys: chunk, certs: to.certs, auto: true}))
			}
		}
	}
	return errors.Join(errs...)
}

// send makes one package, in a job of the node's own.
func (y *engine) send(ctx context.Context, to []string, o order) error {
	s := y.h.State()
	for _, name := range to {
		r := coverage.Receiver{Node: name, Lacks: len(o.keys)}
		if r.Keys, r.Problem = y.trust.receiver(s, o.slot, name, o.certs); r.Problem != "" {
			return fmt.Errorf("node %s cannot receive: %s", name, r.Problem)
		}
		o.receivers = append(o.receivers, r)
	}
	what := acts.Plural(len(o.keys), "key")
	if o.certs {
		what = "certificates of " + what
	}
	job := y.h.Jobs.Start("build", "slot/"+o.slot, y.h.Self(), func(ctx context.Context, pr *acts.Progress) error {
		build := acts.Act{Actor: y.h.Self(), Permission: cluster.MaySynchronize, Name: buildAct, Object: "slot/" + o.slot, Detail: what + " for " + names(o.receivers) + ", by the policy of the slot"}
		return y.h.Acts.Do(ctx, build, func() error {
			err := y.porter.build(ctx, y.h.Self(), o, pr)
			if errors.Is(err, cluster.Conflict) {
				pr.Say("not needed: %v", err)
				return nil
			}
			return err
		})
	})
	done, err := y.h.Jobs.Wait(ctx, job)
	if err != nil {
		y.h.Log.Warn("keys that are due were not sent", "slot", o.slot, "job", done.ID, "error", err)
	}
	return err
}
