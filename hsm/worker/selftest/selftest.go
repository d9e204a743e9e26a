package worker

import (
	"bytes"
	"cmp"
	"crypto/ecdh"
	"crypto/rand"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// A selfTest exchanges keys between a token and a peer in software, by the functions that exchange real ones.
type selfTest struct {
	w                *worker
	exclusive        *worker // the same as w, except in a lane (selftest_parallel.go)
	serial           string
	stops            uint64               // of the worker when the test began
	transportSession pkcs11.SessionHandle // has the transport keys
	transports       *transportKeys
	ahead            *passedSteps
	count            *stepCount
	advised          bool // a note has the profile's advice, which the others need not repeat

	leftoverErr error // why a test key has stayed. Each further test would fill the token
	aborted     error // says nothing about what the token can do
}

func (w *worker) selfTest(a hsm.TokenArgs) (reply hsm.SelfTestReply, err error) {
	reply.Abilities = hsm.Untried()
	if w.profile.NoOwnKeys { // also while another program has ended the login
		return reply, nil
	}

	t, end := w.beginTest(a.Serial)
	defer end()
	err = w.withSession(a.Serial, func(token *openToken, s pkcs11.SessionHandle) error {
		t.transportSession = s
		t.leftoverErr = w.sweepTemporary(token, s)
		w.lib.markTestSession(s)
		tested := append(t.all(), w.lib.omittedAttributes(s)...)
		t.discard(s)
		switch {
		case t.aborted != nil || isTransient(t.leftoverErr):
			return cmp.Or(t.aborted, t.leftoverErr)
		case t.leftoverErr == nil:
			reply.Abilities = tested
		default:
			for i := range reply.Abilities {
				reply.Abilities[i].Note = leftBehind(t.leftoverErr)
			}
		}
		return nil
	})
	return reply, failure("token "+a.Serial, err)
}

func (t *selfTest) discard(s pkcs11.SessionHandle) {
	t.leftoverErr = cmp.Or(t.leftoverErr, t.w.withWriteLock(func() error { return t.w.lib.destroyTemporary(s) }))
}

// step runs a test in a session of its own, and destroys its keys.
func (t *selfTest) step(test func(*transfer) error) (err error) {
	if err := cmp.Or(t.checkStop(), t.aborted, t.leftoverErr); err != nil {
		return err
	}

	closed := t.w.withSession(t.serial, func(token *openToken, s pkcs11.SessionHandle) error {
		t.w.lib.markTestSession(s)
		err = failure("", test(&transfer{serial: t.serial, token: token, session: s}))
		t.discard(s)
		token.cacheLock.Lock()
		defer token.cacheLock.Unlock()
		t.leftoverErr = cmp.Or(t.leftoverErr, t.exclusive.removeLeftovers(token, s, 0))
		return nil
	})
	if closed != nil || isTransient(err) || hsm.CodeOf(err) == hsm.Internal {
		t.aborted = cmp.Or(t.aborted, closed, err)
	}

	if !t.isLane() { // there, only a step that has passed is done
		t.count.done.Add(1)
	}
	t.w.extendDeadlines()
	return cmp.Or(closed, err)
}

func ability(name string, sent, received error) hsm.Ability {
	a := hsm.Ability{Name: name, OK: sent == nil && received == nil, Note: noteOf(cmp.Or(sent, received))}
	switch {
	case sent == nil && received != nil:
		a.Only = hsm.OnlySend
	case sent != nil && received == nil:
		a.Only = hsm.OnlyReceive
	case noteOf(received) != a.Note:
		a.ReceiveNote = noteOf(received)
	}
	return a
}

// The kinds of keys that are tested, with the usages that "keys create" can give them.
var (
	testEC    = hsm.KeySpec{Type: pubkey.EC, Curve: "P-256", Usage: hsm.UseSign}
	testRSA   = hsm.KeySpec{Type: pubkey.RSA, Bits: testBits, Usage: hsm.UseSign | hsm.UseDecrypt | hsm.UseUnwrap}
	testAES   = hsm.KeySpec{Type: hsm.AES, Bits: 256, Usage: hsm.UseSign}
	testHMAC  = hsm.KeySpec{Type: hsm.Generic, Bits: 256, Usage: hsm.UseSign}
	testKinds = []hsm.KeySpec{testEC, {Type: pubkey.EC, Curve: "P-384", Usage: hsm.UseSign}, {Type: pubkey.EC, Curve: "P-521", Usage: hsm.UseSign},
		testRSA, {Type: pubkey.Ed25519, Usage: hsm.UseSign}, testAES}
)

var schemeTests = map[string]string{hsm.Scheme: hsm.AgreeInside, hsm.SchemeRSA: hsm.WrapForRSA, hsm.SchemeWhole: hsm.WrapWhole}

func (t *selfTest) all() (tested []hsm.Ability) {
	w := t.w
	schemes := w.schemesToTest(t.transportSession)
	kinds := w.kindsToTest(t.transportSession)
	t.count.total.Store(int64(countSteps(schemes, kinds)))

	err := t.step(func(tr *transfer) error {
		return w.withWriteLock(func() error { return w.testKWP(tr.session, w.kwp(tr.session)) })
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

func (w *worker) schemesToTest(s pkcs11.SessionHandle) []string {
	return slices.DeleteFunc(hsm.Schemes(), func(scheme string) bool { return scheme == hsm.SchemeWhole && !w.hasRSAAESWrap(s) })
}

func (w *worker) kindsToTest(s pkcs11.SessionHandle) []hsm.KeySpec {
	kinds := slices.Clone(testKinds)
	if w.listsMechanism(s, pkcs11.CKM_GENERIC_SECRET_KEY_GEN) && !w.profile.Terse {
		kinds = append(kinds, testHMAC)
	}
	if w.listsMechanism(s, mechMLDSA) {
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

// testDomain tests whether the token could be in a key domain. opens has the schemes by which it receives keys.
func (t *selfTest) testDomain(opens []string) error {
	return t.step(func(tr *transfer) error {
		if err := t.w.lib.checkConfinement(tr.session); err != nil {
			return err
		}
		err := t.w.testDomain(tr.session, t.checkStop)
		if err == nil && !slices.Contains(opens, hsm.Scheme) {
			err = &hsm.Error{Code: hsm.Unsupported, Detail: "it keeps keys in, but cannot get a domain key, which is wrapped by ECDH"}
		}
		return err
	})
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
		if !returned(err, pkcs11.CKR_MECHANISM_INVALID, pkcs11.CKR_MECHANISM_PARAM_INVALID, pkcs11.CKR_ARGUMENTS_BAD) {
			return route{err: err}
		}
	}
	return route{err: errs[0]}
}

// noteOf says why a test has failed, in the module's words if it has any: no key was on its way here.
func noteOf(err error) string {
	if err == nil {
		return ""
	}

	e := failure("", err).(*hsm.Error)
	var note string
	switch {
	case e.RV == 0:
		note = cmp.Or(e.Detail, err.Error())
	case e.Call == "":
		note = nameOf(pkcs11.Error(e.RV))
	default:
		note = callError{e.Call, pkcs11.Error(e.RV)}.Error()
	}

	if e.Attribute != "" {
		note += ". " + e.Attribute
	}
	if e.Code == hsm.Unprotected && e.Advice != "" { // the setting that allows a key domain
		note += ". " + e.Advice
	}
	return note
}

// testIdentity tests whether the token could hold the identity of a node.
func (t *selfTest) testIdentity() error {
	return t.stepUnlessPassed(stepID{action: "identity"}, func(tr *transfer) error { return t.w.useAsIdentity(tr.session) })
}

// useAsIdentity signs, and gives a raw ECDH secret to the daemon, as the keys of a node do.
func (w *worker) useAsIdentity(s pkcs11.SessionHandle) error {
	return w.withWriteLock(func() error {
		public, signer, err := w.generateIn(s, hsm.KeySpec{Type: "EC", Curve: "P-521", Usage: hsm.UseSign}, false)
		if err != nil {
			return err
		}
		o, err := w.readPublicKey(s, public)
		if err != nil {
			return err
		}
		if _, err := w.alreadyLocked().prove(s, signer, hsm.Key{Public: publicOf(o)}, challenge()); err != nil {
			return err
		}
		key, point, err := w.ecPair(s, "P-384", false)
		if err != nil {
			return err
		}
		other, err := ecdh.P384().GenerateKey(rand.Reader)
		if err != nil {
			return err
		}
		want, err := agreeInSoftware(other, point)
		if err != nil {
			return err
		}
		got, err := w.agreeIn(s, key, other.PublicKey().Bytes())
		if err == nil && !bytes.Equal(pubkey.Trim(got), pubkey.Trim(want)) {
			err = wrongAnswer("C_DeriveKey", "ECDH")
		}
		return err
	})
}
