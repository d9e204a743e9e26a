// A disk that is locked with a public key is lost if the client cannot use the private key. This file tries that key before systemd
// gets the public one.

package cryptoki

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"slices"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// diskLocker locks a disk with a public key, and can remove its passphrase, without ever trying the private key. Its calls look like
// those of any program that reads a public key, so it is recognized by its name.
const diskLocker = "systemd-cryptenroll"

var publicParts = []uint64{pkcs11.CKA_PUBLIC_KEY_INFO, pkcs11.CKA_VALUE, pkcs11.CKA_EC_POINT, pkcs11.CKA_MODULUS}

// checkDiskLocker keeps a public key or certificate from diskLocker unless this client can unlock with it.
func (c *call) checkDiskLocker(o *object, asked template) error {
	if c.program != diskLocker || !slices.ContainsFunc(asked, func(a field) bool { return slices.Contains(publicParts, a.number) }) {
		return nil
	}
	if err := c.tryUnlocking(o); err != nil {
		return refusal(pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED, "%s does not get the key %q, which could not unlock the disk: %v", diskLocker, o.Label, err)
	}
	return nil
}

// tryUnlocking recovers a new secret as systemd does.
func (c *call) tryUnlocking(o *object) error {
	if err := c.requireLogin(); err != nil {
		return err
	}

	public := o.Value
	if certificate, err := x509.ParseCertificate(o.Value); err == nil {
		public = certificate.RawSubjectPublicKeyInfo
	}

	x, err := c.currentIndex()
	if err != nil {
		return err
	}

	i := slices.IndexFunc(x.all, func(k *object) bool {
		return k.Class == p11client.PrivateKey && bytes.Equal(k.Value, public) && k.key() != nil
	})
	if i < 0 {
		return errors.New("the client has no private key for it")
	}

	err = TryDecrypting(c.ctx, c.slot, c.proof, x.all[i].Object)
	if _, listed := c.offered()[pkcs11.CKM_ECDH1_DERIVE]; err == nil && !listed && x.all[i].key().Type == pubkey.EC { // systemd asks for that first
		return errors.New("the token does not list ECDH yet, so try again in a moment")
	}
	return err
}

// TryDecrypting has a private key recover a new secret, by ECDH or RSA PKCS #1.
func TryDecrypting(ctx context.Context, slot p11client.Slot, proof p11client.Proof, key p11client.Object) error {
	public, err := pubkey.Parse(key.Value)
	if err != nil {
		return err
	}

	var want, got []byte
	switch public.Type {
	case pubkey.EC:
		partner := pubkey.NewPartner(public.Curve)
		got, err = slot.Derive(ctx, proof, p11client.Derive{Key: key.Ref, Point: partner.Point()})
		want = partner.Secret(public)
		got = pubkey.Trim(got)
	case pubkey.RSA:
		want = []byte(rand.Text())
		op := operation{Mechanism: pkcs11.CKM_RSA_PKCS, Public: key.Value, Size: resultSize(public), Input: want}
		if got, err = op.encrypt(); err == nil {
			got, err = slot.Decrypt(ctx, proof, p11client.Decrypt{Key: key.Ref, Scheme: p11client.RSAPKCS1, Data: got})
		}
	default:
		err = errors.New("use an EC or RSA key")
	}
	if err == nil && !bytes.Equal(got, want) {
		err = errors.New("the HSM has returned a wrong secret")
	}
	return err
}
