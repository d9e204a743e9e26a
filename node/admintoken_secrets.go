package node

import (
	"crypto/x509"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node/backups"
)

// adminToken returns the token with the node's own keys, in which backup keys are created and unwrapped.
func (id *Identity) adminToken() (*hsm.Token, error) {
	id.mu.Lock()
	defer id.mu.Unlock()
	if id.admin == nil || id.pik == nil {
		return nil, errAdminClosed
	}
	return id.admin, nil
}

// module returns the name of the admin token's module.
func (id *Identity) module() string {
	id.mu.Lock()
	defer id.mu.Unlock()
	return id.rec.Module
}

// secrets returns the admin token's secrets for a backup. The caller clears them, even after an error.
func (id *Identity) secrets() (s backups.AdminSecrets, err error) {
	id.mu.Lock()
	rec := id.rec
	id.mu.Unlock()
	s = backups.AdminSecrets{Module: rec.Module, Serial: rec.Serial, Label: rec.Label,
		Identity: rec.identityID(), Owner: rec.ownerID(), HoldsOwner: rec.HoldsOwner}
	sealer := id.node.sealer
	if s.Code, err = sealer.Open(sealedCode, rec.Code); err != nil {
		return s, err
	}
	s.Seal, err = sealer.Open(sealedMLKEM, rec.MLKEM)
	return s, err
}

// certificates returns the current identity certificate and the owner certificate that issued it, in DER.
func (id *Identity) certificates() (pic, poc []byte, err error) {
	id.mu.Lock()
	defer id.mu.Unlock()
	for _, owner := range []*x509.Certificate{id.poc, id.next} {
		if owner != nil && id.pic.CheckSignatureFrom(owner) == nil {
			return id.pic.Raw, owner.Raw, nil
		}
	}
	return nil, nil, errs.Mark(errs.ErrUnavailable, "the identity certificate of this node is not of the cluster's owner: renew it on the page Identity")
}
