// This file creates and unlocks the backup key, the P-521 key pair for which the keys in backups are wrapped. Its private half is
// stored only in an hsm.Lock, which any m of n shares unlock. A share is a random AES key, wrapped for the EC key of each of its
// holders. For each group of m shares, the lock has a box: the private key, encrypted under all shares of that group. The backup
// key and its shares are session objects: they leave the token only wrapped, and are destroyed with their session.

package worker

import (
	"bytes"
	"crypto/aes"
	"crypto/ecdh"
	"crypto/rand"
	"fmt"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// A backupKeyUnlock is the state of a transfer that collects shares to unlock the backup key.
type backupKeyUnlock struct {
	lock     hsm.Lock
	receiver []byte                      // public point of transfer.ephemeralKey, for which holders wrap their shares
	shares   map[int]pkcs11.ObjectHandle // the shares received so far, by their index
}

// makeLock creates a backup key, and returns it in its locked form.
func (w *worker) makeLock(a hsm.MakeLockArgs) (hsm.Lock, error) {
	l := hsm.Lock{Need: a.Need}
	if len(a.Holders) > hsm.MaxShares || a.Need < 1 || a.Need > len(a.Holders) {
		return l, &hsm.Error{Code: hsm.BadInput, Object: "backup key",
			Detail: fmt.Sprintf("%d of %d shares are to open it; it can have %d", a.Need, len(a.Holders), hsm.MaxShares)}
	}
	err := w.withSession(a.Serial, func(_ *openToken, s pkcs11.SessionHandle) error {
		return w.withWriteLock(func() error { return w.createBackupKey(s, a, &l) })
	})
	return l, failure("backup key", err)
}

// createBackupKey creates the backup key, its shares and its boxes, and writes them to l. It tests each box by opening it. The
// caller holds worker.lock.
func (w *worker) createBackupKey(s pkcs11.SessionHandle, a hsm.MakeLockArgs, l *hsm.Lock) error {
	private, public, err := w.ecPair(s, "P-521", true)
	if err != nil {
		return err
	}

	l.Public = public
	o := &backupKeyUnlock{shares: map[int]pkcs11.ObjectHandle{}}
	for i, point := range a.Holders {
		share, err := w.lib.GenerateKey(s, mechanism(pkcs11.CKM_AES_KEY_GEN, nil),
			sessionSecret(pkcs11.CKK_AES, hsm.UseDerive, attr(pkcs11.CKA_VALUE_LEN, 32), attr(pkcs11.CKA_EXTRACTABLE, true)))
		if err != nil {
			return err
		}

		o.shares[i] = share
		check, err := w.checkValueInToken(s, share)
		if err != nil {
			return err
		}

		holder, err := w.wrapShare(s, public, i, share, point)
		if err != nil {
			return err
		}

		l.Shares = append(l.Shares, hsm.Share{Check: check, Holders: []hsm.Holder{holder}})
		for _, c := range a.Copies {
			if c.Share != i {
				continue
			}
			if holder, err = w.wrapShare(s, public, i, share, c.Point); err != nil {
				return err
			}
			l.Shares[i].Holders = append(l.Shares[i].Holders, holder)
		}
	}

	for _, group := range hsm.Groups(len(a.Holders), a.Need) {
		box, err := w.fillBox(s, public, group, o.shares, private)
		if err != nil {
			return err
		}
		l.Boxes = append(l.Boxes, box)
		opened, err := w.openBox(s, *l, box, o.shares)
		if err != nil {
			return err
		}
		w.lib.DestroyObject(s, opened)
	}

	return nil
}

// wrapShare wraps a share for a holder's key.
func (w *worker) wrapShare(s pkcs11.SessionHandle, public []byte, i int, share pkcs11.ObjectHandle, holder []byte) (hsm.Holder, error) {
	h := hsm.Holder{Point: holder}
	p, err := hsm.PointOn(holder)
	if err != nil {
		return h, &hsm.Error{Code: hsm.BadInput, Detail: "holder of a share: " + err.Error()}
	}

	ours, ephemeral, err := w.ecPair(s, fmt.Sprint(p.Curve()), false)
	if err != nil {
		return h, err
	}
	defer w.lib.DestroyObject(s, ours)

	h.Ephemeral = ephemeral
	agreed, err := w.agreeInside(s, ours, holder)
	if err != nil {
		return h, err
	}
	defer w.lib.DestroyObject(s, agreed)

	h.Wrapped, err = w.withDerivedKey(s, agreed, hsm.HolderContext(public, i, h), hsm.UseWrap, func(kek pkcs11.ObjectHandle) ([]byte, error) {
		return w.direct.wrapKey(s, w.kwp(s), kek, share, 64)
	})
	return h, err
}

// withDerivedKey derives a key with the usage u from another key and a context, runs f with it, and destroys it.
func (w *worker) withDerivedKey(s pkcs11.SessionHandle, from pkcs11.ObjectHandle, context []byte,
	u hsm.Usage, f func(pkcs11.ObjectHandle) ([]byte, error)) ([]byte, error) {
	key, err := w.subKey(s, from, context, u)
	if err != nil {
		return nil, err
	}
	defer w.lib.DestroyObject(s, key)
	return f(key)
}

// noIV is safe for a key that encrypts only once.
var noIV = make([]byte, aes.BlockSize)

// fillBox wraps the backup key under the last share of a group, and encrypts that under each share before it.
func (w *worker) fillBox(s pkcs11.SessionHandle, public []byte, group []int, shares map[int]pkcs11.ObjectHandle, private pkcs11.ObjectHandle) (hsm.Box, error) {
	last := len(group) - 1
	blob, err := w.withDerivedKey(s, shares[group[last]], hsm.BoxContext(public, group, last), hsm.UseWrap, func(kek pkcs11.ObjectHandle) ([]byte, error) {
		return w.direct.wrapKey(s, w.kwp(s), kek, private, 1024)
	})
	for layer := last - 1; layer >= 0 && err == nil; layer-- {
		blob, err = w.withDerivedKey(s, shares[group[layer]], hsm.BoxContext(public, group, layer), hsm.UseEncrypt, func(key pkcs11.ObjectHandle) ([]byte, error) {
			if err := w.lib.EncryptInit(s, mechanism(pkcs11.CKM_AES_CBC_PAD, noIV), key); err != nil {
				return nil, err
			}
			return w.lib.Encrypt(s, blob)
		})
	}
	return hsm.Box{Shares: group, Blob: blob}, err
}

// openBox reverses fillBox: it unwraps the backup key from a box whose shares were all received, and verifies it.
func (w *worker) openBox(s pkcs11.SessionHandle, l hsm.Lock, box hsm.Box, shares map[int]pkcs11.ObjectHandle) (pkcs11.ObjectHandle, error) {
	broken := func(err error) (pkcs11.ObjectHandle, error) {
		return 0, &hsm.Error{Code: hsm.BadWrapped, Object: "backup key", Detail: err.Error()}
	}

	group := box.Shares
	last := len(box.Shares) - 1
	blob := box.Blob
	err := error(nil)
	for layer := range last {
		if blob, err = w.withDerivedKey(s, shares[group[layer]], hsm.BoxContext(l.Public, group, layer), hsm.UseDecrypt,
			func(key pkcs11.ObjectHandle) ([]byte, error) {
				if err := w.lib.DecryptInit(s, mechanism(pkcs11.CKM_AES_CBC_PAD, noIV), key); err != nil {
					return nil, err
				}
				return w.lib.Decrypt(s, blob)
			}); err != nil {
			return broken(err)
		}
	}

	if len(blob) < 16 || len(blob)%8 != 0 {
		return broken(fmt.Errorf("%d bytes are in the box", len(blob)))
	}

	kek, err := w.subKey(s, shares[group[last]], hsm.BoxContext(l.Public, group, last), hsm.UseUnwrap)
	if err != nil {
		return 0, err
	}
	defer w.lib.DestroyObject(s, kek)

	public, err := pubkey.NewEC(pubkey.Params("P-521"), l.Public)
	if err != nil {
		return broken(err)
	}

	private, err := w.unwrapToSession(&transfer{session: s, packageKey: kek},
		hsm.Incoming{Key: hsm.Key{Class: hsm.PrivateKey, Type: "EC", Curve: "P-521", Public: public.DER()}, Blob: blob}, hsm.UseDerive)
	if err != nil {
		return 0, err
	}
	if err := w.verifyByAgreement(s, private, l.Public); err != nil {
		w.lib.DestroyObject(s, private)
		return 0, err
	}
	return private, nil
}

// verifyByAgreement verifies a private key against its public key, by a key agreement with a new key.
func (w *worker) verifyByAgreement(s pkcs11.SessionHandle, private pkcs11.ObjectHandle, public []byte) error {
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

	agreed, err := w.agreeInside(s, private, fresh.PublicKey().Bytes())
	if err != nil {
		return err
	}
	defer w.lib.DestroyObject(s, agreed)

	check, err := w.checkValueInToken(s, agreed)
	if err == nil && !bytes.Equal(check, hsm.CheckOf(want)) {
		err = &hsm.Error{Code: hsm.NotProved, Object: "backup key", Detail: "another key is in the box"}
	}
	return err
}

// checkValueInToken computes hsm.CheckOf for a key whose value stays in the token.
func (w *worker) checkValueInToken(s pkcs11.SessionHandle, key pkcs11.ObjectHandle) ([]byte, error) {
	return w.withDerivedKey(s, key, hsm.CheckContext(), hsm.UseEncrypt, func(key pkcs11.ObjectHandle) ([]byte, error) {
		if err := w.lib.EncryptInit(s, mechanism(pkcs11.CKM_AES_ECB, nil), key); err != nil {
			return nil, err
		}
		return w.lib.Encrypt(s, make([]byte, aes.BlockSize))
	})
}

// openLock begins to unlock a backup key. It returns the public point for which holders wrap their shares.
func (w *worker) openLock(a hsm.OpenLockArgs) (hsm.ExportReply, error) {
	if err := a.Lock.Check(); err != nil {
		return hsm.ExportReply{}, err
	}
	o := &backupKeyUnlock{lock: a.Lock, shares: map[int]pkcs11.ObjectHandle{}}
	id, err := w.beginTransfer(a.Serial, func(tr *transfer) error {
		tr.unlocking = o
		return w.withWriteLock(func() (err error) {
			tr.ephemeralKey, o.receiver, err = w.ecPair(tr.session, "P-521", false)
			return err
		})
	})
	return hsm.ExportReply{Session: id, Ephemeral: o.receiver}, err
}

// withUnlock runs f with a transfer that openLock has begun. It holds worker.lock for writing.
func (w *worker) withUnlock(session uint64, f func(*transfer, *backupKeyUnlock) error) (hsm.Empty, error) {
	tr, err := w.transferByID(session)
	if err != nil {
		return hsm.Empty{}, err
	}
	if tr.unlocking == nil {
		return hsm.Empty{}, &hsm.Error{Code: hsm.BadInput, Detail: "no backup key is being opened"}
	}
	tr.mu.Lock()
	defer tr.mu.Unlock()
	return hsm.Empty{}, failure("backup key", w.withWriteLock(func() error { return f(tr, tr.unlocking) }))
}

// takeShare receives a share that its holder has wrapped for this transfer.
func (w *worker) takeShare(a hsm.TakeShareArgs) (hsm.Empty, error) {
	return w.withUnlock(a.Session, func(tr *transfer, o *backupKeyUnlock) error { return w.unwrapShare(tr, o, a.Share, a.Given, a.About) })
}

// unwrapShare unwraps share i inside the token, verifies its check value, and adds it to o.
func (w *worker) unwrapShare(tr *transfer, o *backupKeyUnlock, i int, g hsm.Given, about []byte) error {
	if i < 0 || i >= len(o.lock.Shares) || len(g.Wrapped) != 40 {
		return &hsm.Error{Code: hsm.BadInput, Detail: "there is no such share"}
	}

	s := tr.session
	kek, err := w.deriveKEK(s, tr.ephemeralKey, g.Ephemeral, hsm.GivenContext(o.lock.Public, i, o.receiver, g.Ephemeral, about), hsm.UseUnwrap)
	if err != nil {
		return err
	}
	defer w.lib.DestroyObject(s, kek)

	share, err := w.lib.UnwrapKey(s, mechanism(w.kwp(s), nil), kek, g.Wrapped, sessionSecret(pkcs11.CKK_AES, hsm.UseDerive, attr(pkcs11.CKA_EXTRACTABLE, false)))
	if err != nil {
		return &hsm.Error{Code: hsm.BadWrapped, Detail: fmt.Sprintf("share %d was changed on the way: %v", i+1, err)}
	}

	check, err := w.checkValueInToken(s, share)
	if err == nil && !bytes.Equal(check, o.lock.Shares[i].Check) {
		err = &hsm.Error{Code: hsm.BadWrapped, Detail: fmt.Sprintf("share %d has another check value", i+1)}
	}
	if err != nil {
		w.lib.DestroyObject(s, share)
		return err
	}
	o.shares[i] = share
	return nil
}

// useShare receives a share by its holder's private key, as derived from the recovery code. The worker does the holder's part.
func (w *worker) useShare(a hsm.UseShareArgs) (hsm.Empty, error) {
	defer clear(a.Code)
	return w.withUnlock(a.Session, func(tr *transfer, o *backupKeyUnlock) error {
		key, err := ecdh.P521().NewPrivateKey(a.Code)
		if err != nil || a.Share < 0 || a.Share >= len(o.lock.Shares) {
			return &hsm.Error{Code: hsm.BadInput, Detail: "there is no such share, or no such key"}
		}
		share := o.lock.Shares[a.Share]
		g, err := hsm.Ask{Public: o.lock.Public, Share: a.Share, Check: share.Check, Holders: share.Holders, Receiver: o.receiver}.Give(key)
		if err != nil {
			return err
		}
		return w.unwrapShare(tr, o, a.Share, g, nil)
	})
}

// unlock unwraps the backup key from the first box whose shares were all received.
func (w *worker) unlock(a hsm.EndArgs) (hsm.Empty, error) {
	return w.withUnlock(a.Session, func(tr *transfer, o *backupKeyUnlock) error {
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
			key, err := w.openBox(tr.session, o.lock, box, o.shares)
			if err == nil {
				tr.unwrapper = &packageKeyUnwrapper{scheme: hsm.Scheme, handle: key}
			}
			return err
		}

		return &hsm.Error{Code: hsm.TooFew, Detail: fmt.Sprintf("%d of %d have come", len(o.shares), o.lock.Need)}
	})
}
