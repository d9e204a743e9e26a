// This file has the operations that sign and that return random bytes. They run in pooled sessions (tokens/session_use.go).

package keyuse

import (
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

func Sign(w *tokens.Worker, a hsm.SignArgs) (hsm.BytesReply, error) {
	key, err := w.HandleOf(a.Ref)
	if err != nil {
		return hsm.BytesReply{}, p11.Failure("token "+a.Serial, err)
	}
	var signature []byte
	err = w.WithPooledSession(a.Serial, func(s pkcs11.SessionHandle) (err error) {
		signature, err = w.SignBy(s, key, hsm.Method{Mechanism: a.Mechanism, Hash: a.Hash, Salt: a.Salt, Hashes: a.Hashes}, a.Data)
		return err
	})
	return hsm.BytesReply{Bytes: signature}, err
}

// randomPart is the number of bytes requested in one call: small devices limit the size of their responses.
const randomPart = 1024

func Random(w *tokens.Worker, a hsm.RandomArgs) (hsm.BytesReply, error) {
	random := make([]byte, 0, a.Length)
	for len(random) < a.Length {
		if err := w.WithPooledSession(a.Serial, func(s pkcs11.SessionHandle) error {
			part, err := w.Lib.GenerateRandom(s, min(a.Length-len(random), randomPart))
			if err == pkcs11.Error(pkcs11.CKR_RANDOM_NO_RNG) {
				return &hsm.Error{Code: hsm.Unsupported, Detail: "the token has no generator of random numbers"}
			}
			random = append(random, part...)
			clear(part)
			return err
		}); err != nil {
			return hsm.BytesReply{}, err
		}
	}

	return hsm.BytesReply{Bytes: random}, nil
}
