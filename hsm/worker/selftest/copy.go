// This file has the steps of the self-test (selftest.go) that copy keys. The token exchanges test keys with a peer in software
// (transfer/peer.go), through the functions of real exports and imports. "Send" is the direction from the token to the peer, and
// "receive" the other. ../doc.go explains schemes, package keys and transport keys.

package selftest

import (
	"bytes"
	"cmp"
	"crypto/aes"
	"sync"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/keymgmt"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/keyferry/keyferry/hsm/worker/transfer"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// testKind tests one kind of key, such as EC P-256, by the schemes out and in. It creates a key on the token and sends it to the
// peer. Then it receives a key of the peer, and the token's own key as if from a backup. No certificate is involved, so the result
// depends on the kind alone.
func (t *selfTest) testKind(spec hsm.KeySpec, out, in route) hsm.Ability {
	var own plainKey
	var backupErr error
	sendErr := out.err
	if sendErr == nil {
		own, sendErr, backupErr = t.sendOwn(out.scheme, spec)
	}

	receiveErr := in.err
	if receiveErr == nil {
		receiveErr = t.receiveKind(in.scheme, spec, own, sendErr == nil)
	}

	result := ability("export and import "+spec.Kind(), sendErr, receiveErr)
	result.BackupNote = p11.NoteOf(backupErr)
	if result.OK && backupErr != nil {
		result.Note = "keys can be copied, but not backed up: " + result.BackupNote
	}
	if advice := t.adviceOnce(cmp.Or(sendErr, receiveErr, backupErr)); advice != "" {
		result.Note += ". " + advice
	}
	return result
}

// receiveKind lets the token receive a new key of the peer. If the token has sent its own key, it then receives that back.
func (t *selfTest) receiveKind(scheme string, spec hsm.KeySpec, own plainKey, ownWasSent bool) error {
	if !ownWasSent {
		return t.receiveNew(scheme, spec, withPublicKey)
	}

	// ML-DSA keys have several encodings, so the token's own is enough.
	if !pubkey.IsMLDSA(spec.Type) {
		if err := t.receiveNew(scheme, spec, withPublicKey); err != nil {
			return err
		}
	}
	return t.receiveOwn(scheme, spec, own)
}

// receiveOwn lets the token receive a key that it has sent.
func (t *selfTest) receiveOwn(scheme string, spec hsm.KeySpec, own plainKey) error {
	return t.receive(stepID{"receive own", scheme, spec.Kind(), withPublicKey}, own, spec.Usage)
}

// adviceOnce returns the profile's advice for an error, or "". Only the first result of a self-test that has any advice gets it.
func (t *selfTest) adviceOnce(err error) string {
	e, failed := p11.Failure("", err).(*hsm.Error)
	if !failed || t.advised {
		return ""
	}
	advice := t.w.Profile.Advice(e.RV)
	t.advised = advice != ""
	return advice
}

// sendOwn creates a key on the token and sends it to the peer, which returns it in plaintext. backupErr is why a backup would lack
// such a key. That can differ from sendErr in both ways: a module may unwrap its own encoding, which no other understands, and a
// kind that it cannot create may still be imported and then be backed up.
func (t *selfTest) sendOwn(scheme string, spec hsm.KeySpec) (own plainKey, sendErr, backupErr error) {
	id := stepID{action: "send own", scheme: scheme, kind: spec.Kind()}
	if own, passed := t.passedAhead(id); passed {
		return own, nil, nil
	}

	sendErr = t.step(id, func(tr *transfer.Transfer) (err error) {
		created := false
		create := func() (hsm.Key, error) {
			key, err := t.create(tr.Session, spec, true)
			created = err == nil
			return key, err
		}

		var wrapped hsm.Incoming
		own, wrapped, err = t.send(tr, scheme, create)
		if !created {
			return err
		}

		switch {
		case wrapped.Blob == nil: // the token cannot wrap the key
			backupErr = err
		case wrapped.Head == nil: // it is under the export's package key, unlike with hsm.SchemeWhole
			backupErr = checkForBackup(t.w, tr, wrapped)
		}
		if p11.IsTransient(backupErr) {
			return backupErr
		}
		return err
	})

	if _, fatal := t.fatalCall(id); fatal { // a backup makes the same calls
		backupErr = sendErr
	}
	if sendErr == nil && backupErr == nil {
		t.notePassed(id, own)
	}
	return own, sendErr, backupErr
}

// testCertificates stores a certificate alone, and then with an imported key of the kind carrier, unless that is zero. If both
// work, it moves to the token the certificates that the worker has kept in files for it. It returns one result, or none for a full
// token that stores no test keys: the results for its keys are valid all the same.
func (t *selfTest) testCertificates(carrier hsm.KeySpec, in route) []hsm.Ability {
	full, err := t.storeCertificate(carrier)
	if full {
		return nil
	}

	if p11.RefusesPermanently(err) && t.w.Lib.MayUseCertificateFiles() {
		return []hsm.Ability{{Name: hsm.HoldCertificates, Note: p11.NoteOf(err) + ". Keyferry keeps them instead, so applications of the HSM do not find them"}}
	}
	if err == nil && carrier.Type != "" {
		err = t.receiveNew(in.scheme, carrier, withCertificate)
	}
	if err == nil {
		err = t.step(stepID{action: "move certificates"}, func(tr *transfer.Transfer) error {
			return t.w.WithWriteLock(func() error { return t.w.Lib.MoveCertificates(tr.Session) })
		})
	}
	return []hsm.Ability{ability(hsm.HoldCertificates, err, err)}
}

// storeCertificate stores a certificate alone. full reports that a token which receives no key pairs has no room for it either.
func (t *selfTest) storeCertificate(carrier hsm.KeySpec) (full bool, err error) {
	err = t.stepUnlessPassed(stepID{action: "store certificate"}, func(tr *transfer.Transfer) error {
		writer := t.w.WriterOf("C_CreateObject", pkcs11.CKO_CERTIFICATE)
		err := writer.WithWriteLock(func() error { return t.w.Lib.TryCertificate(tr.Session) })
		full = carrier.Type == "" && p11.Returned(err, pkcs11.CKR_DEVICE_MEMORY)
		if full {
			return nil
		}
		return err
	})
	return full, err
}

// checkForBackup unwraps and verifies a key that an export has just wrapped, as each backup does.
func checkForBackup(w *tokens.Worker, tr *transfer.Transfer, k hsm.Incoming) error {
	tried, err := transfer.TryKeys(w, tr, hsm.UnwrapArgs{Challenge: p11.Challenge(), Keys: []hsm.Incoming{k}})
	if err == nil && tried.Keys[0].Err != nil {
		return tried.Keys[0].Err
	}
	return err
}

// create creates a token key as the command "keys create" does, and returns it as it is listed. The key has a temporary ID and
// label, and is destroyed with the session.
func (t *selfTest) create(s pkcs11.SessionHandle, spec hsm.KeySpec, extractable bool) (k hsm.Key, err error) {
	spec.ID = t.w.Lib.RehearsalID(s)
	spec.Label = hsm.Temporary
	spec.Extractable = extractable
	writer := t.w.WriterOf(p11.CallGeneratePair, pkcs11.CKO_PRIVATE_KEY)
	if spec.Secret() {
		writer = t.w.WriterOf("C_GenerateKey", pkcs11.CKO_SECRET_KEY)
	}
	if _, err := keymgmt.GenerateOnToken(writer, s, spec, ""); err != nil {
		return k, err
	}

	err = t.w.Lib.RetryPartialRead(func() error {
		found, err := transfer.FindByName(t.w, t.serial, spec.ID)
		if err != nil {
			return err
		}

		k = found.Keys[0]
		identified := len(k.Public) > 0 || len(k.Check) > 0
		inDoubt := k.Unverified.Code != 0
		if !identified || (extractable && inDoubt) {
			return &hsm.Error{Code: hsm.Unsupported, Detail: "the new key cannot prove which one it is, by a signature or a MAC"}
		}
		if extractable && (k.Templates || k.AlwaysAuth) {
			return &hsm.Error{Code: hsm.Unsupported, Detail: "it gives a new key a template or CKA_ALWAYS_AUTHENTICATE, and such keys are not copied"}
		}
		return transfer.CompareListed(found, hsm.Incoming{Key: hsm.Key{Label: spec.Label, Usage: spec.Usage, Extractable: extractable}})
	})

	return k, err
}

// testSendScheme tests whether the token can send by a scheme. A login that may store no keys can still send those that exist, so
// a session key is enough.
func (t *selfTest) testSendScheme(scheme string, spec hsm.KeySpec) error {
	spec.Label = hsm.Temporary
	spec.Extractable = true
	return t.step(stepID{action: "send", scheme: scheme, kind: spec.Kind()}, func(tr *transfer.Transfer) error {
		create := func() (hsm.Key, error) { return t.generateTemporary(tr.Session, spec) }
		_, _, err := t.send(tr, scheme, create)
		return err
	})
}

// generateTemporary generates a key, in the session if the token can do that. The result has only its Ref.
func (t *selfTest) generateTemporary(s pkcs11.SessionHandle, spec hsm.KeySpec) (k hsm.Key, err error) {
	generate := func(token bool) error {
		_, h, err := t.w.GenerateIn(s, spec, token)
		k.Ref = t.w.Ref(h)
		return err
	}
	err = t.w.WithCreateLock(func() error { return transfer.CreateTemporary(generate) })
	return k, err
}

// send exports the key that create returns. The peer unwraps it, and compares it with the public key or check value that the token
// has shown. It returns the key in plaintext and wrapped. create is called last, because it can be slow.
func (t *selfTest) send(tr *transfer.Transfer, scheme string, create func() (hsm.Key, error)) (plain plainKey, k hsm.Incoming, err error) {
	to, packageKey, err := transfer.ExportToPeer(t.w, tr, scheme)
	if err := cmp.Or(err, t.checkStop()); err != nil {
		return plain, k, err
	}
	k.Key, err = create()
	if err != nil {
		return plain, k, err
	}

	wrapped := transfer.WrapKeys(t.w, tr, []hsm.Ref{k.Ref})[0]
	if wrapped.Err != nil {
		return plain, k, wrapped.Err
	}
	k.Head = wrapped.Head
	k.Blob = wrapped.Blob

	if scheme == hsm.SchemeWhole { // the key comes with its own package key
		packageKey, err = to.UnwrapPackageKey(nil, k.Head)
		if err != nil {
			return plain, k, err
		}
	}
	plain = plainKey{Key: k.Key, value: hsm.UnwrapKWP(packageKey, k.Blob)}
	err = verifySent(&plain, k.Key)
	return plain, k, err
}

// verifySent checks that the key which the peer has unwrapped is the one that the token has listed. It computes the public key
// or check value of plain from its value.
func verifySent(plain *plainKey, listed hsm.Key) error {
	switch {
	case plain.value == nil:
		return transfer.WrongAnswer("C_WrapKey", "wrapping by RFC 5649")
	case listed.Class == "": // a key that only tests a scheme is not listed, so there is nothing to compare
		return nil
	case pubkey.IsMLDSA(listed.Type): // it is verified when the token receives it back
		return nil
	case listed.Type == hsm.AES && len(listed.Check) != aes.BlockSize:
		return tokens.ErrNoCMAC()
	}

	err := plain.identify()
	if err != nil || !bytes.Equal(plain.Public, listed.Public) || !bytes.Equal(plain.Check, listed.Check) {
		return transfer.WrongAnswer("C_WrapKey", "encoding the key")
	}
	return nil
}

// A transportKey is a key pair on the token for which the peer wraps package keys, or the error of its creation.
type transportKey struct {
	handle pkcs11.ObjectHandle
	public []byte
	err    error
}

// transportKeys has the transport keys of a self-test.
type transportKeys struct {
	mu       sync.Mutex
	byScheme map[string]transportKey
}

// transport returns the transport key for a scheme, which it creates once. Of the lanes, only one may need a new key (see
// chainsAhead), because all keys are created in one session.
func (t *selfTest) transport(scheme string) transportKey {
	scheme = hsm.TransportScheme(scheme)
	t.transports.mu.Lock()
	known, tried := t.transports.byScheme[scheme]
	t.transports.mu.Unlock()
	if tried {
		return known
	}

	spec := hsm.KeySpec{Type: pubkey.RSA, Bits: transfer.TestBits, Usage: hsm.UseUnwrap}
	if scheme == hsm.Scheme {
		spec = hsm.KeySpec{Type: pubkey.EC, Curve: "P-521", Usage: hsm.UseDerive}
	}

	k, err := t.create(t.transportSession, spec, false)
	public, parseErr := pubkey.Parse(k.Public)
	if parseErr == nil && scheme == hsm.Scheme {
		k.Public = public.Point() // ECDH takes the bare point
	}

	created := transportKey{handle: pkcs11.ObjectHandle(k.Ref.Handle), public: k.Public, err: err}
	if err == nil || !t.isLane() {
		t.transports.mu.Lock()
		defer t.transports.mu.Unlock()
		t.transports.byScheme[scheme] = created
	}
	return created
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
	return t.receive(stepID{"receive new", scheme, spec.Kind(), companions}, k, spec.Usage)
}

// receive wraps a key in software, and rehearses its import with the usages u (transfer/import_rehearsal.go).
func (t *selfTest) receive(id stepID, plain plainKey, u hsm.Usage) error {
	scheme := id.scheme
	companions := id.companions
	return t.stepUnlessPassed(id, func(tr *transfer.Transfer) error {
		to := t.transport(scheme)
		if err := cmp.Or(to.err, t.checkStop()); err != nil {
			return err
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
			k.PublicUsage = tokens.PublicUsageFor(u)
		}
		if companions == withCertificate {
			k.Certificates = make([]hsm.Certificate, 1) // a placeholder, which the rehearsal replaces by a test certificate
		}

		// The test of hsm.SchemeRSA itself must not pass by falling back to CKM_RSA_AES_KEY_WRAP.
		tr.InTwoSteps = scheme == hsm.SchemeRSA && companions == bareKey
		tr.InOneStep = scheme == hsm.SchemeWhole

		envelope := hsm.ImportArgs{Scheme: scheme, Ephemeral: carried.Ephemeral, PackageKey: carried.PackageKey,
			Context: hsm.CarriedContext(to.public, carried.Ephemeral, nil)}
		if err := t.w.WithWriteLock(func() error { return transfer.OpenPackageKey(t.w, tr, to.handle, envelope) }); err != nil {
			return err
		}
		if err := cmp.Or(transfer.OpenOwnPackageKey(t.w, tr, k), t.checkStop()); err != nil {
			return err
		}
		return transfer.Rehearse(t.w, tr, k, p11.Challenge())
	})
}
