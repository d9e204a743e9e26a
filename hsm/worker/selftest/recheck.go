// This file has the recheck, a short form of the self-test (selftest.go) that the daemon runs daily. It sends and receives one key
// by each scheme, and uses only session objects, because some HSMs keep token objects even after they were destroyed.

package selftest

import (
	"cmp"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/keyferry/keyferry/hsm/worker/transfer"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// Recheck implements hsm.Token.Recheck.
func Recheck(w *tokens.Worker, a hsm.TestArgs) (reply hsm.SelfTestReply, err error) {
	if w.Profile.NoOwnKeys || w.Lib.StoresSessionObjects() || len(a.Fatal) > 0 {
		return reply, nil
	}

	t, end := beginTest(w, a)
	defer end()
	var schemes []string
	err = w.WithSession(a.Serial, func(_ *tokens.OpenToken, s pkcs11.SessionHandle) error {
		schemes = schemesToTest(w, s)
		return nil
	})
	if err != nil {
		return reply, p11.Failure("token "+a.Serial, err)
	}

	var chains []chain
	for _, scheme := range schemes {
		chains = append(chains, func(lane *selfTest) { lane.recheckSend(scheme) }, func(lane *selfTest) { lane.recheckReceive(scheme) })
	}
	t.count.Total.Store(int64(len(chains)))
	t.runAhead(chains)

	for _, scheme := range schemes {
		sent := t.recheckSend(scheme)
		received := t.recheckReceive(scheme)
		if w.Lib.StoresSessionObjects() {
			return hsm.SelfTestReply{}, nil
		}
		reply.Abilities = append(reply.Abilities, ability(schemeTests[scheme], sent, received))
	}
	return reply, p11.Failure("token "+a.Serial, cmp.Or(t.aborted, t.leftoverErr))
}

func (t *selfTest) recheckSend(scheme string) error {
	return t.stepInSession(stepID{action: "send", scheme: scheme}, t.sendSessionKey)
}

func (t *selfTest) recheckReceive(scheme string) error {
	return t.stepInSession(stepID{action: "receive", scheme: scheme}, t.receiveSessionKey)
}

// stepInSession runs a test like step, but in a session that must create no token object.
func (t *selfTest) stepInSession(id stepID, test func(tr *transfer.Transfer, scheme string) error) error {
	return t.stepUnlessPassed(id, func(tr *transfer.Transfer) error {
		t.w.Lib.SessionOnly.Store(tr.Session, true)
		defer t.w.Lib.SessionOnly.Delete(tr.Session)
		return test(tr, id.scheme)
	})
}

// sendSessionKey generates a private key as a session object, and exports it to the software peer.
func (t *selfTest) sendSessionKey(tr *transfer.Transfer, scheme string) error {
	spec := testEC
	spec.Extractable = true
	_, _, err := t.send(tr, scheme, func() (hsm.Key, error) { return t.createInSession(tr.Session, spec) })
	return err
}

// receiveSessionKey wraps a private key in software, unwraps it as a session object, and verifies it.
func (t *selfTest) receiveSessionKey(tr *transfer.Transfer, scheme string) error {
	byECDH := hsm.TransportScheme(scheme) == hsm.Scheme
	spec := hsm.KeySpec{Type: pubkey.RSA, Bits: transfer.TestBits, Usage: hsm.UseUnwrap}
	if byECDH {
		spec = hsm.KeySpec{Type: pubkey.EC, Curve: "P-521", Usage: hsm.UseDerive}
	}
	transport, err := t.createInSession(tr.Session, spec)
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

	tr.InOneStep = scheme == hsm.SchemeWhole
	envelope := hsm.ImportArgs{Scheme: scheme, Ephemeral: carried.Ephemeral, PackageKey: carried.PackageKey,
		Context: hsm.CarriedContext(to, carried.Ephemeral, nil)}
	err = t.w.WithWriteLock(func() error {
		return transfer.OpenPackageKey(t.w, tr, pkcs11.ObjectHandle(transport.Ref.Handle), envelope)
	})
	if err != nil {
		return err
	}

	k := hsm.Incoming{Key: plain.Key, Head: carried.PackageKey, Blob: carried.Blob}
	k.Usage = hsm.UseSign
	if err := transfer.OpenOwnPackageKey(t.w, tr, k); err != nil {
		return err
	}
	_, _, err = transfer.UnwrapAndProve(t.w, tr, k, p11.Challenge())
	return err
}

// createInSession creates a key pair of session objects, and returns its reference and public key.
func (t *selfTest) createInSession(s pkcs11.SessionHandle, spec hsm.KeySpec) (k hsm.Key, err error) {
	err = t.w.WithCreateLock(func() error {
		public, private, err := t.w.GenerateIn(s, spec, false)
		if err != nil {
			return err
		}
		numbers, err := t.w.ReadPublicKey(s, public)
		k = hsm.Key{Ref: t.w.Ref(private), Public: p11.PublicOf(numbers)}
		return err
	})
	return k, err
}
