// This file stores and uses domain keys. A key domain is a group of tokens that share one AES key, the domain key, which the
// security officer has marked with CKA_TRUSTED. Private keys in a domain are "protected": they have CKA_SENSITIVE and
// CKA_WRAP_WITH_TRUSTED, so they can leave a token only for another one of the domain. A domain is named after the check value of
// its key. domain_attempts.go tests whether a module enforces all this.

package worker

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// protection returns the attributes that keep a private key inside its domain.
func protection() attributes {
	return attributes{attr(pkcs11.CKA_SENSITIVE, true), attr(pkcs11.CKA_WRAP_WITH_TRUSTED, true)}
}

func (o object) protected() bool {
	return o.class == pkcs11.CKO_PRIVATE_KEY && o.bool(pkcs11.CKA_SENSITIVE) && o.bool(pkcs11.CKA_WRAP_WITH_TRUSTED)
}

func (o object) isDomainKey() bool {
	return o.class == pkcs11.CKO_SECRET_KEY && bytes.HasPrefix(o.values[pkcs11.CKA_ID], domainID(""))
}

func domainID(domain string) []byte { return []byte(hsm.DomainKey + "/" + domain) }

// domainTemplate returns the template of a domain key. CKA_TOKEN and CKA_TRUSTED are left to more. The caller calls free after
// using the template.
func (w *worker) domainTemplate(s pkcs11.SessionHandle, more ...*pkcs11.Attribute) (a attributes, free func()) {
	arriving, free := template(pkcs11.CKA_UNWRAP_TEMPLATE, append(protection(), attr(pkcs11.CKA_CLASS, pkcs11.CKO_PRIVATE_KEY)))
	return slices.Concat(attributes{
		attr(pkcs11.CKA_CLASS, pkcs11.CKO_SECRET_KEY), attr(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_AES),
		attr(pkcs11.CKA_PRIVATE, false), // the security officer sees no private objects
		attr(pkcs11.CKA_SENSITIVE, true), attr(pkcs11.CKA_EXTRACTABLE, false), arriving,
		attr(pkcs11.CKA_ALLOWED_MECHANISMS, binary.NativeEndian.AppendUint64(nil, uint64(w.kwp(s)))),
	}, usageOf(pkcs11.CKO_SECRET_KEY, hsm.UseWrap|hsm.UseUnwrap), more, rules(hsm.NotCopyable|hsm.NotModifiable)), free
}

// officer logs the security officer in. From then on, this worker creates only public objects.
func (w *worker) officer(a hsm.CodeArgs) (hsm.Empty, error) {
	defer clear(a.Code)
	t, err := w.findToken(a.Serial, a.Label)
	if err != nil {
		return hsm.Empty{}, err
	}

	s, err := w.newSession(t.SlotID)
	if err == nil {
		err = w.withWriteLock(func() error {
			w.lib.officer = true
			return w.direct.login(s, pkcs11.CKU_SO, a.Code)
		})
	}
	if err == nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.open[a.Serial] = &openToken{slot: t.SlotID, loginSession: s}
	}
	return hsm.Empty{}, failure("security officer of token "+a.Serial, err)
}

// storeDomain unwraps a domain key, verifies it, and stores it on the token. It sets CKA_TRUSTED if the security officer is logged in.
func (w *worker) storeDomain(a hsm.StoreDomainArgs) (hsm.Empty, error) {
	tr, err := w.transferByID(a.Session)
	if err != nil {
		return hsm.Empty{}, err
	}
	if tr.unwrapper == nil || len(a.PackageKey) != 40 {
		return hsm.Empty{}, &hsm.Error{Code: hsm.BadInput, Detail: "this is no wrapped domain key"}
	}

	s := tr.session
	return hsm.Empty{}, failure("domain key", w.withWriteLock(func() error {
		if _, err := w.otherTrusted(s, a.Domain); err != nil {
			return err
		}

		kek, err := w.deriveKEK(s, tr.unwrapper.handle, a.Ephemeral, a.Context, hsm.UseUnwrap)
		if err != nil {
			return err
		}
		defer w.lib.DestroyObject(s, kek)

		open := func(where ...*pkcs11.Attribute) (pkcs11.ObjectHandle, error) {
			if w.lib.officer {
				where = append(where, attr(pkcs11.CKA_TRUSTED, true))
			}
			t, free := w.domainTemplate(s, where...)
			defer free()
			return w.lib.UnwrapKey(s, mechanism(w.kwp(s), nil), kek, a.PackageKey, t)
		}

		trial, err := open(attr(pkcs11.CKA_TOKEN, false)) // first as a session object: a wrong key must never be trusted on the token
		if err != nil {
			return err
		}
		defer w.lib.DestroyObject(s, trial)

		if err := w.checkDomain(s, trial, a.Domain); err != nil {
			return err
		}
		if err := w.dropUnmarked(s); err != nil {
			return err
		}
		_, err = open(attr(pkcs11.CKA_TOKEN, true), attr(pkcs11.CKA_ID, domainID(a.Domain)), attr(pkcs11.CKA_LABEL, hsm.DomainKey))
		return err
	}))
}

// dropUnmarked destroys the domain keys that lack CKA_TRUSTED, so that the security officer finds only the one that is stored
// next. The caller holds worker.lock for writing.
func (w *worker) dropUnmarked(s pkcs11.SessionHandle) error {
	found, err := w.lib.search(s, attributes{attr(pkcs11.CKA_TOKEN, true), attr(pkcs11.CKA_LABEL, hsm.DomainKey), attr(pkcs11.CKA_TRUSTED, false)})
	for _, h := range found {
		if err == nil && w.read(s, h).isDomainKey() {
			err = w.lib.DestroyObject(s, h)
		}
	}
	return err
}

// checkDomain verifies that a key is that of a domain: it wraps a fixed value, and the result must give the domain's name. The
// caller holds worker.lock for writing.
func (w *worker) checkDomain(s pkcs11.SessionHandle, key pkcs11.ObjectHandle, domain string) error {
	known, err := w.knownKey(s, hsm.DomainContext(), 0, true)
	if err != nil {
		return err
	}
	defer w.lib.DestroyObject(s, known)
	wrapped, err := w.direct.wrapKey(s, w.kwp(s), key, known, 64)
	if err == nil && hsm.DomainOf(wrapped) != domain {
		err = &hsm.Error{Code: hsm.NoDomainKey, Detail: "the key has the check value " + hsm.DomainOf(wrapped)}
	}
	return err
}

// domainKey finds the trusted key of a domain. The caller holds worker.lock.
func (w *worker) domainKey(s pkcs11.SessionHandle, domain string) (pkcs11.ObjectHandle, error) {
	found, err := w.lib.search(s, attributes{attr(pkcs11.CKA_TOKEN, true), attr(pkcs11.CKA_ID, domainID(domain)), attr(pkcs11.CKA_TRUSTED, true)})
	if err != nil {
		return 0, err
	}
	if len(found) == 0 {
		return 0, &hsm.Error{Code: hsm.NoDomainKey}
	}
	return found[0], nil
}

// domainKeyOf returns the domain key for a transfer. It searches only the first time.
func (w *worker) domainKeyOf(tr *transfer) (key pkcs11.ObjectHandle, err error) {
	if tr.domainKey == 0 {
		tr.domainKey, err = w.domainKey(tr.session, tr.domain)
	}
	return tr.domainKey, err
}

// otherTrusted returns the trusted keys of other domains. It refuses a token with any further trusted key, because that could wrap
// all protected keys, or be changed so that it can. The caller holds worker.lock.
func (w *worker) otherTrusted(s pkcs11.SessionHandle, domain string) (others []pkcs11.ObjectHandle, err error) {
	found, err := w.lib.search(s, attributes{attr(pkcs11.CKA_TOKEN, true), attr(pkcs11.CKA_TRUSTED, true)})
	own := 0 // only one key may have the domain's ID: a user could give it to another trusted key
	for _, h := range found {
		o := w.read(s, h)
		switch same := bytes.Equal(o.values[pkcs11.CKA_ID], domainID(domain)); {
		case o.gone, o.class == pkcs11.CKO_CERTIFICATE:
		case same && own == 0:
			own++
		case o.isDomainKey() && !same:
			others = append(others, h)
		default:
			return nil, &hsm.Error{Code: hsm.Unprotected, Detail: fmt.Sprintf("the key %q (ID %x) is trusted too, so it could wrap every key",
				hsm.Shown(label(o)), o.values[pkcs11.CKA_ID]), Advice: "Use another token, or ask its security officer whether that key must be trusted"}
		}
	}

	return others, err
}

// whyNoKey returns the error for a token without a trusted domain key: either the key is missing, or the security officer has yet
// to set its CKA_TRUSTED. The caller holds worker.lock.
func (w *worker) whyNoKey(s pkcs11.SessionHandle, domain string) error {
	found, err := w.lib.search(s, attributes{attr(pkcs11.CKA_TOKEN, true), attr(pkcs11.CKA_ID, domainID(domain))})
	switch {
	case err != nil:
		return err
	case len(found) == 0:
		return &hsm.Error{Code: hsm.NoDomainKey}
	}
	return &hsm.Error{Code: hsm.Unmarked,
		Advice: fmt.Sprintf("Mark the key with the ID %s (%[1]x) as trusted with the HSM's tool, and let the token join again", domainID(domain))}
}

// inDomain finds and verifies the key of a domain, and runs f with it and with the keys of other domains. It holds worker.lock for
// writing.
func (w *worker) inDomain(a hsm.DomainArgs, f func(s pkcs11.SessionHandle, key pkcs11.ObjectHandle, others []pkcs11.ObjectHandle) error) (hsm.Empty, error) {
	return hsm.Empty{}, failure("token "+a.Serial, w.withSession(a.Serial, func(_ *openToken, s pkcs11.SessionHandle) error {
		return w.withWriteLock(func() error {
			key, err := w.domainKey(s, a.Domain)
			if errors.Is(err, hsm.NoDomainKey) {
				return w.whyNoKey(s, a.Domain)
			}
			if err != nil {
				return err
			}

			others, err := w.otherTrusted(s, a.Domain)
			if err == nil {
				err = w.checkDomain(s, key, a.Domain)
			}
			if errors.Is(err, hsm.NoDomainKey) { // a user may have replaced the key before the officer marked it as trusted
				return &hsm.Error{Code: hsm.Unprotected, Detail: "the trusted key with the ID of the domain key is another key, so it could wrap every key",
					Advice: "Remove that key with the HSM's tools"}
			}
			if err != nil {
				return err
			}
			return f(s, key, others)
		})
	}))
}

// proveDomain runs the attempts of domain_attempts.go with the key of a domain, or with a test key if no domain is given.
func (w *worker) proveDomain(a hsm.DomainArgs) (hsm.Empty, error) {
	stops := w.testStops.Load()
	stopped := func() error {
		if w.profile.Networked && w.testStops.Load() != stops { // elsewhere the attempts end soon enough for a restart
			return &hsm.Error{Code: hsm.Stale}
		}
		return nil
	}

	w.tests.lanes.Lock()
	defer w.tests.lanes.Unlock()
	if err := stopped(); err != nil {
		return hsm.Empty{}, err
	}

	if a.Domain == "" {
		err := w.withSession(a.Serial, func(_ *openToken, s pkcs11.SessionHandle) error { return w.testDomain(s, stopped) })
		return hsm.Empty{}, failure("token "+a.Serial, err)
	}
	return w.inDomain(a, func(s pkcs11.SessionHandle, key pkcs11.ObjectHandle, others []pkcs11.ObjectHandle) error {
		if len(others) > 0 {
			return &hsm.Error{Code: hsm.Unprotected, Detail: "it still has the key of an earlier domain"}
		}
		return w.runAttempts(s, key, stopped)
	})
}

// dropDomains destroys the keys of all domains but the given one.
func (w *worker) dropDomains(a hsm.DomainArgs) (hsm.Empty, error) {
	return w.inDomain(a, func(s pkcs11.SessionHandle, _ pkcs11.ObjectHandle, others []pkcs11.ObjectHandle) error {
		for _, h := range others {
			if err := w.lib.DestroyObject(s, h); err != nil {
				return err
			}
		}
		return nil
	})
}

// wrapperOf returns the key under which an export wraps the key h: the domain key and its domain for a protected key, and
// otherwise the package key and "". The caller holds worker.lock.
func (w *worker) wrapperOf(tr *transfer, h pkcs11.ObjectHandle) (kek pkcs11.ObjectHandle, domain string, err error) {
	if tr.domain == "" {
		return tr.packageKey, "", nil
	}
	o := w.read(tr.session, h)
	if o.class != pkcs11.CKO_PRIVATE_KEY || !o.bool(pkcs11.CKA_WRAP_WITH_TRUSTED) {
		return tr.packageKey, "", nil
	}
	kek, err = w.domainKeyOf(tr)
	return kek, tr.domain, err
}

// arrivesInDomain reports whether an imported key gets the protection of a domain. It refuses a key that would lose its
// protection, or that could never leave the token again because the domain key is missing. The caller holds worker.lock.
func (w *worker) arrivesInDomain(tr *transfer, k hsm.Incoming) (bool, error) {
	if k.Domain != "" && (k.Domain != tr.domain || k.Class != hsm.PrivateKey) {
		return false, &hsm.Error{Code: hsm.NoDomainKey, Detail: "the key is wrapped for the domain " + k.Domain}
	}
	if tr.domain == "" || k.Class != hsm.PrivateKey {
		return false, nil
	}
	_, err := w.domainKeyOf(tr)
	return true, err
}

// convert implements hsm.Export.Convert: it unwraps keys with the package key of an export, and wraps them under a domain key.
func (w *worker) convert(a hsm.ConvertArgs) (reply hsm.WrapReply, err error) {
	tr, err := w.transferByID(a.Session)
	if err != nil {
		return reply, err
	}
	if a.Domain == "" || len(a.Keys) > hsm.MaxBatch {
		return reply, &hsm.Error{Code: hsm.BadInput, Detail: "no domain, or too many keys in one batch"}
	}

	tr.mu.Lock()
	defer tr.mu.Unlock()
	reverse := &transfer{session: tr.session, domain: a.Domain}
	return reply, failure("domain key", w.withWriteLock(func() error {
		if err := w.reopenPackageKey(tr, reverse); err != nil {
			return err
		}
		defer w.lib.DestroyObject(tr.session, reverse.packageKey)
		defer w.lib.DestroyObject(tr.session, reverse.packageKeyForSecrets)
		for _, k := range a.Keys {
			one := hsm.Wrapped{Domain: a.Domain}
			var err error
			one.Blob, err = w.convertOne(reverse, k)
			one.Err, _ = failure("key "+k.Name(), err).(*hsm.Error)
			reply.Keys = append(reply.Keys, one)
		}
		return nil
	}))
}

func (w *worker) convertOne(tr *transfer, k hsm.Incoming) ([]byte, error) {
	k.Domain = ""
	k.Extractable = true
	if k.Class != hsm.PrivateKey {
		return nil, &hsm.Error{Code: hsm.BadInput, Detail: "only private keys are in a domain"}
	}
	if err := checkIncoming(k); err != nil {
		return nil, err
	}

	h, err := w.unwrapToSession(tr, unrestricted(k), 0)
	if err != nil {
		return nil, err
	}
	defer w.lib.DestroyObject(tr.session, h)
	return w.direct.wrapKey(tr.session, w.kwp(tr.session), tr.domainKey, h, hsm.MaxWrapped)
}

// generateProtected creates a key pair in a domain. The caller holds worker.lock for writing.
func (w *worker) generateProtected(s pkcs11.SessionHandle, spec hsm.KeySpec, domain string) (public, key pkcs11.ObjectHandle, err error) {
	if _, err := w.domainKey(s, domain); err != nil {
		return 0, 0, err
	}
	if public, key, err = w.generateIn(s, spec, !w.profile.Copies, attr(pkcs11.CKA_WRAP_WITH_TRUSTED, true)); err != nil {
		return 0, 0, err
	}
	if o, err := w.readPublicKey(s, public); err == nil { // after a failure, the key counts as one that was protected after its creation
		w.generatedInDomain.Store(string(publicOf(o)), true)
	}
	return public, key, nil
}
