// This file speeds up the self-test (selftest.go) and the recheck on a network HSM. Their independent steps run ahead, several at
// once, each in a "lane". The test then goes through its steps in the usual order, and skips those that have passed. A failure in a
// lane counts for nothing, because the other lanes may have caused it: that step runs again, alone. So the result is that of a
// sequential test.

package selftest

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/keyferry/keyferry/hsm/worker/transfer"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// sessionsPerLane is how many sessions must be free for each lane. It uses two, and leaves as many to other work and programs.
const sessionsPerLane = 4

// mostLanes use as many sessions as the signatures of a network HSM may.
const mostLanes = 16

// A stepID identifies a step within a test.
type stepID struct {
	action       string
	scheme, kind string
	companions   companionKinds
}

// passedSteps has the steps that have passed in lanes, each with the key that it has sent to the peer, if any.
type passedSteps struct {
	mu      sync.Mutex
	keys    map[stepID]plainKey
	refused []transfer.Attempt // of the test for key domains; see domain.go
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
	t.count.Done.Add(1)
}

// stepUnlessPassed is step for one that may have run ahead.
func (t *selfTest) stepUnlessPassed(id stepID, test func(*transfer.Transfer) error) error {
	if _, passed := t.passedAhead(id); passed {
		return nil
	}

	err := t.step(id, test)
	if err == nil {
		t.notePassed(id, plainKey{})
	}
	return err
}

func (t *selfTest) isLane() bool { return t.w.SharesLock }

// A chain is some steps that run ahead in one lane, one after the other.
type chain func(lane *selfTest)

// chainsAhead returns the steps of the self-test that can run at once, when the token is known to receive keys by the scheme in.
// otherSchemes are still untested in that direction.
//
// The longest chains come first, so that all lanes end at about the same time. Certificates have one chain, because HSMs limit them
// more than keys. It begins last: a module that gets them wrong would end all lanes.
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
	certificates := func(lane *selfTest) {
		_, err := lane.storeCertificate(testEC)
		if err == nil && mayTestInParallel(lane.w) {
			lane.receiveNew(in, testEC, withCertificate)
		}
	}
	return slices.Concat(domainChains(), []chain{schemes}, long, short, []chain{identity, certificates})
}

// runAhead runs chains in lanes, if the token allows that. It begins no more of them once the token has run out of room or
// sessions, or has kept a key.
func (t *selfTest) runAhead(chains []chain) {
	if cmp.Or(t.aborted, t.leftoverErr) != nil || !mayTestInParallel(t.w) {
		return
	}

	t.w.Tests.Lanes.Lock()
	defer t.w.Tests.Lanes.Unlock()
	lanes := make([]selfTest, freeLanes(t.w, t.serial, len(chains)))
	if len(lanes) < 2 {
		return
	}

	sharing := *t.w
	sharing.SharesLock = true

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
				if cmp.Or(lane.aborted, lane.leftoverErr) != nil || !mayTestInParallel(t.w) {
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
func mayTestInParallel(w *tokens.Worker) bool {
	if !w.Profile.Networked || w.Profile.Throttles {
		return false
	}

	generated := w.Lib.BehaviorIn(p11.CallKind{Call: p11.CallGeneratePair, Class: pkcs11.CKO_PRIVATE_KEY, Token: false})
	unwrapped := w.Lib.BehaviorIn(p11.CallKind{Call: p11.CallUnwrap, Class: pkcs11.CKO_PRIVATE_KEY, Token: false})
	return generated.Known && unwrapped.Known && !w.Lib.HasDeviated() && w.Lib.ImportsAsAsked() && !w.Lib.StoresSessionObjects()
}

// freeLanes returns for how many lanes a token has sessions, up to most. Few devices say how many are free, so it opens them for a
// moment, while no other call of this worker needs one.
func freeLanes(w *tokens.Worker, serial string, most int) int {
	token := w.OpenTokenBySerial(serial)
	if token == nil {
		return 0
	}
	wanted := sessionsPerLane * min(most, mostLanes)
	if token.Pool.Limit > 0 {
		wanted = min(wanted, token.Pool.Limit)
	}

	var free atomic.Int64
	w.WithWriteLock(func() error {
		var opening, closing sync.WaitGroup
		opening.Add(wanted)
		for range wanted {
			closing.Go(func() {
				s, err := w.Lib.OpenSession(token.Slot, tokens.ReadWrite)
				opening.Done()
				if err != nil {
					return
				}
				free.Add(1)
				opening.Wait()
				w.Lib.CloseSession(s)
			})
		}
		closing.Wait()
		return nil
	})
	return int(free.Load()) / sessionsPerLane
}
