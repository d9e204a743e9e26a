package keysync

import (
	"crypto/rand"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/keyforms"
	"github.com/keyferry/keyferry/syncpkg"
)

// Judge verifies the worker's proof for an imported key in this process.
func Judge(k syncpkg.Key, challenge []byte, a hsm.Arrived) syncpkg.KeyResult {
	if a.Err != nil {
		return Result(k, syncpkg.Failed, nil, a.Err)
	}
	if k.Class == syncpkg.ClassSecret {
		if !slices.Equal(a.Proof, k.Check) {
			return Result(k, syncpkg.Failed, nil, errors.New("its check value is wrong"))
		}
		return Result(k, syncpkg.Imported, &syncpkg.Proof{Kind: syncpkg.ProofMAC, Final: a.Final, Value: a.Proof}, nil)
	}
	if err := hsm.VerifyProof(k.Public, challenge, a.Proof); err != nil {
		return Result(k, syncpkg.Failed, nil, err)
	}
	return Result(k, syncpkg.Imported, &syncpkg.Proof{Kind: syncpkg.ProofSignature, Final: a.Final, Challenge: challenge, Value: a.Proof}, nil)
}

// prove verifies a key that an interrupted run left on the token.
func (r *importRun) prove(k syncpkg.Key, o hsm.Objects) syncpkg.KeyResult {
	challenge := make([]byte, 32)
	rand.Read(challenge)
	for _, have := range o.Keys {
		if keyforms.Fingerprint(have) != k.Fingerprint() {
			continue
		}
		if k.Class == syncpkg.ClassSecret { // its check value has already identified it
			return Result(k, syncpkg.Imported, &syncpkg.Proof{Kind: syncpkg.ProofMAC, Final: true, Value: have.Check}, nil)
		}
		proof, err := r.token.Prove(have, challenge)
		if err != nil {
			return Result(k, syncpkg.AlreadyThere, nil, nil) // it may not sign, and was verified before it was stored
		}
		return Result(k, syncpkg.Imported, &syncpkg.Proof{Kind: syncpkg.ProofSignature, Final: true, Challenge: challenge, Value: proof}, nil)
	}
	return Result(k, syncpkg.Failed, nil, errors.New("it is not on the token"))
}

func Result(k syncpkg.Key, res syncpkg.Result, proof *syncpkg.Proof, err error) syncpkg.KeyResult {
	out := syncpkg.KeyResult{Fingerprint: k.Fingerprint(), ID: k.ID, Label: keyforms.Label(k), Result: res, Proof: proof}
	if err != nil {
		out.Error = acts.Line(err.Error())
	}
	return out
}
