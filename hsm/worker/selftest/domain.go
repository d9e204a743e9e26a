// This file has the step of the self-test for key domains. Its attempts (transfer/domain_attempts.go) pass when calls fail, which other
// lanes could cause. So an attempt passes in a lane only if the module has clearly refused it. All others run again, alone.

package selftest

import (
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/transfer"
)

var domainStep = stepID{action: "domain"}

// testDomain tests whether the token could be in a key domain. opens has the schemes by which it receives keys.
func (t *selfTest) testDomain(opens []string) error {
	return t.step(domainStep, func(tr *transfer.Transfer) error {
		if _, err := t.attempt(tr, t.attemptsLeft()); err != nil {
			return err
		}
		if !slices.Contains(opens, hsm.Scheme) {
			return &hsm.Error{Code: hsm.Unsupported, Detail: "it keeps keys in, but cannot get a domain key, which is wrapped by ECDH"}
		}
		return nil
	})
}

// attempt runs some attempts, and returns those that the module has clearly refused.
func (t *selfTest) attempt(tr *transfer.Transfer, attempts []transfer.Attempt) (refused []transfer.Attempt, err error) {
	if err := t.w.Lib.CheckConfinement(tr.Session); err != nil {
		return nil, err
	}
	if len(attempts) == 0 {
		return nil, nil
	}
	return transfer.TestDomain(t.w, tr.Session, attempts, t.checkStop)
}

// attemptsLeft returns the attempts that have not passed in a lane.
func (t *selfTest) attemptsLeft() []transfer.Attempt {
	t.ahead.mu.Lock()
	defer t.ahead.mu.Unlock()
	return slices.DeleteFunc(transfer.AllAttempts(), func(a transfer.Attempt) bool { return slices.Contains(t.ahead.refused, a) })
}

// domainChains returns the chains that run the attempts ahead.
func domainChains() (chains []chain) {
	for _, attempts := range transfer.IndependentAttempts() {
		chains = append(chains, func(lane *selfTest) { lane.attemptAhead(attempts) })
	}
	return chains
}

// attemptAhead runs attempts in a lane, and records those that have passed.
func (t *selfTest) attemptAhead(attempts []transfer.Attempt) {
	var refused []transfer.Attempt
	err := t.step(domainStep, func(tr *transfer.Transfer) (err error) {
		refused, err = t.attempt(tr, attempts)
		return err
	})
	if err != nil {
		return
	}

	t.ahead.mu.Lock()
	defer t.ahead.mu.Unlock()
	t.ahead.refused = append(t.ahead.refused, refused...)
}
