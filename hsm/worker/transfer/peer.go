// This file is the peer: a second HSM, simulated with Go's crypto packages, to which a token exports. That shows whether the token
// derives and wraps keys as other HSMs do. Exports check that first, and the self-test exchanges its keys with the peer.

package transfer

import (
	"crypto/ecdh"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"sync"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
)

// ExportToPeer begins an export to a new peer, and returns the value of the package key as the peer has unwrapped it. That is nil
// with hsm.SchemeWhole, where each key has its own.
func ExportToPeer(w *tokens.Worker, tr *Transfer, scheme string) (to Peer, packageKey []byte, err error) {
	if to, err = newPeer(scheme); err != nil {
		return to, nil, err
	}

	var ephemeral, wrapped []byte
	err = w.WithWriteLock(func() (err error) {
		if ephemeral, err = createPackageKey(w, tr, scheme); err == nil {
			wrapped, err = wrapPackageKey(w, tr, to.Receiver)
		}
		return err
	})
	if err == nil && scheme != hsm.SchemeWhole {
		packageKey, err = to.UnwrapPackageKey(ephemeral, wrapped)
	}
	return to, packageKey, err
}

// PeerRSA returns the peer's RSA key. It is generated once, because that takes longer than the rest of the test.
var PeerRSA = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, TestBits) })

const TestBits = 2048

// A Peer is the receiver of an export, with the transport key for one scheme: either ec or rsa.
type Peer struct {
	hsm.Receiver
	ec  *ecdh.PrivateKey
	rsa *rsa.PrivateKey
}

func newPeer(scheme string) (p Peer, err error) {
	if scheme == hsm.Scheme {
		if p.ec, err = ecdh.P521().GenerateKey(rand.Reader); err == nil {
			p.Transport = p.ec.PublicKey().Bytes()
			p.Context = hsm.CheckContext()
		}
	} else if p.rsa, err = PeerRSA(); err == nil {
		p.Transport, err = x509.MarshalPKIXPublicKey(p.rsa.Public())
	}
	return p, err
}

// WrongAnswer returns the error for a token whose result differs from that of the peer.
func WrongAnswer(call, what string) error {
	return &hsm.Error{Code: hsm.Unsupported, Call: call, Detail: "the result of " + what + " (" + call + ") differs from that of other HSMs"}
}

// UnwrapPackageKey returns the value of a package key that the token has wrapped for the peer.
func (p Peer) UnwrapPackageKey(ephemeral, wrapped []byte) ([]byte, error) {
	if p.rsa != nil {
		key, err := rsa.DecryptOAEP(sha256.New(), nil, p.rsa, wrapped, nil)
		if err != nil || len(key) != 32 {
			return nil, WrongAnswer("C_WrapKey", "RSA-OAEP")
		}
		return key, nil
	}

	shared, err := AgreeInSoftware(p.ec, ephemeral)
	if err != nil {
		return nil, err
	}
	if key := hsm.UnwrapKWP(hsm.SubKey(shared, p.Context), wrapped); len(key) == 32 {
		return key, nil
	}
	return nil, WrongAnswer("C_DeriveKey", "deriving a key and wrapping with it")
}

func AgreeInSoftware(own *ecdh.PrivateKey, point []byte) ([]byte, error) {
	other, err := own.Curve().NewPublicKey(point)
	if err != nil {
		return nil, WrongAnswer("C_GenerateKeyPair", "creating an EC key")
	}
	return own.ECDH(other)
}
