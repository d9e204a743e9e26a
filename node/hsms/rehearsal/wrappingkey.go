package rehearsal

import (
	"cmp"
	"context"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/syncpkg"
)

// Where a device has no other way to send keys, a node copies and backs them up under a wrapping key of its owner. So does a rehearsal.

// copyUnderWrappingKey is the finding that a rehearsal adds for such a device.
const copyUnderWrappingKey = "Copy keys between devices with the same wrapping key"

const checkDevice = "Compare the device's setup with docs/guides/small-hsms.md"

var (
	sendingUnder   = activity{"wrapping keys under the wrapping key", checkDevice}
	receivingUnder = activity{"unwrapping keys under the wrapping key", checkDevice}

	errNoWrappingKey = skip{"the token shows no wrapping key", "Load one with the maker's tools, as in docs/guides/small-hsms.md"}
	errNoDKEK        = skip{"the card has no DKEK, or lacks some of its shares",
		`To give it one, which erases all its keys, run sc-hsm-tool with "--create-dkek-share FILE", "--initialize --dkek-shares 1" and ` +
			`"--import-dkek-share FILE". For several shares, see docs/guides/small-hsms.md`}
	errOtherKind = skip{"keys leave and enter this device only under its wrapping key, which other kinds of HSMs lack",
		"Name a second device with the same wrapping key with --with"}
)

// wrappingKeyStep finds a wrapping key under which a test key leaves the first token, comes back and signs. That proves what the
// self-test may have left open: that keys can be created and removed there.
func (r *rehearsal) wrappingKeyStep(ctx context.Context) {
	s := r.first
	// The step is only for devices that have wrapping keys and can send keys in no other way.
	if !s.mayUseWrappingKey || hsm.Travels(s.tested, hsm.OnlySend) == "" {
		return
	}
	untested := s.unfit != nil
	s.unfit = nil

	var err error
	works := r.step("Copy a key out and back under a wrapping key", func() (string, error) {
		s.under, err = r.findWrappingKey(ctx, s)
		return "", err
	})
	r.underStep = r.Steps[len(r.Steps)-1]

	switch {
	case works:
		s.unfit = s.inUse
	case untested && r.underStep.Answer == NotTried:
		s.unfit = err
	case untested:
		s.unfit = skip{why: "the token's wrapping key does not work"}
	}
}

func (r *rehearsal) findWrappingKey(ctx context.Context, s *side) (hsm.WrappingKey, error) {
	found, err := s.WrappingKeys(ctx)
	switch {
	case err != nil || len(found) > 0:
	case s.Profile().Family == hsm.FamilySmartCardHSM:
		return hsm.WrappingKey{}, errNoDKEK
	default:
		return hsm.WrappingKey{}, errNoWrappingKey
	}

	for _, one := range found {
		r.private = append(r.private, one.Name) // a check value identifies the owner
		var k hsm.WrappingKey
		k, err = s.TestWrappingKey(ctx, hsm.WrappingKey{Name: one.Name})
		if err == nil {
			return k, nil
		}
	}
	return hsm.WrappingKey{}, s.failed(sendingUnder, err)
}

// shareWrappingKey has a device of the same kind prove that it has the wrapping key of the first.
func (s *side) shareWrappingKey(ctx context.Context, first *side) error {
	if !s.mayUseWrappingKey || hsm.FamilyOf(first.under.Name) != s.Profile().Family {
		return nil
	}
	if _, err := s.TestWrappingKey(ctx, first.under); err != nil {
		return s.failed(receivingUnder, err)
	}
	s.under = first.under
	s.unfit = s.inUse
	return nil
}

func (s *side) hasWrappingKey() bool { return s.under.Name != "" }

// checkKinds returns an error if one of two tokens exchanges keys only under a wrapping key that the other lacks.
func checkKinds(a, b *side) error {
	if a.hasWrappingKey() != b.hasWrappingKey() && (a.Profile().KeysStay || b.Profile().KeysStay) {
		return errOtherKind
	}
	return nil
}

// copyUnder is copyKeys for tokens with the same wrapping key.
func copyUnder(ctx context.Context, from, to *side, keys []testKey) error {
	content, err := from.sendUnder(ctx, keys, false)
	if err == nil && from == to {
		err = from.destroy(ctx, keys)
	}
	if err == nil {
		err = to.receiveUnder(ctx, content, keys)
	}
	if err != nil {
		return err
	}
	return to.sign(ctx, keys)
}

// sendUnder returns the content of a package or backup. The keys of a backup are opened once as a test.
func (s *side) sendUnder(ctx context.Context, keys []testKey, backup bool) (syncpkg.Content, error) {
	exp, err := s.ExportUnder(ctx, s.under)
	if err != nil {
		return syncpkg.Content{}, s.failed(sendingUnder, err)
	}
	defer exp.Close()

	packaged, _, err := s.wrap(ctx, exp.Wrap, keys)
	if err == nil && backup {
		err = s.failed(receivingUnder, unwrap(ctx, exp.Try, nil, packaged))
	}
	return syncpkg.Content{Scheme: hsm.SchemeOwner, Keys: packaged}, err
}

// receiveUnder imports what sendUnder has returned, and checks that the keys are complete.
func (s *side) receiveUnder(ctx context.Context, c syncpkg.Content, keys []testKey) error {
	if !s.hasWrappingKey() {
		return skip{why: "the keys are under a wrapping key, which " + s.name + " lacks"}
	}
	imp, err := s.ImportUnder(ctx, s.under.Name)
	if err != nil {
		return s.failed(receivingUnder, err)
	}

	err = unwrap(ctx, imp.Unwrap, nil, c.Keys)
	if err := cmp.Or(err, imp.Finish(ctx)); err != nil {
		return s.failed(receivingUnder, err)
	}
	_, _, err = s.find(ctx, keys, everything)
	return err
}

// noteCopyUnder lets the last step overrule the test key if it has failed.
func (r *Report) noteCopyUnder() {
	if last := r.Steps[len(r.Steps)-1]; r.underStep.Answer == hsm.Works && last.Answer == hsm.Fails {
		r.underStep = last
	}
}

// addWrappingKeyFinding adds the finding after those on other copies, if the rehearsal has looked for a wrapping key.
func (r Report) addWrappingKeyFinding(p *hsm.Probe) {
	f := hsm.Finding{What: copyUnderWrappingKey, Answer: r.underStep.Answer, Why: r.underStep.Why}
	switch f.Answer {
	case "":
		return
	case NotTried:
		f.Answer = hsm.Unknown
	}
	at := slices.IndexFunc(p.Findings, func(f hsm.Finding) bool { return f.What == hsm.CopyToHere })
	p.Findings = slices.Insert(p.Findings, at+1, f)
}
