package cryptoki

import (
	"crypto/rand"
	"slices"

	"github.com/cloudflare/circl/sign/mldsa/mldsa44"
	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// mldsa puts a new ML-DSA key on the token.
func (p program) mldsa() (pair, *mldsa44.PublicKey) {
	public, private, err := mldsa44.GenerateKey(rand.Reader)
	p.ok(err)
	info, err := pubkey.NewMLDSA(pubkey.MLDSA44, public.Bytes())
	p.ok(err)

	key := p11client.Object{Class: p11client.PrivateKey, Ref: "ml-dsa", Value: info.DER(), Usage: p11client.UseSign}
	half := key
	half.Class = p11client.PublicKey
	p.agent.slot.put(key)
	p.agent.slot.put(half)

	p.agent.slot.mu.Lock()
	defer p.agent.slot.mu.Unlock()
	p.agent.slot.keys[key.Ref] = private
	return pair{public: pkcs11.ObjectHandle(handleOf(half)), private: pkcs11.ObjectHandle(handleOf(key))}, public
}

// testLargeMessages signs as much as a large CRL has, at once and in the small parts of pkcs11-tool.
func testLargeMessages(p program) {
	k, public := p.mldsa()
	largest := make([]byte, p11client.MaxMessage)
	rand.Read(largest)

	p.ok(p.SignInit(p.session, mech(ckmMLDSA), k.private))
	signature, err := p.Sign(p.session, largest)
	p.ok(err)
	if !mldsa44.Verify(public, largest, nil, signature) {
		p.Error("the signature of the largest message is not valid")
	}

	p.ok(p.SignInit(p.session, mech(ckmMLDSA), k.private))
	p.want(pkcs11.CKR_DATA_LEN_RANGE, second(p.Sign(p.session, append(largest, 0))))
	p.says("this mechanism takes at most 16777216 bytes")
	if n := p.agent.slot.count("sign"); n != 1 {
		p.Errorf("nodes got %d requests", n)
	}

	crl := largest[:3<<20+5]
	inParts := func(update func(pkcs11.SessionHandle, []byte) error, data []byte) {
		for part := range slices.Chunk(data, 1024) {
			p.ok(update(p.session, part))
		}
	}

	before := p.agent.calls.Load()
	p.ok(p.SignInit(p.session, mech(ckmMLDSA), k.private))
	inParts(p.SignUpdate, crl[:1<<20])
	state, err := p.GetOperationState(p.session)
	p.ok(err)
	inParts(p.SignUpdate, crl[1<<20:])
	signature, err = p.SignFinal(p.session)
	p.ok(err)
	if calls := p.agent.calls.Load() - before; calls > 200 {
		p.Errorf("the message went to the agent and back %d times", calls)
	}
	if !mldsa44.Verify(public, crl, nil, signature) {
		p.Error("the signature of a message in parts is not valid")
	}

	p.ok(p.VerifyInit(p.session, mech(ckmMLDSA), k.public))
	inParts(p.VerifyUpdate, crl)
	p.ok(p.VerifyFinal(p.session, signature))

	// The saved state has the parts that waited in the module, and restoring it drops those that wait then.
	p.ok(p.SignInit(p.session, mech(ckmMLDSA), k.private))
	inParts(p.SignUpdate, crl[:200<<10])
	p.ok(p.SetOperationState(p.session, state, 0, 0))
	signature, err = p.SignFinal(p.session)
	p.ok(err)
	if !mldsa44.Verify(public, crl[:1<<20], nil, signature) {
		p.Error("the signature from a saved state is not valid")
	}
}
