// This file speeds up the self-test (selftest.go) and the recheck on a network HSM. Their independent steps run ahead, several at
// once, each in a "lane". The test then goes through its steps in the usual order, and skips those that have passed. A failure in a
// lane counts for nothing, because the other lanes may have caused it: that step runs again, alone. So the result is that of a
// sequential test.

package worker

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// sessionsPerLane is how many sessions must be free for each lane. It uses two, and leaves as many to other work and programs.
const sessionsPerLane = 4

// A stepID identifies a step within a test.
type stepID struct {
	action       string
	scheme, kind string
	companions   companionKinds
}

// passedSteps has the steps that have passed in lanes, each with the key that it has sent to the peer, if any.
type passedSteps struct {
	mu   sync.Mutex
	keys map[stepID]plainKey
}

// passedAhead reports whether a step has passed in a lane.
func (t *selfTest) passedAhead(id stepID) (sent plainKey, passed bool) {
	t.ahead.mu.Lock()
	defer t.ahead.mu.Unlock()
	sent, passed = t.ahead.keys[id]
	return sent, passed
}

// notePassed records that a step has passed, if t is a lane.
func (t *selfTest) notePassed(id stepID, sent plainKey) {
	if !t.isLane() {
		return
	}
	t.ahead.mu.Lock()
	defer t.ahead.mu.Unlock()
	t.ahead.keys[id] = sent
	t.count.done.Add(1)
}

// stepUnlessPassed is step for one that may have run ahead.
func (t *selfTest) stepUnlessPassed(id stepID, test func(*transfer) error) error {
	if _, passed := t.passedAhead(id); passed {
		return nil
	}

	err := t.step(test)
	if err == nil {
		t.notePassed(id, plainKey{})
	}
	return err
}

func (t *selfTest) isLane() bool { return t.w.sharesLock }

// A chain is some steps that run ahead in one lane, one after the other.
type chain func(lane *selfTest)

// chainsAhead returns the steps of the self-test that can run at once, when the token is known to receive keys by the scheme in.
// otherSchemes are still untested in that direction.
//
// Certificates are left out, because HSMs limit them more than keys. So is the test for key domains: it passes if calls fail, which
// other lanes could cause.
func chainsAhead(kinds []hsm.KeySpec, out route, in string, otherSchemes []string) []chain {
	var long, short []chain
	for _, spec := range kinds {
		if out.err == nil {
			long = append(long, func(lane *selfTest) {
				own, sendErr, _ := lane.sendOwn(out.scheme, spec)
				if sendErr == nil {
					lane.receiveOwn(in, spec, own)
				}
			})
		}
		if !pubkey.IsMLDSA(spec.Type) { // see receiveKind
			short = append(short, func(lane *selfTest) { lane.receiveNew(in, spec, withPublicKey) })
		}
	}

	schemes := func(lane *selfTest) { // in one lane, because it may have to create their transport key
		for _, scheme := range otherSchemes {
			lane.testReceiveScheme(scheme, testEC)
		}
	}
	identity := func(lane *selfTest) { lane.testIdentity() }
	return slices.Concat([]chain{schemes}, long, short, []chain{identity})
}

// runAhead runs chains in lanes, if the token allows that. It begins no more of them once the token has run out of room or
// sessions, or has kept a key.
func (t *selfTest) runAhead(chains []chain) {
	if cmp.Or(t.aborted, t.leftoverErr) != nil || !t.w.mayTestInParallel() {
		return
	}

	t.w.tests.lanes.Lock()
	defer t.w.tests.lanes.Unlock()
	lanes := make([]selfTest, t.w.freeLanes(t.serial, len(chains)))
	if len(lanes) < 2 {
		return
	}

	sharing := *t.w
	sharing.sharesLock = true

	var started atomic.Int64
	var halted atomic.Bool
	var running sync.WaitGroup
	for i := range lanes {
		lanes[i] = *t
		lane := &lanes[i]
		lane.w = &sharing
		running.Go(func() {
			for next := started.Add(1); int(next) <= len(chains) && !halted.Load(); next = started.Add(1) {
				chains[next-1](lane)
				if cmp.Or(lane.aborted, lane.leftoverErr) != nil || !t.w.mayTestInParallel() {
					halted.Store(true)
				}
			}
		})
	}
	running.Wait()

	for _, lane := range lanes {
		t.leftoverErr = cmp.Or(t.leftoverErr, lane.leftoverErr)
	}
}

// mayTestInParallel reports whether test keys may be created while listings and other lanes run. The module must have shown that it
// creates them as asked, or a listing could take one for a real key. A device that throttles refuses fast calls with the errors of
// real failures, from which the worker would learn limits that it does not have.
func (w *worker) mayTestInParallel() bool {
	if !w.profile.Networked || w.profile.Throttles {
		return false
	}

	generated := w.lib.behaviorIn(callKind{callGeneratePair, pkcs11.CKO_PRIVATE_KEY, false})
	unwrapped := w.lib.behaviorIn(callKind{callUnwrap, pkcs11.CKO_PRIVATE_KEY, false})
	return generated.known && unwrapped.known && !w.lib.hasDeviated() && w.lib.importsAsAsked() && !w.lib.storesSessionObjects()
}

// hasDeviated reports whether any new object had to be corrected.
func (l *library) hasDeviated() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, b := range l.behaviors {
		if b.deviates {
			return true
		}
	}
	return false
}

// writerOf returns the worker with which a step stores a key by a call. Until the module has shown how it stores such keys, that
// excludes all other calls, even in a lane.
func (t *selfTest) writerOf(call string, class uint) *worker {
	if t.w.lib.behaviorIn(callKind{call, class, true}).known {
		return t.w
	}
	return t.exclusive
}

// freeLanes returns for how many lanes a token has sessions, up to most. Few devices say how many are free, so it opens them for a
// moment, while no other call of this worker needs one.
func (w *worker) freeLanes(serial string, most int) int {
	token := w.openTokenBySerial(serial)
	if token == nil {
		return 0
	}
	wanted := sessionsPerLane * min(most, w.profile.Lanes())
	if token.pool.limit > 0 {
		wanted = min(wanted, token.pool.limit)
	}

	var free atomic.Int64
	w.withWriteLock(func() error {
		var opening, closing sync.WaitGroup
		opening.Add(wanted)
		for range wanted {
			closing.Go(func() {
				s, err := w.lib.OpenSession(token.slot, readWrite)
				opening.Done()
				if err != nil {
					return
				}
				free.Add(1)
				opening.Wait()
				w.lib.CloseSession(s)
			})
		}
		closing.Wait()
		return nil
	})
	return int(free.Load()) / sessionsPerLane
}
