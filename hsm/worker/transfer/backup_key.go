// This file creates and unlocks the backup key, the P-521 key pair for which the keys in backups are wrapped. Its private half is
// stored only in an hsm.Lock, which any m of n shares unlock. A share is a random AES key, wrapped for the EC key of each of its
// holders. For each group of m shares, the lock has a box: the private key, encrypted under all shares of that group. The backup
// key and its shares are session objects: they leave the token only wrapped, and are destroyed with their session.

package transfer

import (
	"bytes"
	"crypto/aes"
	"crypto/ecdh"
	"crypto/rand"
	"fmt"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// A backupKeyUnlock is the state of a transfer that collects shares to unlock the backup key.
type backupKeyUnlock struct {
	lock     hsm.Lock
	receiver []byte                      // public point of Transfer.ephemeralKey, for which holders wrap their shares
	shares   map[int]pkcs11.ObjectHandle // the shares received so far, by their index
}

// MakeLock creates a backup key, and returns it in its locked form.
func MakeLock(w *tokens.Worker, a hsm.MakeLockArgs) (hsm.Lock, error) {
	l := hsm.Lock{Need: a.Need}
	if len(a.Holders) > hsm.MaxShares || a.Need < 1 || a.Need > len(a.Holders) {
		return l, &hsm.Error{Code: hsm.BadInput, Object: "backup key",
			Detail: fmt.Sprintf("%d of %d shares are to open it; it can have %d", a.Need, len(a.Holders), hsm.MaxShares)}
	}
	err := w.WithSession(a.Serial, func(_ *tokens.OpenToken, s pkcs11.SessionHandle) error {
		return w.WithWriteLock(func() error { return createBackupKey(w, s, a, &l) })
	})
	return l, p11.Failure("backup key", err)
}

// createBackupKey creates the backup key, its shares and its boxes, and writes them to l. It tests each box by opening it. The
// caller holds Worker.Lock.
func createBackupKey(w *tokens.Worker, s pkcs11.SessionHandle, a hsm.MakeLockArgs, l *hsm.Lock) error {
	private, public, err := ECPair(w, s, "P-521", true)
	if err != nil {
		return err
	}

	l.Public = public
	o := &backupKeyUnlock{shares: map[int]pkcs11.ObjectHandle{}}
	for i, point := range a.Holders {
		share, err := w.Lib.GenerateKey(s, p11.Mechanism(pkcs11.CKM_AES_KEY_GEN, nil),
			p11.SessionSecret(pkcs11.CKK_AES, hsm.UseDerive, p11.Attr(pkcs11.CKA_VALUE_LEN, 32), p11.Attr(pkcs11.CKA_EXTRACTABLE, true)))
		if err != nil {
			return err
		}

		o.shares[i] = share
		check, err := checkValueInToken(w, s, share)
		if err != nil {
			return err
		}

		holder, err := wrapShare(w, s, public, i, share, point)
		if err != nil {
			return err
		}

		l.Shares = append(l.Shares, hsm.Share{Check: check, Holders: []hsm.Holder{holder}})
		for _, c := range a.Copies {
			if c.Share != i {
				continue
			}
			if holder, err = wrapShare(w, s, public, i, share, c.Point); err != nil {
				return err
			}
			l.Shares[i].Holders = append(l.Shares[i].Holders, holder)
		}
	}

	for _, group := range hsm.Groups(len(a.Holders), a.Need) {
		box, err := fillBox(w, s, public, group, o.shares, private)
		if err != nil {
			return err
		}
		l.Boxes = append(l.Boxes, box)
		opened, err := openBox(w, s, *l, box, o.shares)
		if err != nil {
			return err
		}
		w.Lib.DestroyObject(s, opened)
	}

	return nil
}

// wrapShare wraps a share for a holder's key.
func wrapShare(w *tokens.Worker, s pkcs11.SessionHandle, public []byte, i int, share pkcs11.ObjectHandle, holder []byte) (hsm.Holder, error) {
	h := hsm.Holder{Point: holder}
	p, err := hsm.PointOn(holder)
	if err != nil {
		return h, &hsm.Error{Code: hsm.BadInput, Detail: "holder of a share: " + err.Error()}
	}

	ours, ephemeral, err := ECPair(w, s, fmt.Sprint(p.Curve()), false)
	if err != nil {
		return h, err
	}
	defer w.Lib.DestroyObject(s, ours)

	h.Ephemeral = ephemeral
	agreed, err := agreeInside(w, s, ours, holder)
	if err != nil {
		return h, err
	}
	defer w.Lib.DestroyObject(s, agreed)

	h.Wrapped, err = withDerivedKey(w, s, agreed, hsm.HolderContext(public, i, h), hsm.UseWrap, func(kek pkcs11.ObjectHandle) ([]byte, error) {
		return w.Direct.WrapKey(s, w.KWP(s), kek, share, 64)
	})
	return h, err
}

// withDerivedKey derives a key with the usage u from another key and a context, runs f with it, and destroys it.
func withDerivedKey(w *tokens.Worker, s pkcs11.SessionHandle, from pkcs11.ObjectHandle, context []byte,
	u hsm.Usage, f func(pkcs11.ObjectHandle) ([]byte, error)) ([]byte, error) {
	key, err := subKey(w, s, from, context, u)
	if err != nil {
		return nil, err
	}
	defer w.Lib.DestroyObject(s, key)
	return f(key)
}

// noIV is safe for a key that encrypts only once.
var noIV = make([]byte, aes.BlockSize)

// fillBox wraps the backup key under the last share of a group, and encrypts that under each share before it.
func fillBox(w *tokens.Worker, s pkcs11.SessionHandle, public []byte, group []int, shares map[int]pkcs11.ObjectHandle,
	private pkcs11.ObjectHandle) (hsm.Box, error) {
	last := len(group) - 1
	blob, err := withDerivedKey(w, s, shares[group[last]], hsm.BoxContext(public, group, last), hsm.UseWrap, func(kek pkcs11.ObjectHandle) ([]byte, error) {
		return w.Direct.WrapKey(s, w.KWP(s), kek, private, 1024)
	})
	for layer := last - 1; layer >= 0 && err == nil; layer-- {
		blob, err = withDerivedKey(w, s, shares[group[layer]], hsm.BoxContext(public, group, layer), hsm.UseEncrypt, func(key pkcs11.ObjectHandle) ([]byte, error) {
			if err := w.Lib.EncryptInit(s, p11.Mechanism(pkcs11.CKM_AES_CBC_PAD, noIV), key); err != nil {
				return nil, err
			}
			return w.Lib.Encrypt(s, blob)
		})
	}
	return hsm.Box{Shares: group, Blob: blob}, err
}

// openBox reverses fillBox: it unwraps the backup key from a box whose shares were all received, and verifies it.
func openBox(w *tokens.Worker, s pkcs11.SessionHandle, l hsm.Lock, box hsm.Box, shares map[int]pkcs11.ObjectHandle) (pkcs11.ObjectHandle, error) {
	broken := func(err error) (pkcs11.ObjectHandle, error) {
		return 0, &hsm.Error{Code: hsm.BadWrapped, Object: "backup key", Detail: err.Error()}
	}

	group := box.Shares
	last := len(box.Shares) - 1
	blob := box.Blob
	err := error(nil)
	for layer := range last {
		if blob, err = withDerivedKey(w, s, shares[group[layer]], hsm.BoxContext(l.Public, group, layer), hsm.UseDecrypt,
			func(key pkcs11.ObjectHandle) ([]byte, error) {
				if err := w.Lib.DecryptInit(s, p11.Mechanism(pkcs11.CKM_AES_CBC_PAD, noIV), key); err != nil {
					return nil, err
				}
				return w.Lib.Decrypt(s, blob)
			}); err != nil {
			return broken(err)
		}
	}

	if len(blob) < 16 || len(blob)%8 != 0 {
		return broken(fmt.Errorf("%d bytes are in the box", len(blob)))
	}

	kek, err := subKey(w, s, shares[group[last]], hsm.BoxContext(l.Public, group, last), hsm.UseUnwrap)
	if err != nil {
		return 0, err
	}
	defer w.Lib.DestroyObject(s, kek)

	public, err := pubkey.NewEC(pubkey.Params("P-521"), l.Public)
	if err != nil {
		return broken(err)
	}

	private, err := unwrapToSession(w, &Transfer{Session: s, packageKey: kek},
		hsm.Incoming{Key: hsm.Key{Class: hsm.PrivateKey, Type: "EC", Curve: "P-521", Public: public.DER()}, Blob: blob}, hsm.UseDerive)
	if err != nil {
		return 0, err
	}
	if err := verifyByAgreement(w, s, private, l.Public); err != nil {
		w.Lib.DestroyObject(s, private)
		return 0, err
	}
	return private, nil
}

// verifyByAgreement verifies a private key against its public key, by a key agreement with a new key.
func verifyByAgreement(w *tokens.Worker, s pkcs11.SessionHandle, private pkcs11.ObjectHandle, public []byte) error {
	p, err := ecdh.P521().NewPublicKey(public)
	if err != nil {
		return err
	}

	fresh, err := ecdh.P521().GenerateKey(rand.Reader)
	if err != nil {
		return err
	}

	want, err := fresh.ECDH(p)
	if err != nil {
		return err
	}

	agreed, err := agreeInside(w, s, private, fresh.PublicKey().Bytes())
	if err != nil {
		return err
	}
	defer w.Lib.DestroyObject(s, agreed)

	check, err := checkValueInToken(w, s, agreed)
	if err == nil && !bytes.Equal(check, hsm.CheckOf(want)) {
		err = &hsm.Error{Code: hsm.NotProved, Object: "backup key", Detail: "another key is in the box"}
	}
	return err
}

// checkValueInToken computes hsm.CheckOf for a key whose value stays in the token.
func checkValueInToken(w *tokens.Worker, s pkcs11.SessionHandle, key pkcs11.ObjectHandle) ([]byte, error) {
	return withDerivedKey(w, s, key, hsm.CheckContext(), hsm.UseEncrypt, func(key pkcs11.ObjectHandle) ([]byte, error) {
		if err := w.Lib.EncryptInit(s, p11.Mechanism(pkcs11.CKM_AES_ECB, nil), key); err != nil {
			return nil, err
		}
		return w.Lib.Encrypt(s, make([]byte, aes.BlockSize))
	})
}

// OpenLock begins to unlock a backup key. It returns the public point for which holders wrap their shares.
func OpenLock(w *tokens.Worker, a hsm.OpenLockArgs) (hsm.ExportReply, error) {
	if err := a.Lock.Check(); err != nil {
		return hsm.ExportReply{}, err
	}
	o := &backupKeyUnlock{lock: a.Lock, shares: map[int]pkcs11.ObjectHandle{}}
	id, err := beginTransfer(w, a.Serial, func(tr *Transfer) error {
		tr.unlocking = o
		return w.WithWriteLock(func() (err error) {
			tr.ephemeralKey, o.receiver, err = ECPair(w, tr.Session, "P-521", false)
			return err
		})
	})
	return hsm.ExportReply{Session: id, Ephemeral: o.receiver}, err
}

// withUnlock runs f with a transfer that OpenLock has begun. It holds Worker.Lock for writing.
func withUnlock(w *tokens.Worker, session uint64, f func(*Transfer, *backupKeyUnlock) error) (hsm.Empty, error) {
	tr, err := transferByID(w, session)
	if err != nil {
		return hsm.Empty{}, err
	}
	if tr.unlocking == nil {
		return hsm.Empty{}, &hsm.Error{Code: hsm.BadInput, Detail: "no backup key is being opened"}
	}
	tr.mu.Lock()
	defer tr.mu.Unlock()
	return hsm.Empty{}, p11.Failure("backup key", w.WithWriteLock(func() error { return f(tr, tr.unlocking) }))
}

// TakeShare receives a share that its holder has wrapped for this transfer.
func TakeShare(w *tokens.Worker, a hsm.TakeShareArgs) (hsm.Empty, error) {
	return withUnlock(w, a.Session, func(tr *Transfer, o *backupKeyUnlock) error { return unwrapShare(w, tr, o, a.Share, a.Given, a.About) })
}

// unwrapShare unwraps share i inside the token, verifies its check value, and adds it to o.
func unwrapShare(w *tokens.Worker, tr *Transfer, o *backupKeyUnlock, i int, g hsm.Given, about []byte) error {
	if i < 0 || i >= len(o.lock.Shares) || len(g.Wrapped) != 40 {
		return &hsm.Error{Code: hsm.BadInput, Detail: "there is no such share"}
	}

	s := tr.Session
	kek, err := deriveKEK(w, s, tr.ephemeralKey, g.Ephemeral, hsm.GivenContext(o.lock.Public, i, o.receiver, g.Ephemeral, about), hsm.UseUnwrap)
	if err != nil {
		return err
	}
	defer w.Lib.DestroyObject(s, kek)

	share, err := w.Lib.UnwrapKey(s, p11.Mechanism(w.KWP(s), nil), kek, g.Wrapped,
		p11.SessionSecret(pkcs11.CKK_AES, hsm.UseDerive, p11.Attr(pkcs11.CKA_EXTRACTABLE, false)))
	if err != nil {
		return &hsm.Error{Code: hsm.BadWrapped, Detail: fmt.Sprintf("share %d was changed on the way: %v", i+1, err)}
	}

	check, err := checkValueInToken(w, s, share)
	if err == nil && !bytes.Equal(check, o.lock.Shares[i].Check) {
		err = &hsm.Error{Code: hsm.BadWrapped, Detail: fmt.Sprintf("share %d has another check value", i+1)}
	}
	if err != nil {
		w.Lib.DestroyObject(s, share)
		return err
	}
	o.shares[i] = share
	return nil
}

// UseShare receives a share by its holder's private key, as derived from the recovery code. The worker does the holder's part.
func UseShare(w *tokens.Worker, a hsm.UseShareArgs) (hsm.Empty, error) {
	defer clear(a.Code)
	return withUnlock(w, a.Session, func(tr *Transfer, o *backupKeyUnlock) error {
		key, err := ecdh.P521().NewPrivateKey(a.Code)
		if err != nil || a.Share < 0 || a.Share >= len(o.lock.Shares) {
			return &hsm.Error{Code: hsm.BadInput, Detail: "there is no such share, or no such key"}
		}
		share := o.lock.Shares[a.Share]
		g, err := hsm.Ask{Public: o.lock.Public, Share: a.Share, Check: share.Check, Holders: share.Holders, Receiver: o.receiver}.Give(key)
		if err != nil {
			return err
		}
		return unwrapShare(w, tr, o, a.Share, g, nil)
	})
}

// Unlock unwraps the backup key from the first box whose shares were all received.
func Unlock(w *tokens.Worker, a hsm.EndArgs) (hsm.Empty, error) {
	return withUnlock(w, a.Session, func(tr *Transfer, o *backupKeyUnlock) error {
		if tr.unwrapper != nil {
			return nil
		}

	boxes:
		for _, box := range o.lock.Boxes {
			for _, i := range box.Shares {
				if _, come := o.shares[i]; !come {
					continue boxes
				}
			}
			key, err := openBox(w, tr.Session, o.lock, box, o.shares)
			if err == nil {
				tr.unwrapper = &packageKeyUnwrapper{scheme: hsm.Scheme, handle: key}
			}
			return err
		}

		return &hsm.Error{Code: hsm.TooFew, Detail: fmt.Sprintf("%d of %d have come", len(o.shares), o.lock.Need)}
	})
}
