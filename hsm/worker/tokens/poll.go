// This file polls a token whose module has a budget of calls. A poll only finds out whether the listing may be out of date, and leaves
// the rest to a scan. So it needs no session of its own, and does not hold the listing's lock while it waits for the device.

package tokens

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm/internal/poll"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// A pollPlan is what one poll takes from the listing.
type pollPlan struct {
	generation uint64
	needsScan  bool
	handles    []pkcs11.ObjectHandle // sorted
	round      []objectCheck
	next       poll.Cursor
	latest     []objectCheck // see takeLatest
}

// An objectCheck is one comparison of a known object.
type objectCheck struct {
	handle pkcs11.ObjectHandle
	was    p11.Object
	level  readLevel
}

// Poll implements hsm.Token.Poll. It has no error: the scan that follows a failure finds the cause.
func (w *Worker) Poll(a poll.Args) (poll.Reply, error) {
	reply := poll.Reply{Differs: true, Next: a.From}
	t := w.OpenTokenBySerial(a.Serial)
	if t == nil || t.Removed.Load() {
		return reply, nil
	}

	plan := t.planPoll(a)
	reply.Generation = plan.generation
	if plan.needsScan {
		return reply, nil
	}

	same := false
	effort, _ := spent(func() error {
		same = w.findsExactly(t, plan.handles)
		if same {
			reply.Next = plan.next
			same = w.stillAlike(t, plan.round)
		}
		return nil
	})

	reply.Calls = effort.Calls
	reply.Differs = !w.stillAlike(t, plan.latest) || !same
	return reply, nil
}

// planPoll copies from the listing what a poll compares.
func (t *OpenToken) planPoll(a poll.Args) pollPlan {
	t.CacheLock.Lock()
	defer t.CacheLock.Unlock()
	c := &t.Cache
	if c.generation == 0 {
		return pollPlan{needsScan: true}
	}

	t.maybeChanged.markChangedIn(c)
	now := time.Now()
	plan := pollPlan{generation: c.Reply.Generation, needsScan: c.omitsObjects || c.rereadDue(now)}
	if plan.needsScan {
		return plan
	}

	plan.handles = slices.Sorted(slices.Values(c.handles))
	plan.round, plan.next = c.nextChecks(plan.handles, a.From, a.Objects)
	plan.latest = c.takeLatest(now)
	return plan
}

// rereadDue reports whether an object is to be read again now. Objects that stay incomplete or temporary are no reason.
func (c *Listing) rereadDue(now time.Time) bool {
	for h := range c.unsettled {
		o := c.Objects[h]
		if o.MaybeChanged || !o.PartialSince.IsZero() || (!o.RereadAt.IsZero() && now.After(o.RereadAt)) {
			return true
		}
	}
	return false
}

// nextChecks returns up to n comparisons of a round, and the position after them. handles must be sorted, so that new and deleted
// objects move no other out of its turn.
func (c *Listing) nextChecks(handles []pkcs11.ObjectHandle, at poll.Cursor, n int) ([]objectCheck, poll.Cursor) {
	var checks []objectCheck
	first, _ := slices.BinarySearch(handles, pkcs11.ObjectHandle(at.After)+1)
	for _, h := range handles[first:] {
		if len(checks) == n {
			return checks, at
		}
		at.After = uint(h)

		o := c.Objects[h]
		level := readLevelAt(at.Round+int(h%fullReadRounds), o, scanNames)
		if level != readNothing && o.Values != nil && !o.Incomplete {
			checks = append(checks, objectCheck{h, o, level})
		}
	}
	return checks, poll.Cursor{Round: at.Round + 1}
}

// takeLatest returns the objects that changed last, once, when latestPeriod has passed. Programs name a key some time after they have
// created it, and its turn in the round may be hours away.
func (c *Listing) takeLatest(now time.Time) (checks []objectCheck) {
	if now.Sub(c.latestAt) < latestPeriod {
		return nil
	}
	for _, h := range c.latest {
		if o := c.Objects[h]; o.Values != nil {
			checks = append(checks, objectCheck{h, o, readNames})
		}
	}
	c.latest = nil
	return checks
}

// findsExactly reports whether a search finds these sorted handles, and no others. Without a login it would miss the private keys.
func (w *Worker) findsExactly(t *OpenToken, handles []pkcs11.ObjectHandle) (same bool) {
	w.WithReadLock(func() error {
		w.closeIdle(t.Pool.expire())
		return nil
	})
	w.inPooledSession(t, func(s pkcs11.SessionHandle) bool {
		found, err := w.SearchAll(s)
		slices.Sort(found)
		same = err == nil && slices.Equal(slices.Compact(found), handles)
		return same // otherwise the session may be the cause
	})
	return same
}

// stillAlike reports whether objects are as they were, and queues the others for the next scan.
func (w *Worker) stillAlike(t *OpenToken, checks []objectCheck) bool {
	all := true
	for _, c := range checks {
		alike := false
		w.inPooledSession(t, func(s pkcs11.SessionHandle) bool {
			if c.level == readFull {
				alike = w.readAgain(s, c.handle, c.was).Equal(c.was)
			} else {
				alike = !w.renamed(s, c.handle, c.was)
			}
			return alike
		})
		if !alike {
			t.maybeChanged.add(c.handle)
			all = false
		}
	}
	return all
}
