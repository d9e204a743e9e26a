package worker

import (
	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// prove lets a private key prove that it is the one that was promised, by a signature that its public key verifies.
func (w *worker) prove(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, k hsm.Key, challenge []byte) ([]byte, error) {
	m, data, err := hsm.ProofInput(k, challenge)
	if err != nil {
		return nil, err
	}
	var signature []byte
	if err := w.withReadLock(func() (err error) {
		signature, err = w.signIn(s, h, m, data)
		return err
	}); err != nil {
		return nil, explain(inCall("C_Sign", err), hsm.NotProved, "", "it does not sign: ")
	}
	return signature, hsm.VerifyProof(k.Public, challenge, signature)
}
