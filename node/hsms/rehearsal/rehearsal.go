// Package rehearsal does the work of a node on a token, without a node: it creates, copies, backs up, destroys and restores test keys,
// and creates a key domain. It calls what a node calls, and leaves out only what involves no HSM, such as the seal of a package.
package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/progress"
	"github.com/keyferry/keyferry/node/base/tokens"
)

// A Plan says what to rehearse on. Its tokens are open.
type Plan struct {
	Token    *hsm.Token
	Second   *hsm.Token // for copies; if nil, a temporary SoftHSM token
	SoftHSM  string     // its library; empty if it is not installed
	Officer  []byte     // the SO PIN of Token; without it, the key of a domain is not marked as trusted
	NotEmpty bool       // the tokens may have keys of applications
}

// A side is one of the tokens in a rehearsal, on which it works as a node works on the token of a slot.
type side struct {
	*hsm.Token
	name   string        // in the report
	tested []hsm.Ability // the result of its self-test
	before contents      // its objects before the rehearsal
	unfit  error         // why no keys are created on it; nil if they are

	mayUseWrappingKey bool            // its kind of device has wrapping keys, and no earlier run has left objects that cannot be removed
	under             hsm.WrappingKey // the wrapping key that it has proved to have
	inUse             error           // set if it has keys of applications: only the test key of its wrapping key is then tried

	active      bool // prepare has worked
	uncertified bool // a certificate has failed, so further keys get none
}

type rehearsal struct {
	Plan
	Report
	stopped func() error      // returns an error once the caller has interrupted the run
	begins  func(step string) // reports progress
	first   *side
	second  *side
	soft    *softHSM        // once it was needed
	created map[string]bool // the public keys and certificates of this run
	private []string        // what the report must not show
}

// Run rehearses, and removes what it and earlier runs have created. A step that fails is part of the report, and no error.
// If ctx ends, the current step is finished first, and the error comes with a report.
func Run(ctx context.Context, p Plan) (Report, error) {
	r := &rehearsal{Plan: p, stopped: ctx.Err, created: map[string]bool{}, Report: Report{ways: map[string]Step{}}}
	ctx = context.WithoutCancel(ctx) // a call that is abandoned could create an object after the clean-up
	r.begins = func(step string) { progress.Stage(ctx, fmt.Sprintf("Step %d: %s", len(r.Steps)+1, step)) }
	r.first = &side{Token: p.Token, name: "the token"}
	sides := []*side{r.first}
	if p.Second != nil {
		r.second = &side{Token: p.Second, name: "the second token"}
		sides = append(sides, r.second)
	}

	for _, s := range sides {
		if err := r.admit(ctx, s); err != nil {
			return Report{}, err
		}
	}

	removeAbandoned()
	if err := r.first.test(ctx); err != nil {
		return Report{}, err
	}

	r.Tested = r.first.tested
	r.steps(ctx)
	const cleaning = "Remove the test objects"
	r.begins(cleaning)
	r.record(cleaning, "", r.cleanUp(ctx, sides))
	if r.stopped() != nil {
		return r.Report, errors.New("the test was interrupted")
	}
	return r.Report, nil
}

// DomainStep is the name of the step that only slots with a key domain depend on.
const DomainStep = "Create a key domain"

func (r *rehearsal) steps(ctx context.Context) {
	first := r.first
	r.wrappingKeyStep(ctx)
	r.step("Use the token as a slot", func() (string, error) { return "", first.prepare(ctx) })

	var keys []testKey
	for _, spec := range kinds {
		r.step("Create an "+spec.Type+" key with a certificate", func() (string, error) {
			first.uncertified = false // this step is about the certificate, too
			made, err := r.create(ctx, first, spec)
			keys = append(keys, made...)
			return spec.Kind(), err
		})
	}

	r.creates = len(keys) > 0
	keys = append(keys, r.copySteps(ctx, keys)...)
	r.backupSteps(ctx, keys)
	r.step(DomainStep, func() (string, error) { return "", r.domain(ctx) })
	if first.Profile().Family != "" { // no setting gives such a device a key domain
		r.excuse(1)
	}
}

// step runs f and records its result. f returns a note for the case that it succeeds.
func (r *rehearsal) step(what string, f func() (string, error)) (ok bool) {
	note := ""
	err := r.first.unfit
	if r.stopped() != nil {
		err = skip{why: "the test was interrupted"}
	}
	if err == nil {
		r.begins(what)
		note, err = f()
	}
	r.record(what, note, err)
	return err == nil
}

// test runs the self-test, from which a node chooses its schemes.
func (s *side) test(ctx context.Context) (err error) {
	if s.tested, err = s.SelfTest(ctx); err != nil {
		return err
	}
	s.mayUseWrappingKey = s.unfit == nil && s.Profile().Family != ""
	switch {
	case s.Profile().NoOwnKeys:
		s.unfit = skip{why: s.ability(hsm.HoldIdentity).Note}
	case slices.EqualFunc(s.tested, hsm.Untried(), func(a, b hsm.Ability) bool { return a.Name == b.Name }): // keys might stay there
		s.unfit = skip{why: s.tested[0].Note}
	}
	return nil
}

func (s *side) ability(name string) hsm.Ability {
	if i := slices.IndexFunc(s.tested, func(a hsm.Ability) bool { return a.Name == name }); i >= 0 {
		return s.tested[i]
	}
	return hsm.Ability{Note: "it was not tested"}
}

// prepare activates the token as a slot, unless that has worked before.
func (s *side) prepare(ctx context.Context) error {
	if s.active {
		return s.unfit
	}

	err := s.activate(ctx)
	s.active = err == nil
	return err
}

// activate creates the transport key that each slot gets when it is activated.
func (s *side) activate(ctx context.Context) error {
	if err := s.checkSeat(ctx); err != nil {
		return err
	}
	if s.unfit != nil || s.hasWrappingKey() { // a node needs none under a wrapping key
		return s.unfit
	}
	_, err := tokens.EnsureTransport(ctx, s.Token, nodeName)
	if s.NeedsWrappingKey(err) { // a node does without the transport key, too
		return nil
	}
	return s.failed(creating, err)
}

// schemes returns the schemes of one direction, or why there are none.
func (s *side) schemes(way string) ([]string, error) {
	if can := hsm.SchemesOf(s.tested, way); len(can) > 0 {
		return can, nil
	}
	return nil, s.failed(transfers[way], fmt.Errorf("no way of wrapping works. %s", hsm.Travels(s.tested, way)))
}
