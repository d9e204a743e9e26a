package tokens

import (
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// Prove lets a private key prove that it is the one that was promised, by a signature that its public key verifies.
func (w *Worker) Prove(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, k hsm.Key, challenge []byte) ([]byte, error) {
	m, data, err := hsm.ProofInput(k, challenge)
	if err != nil {
		return nil, err
	}
	var signature []byte
	if err := w.WithReadLock(func() (err error) {
		signature, err = w.signIn(s, h, m, data)
		return err
	}); err != nil {
		return nil, p11.Explain(p11.InCall("C_Sign", err), hsm.NotProved, "", "it does not sign: ")
	}
	return signature, hsm.VerifyProof(k.Public, challenge, signature)
}
