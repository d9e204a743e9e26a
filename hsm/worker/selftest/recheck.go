// This file has the recheck, a short form of the self-test (selftest.go) that the daemon runs daily. It sends and receives one key
// by each scheme, and uses only session objects, because some HSMs keep token objects even after they were destroyed.

package worker

import (
	"cmp"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// recheck implements hsm.Token.Recheck.
func (w *worker) recheck(a hsm.TokenArgs) (reply hsm.SelfTestReply, err error) {
	if w.profile.NoOwnKeys || w.lib.storesSessionObjects() {
		return reply, nil
	}

	t, end := w.beginTest(a.Serial)
	defer end()
	var schemes []string
	err = w.withSession(a.Serial, func(_ *openToken, s pkcs11.SessionHandle) error {
		schemes = w.schemesToTest(s)
		return nil
	})
	if err != nil {
		return reply, failure("token "+a.Serial, err)
	}

	var chains []chain
	for _, scheme := range schemes {
		chains = append(chains, func(lane *selfTest) { lane.recheckSend(scheme) }, func(lane *selfTest) { lane.recheckReceive(scheme) })
	}
	t.count.total.Store(int64(len(chains)))
	t.runAhead(chains)

	for _, scheme := range schemes {
		sent := t.recheckSend(scheme)
		received := t.recheckReceive(scheme)
		if w.lib.storesSessionObjects() {
			return hsm.SelfTestReply{}, nil
		}
		reply.Abilities = append(reply.Abilities, ability(schemeTests[scheme], sent, received))
	}
	return reply, failure("token "+a.Serial, cmp.Or(t.aborted, t.leftoverErr))
}

func (t *selfTest) recheckSend(scheme string) error {
	return t.stepInSession(stepID{action: "send", scheme: scheme}, t.sendSessionKey)
}

func (t *selfTest) recheckReceive(scheme string) error {
	return t.stepInSession(stepID{action: "receive", scheme: scheme}, t.receiveSessionKey)
}

// stepInSession runs a test like step, but in a session that must create no token object.
func (t *selfTest) stepInSession(id stepID, test func(tr *transfer, scheme string) error) error {
	return t.stepUnlessPassed(id, func(tr *transfer) error {
		t.w.lib.sessionOnly.Store(tr.session, true)
		defer t.w.lib.sessionOnly.Delete(tr.session)
		return test(tr, id.scheme)
	})
}

// sendSessionKey generates a private key as a session object, and exports it to the software peer.
func (t *selfTest) sendSessionKey(tr *transfer, scheme string) error {
	spec := testEC
	spec.Extractable = true
	_, _, err := t.send(tr, scheme, func() (hsm.Key, error) { return t.createInSession(tr.session, spec) })
	return err
}

// receiveSessionKey wraps a private key in software, unwraps it as a session object, and verifies it.
func (t *selfTest) receiveSessionKey(tr *transfer, scheme string) error {
	byECDH := hsm.TransportScheme(scheme) == hsm.Scheme
	spec := hsm.KeySpec{Type: pubkey.RSA, Bits: testBits, Usage: hsm.UseUnwrap}
	if byECDH {
		spec = hsm.KeySpec{Type: pubkey.EC, Curve: "P-521", Usage: hsm.UseDerive}
	}
	transport, err := t.createInSession(tr.session, spec)
	if err != nil {
		return err
	}
	to := transport.Public
	if public, err := pubkey.Parse(to); err == nil && byECDH {
		to = public.Point()
	}

	plain, err := softwareKey(testEC)
	if err != nil {
		return err
	}
	carried, err := hsm.Carry(to, plain.value, nil)
	if err != nil {
		return err
	}

	tr.inOneStep = scheme == hsm.SchemeWhole
	envelope := hsm.ImportArgs{Scheme: scheme, Ephemeral: carried.Ephemeral, PackageKey: carried.PackageKey,
		Context: hsm.CarriedContext(to, carried.Ephemeral, nil)}
	err = t.w.withWriteLock(func() error { return t.w.openPackageKey(tr, pkcs11.ObjectHandle(transport.Ref.Handle), envelope) })
	if err != nil {
		return err
	}

	k := hsm.Incoming{Key: plain.Key, Head: carried.PackageKey, Blob: carried.Blob}
	k.Usage = hsm.UseSign
	if err := t.w.openOwnPackageKey(tr, k); err != nil {
		return err
	}
	_, _, err = t.w.unwrapAndProve(tr, k, challenge())
	return err
}

// createInSession creates a key pair of session objects, and returns its reference and public key.
func (t *selfTest) createInSession(s pkcs11.SessionHandle, spec hsm.KeySpec) (k hsm.Key, err error) {
	err = t.w.withCreateLock(func() error {
		public, private, err := t.w.generateIn(s, spec, false)
		if err != nil {
			return err
		}
		numbers, err := t.w.readPublicKey(s, public)
		k = hsm.Key{Ref: t.w.ref(private), Public: publicOf(numbers)}
		return err
	})
	return k, err
}

// checkMayStore refuses the creation of a token object in a session that is to store nothing.
func (l *library) checkMayStore(s pkcs11.SessionHandle, c creation) error {
	if _, only := l.sessionOnly.Load(s); only && c.kind().token {
		return &hsm.Error{Code: hsm.Unsupported, Detail: "it does this only with objects on the token"}
	}
	return nil
}

// storesSessionObjects reports whether the module is known to put objects on the token that were meant for a session.
func (l *library) storesSessionObjects() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for kind, b := range l.behaviors {
		if b.stores && !kind.token {
			return true
		}
	}
	return l.profile.Terse
}
