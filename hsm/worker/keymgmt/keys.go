package keymgmt

import (
	"bytes"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

func Generate(w *tokens.Worker, a hsm.GenerateArgs) (hsm.Key, error) {
	var key hsm.Key
	err := w.WithSpareSession(a.Serial, func(t *tokens.OpenToken, s pkcs11.SessionHandle) error {
		create := func(spec hsm.KeySpec) (hsm.Key, error) {
			made, err := generateJournaled(w, t, s, spec, a.Domain)
			if err != nil {
				return hsm.Key{}, err
			}
			return listedKey(w, t, s, made)
		}
		var err error
		if card := w.Lib.CardIn(t.Slot); card != nil {
			key, err = card.Generate(a.Spec, create)
		} else if err = t.CheckCard(); err == nil { // a key that must stay would lack its mark
			key, err = create(a.Spec)
		}
		return err
	})
	return key, p11.Failure(fmt.Sprintf("new key %q", a.Spec.Label), err)
}

// generateJournaled is GenerateOnToken. A pair with a unique ID counts as temporary until both halves are stored, because no listing
// shows a public half that a crash has left.
func generateJournaled(w *tokens.Worker, t *tokens.OpenToken, s pkcs11.SessionHandle, spec hsm.KeySpec, domain string) (pkcs11.ObjectHandle, error) {
	if !spec.UniqueID {
		return GenerateOnToken(w, s, spec, domain)
	}

	want := p11.Attributes{p11.Attr(pkcs11.CKA_CLASS, pkcs11.CKO_PRIVATE_KEY), p11.Attr(pkcs11.CKA_ID, spec.ID)}
	e := &p11.JournalEntry{Token: w.Lib.SerialOf(t.Slot), Intent: p11.Intent{Want: want}, Temporary: true}
	if err := w.Lib.Journal.Add(e); err != nil {
		return 0, err
	}

	key, err := GenerateOnToken(w, s, spec, domain)
	w.Lib.Journal.End(e, err == nil)
	return key, err
}

// GenerateOnToken creates a key while signatures continue. SoftHSM must not write to a token during a signature, so where
// objects can be copied, they are created in the session first.
func GenerateOnToken(w *tokens.Worker, s pkcs11.SessionHandle, spec hsm.KeySpec, domain string) (key pkcs11.ObjectHandle, err error) {
	var public pkcs11.ObjectHandle
	err = w.WithCreateLock(func() (err error) {
		switch {
		case w.Profile.Creation == hsm.InCloudKMS:
			key, err = generateInKMS(w, s, spec)
		case w.Profile.Creation == hsm.InNetHSM:
			key, err = generateInNetHSM(w, s, spec)
		case domain != "" && spec.Extractable && !spec.Secret():
			public, key, err = generateProtected(w, s, spec, domain)
		default:
			public, key, err = w.GenerateIn(s, spec, !w.Profile.Copies)
		}
		if err == nil && w.Profile.Creation == hsm.ByTemplate {
			if err = CheckListable(w, s, key); err != nil {
				err = p11.NotRemoved(err, w.Lib.DestroyObject(s, key))
				DestroyPublicKey(w, s, public)
			}
		}
		return err
	})
	if err != nil || !w.Profile.Copies {
		return key, err
	}
	store := func(h pkcs11.ObjectHandle) (pkcs11.ObjectHandle, error) {
		c := w.Lib.CopyCall(s, h, p11.Attributes{p11.Attr(pkcs11.CKA_TOKEN, true)})
		c.Original = p11.Attributes{p11.Attr(pkcs11.CKA_ID, spec.ID), p11.Attr(pkcs11.CKA_LABEL, spec.Label)}
		return p11.FirstHandle(w.Lib.Create(s, c))
	}
	err = w.WithWriteLock(func() (err error) {
		if public != 0 {
			if public, err = store(public); err != nil {
				return err
			}
		}
		if key, err = store(key); err != nil {
			DestroyPublicKey(w, s, public)
		}
		return err
	})
	return key, err
}

// DestroyPublicKey destroys the public key of a pair whose creation has failed. If this fails too, only a public key remains.
func DestroyPublicKey(w *tokens.Worker, s pkcs11.SessionHandle, public pkcs11.ObjectHandle) {
	if public != 0 {
		w.Lib.DestroyObject(s, public)
	}
}

// CheckListable refuses a new key that no listing would show. It would be created again and again. The caller holds the lock.
func CheckListable(w *tokens.Worker, s pkcs11.SessionHandle, key pkcs11.ObjectHandle) error {
	if w.Lib.WellBehaved {
		return nil
	}

	o := w.Read(s, key)
	if o.Incomplete && !o.ReadFailed {
		return &hsm.Error{Code: hsm.Unsupported, Call: "C_GetAttributeValue",
			Detail: "it does not tell the " + p11.AttributeName(o.MissingAttribute()) + " of the new key"}
	}

	if o.HidesModulus() && !o.Bool(pkcs11.CKA_SIGN) {
		if _, err := w.AlreadyLocked().ProveByCopy(s, key, o, p11.Challenge()); err != nil {
			return &hsm.Error{Code: hsm.Unsupported, Call: "C_GetAttributeValue", Detail: "it does not tell the CKA_MODULUS of the new key",
				Attribute: "CKA_MODULUS protects the key: without it or a signature, another public key could be passed off as its own"}
		}
	}
	return nil
}

// listedKey is a key of the token as the listing has it.
func listedKey(w *tokens.Worker, t *tokens.OpenToken, s pkcs11.SessionHandle, h pkcs11.ObjectHandle) (hsm.Key, error) {
	t.CacheLock.Lock()
	defer t.CacheLock.Unlock()
	for range p11.PartialReadTries {
		if err := w.RefreshListing(t, s, tokens.ScanNew); err != nil {
			return hsm.Key{}, err
		}
		for _, k := range t.Cache.Reply.Keys {
			if k.Ref == w.Ref(h) {
				return k, nil
			}
		}
		time.Sleep(p11.PartialReadPause)
	}
	return hsm.Key{}, &hsm.Error{Code: hsm.NoKey, Detail: "the key was made, but the token does not list it"}
}

func Destroy(w *tokens.Worker, a hsm.RefArgs) (hsm.Empty, error) {
	err := w.WithSession(a.Serial, func(t *tokens.OpenToken, s pkcs11.SessionHandle) error {
		h, err := w.HandleOf(a.Ref)
		if err != nil {
			return err
		}
		if err := MayDestroy(w); err != nil {
			return err
		}
		t.CacheLock.Lock()
		defer t.CacheLock.Unlock()
		return w.WithWriteLock(func() error {
			if was := t.Cache.Objects[h]; was.Values != nil { // handles are reused
				if o := w.Read(s, h); o.Values != nil && (o.Class != was.Class || !bytes.Equal(o.Values[pkcs11.CKA_ID], was.Values[pkcs11.CKA_ID])) {
					return p11.ErrKeyChanged()
				}
			}
			err := w.Lib.DestroyObject(s, h)
			if err == nil {
				tokens.NewListingUpdate(w, t, s).Drop(h)
			}
			return err
		})
	})
	return hsm.Empty{}, p11.Failure("token "+a.Serial, err)
}

// MayDestroy refuses a module that would report a key as destroyed while the device still has it.
func MayDestroy(w *tokens.Worker) error {
	if why := w.Profile.NoDestroy; why != "" {
		return &hsm.Error{Code: hsm.Unsupported, Detail: why}
	}
	return nil
}
