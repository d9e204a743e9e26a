// This file has the steps of the self-test (selftest.go) that copy keys. The token exchanges test keys with a peer in software
// (selftest_peer.go), through the functions of real exports and imports. "Send" is the direction from the token to the peer, and
// "receive" the other. doc.go explains schemes, package keys and transport keys.

package worker

import (
	"bytes"
	"cmp"
	"crypto/aes"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pubkey"
	"github.com/miekg/pkcs11"
)

// testKind tests one kind of key, such as EC P-256, by the schemes out and in. It creates a key on the token and sends it to the
// peer. Then it receives a key of the peer, and the token's own key as if from a backup. No certificate is involved, so the result
// depends on the kind alone.
func (t *selfTest) testKind(spec hsm.KeySpec, out, in route) hsm.Ability {
	var own plainKey
	var backupErr error
	sendErr, receiveErr := out.err, in.err
	if sendErr == nil {
		own, sendErr, backupErr = t.sendOwn(out.scheme, spec)
	}
	if receiveErr == nil && (sendErr != nil || !pubkey.IsMLDSA(spec.Type)) {
		receiveErr = t.receiveNew(in.scheme, spec, withPublicKey)
	}
	if receiveErr == nil && sendErr == nil {
		receiveErr = t.receive(in.scheme, own, spec.Usage, withPublicKey)
	}
	if receiveErr == nil {
		sendErr = cmp.Or(sendErr, backupErr)
	}

	a := ability("export and import "+spec.Kind(), sendErr, receiveErr)
	a.BackupNote = noteOf(backupErr)
	if e, failed := failure("", cmp.Or(sendErr, receiveErr)).(*hsm.Error); failed && !t.advised && t.w.profile.Advice(e.RV) != "" {
		a.Note += ". " + t.w.profile.Advice(e.RV)
		t.advised = true
	}
	return a
}

// sendOwn creates a key on the token and sends it to the peer, which returns it in plaintext. backupErr is why a backup would lack
// such a key. That can differ from sendErr in both ways: a module may unwrap its own encoding, which no other understands, and a
// kind that it cannot create may still be imported and then be backed up.
func (t *selfTest) sendOwn(scheme string, spec hsm.KeySpec) (own plainKey, sendErr, backupErr error) {
	sendErr = t.step(func(tr *transfer) (err error) {
		var k hsm.Incoming
		var exists bool
		own, k, err = t.send(tr, scheme, func() (hsm.Key, error) {
			key, err := t.create(tr.session, spec, true)
			exists = err == nil
			return key, err
		})

		switch {
		case exists && k.Blob == nil:
			backupErr = err
		case exists && k.Head == nil:
			backupErr = t.w.checkForBackup(tr, k)
		}
		if isTransient(backupErr) {
			return backupErr
		}
		return err
	})
	return own, sendErr, backupErr
}

// testCertificates stores a certificate alone, and then with an imported key of the kind carrier, unless that is zero. If both
// work, it moves to the token the certificates that the worker has kept in files for it. It returns one result, or none for a full
// token that stores no test keys: the results for its keys are valid all the same.
func (t *selfTest) testCertificates(carrier hsm.KeySpec, in route) []hsm.Ability {
	onToken := func(f func(pkcs11.SessionHandle) error) error {
		return t.step(func(tr *transfer) error {
			return t.w.withWriteLock(func() error { return f(tr.session) })
		})
	}

	var full bool
	err := onToken(func(s pkcs11.SessionHandle) error {
		err := t.w.lib.tryCertificate(s)
		full = carrier.Type == "" && returned(err, pkcs11.CKR_DEVICE_MEMORY)
		if full {
			return nil
		}
		return err
	})
	if full {
		return nil
	}

	if refusesPermanently(err) && t.w.lib.mayUseCertificateFiles() {
		return []hsm.Ability{{Name: hsm.HoldCertificates, Note: noteOf(err) + ". Keyferry keeps them instead, so applications of the HSM do not find them"}}
	}
	if err == nil && carrier.Type != "" {
		err = t.receiveNew(in.scheme, carrier, withCertificate)
	}
	if err == nil {
		err = onToken(t.w.lib.moveCertificates)
	}
	return []hsm.Ability{ability(hsm.HoldCertificates, err, err)}
}

// checkForBackup unwraps and verifies a key that an export has just wrapped, as each backup does.
func (w *worker) checkForBackup(tr *transfer, k hsm.Incoming) error {
	tried, err := w.tryKeys(tr, hsm.UnwrapArgs{Challenge: challenge(), Keys: []hsm.Incoming{k}})
	if err == nil && tried.Keys[0].Err != nil {
		return tried.Keys[0].Err
	}
	return err
}

// create creates a token key as the command "keys create" does, and returns it as it is listed. The key has a temporary ID and
// label, and is destroyed with the session.
func (t *selfTest) create(s pkcs11.SessionHandle, spec hsm.KeySpec, extractable bool) (k hsm.Key, err error) {
	spec.ID, spec.Label, spec.Extractable = t.w.lib.rehearsalID(s), hsm.Temporary, extractable
	if _, err := t.w.generateOnToken(s, spec, ""); err != nil {
		return k, err
	}
	err = t.w.lib.retryPartialRead(func() error {
		found, err := t.w.findByName(t.serial, spec.ID)
		if err != nil {
			return err
		}
		if k = found.Keys[0]; len(k.Public)+len(k.Check) == 0 || extractable && k.Doubt.Code != 0 {
			return &hsm.Error{Code: hsm.Unsupported, Detail: "the new key cannot prove which one it is, by a signature or a MAC"}
		}
		if extractable && (k.Templates || k.AlwaysAuth) {
			return &hsm.Error{Code: hsm.Unsupported, Detail: "it gives a new key a template or CKA_ALWAYS_AUTHENTICATE, and such keys are not copied"}
		}
		return compareListed(found, hsm.Incoming{Key: hsm.Key{Label: spec.Label, Usage: spec.Usage, Extractable: extractable}})
	})
	return k, err
}

// testSendScheme tests whether the token can send by a scheme. A login that may store no keys can still send those that exist, so
// a session key is enough.
func (t *selfTest) testSendScheme(scheme string, spec hsm.KeySpec) error {
	spec.Label, spec.Extractable = hsm.Temporary, true
	return t.step(func(tr *transfer) error {
		_, _, err := t.send(tr, scheme, func() (k hsm.Key, err error) {
			err = t.w.withCreateLock(func() error {
				return createTemporary(func(token bool) error {
					_, h, err := t.w.generateIn(tr.session, spec, token)
					k.Ref = t.w.ref(h)
					return err
				})
			})
			return k, err
		})
		return err
	})
}

// send exports the key that create returns. The peer unwraps it, and compares it with the public key or check value that the token
// has shown. It returns the key in plaintext and wrapped. create is called last, because it can be slow.
func (t *selfTest) send(tr *transfer, scheme string, create func() (hsm.Key, error)) (opened plainKey, k hsm.Incoming, err error) {
	to, packageKey, err := t.w.exportToPeer(tr, scheme)
	if err == nil {
		k.Key, err = create()
	}
	if err != nil {
		return opened, k, err
	}
	wrapped := t.w.wrapKeys(tr, []hsm.Ref{k.Ref})[0]
	if wrapped.Err != nil {
		return opened, k, wrapped.Err
	}
	if k.Head, k.Blob = wrapped.Head, wrapped.Blob; scheme == hsm.SchemeWhole {
		if packageKey, err = to.unwrapPackageKey(nil, k.Head); err != nil {
			return opened, k, err
		}
	}
	switch opened = (plainKey{k.Key, hsm.UnwrapKWP(packageKey, k.Blob)}); {
	case opened.value == nil:
		err = wrongAnswer("C_WrapKey", "wrapping by RFC 5649")
	case k.Class == "" || pubkey.IsMLDSA(k.Type): // nothing is compared here: the import of the key verifies it
	case k.Type == hsm.AES && len(k.Check) != aes.BlockSize:
		err = errNoCMAC()
	case opened.identify() != nil || !bytes.Equal(opened.Public, k.Public) || !bytes.Equal(opened.Check, k.Check):
		err = wrongAnswer("C_WrapKey", "encoding the key")
	}
	return opened, k, err
}

// exportToPeer begins an export to a new peer, and returns the value of the package key as the peer has unwrapped it. That is nil
// with hsm.SchemeWhole, where each key has its own.
func (w *worker) exportToPeer(tr *transfer, scheme string) (to peer, packageKey []byte, err error) {
	if to, err = newPeer(scheme); err != nil {
		return to, nil, err
	}
	var ephemeral, wrapped []byte
	err = w.withWriteLock(func() (err error) {
		if ephemeral, err = w.createPackageKey(tr, scheme); err == nil {
			wrapped, err = w.wrapPackageKey(tr, to.Receiver)
		}
		return err
	})
	if err == nil && scheme != hsm.SchemeWhole {
		packageKey, err = to.unwrapPackageKey(ephemeral, wrapped)
	}
	return to, packageKey, err
}

// A transportKey is a key pair on the token for which the peer wraps package keys, or the error of its creation.
type transportKey struct {
	handle pkcs11.ObjectHandle
	public []byte
	err    error
}

// transport returns the transport key for a scheme, which it creates once.
func (t *selfTest) transport(scheme string) transportKey {
	scheme = hsm.TransportScheme(scheme)
	if known, tried := t.transports[scheme]; tried {
		return known
	}
	spec := hsm.KeySpec{Type: pubkey.RSA, Bits: testBits, Usage: hsm.UseUnwrap}
	if scheme == hsm.Scheme {
		spec = hsm.KeySpec{Type: pubkey.EC, Curve: "P-521", Usage: hsm.UseDerive}
	}
	k, err := t.create(t.transportSession, spec, false)
	if public, parseErr := pubkey.Parse(k.Public); parseErr == nil && scheme == hsm.Scheme {
		k.Public = public.Point()
	}
	t.transports[scheme] = transportKey{pkcs11.ObjectHandle(k.Ref.Handle), k.Public, err}
	return t.transports[scheme]
}

// companionKinds says which objects come with a private key that the token receives.
type companionKinds int

const (
	bareKey companionKinds = iota
	withPublicKey
	withCertificate // and the public key
)

// testReceiveScheme tests whether the token can receive by a scheme, with a key that has neither a public key object nor a certificate.
func (t *selfTest) testReceiveScheme(scheme string, spec hsm.KeySpec) error {
	return t.receiveNew(scheme, spec, bareKey)
}

// receiveNew generates a key in software, and lets the token receive it.
func (t *selfTest) receiveNew(scheme string, spec hsm.KeySpec, companions companionKinds) error {
	k, err := softwareKey(spec)
	if err != nil {
		return err
	}
	return t.receive(scheme, k, spec.Usage, companions)
}

// receive wraps a key in software, and rehearses its import with the usages u (import_rehearsal.go).
func (t *selfTest) receive(scheme string, plain plainKey, u hsm.Usage, companions companionKinds) error {
	return t.step(func(tr *transfer) error {
		to := t.transport(scheme)
		if to.err != nil {
			return to.err
		}
		carried, err := hsm.Carry(to.public, plain.value, nil)
		if err != nil {
			return err
		}
		k := hsm.Incoming{Key: plain.Key, Head: carried.PackageKey, Blob: carried.Blob}
		k.Usage = u
		k.Extractable = true
		if companions != bareKey && k.Class == hsm.PrivateKey {
			k.PublicObject = true
			k.PublicUsage = publicUsageFor(u)
		}
		if companions == withCertificate {
			k.Certificates = make([]hsm.Certificate, 1) // a placeholder, which the rehearsal replaces by a test certificate
		}
		tr.inOneStep, tr.inTwoSteps = scheme == hsm.SchemeWhole, scheme == hsm.SchemeRSA && companions == bareKey
		envelope := hsm.ImportArgs{Scheme: scheme, Ephemeral: carried.Ephemeral, PackageKey: carried.PackageKey,
			Context: hsm.CarriedContext(to.public, carried.Ephemeral, nil)}
		if err := t.w.withWriteLock(func() error { return t.w.openPackageKey(tr, to.handle, envelope) }); err != nil {
			return err
		}
		if err := t.w.openOwnPackageKey(tr, k); err != nil {
			return err
		}
		return t.w.rehearse(tr, k, challenge())
	})
}
