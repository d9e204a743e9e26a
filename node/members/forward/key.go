package forward

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/hpke"
	"crypto/rand"
	"crypto/sha512"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/keyferry/keyferry/node/base/acts"
)

// A signedKey is a node's sealing key, signed with its identity key. The state has the sealing key only of nodes that have a slot.
type signedKey struct {
	KEM       uint16 `json:"kem"`
	Key       []byte `json:"key"`
	Signature []byte `json:"signature"`
}

// keyTimeout limits the wait for a node's signed key.
const keyTimeout = 15 * time.Second

func (k signedKey) digest(cluster, node string) []byte {
	sum := sha512.Sum512(fmt.Appendf(nil, "keyferry sealing key v1\n%s\n%s\n%d\n%x", cluster, node, k.KEM, k.Key))
	return sum[:]
}

// ServeKey answers GET on Path.
func (p *Peer) ServeKey(w http.ResponseWriter, r *http.Request) {
	if err := p.Admit(p.deps.PeerOf(r)); err != nil {
		refuse(w, err)
		return
	}
	stated, err := p.signKey()
	if err != nil {
		refuse(w, fmt.Errorf("node %s cannot decrypt forms from other nodes now: %w", p.h.Name(), err))
		return
	}
	w.Header().Set(kindHeader, kindAnswer)
	acts.Respond(w, http.StatusOK, stated)
}

func (p *Peer) signKey() (signedKey, error) {
	key, err := p.deps.Sealing()
	if err != nil {
		return signedKey{}, err
	}

	signer, err := p.deps.Signer()
	if err != nil {
		return signedKey{}, err
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	stated := signedKey{KEM: key.KEM().ID(), Key: key.PublicKey().Bytes()}
	digest := stated.digest(p.h.State().Cluster.ID, p.h.Name())
	if identity, ok := signer.Public().(*ecdsa.PublicKey); ok && bytes.Equal(p.signed.Key, stated.Key) && ecdsa.VerifyASN1(identity, digest, p.signed.Signature) {
		return p.signed, nil
	}
	if stated.Signature, err = signer.Sign(rand.Reader, digest, crypto.SHA512); err != nil {
		return signedKey{}, err
	}
	p.signed = stated
	return stated, nil
}

// fetchKey fetches a node's sealing key. That is done before each form, because it also shows whether the node is reachable and would
// accept the form, while it is still certain that nothing was done.
func (p *Peer) fetchKey(ctx context.Context, node string) (hpke.PublicKey, error) {
	ctx, cancel := context.WithTimeout(ctx, keyTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+node+Path, nil)
	if err != nil {
		return nil, err
	}

	resp, err := p.do(req, ErrOffline)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()

	var stated signedKey
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxText)).Decode(&stated); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrOffline, err)
	}

	identity, err := p.deps.IdentityKey(node)
	if err != nil {
		return nil, acts.Refusing(err)
	}

	kem, err := hpke.NewKEM(stated.KEM)
	if err != nil || !ecdsa.VerifyASN1(identity, stated.digest(p.h.State().Cluster.ID, node), stated.Signature) {
		return nil, acts.Refuse("the key with which forms for %s are encrypted is not signed by that node", node)
	}

	key, err := kem.NewPublicKey(stated.Key)
	if err != nil {
		return nil, acts.Refuse("the key with which forms for %s are encrypted cannot be read", node)
	}
	return key, nil
}
