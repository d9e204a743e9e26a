// This file stores and uses domain keys. A key domain is a group of tokens that share one AES key, the domain key, which the
// security officer has marked with CKA_TRUSTED. Private keys in a domain are "protected": they have CKA_SENSITIVE and
// CKA_WRAP_WITH_TRUSTED, so they can leave a token only for another one of the domain. A domain is named after the check value of
// its key. domain_attempts.go tests whether a module enforces all this.

package transfer

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/keymgmt"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// protection returns the attributes that keep a private key inside its domain.
func protection() p11.Attributes {
	return p11.Attributes{p11.Attr(pkcs11.CKA_SENSITIVE, true), p11.Attr(pkcs11.CKA_WRAP_WITH_TRUSTED, true)}
}

// domainTemplate returns the template of a domain key. CKA_TOKEN and CKA_TRUSTED are left to more. The caller calls free after
// using the template.
func domainTemplate(w *tokens.Worker, s pkcs11.SessionHandle, more ...*pkcs11.Attribute) (a p11.Attributes, free func()) {
	arriving, free := p11.TemplateAttr(pkcs11.CKA_UNWRAP_TEMPLATE, append(protection(), p11.Attr(pkcs11.CKA_CLASS, pkcs11.CKO_PRIVATE_KEY)))
	return slices.Concat(p11.Attributes{
		p11.Attr(pkcs11.CKA_CLASS, pkcs11.CKO_SECRET_KEY), p11.Attr(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_AES),
		p11.Attr(pkcs11.CKA_PRIVATE, false), // the security officer sees no private objects
		p11.Attr(pkcs11.CKA_SENSITIVE, true), p11.Attr(pkcs11.CKA_EXTRACTABLE, false), arriving,
		p11.Attr(pkcs11.CKA_ALLOWED_MECHANISMS, binary.NativeEndian.AppendUint64(nil, uint64(w.KWP(s)))),
	}, p11.UsageOf(pkcs11.CKO_SECRET_KEY, hsm.UseWrap|hsm.UseUnwrap), more, p11.AttributesOfRules(hsm.NotCopyable|hsm.NotModifiable)), free
}

// StoreDomain unwraps a domain key, verifies it, and stores it on the token. It sets CKA_TRUSTED if the security officer is logged in.
func StoreDomain(w *tokens.Worker, a hsm.StoreDomainArgs) (hsm.Empty, error) {
	tr, err := transferByID(w, a.Session)
	if err != nil {
		return hsm.Empty{}, err
	}
	if tr.unwrapper == nil || len(a.PackageKey) != 40 {
		return hsm.Empty{}, &hsm.Error{Code: hsm.BadInput, Detail: "this is no wrapped domain key"}
	}

	s := tr.Session
	return hsm.Empty{}, p11.Failure("domain key", w.WithWriteLock(func() error {
		if _, err := otherTrusted(w, s, a.Domain); err != nil {
			return err
		}

		kek, err := deriveKEK(w, s, tr.unwrapper.handle, a.Ephemeral, a.Context, hsm.UseUnwrap)
		if err != nil {
			return err
		}
		defer w.Lib.DestroyObject(s, kek)

		open := func(where ...*pkcs11.Attribute) (pkcs11.ObjectHandle, error) {
			if w.Lib.Officer {
				where = append(where, p11.Attr(pkcs11.CKA_TRUSTED, true))
			}
			t, free := domainTemplate(w, s, where...)
			defer free()
			return w.Lib.UnwrapKey(s, p11.Mechanism(w.KWP(s), nil), kek, a.PackageKey, t)
		}

		trial, err := open(p11.Attr(pkcs11.CKA_TOKEN, false)) // first as a session object: a wrong key must never be trusted on the token
		if err != nil {
			return err
		}
		defer w.Lib.DestroyObject(s, trial)

		if err := checkDomain(w, s, trial, a.Domain); err != nil {
			return err
		}
		if err := dropUnmarked(w, s); err != nil {
			return err
		}
		_, err = open(p11.Attr(pkcs11.CKA_TOKEN, true), p11.Attr(pkcs11.CKA_ID, p11.DomainID(a.Domain)), p11.Attr(pkcs11.CKA_LABEL, hsm.DomainKey))
		return err
	}))
}

// dropUnmarked destroys the domain keys that lack CKA_TRUSTED, so that the security officer finds only the one that is stored
// next. The caller holds Worker.Lock for writing.
func dropUnmarked(w *tokens.Worker, s pkcs11.SessionHandle) error {
	found, err := w.Lib.Search(s, p11.Attributes{p11.Attr(pkcs11.CKA_TOKEN, true), p11.Attr(pkcs11.CKA_LABEL, hsm.DomainKey), p11.Attr(pkcs11.CKA_TRUSTED, false)})
	for _, h := range found {
		if err == nil && w.Read(s, h).IsDomainKey() {
			err = w.Lib.DestroyObject(s, h)
		}
	}
	return err
}

// checkDomain verifies that a key is that of a domain: it wraps a fixed value, and the result must give the domain's name. The
// caller holds Worker.Lock for writing.
func checkDomain(w *tokens.Worker, s pkcs11.SessionHandle, key pkcs11.ObjectHandle, domain string) error {
	known, err := w.KnownKey(s, hsm.DomainContext(), 0, true)
	if err != nil {
		return err
	}
	defer w.Lib.DestroyObject(s, known)
	wrapped, err := w.Direct.WrapKey(s, w.KWP(s), key, known, 64)
	if err == nil && hsm.DomainOf(wrapped) != domain {
		err = &hsm.Error{Code: hsm.NoDomainKey, Detail: "the key has the check value " + hsm.DomainOf(wrapped)}
	}
	return err
}

// domainKeyOf returns the domain key for a transfer. It searches only the first time.
func domainKeyOf(w *tokens.Worker, tr *Transfer) (key pkcs11.ObjectHandle, err error) {
	if tr.domainKey == 0 {
		tr.domainKey, err = keymgmt.DomainKey(w, tr.Session, tr.domain)
	}
	return tr.domainKey, err
}

// otherTrusted returns the trusted keys of other domains. It refuses a token with any further trusted key, because that could wrap
// all protected keys, or be changed so that it can. The caller holds Worker.Lock.
func otherTrusted(w *tokens.Worker, s pkcs11.SessionHandle, domain string) (others []pkcs11.ObjectHandle, err error) {
	found, err := w.Lib.Search(s, p11.Attributes{p11.Attr(pkcs11.CKA_TOKEN, true), p11.Attr(pkcs11.CKA_TRUSTED, true)})
	own := 0 // only one key may have the domain's ID: a user could give it to another trusted key
	for _, h := range found {
		o := w.Read(s, h)
		switch same := bytes.Equal(o.Values[pkcs11.CKA_ID], p11.DomainID(domain)); {
		case o.Gone, o.Class == pkcs11.CKO_CERTIFICATE:
		case same && own == 0:
			own++
		case o.IsDomainKey() && !same:
			others = append(others, h)
		default:
			return nil, &hsm.Error{Code: hsm.Unprotected, Detail: fmt.Sprintf("the key %q (ID %x) is trusted too, so it could wrap every key",
				hsm.Shown(p11.LabelOf(o)), o.Values[pkcs11.CKA_ID]), Advice: "Use another token, or ask its security officer whether that key must be trusted"}
		}
	}

	return others, err
}

// whyNoKey returns the error for a token without a trusted domain key: either the key is missing, or the security officer has yet
// to set its CKA_TRUSTED. The caller holds Worker.Lock.
func whyNoKey(w *tokens.Worker, s pkcs11.SessionHandle, domain string) error {
	found, err := w.Lib.Search(s, p11.Attributes{p11.Attr(pkcs11.CKA_TOKEN, true), p11.Attr(pkcs11.CKA_ID, p11.DomainID(domain))})
	switch {
	case err != nil:
		return err
	case len(found) == 0:
		return &hsm.Error{Code: hsm.NoDomainKey}
	}
	return &hsm.Error{Code: hsm.Unmarked,
		Advice: fmt.Sprintf("Mark the key with the ID %s (%[1]x) as trusted with the HSM's tool, and let the token join again", p11.DomainID(domain))}
}

// inDomain finds and verifies the key of a domain, and runs f with it and with the keys of other domains. It holds Worker.Lock for
// writing.
func inDomain(w *tokens.Worker, a hsm.DomainArgs,
	f func(s pkcs11.SessionHandle, key pkcs11.ObjectHandle, others []pkcs11.ObjectHandle) error) (hsm.Empty, error) {
	return hsm.Empty{}, p11.Failure("token "+a.Serial, w.WithSession(a.Serial, func(_ *tokens.OpenToken, s pkcs11.SessionHandle) error {
		return w.WithWriteLock(func() error {
			key, err := keymgmt.DomainKey(w, s, a.Domain)
			if errors.Is(err, hsm.NoDomainKey) {
				return whyNoKey(w, s, a.Domain)
			}
			if err != nil {
				return err
			}

			others, err := otherTrusted(w, s, a.Domain)
			if err == nil {
				err = checkDomain(w, s, key, a.Domain)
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

// ProveDomain runs the attempts of domain_attempts.go with the key of a domain, or with a test key if no domain is given.
func ProveDomain(w *tokens.Worker, a hsm.DomainArgs) (hsm.Empty, error) {
	stops := w.TestStops.Load()
	stopped := func() error {
		if w.Profile.Networked && w.TestStops.Load() != stops { // elsewhere the attempts end soon enough for a restart
			return &hsm.Error{Code: hsm.Stale}
		}
		return nil
	}

	w.Tests.Lanes.Lock()
	defer w.Tests.Lanes.Unlock()
	if err := stopped(); err != nil {
		return hsm.Empty{}, err
	}

	if a.Domain == "" {
		err := w.WithSession(a.Serial, func(_ *tokens.OpenToken, s pkcs11.SessionHandle) error {
			_, err := TestDomain(w, s, AllAttempts(), stopped)
			return err
		})
		return hsm.Empty{}, p11.Failure("token "+a.Serial, err)
	}
	return inDomain(w, a, func(s pkcs11.SessionHandle, key pkcs11.ObjectHandle, others []pkcs11.ObjectHandle) error {
		if len(others) > 0 {
			return &hsm.Error{Code: hsm.Unprotected, Detail: "it still has the key of an earlier domain"}
		}
		return runAttempts(w, s, key, stopped)
	})
}

// DropDomains destroys the keys of all domains but the given one.
func DropDomains(w *tokens.Worker, a hsm.DomainArgs) (hsm.Empty, error) {
	return inDomain(w, a, func(s pkcs11.SessionHandle, _ pkcs11.ObjectHandle, others []pkcs11.ObjectHandle) error {
		for _, h := range others {
			if err := w.Lib.DestroyObject(s, h); err != nil {
				return err
			}
		}
		return nil
	})
}

// wrapperOf returns the key under which an export wraps the key h: the domain key and its domain for a protected key, and
// otherwise the package key and "". The caller holds Worker.Lock.
func wrapperOf(w *tokens.Worker, tr *Transfer, h pkcs11.ObjectHandle) (kek pkcs11.ObjectHandle, domain string, err error) {
	if tr.domain == "" {
		return tr.packageKey, "", nil
	}
	o := w.Read(tr.Session, h)
	if o.Class != pkcs11.CKO_PRIVATE_KEY || !o.Bool(pkcs11.CKA_WRAP_WITH_TRUSTED) {
		return tr.packageKey, "", nil
	}
	kek, err = domainKeyOf(w, tr)
	return kek, tr.domain, err
}

// arrivesInDomain reports whether an imported key gets the protection of a domain. It refuses a key that would lose its
// protection, or that could never leave the token again because the domain key is missing. The caller holds Worker.Lock.
func arrivesInDomain(w *tokens.Worker, tr *Transfer, k hsm.Incoming) (bool, error) {
	if k.Domain != "" && (k.Domain != tr.domain || k.Class != hsm.PrivateKey) {
		return false, &hsm.Error{Code: hsm.NoDomainKey, Detail: "the key is wrapped for the domain " + k.Domain}
	}
	if tr.domain == "" || k.Class != hsm.PrivateKey {
		return false, nil
	}
	_, err := domainKeyOf(w, tr)
	return true, err
}

// WrapForDomain implements hsm.Export.Convert: it unwraps keys with the package key of an export, and wraps them under a domain key.
func WrapForDomain(w *tokens.Worker, a hsm.ConvertArgs) (reply hsm.WrapReply, err error) {
	tr, err := transferByID(w, a.Session)
	if err != nil {
		return reply, err
	}
	if a.Domain == "" || len(a.Keys) > hsm.MaxBatch {
		return reply, &hsm.Error{Code: hsm.BadInput, Detail: "no domain, or too many keys in one batch"}
	}

	tr.mu.Lock()
	defer tr.mu.Unlock()
	reverse := &Transfer{Session: tr.Session, domain: a.Domain}
	return reply, p11.Failure("domain key", w.WithWriteLock(func() error {
		if err := reopenPackageKey(w, tr, reverse); err != nil {
			return err
		}
		defer w.Lib.DestroyObject(tr.Session, reverse.packageKey)
		defer w.Lib.DestroyObject(tr.Session, reverse.packageKeyForSecrets)
		for _, k := range a.Keys {
			one := hsm.Wrapped{Domain: a.Domain}
			var err error
			one.Blob, err = convertOne(w, reverse, k)
			one.Err, _ = p11.Failure("key "+k.Name(), err).(*hsm.Error)
			reply.Keys = append(reply.Keys, one)
		}
		return nil
	}))
}

func convertOne(w *tokens.Worker, tr *Transfer, k hsm.Incoming) ([]byte, error) {
	k.Domain = ""
	k.Extractable = true
	if k.Class != hsm.PrivateKey {
		return nil, &hsm.Error{Code: hsm.BadInput, Detail: "only private keys are in a domain"}
	}
	if err := checkIncoming(k); err != nil {
		return nil, err
	}

	h, err := unwrapToSession(w, tr, unrestricted(k), 0)
	if err != nil {
		return nil, err
	}
	defer w.Lib.DestroyObject(tr.Session, h)
	return w.Direct.WrapKey(tr.Session, w.KWP(tr.Session), tr.domainKey, h, hsm.MaxWrapped)
}
