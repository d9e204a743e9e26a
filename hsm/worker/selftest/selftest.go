package selftest

import (
	"bytes"
	"cmp"
	"crypto/ecdh"
	"crypto/rand"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/keyferry/keyferry/hsm/worker/transfer"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// A selfTest exchanges keys between a token and a peer in software, by the functions that exchange real ones.
type selfTest struct {
	w                *tokens.Worker
	serial           string
	stops            uint64               // of the worker when the test began
	transportSession pkcs11.SessionHandle // has the transport keys
	transports       *transportKeys
	ahead            *passedSteps
	fatal            hsm.FatalSteps
	count            *tokens.StepCount
	advised          bool // a note has the profile's advice, which the others need not repeat

	leftoverErr error // why a test key has stayed. Each further test would fill the token
	aborted     error // says nothing about what the token can do
}

func Run(w *tokens.Worker, a hsm.TestArgs) (reply hsm.SelfTestReply, err error) {
	reply.Abilities = hsm.Untried()
	if w.Profile.NoOwnKeys { // also while another program has ended the login
		return reply, nil
	}

	t, end := beginTest(w, a)
	defer end()
	err = w.WithSession(a.Serial, func(token *tokens.OpenToken, s pkcs11.SessionHandle) error {
		t.transportSession = s
		t.leftoverErr = w.SweepTemporary(token, s)
		w.Lib.MarkTestSession(s)
		tested := append(t.all(), w.Lib.OmittedAttributes(s)...)
		t.discard(s)
		switch {
		case t.aborted != nil || p11.IsTransient(t.leftoverErr):
			return cmp.Or(t.aborted, t.leftoverErr)
		case t.leftoverErr == nil:
			reply.Abilities = tested
		default:
			for i := range reply.Abilities {
				reply.Abilities[i].Note = p11.LeftBehind(t.leftoverErr)
			}
		}
		return nil
	})
	return reply, p11.Failure("token "+a.Serial, err)
}

// discard destroys the keys of a session. It locks for each, because in a lane, one that waits for the lock holds up all others.
func (t *selfTest) discard(s pkcs11.SessionHandle) {
	for _, o := range t.w.Lib.TemporaryIn(s) {
		err := t.w.WithWriteLock(func() error { return t.w.Lib.RemoveAll(s, []p11.CreatedObject{o}) })
		t.leftoverErr = cmp.Or(t.leftoverErr, err)
	}
}

// removeLeftovers removes what failed calls may have left. Only then does it wait for a listing that is in progress.
func (t *selfTest) removeLeftovers(token *tokens.OpenToken, s pkcs11.SessionHandle) {
	if !t.w.Lib.Journal.HasAbandoned() {
		return
	}

	token.CacheLock.Lock()
	defer token.CacheLock.Unlock()
	t.leftoverErr = cmp.Or(t.leftoverErr, t.w.Exclusive().RemoveLeftovers(token, s, 0))
}

// step runs a test in a session of its own, and destroys its keys. A step that has ended an earlier worker fails at once.
func (t *selfTest) step(id stepID, test func(*transfer.Transfer) error) (err error) {
	if err := cmp.Or(t.checkStop(), t.aborted, t.leftoverErr); err != nil {
		return err
	}

	if call, found := t.fatalCall(id); found {
		t.countDone()
		return &hsm.Error{Code: hsm.Device, Detail: call.String()} // not Unsupported, which promises that a real attempt is refused
	}
	defer p11.BeginStep(t.nameOf(id, t.isLane()))()

	closed := t.w.WithSession(t.serial, func(token *tokens.OpenToken, s pkcs11.SessionHandle) error {
		t.w.Lib.MarkTestSession(s)
		err = p11.Failure("", test(&transfer.Transfer{Serial: t.serial, Token: token, Session: s}))
		t.discard(s)
		t.removeLeftovers(token, s)
		return nil
	})
	if closed != nil || p11.IsTransient(err) || hsm.CodeOf(err) == hsm.Internal {
		t.aborted = cmp.Or(t.aborted, closed, err)
	}

	t.countDone()
	t.w.ExtendDeadlines()
	return cmp.Or(closed, err)
}

// countDone counts a step that has ended. In a lane, only one that has passed is done.
func (t *selfTest) countDone() {
	if !t.isLane() {
		t.count.Done.Add(1)
	}
}

// nameOf names a step among those of all tokens, because their tests can run at the same time.
func (t *selfTest) nameOf(id stepID, inLane bool) string {
	name := fmt.Sprintf("%v on %.64s", id, t.serial)
	if inLane {
		return name + " in a lane"
	}
	return name
}

// fatalCall returns the call in which a step has ended an earlier worker. An end in a lane keeps the step only from lanes, because
// the module may crash only when calls overlap.
func (t *selfTest) fatalCall(id stepID) (call hsm.FatalCall, found bool) {
	call, found = t.fatal.Of(t.nameOf(id, false))
	if !found && t.isLane() {
		return t.fatal.Of(t.nameOf(id, true))
	}
	return call, found
}

func ability(name string, sent, received error) hsm.Ability {
	a := hsm.Ability{Name: name, OK: sent == nil && received == nil, Note: p11.NoteOf(cmp.Or(sent, received))}
	switch {
	case sent == nil && received != nil:
		a.Only = hsm.OnlySend
	case sent != nil && received == nil:
		a.Only = hsm.OnlyReceive
	case p11.NoteOf(received) != a.Note:
		a.ReceiveNote = p11.NoteOf(received)
	}
	return a
}

// The kinds of keys that are tested, with the usages that "keys create" can give them.
var (
	testEC    = hsm.KeySpec{Type: pubkey.EC, Curve: "P-256", Usage: hsm.UseSign}
	testRSA   = hsm.KeySpec{Type: pubkey.RSA, Bits: transfer.TestBits, Usage: hsm.UseSign | hsm.UseDecrypt | hsm.UseUnwrap}
	testAES   = hsm.KeySpec{Type: hsm.AES, Bits: 256, Usage: hsm.UseSign}
	testHMAC  = hsm.KeySpec{Type: hsm.Generic, Bits: 256, Usage: hsm.UseSign}
	testKinds = []hsm.KeySpec{testEC, {Type: pubkey.EC, Curve: "P-384", Usage: hsm.UseSign}, {Type: pubkey.EC, Curve: "P-521", Usage: hsm.UseSign},
		testRSA, {Type: pubkey.Ed25519, Usage: hsm.UseSign}, testAES}
)

var schemeTests = map[string]string{hsm.Scheme: hsm.AgreeInside, hsm.SchemeRSA: hsm.WrapForRSA, hsm.SchemeWhole: hsm.WrapWhole}

func (t *selfTest) all() (tested []hsm.Ability) {
	w := t.w
	schemes := schemesToTest(w, t.transportSession)
	kinds := kindsToTest(w, t.transportSession)
	t.count.Total.Store(int64(countSteps(schemes, kinds)))

	err := t.step(stepID{action: "wrap"}, func(tr *transfer.Transfer) error {
		return w.WithWriteLock(func() error { return w.TestKWP(tr.Session, w.KWP(tr.Session)) })
	})
	tested = append(tested, ability("wrap by RFC 5649", err, err))

	sent := testSchemes(schemes, t.testSendScheme)
	out := bestOf(schemes, sent)
	ranAhead := false
	received := testSchemes(schemes, func(scheme string, spec hsm.KeySpec) error {
		err := t.testReceiveScheme(scheme, spec)
		if err == nil && spec.Kind() == testEC.Kind() && !ranAhead { // the token has now stored a private key, and destroyed it
			ranAhead = true
			t.runAhead(chainsAhead(kinds, out, scheme, schemes[slices.Index(schemes, scheme)+1:]))
		}
		return err
	})
	in := bestOf(schemes, received)
	for i, scheme := range schemes {
		tested = append(tested, ability(schemeTests[scheme], sent[i], received[i]))
	}

	err = t.testIdentity()
	tested = append(tested, ability(hsm.HoldIdentity, err, err))

	var carrier hsm.KeySpec // the first kind of key pair that can come
	for _, spec := range kinds {
		a := t.testKind(spec, out, in)
		if carrier.Type == "" && !spec.Secret() && a.Works(hsm.OnlyReceive) {
			carrier = spec
		}
		tested = append(tested, a)
	}
	tested = append(tested, t.testCertificates(carrier, in)...)

	err = t.testDomain(hsm.SchemesOf(tested, hsm.OnlyReceive))
	return append(tested, ability(hsm.KeepDomain, err, err))
}

func schemesToTest(w *tokens.Worker, s pkcs11.SessionHandle) []string {
	return slices.DeleteFunc(hsm.Schemes(), func(scheme string) bool { return scheme == hsm.SchemeWhole && !w.HasRSAAESWrap(s) })
}

func kindsToTest(w *tokens.Worker, s pkcs11.SessionHandle) []hsm.KeySpec {
	kinds := slices.Clone(testKinds)
	if w.ListsMechanism(s, pkcs11.CKM_GENERIC_SECRET_KEY_GEN) && !w.Profile.Terse {
		kinds = append(kinds, testHMAC)
	}
	if w.ListsMechanism(s, p11.MechMLDSA) {
		for _, typ := range pubkey.MLDSATypes() {
			kinds = append(kinds, hsm.KeySpec{Type: typ, Usage: hsm.UseSign})
		}
	}
	return kinds
}

// countSteps returns the number of steps of a self-test in which all pass.
func countSteps(schemes []string, kinds []hsm.KeySpec) int {
	const others = 6 // RFC 5649, the identity, three for certificates, and key domains
	n := others + 2*len(schemes) + 3*len(kinds)
	for _, spec := range kinds {
		if pubkey.IsMLDSA(spec.Type) { // see receiveKind
			n--
		}
	}
	return n
}

// testSchemes returns the error of each scheme in one direction. Another kind of key is tried only if no scheme carries the one before,
// so that a scheme for secret keys alone gives way to one for all keys.
func testSchemes(schemes []string, test func(scheme string, spec hsm.KeySpec) error) (first []error) {
	for _, spec := range []hsm.KeySpec{testEC, testAES, testRSA} {
		var errs []error
		for _, scheme := range schemes {
			errs = append(errs, test(scheme, spec))
		}
		if slices.Contains(errs, nil) {
			return errs
		}
		if first == nil {
			first = errs
		}
	}
	return first
}

// A route is the scheme that a node would use in one direction, or why there is none.
type route struct {
	scheme string
	err    error
}

// bestOf returns the first scheme that works. Otherwise the last one that the token seems to have tells most about the cause.
func bestOf(schemes []string, errs []error) route {
	if i := slices.Index(errs, nil); i >= 0 {
		return route{scheme: schemes[i]}
	}
	for _, err := range slices.Backward(errs) {
		if !p11.Returned(err, pkcs11.CKR_MECHANISM_INVALID, pkcs11.CKR_MECHANISM_PARAM_INVALID, pkcs11.CKR_ARGUMENTS_BAD) {
			return route{err: err}
		}
	}
	return route{err: errs[0]}
}

// testIdentity tests whether the token could hold the identity of a node.
func (t *selfTest) testIdentity() error {
	return t.stepUnlessPassed(stepID{action: "identity"}, func(tr *transfer.Transfer) error { return useAsIdentity(t.w, tr.Session) })
}

// useAsIdentity signs, and gives a raw ECDH secret to the daemon, as the keys of a node do.
func useAsIdentity(w *tokens.Worker, s pkcs11.SessionHandle) error {
	return w.WithWriteLock(func() error {
		public, signer, err := w.GenerateIn(s, hsm.KeySpec{Type: "EC", Curve: "P-521", Usage: hsm.UseSign}, false)
		if err != nil {
			return err
		}
		o, err := w.ReadPublicKey(s, public)
		if err != nil {
			return err
		}
		if _, err := w.AlreadyLocked().Prove(s, signer, hsm.Key{Public: p11.PublicOf(o)}, p11.Challenge()); err != nil {
			return err
		}
		key, point, err := transfer.ECPair(w, s, "P-384", false)
		if err != nil {
			return err
		}
		other, err := ecdh.P384().GenerateKey(rand.Reader)
		if err != nil {
			return err
		}
		want, err := transfer.AgreeInSoftware(other, point)
		if err != nil {
			return err
		}
		got, err := w.AgreeIn(s, key, other.PublicKey().Bytes())
		if err == nil && !bytes.Equal(pubkey.Trim(got), pubkey.Trim(want)) {
			err = transfer.WrongAnswer("C_DeriveKey", "ECDH")
		}
		return err
	})
}
