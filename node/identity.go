package node

import (
	"bytes"
	"cmp"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hpke"
	"crypto/mlkem"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node/backups/rehearse"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/members/datadir"
	"github.com/keyferry/keyferry/node/members/peers"
)

// An identityRecord is what a node stores of who it is. It grows step by step while a node founds or
// joins a cluster, so that an interrupted start can be repeated.
type identityRecord struct {
	Cluster     string // id
	ClusterName string
	Module      string       // of the admin token
	Serial      string       // of the admin token
	Label       string       // of the admin token; empty in older records: identity.AdminLabel
	Code        []byte       // of the admin token, sealed; stored before the token is made
	Owner       []byte       // owner certificate (POC), DER
	HoldsOwner  bool         // the owner key is on this node's admin token
	Elsewhere   bool         // the node founds a cluster whose owner key is on no node
	Identity    []byte       // identity certificate (PIC), DER
	MLKEM       []byte       // seed of the post-quantum half of the sealing key, sealed
	Members     []model.Node // whom this node was told of when it joined; later those of the state
	MembersAt   uint64       // the index of that state
	LeafKey     []byte       // software key for TLS (PKCS #8), sealed
	Leaf        []byte       // its certificate, DER
	LeafUnder   []byte       // identity certificate under which that was made, DER
	Complete    bool         // the node is a member
	Removed     time.Time    // since when it knows that it is none any more
	Left        *LeftBehind  // why, where another node was forced to rule without it
	Defied      *LeftBehind  // what does not count: a majority went on all the same, or people said so
	Leaving     bool         // it begins anew when the daemon starts next
	Generation  string       // of the cluster, when the node joined

	Lost    []string `json:",omitempty"` // the addresses of the lost cluster's nodes, if this node has restored it
	Aside   string   `json:",omitempty"` // with Leaving: the directory for the data of a cluster whose only node this was
	Emptied []string `json:",omitempty"` // the serial numbers of that cluster's empty tokens, whose codes the node keeps

	Restoring *pendingRestore `json:",omitempty"` // the cluster goes on from a backup, and not all of it is in its place yet

	Rehearsal *rehearse.Real `json:",omitempty"` // the cluster only rehearses the restore of this one

	Rejoining *rejoining `json:",omitempty"` // the node takes the state of the others when the daemon starts next

	IdentityKey string // CKA_ID of the identity key; empty: identity.IdentityID
	NextKey     string // CKA_ID of the key that is to replace it; stored before the key is made
	OwnerKey    string // CKA_ID of the owner certificate, and key; empty: identity.OwnerID
	Unsettled   bool   // the admin token still has what was replaced

	Lineage []byte `json:",omitempty"` // in which each earlier identity key names the next; see peers.ExtendLineage

	Next         []byte // owner certificate of the owner that replaces Owner, DER
	NextIdentity []byte // identity certificate that it has made, DER; used once Next is the owner
	Made         []byte // owner certificate for a key that was made here to be the next owner, DER
	MadeKey      string // its CKA_ID; stored before the key is made

	OwnerSeen ownerSighting `json:",omitzero"` // see OwnerKeyNode

	Refused bool // the admin token has refused Code, which is not tried again automatically
}

func (r *identityRecord) identityID() string { return cmp.Or(r.IdentityKey, identity.IdentityID) }
func (r *identityRecord) adminLabel() string { return cmp.Or(r.Label, identity.AdminLabel) }
func (r *identityRecord) ownerID() string    { return cmp.Or(r.OwnerKey, identity.OwnerID) }

// holdsNext tells whether the key of the next owner is on this node's admin token.
func (r *identityRecord) holdsNext() bool { return r.Next != nil && bytes.Equal(r.Next, r.Made) }

const (
	sealedCode  = datadir.SealedCode
	sealedMLKEM = "ML-KEM seed"
	sealedLeaf  = "TLS key"
)

// Identity is who the node is: its keys on the admin token and the certificates for them.
type Identity struct {
	node *Node

	renewing sync.Mutex    // held while a key or certificate is replaced
	opening  chan struct{} // full while the admin token is opened

	mu    sync.Mutex
	rec   identityRecord
	poc   *x509.Certificate // the owner
	next  *x509.Certificate // that replaces it; nil while none does
	pic   *x509.Certificate
	pik   *identity.Key // nil while the admin token is closed
	pok   *identity.Key // only where HoldsOwner
	seal  hpke.PrivateKey
	leaf  *tls.Certificate
	admin *hsm.Token

	trouble error // see Trouble
}

// errAdminClosed says that what needs the node's identity key cannot be done now.
var errAdminClosed = errs.Mark(errs.ErrUnavailable, "the admin token of this node is closed, so the node cannot sign: see HSMs")

func (n *Node) saveIdentity(rec *identityRecord) error {
	if err := n.store.Put(store.Identity, store.Single, rec); err != nil {
		return err
	}
	n.real.Store(rec.Rehearsal)
	return nil
}

// software makes the keys that are not in the HSM: the post-quantum half of the sealing key and the
// TLS key.
func (n *Node) software(rec *identityRecord) error {
	if rec.MLKEM == nil {
		k, err := mlkem.GenerateKey1024()
		if err != nil {
			return err
		}
		if rec.MLKEM, err = n.sealer.Seal(sealedMLKEM, k.Bytes()); err != nil {
			return err
		}
	}
	if rec.LeafKey == nil {
		k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			return err
		}
		der, err := x509.MarshalPKCS8PrivateKey(k)
		if err != nil {
			return err
		}
		if rec.LeafKey, err = n.sealer.Seal(sealedLeaf, der); err != nil {
			return err
		}
	}
	return n.saveIdentity(rec)
}

// newIdentity reads a record. It needs no HSM, so that a node whose HSM is down still takes part.
func newIdentity(n *Node, rec identityRecord) (*Identity, error) {
	if rec.LeafUnder == nil { // written by an older program
		rec.LeafUnder = rec.Identity
	}
	id := &Identity{node: n, rec: rec, opening: make(chan struct{}, 1)}
	var err error
	if id.poc, err = x509.ParseCertificate(rec.Owner); err != nil {
		return nil, fmt.Errorf("stored owner certificate: %w", err)
	}
	if rec.Next != nil {
		if id.next, err = x509.ParseCertificate(rec.Next); err != nil {
			return nil, fmt.Errorf("stored certificate of the next owner: %w", err)
		}
	}
	if id.pic, err = x509.ParseCertificate(rec.Identity); err != nil {
		return nil, fmt.Errorf("stored identity certificate: %w", err)
	}
	if rec.Leaf != nil {
		if err := id.useLeaf(rec.Leaf); err != nil {
			return nil, err
		}
		if rec.Refused { // without a TLS certificate the node could not start, and so not be given another code
			id.trouble = errRefusedBefore
		}
	}
	return id, nil
}

func (id *Identity) useLeaf(der []byte) error {
	plain, err := id.node.sealer.Open(sealedLeaf, id.rec.LeafKey)
	if err != nil {
		return err
	}
	key, err := x509.ParsePKCS8PrivateKey(plain)
	clear(plain)
	if err != nil {
		return fmt.Errorf("stored TLS key: %w", err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return fmt.Errorf("stored TLS certificate: %w", err)
	}
	under := id.pic.Raw
	if !identity.Covers(id.pic, leaf) { // until renewLeaf has made another one
		under = id.rec.LeafUnder
	}
	id.leaf = &tls.Certificate{Certificate: [][]byte{der, under}, PrivateKey: key, Leaf: leaf}
	return nil
}

// sealingKey joins the two halves of the key that packages for this node are sealed to: P-384 on the
// admin token, ML-KEM-1024 in the store.
func (id *Identity) sealingKey(ctx context.Context, admin *hsm.Token, rec identityRecord) (hpke.PrivateKey, error) {
	k, err := identity.EnsureKey(ctx, admin, identity.SealID, "P-384", hsm.UseDerive)
	if err != nil {
		return nil, err
	}
	ec, err := k.Exchanger()
	if err != nil {
		return nil, err
	}
	seed, err := id.node.sealer.Open(sealedMLKEM, rec.MLKEM)
	if err != nil {
		return nil, err
	}
	defer clear(seed)
	pq, err := mlkem.NewDecapsulationKey1024(seed)
	if err != nil {
		return nil, err
	}
	return hpke.NewHybridPrivateKey(pq, ec)
}

// signer is the identity key.
func (id *Identity) Signer() (crypto.Signer, error) {
	id.mu.Lock()
	defer id.mu.Unlock()
	if id.pik == nil {
		return nil, errAdminClosed
	}
	return id.pik, nil
}

// Sealing is the key that packages for this node are sealed to.
func (id *Identity) Sealing() (hpke.PrivateKey, error) {
	id.mu.Lock()
	defer id.mu.Unlock()
	if id.seal == nil {
		return nil, errAdminClosed
	}
	return id.seal, nil
}

// certificate is the identity certificate in use, DER.
func (id *Identity) NodeCertificate() []byte {
	id.mu.Lock()
	defer id.mu.Unlock()
	return id.pic.Raw
}

// Begins returns the time from which the identity certificate in use is valid.
func (id *Identity) Begins() time.Time {
	id.mu.Lock()
	defer id.mu.Unlock()
	return id.pic.NotBefore
}

// Certificate is what the node shows on TLS connections: its leaf, then its identity certificate.
func (id *Identity) Certificate() (*tls.Certificate, error) {
	id.mu.Lock()
	defer id.mu.Unlock()
	if id.leaf == nil {
		return nil, errs.Mark(errs.ErrUnavailable, "this node has no TLS certificate yet")
	}
	return id.leaf, nil
}

// ownerKey is the owner key that certifies now, the next one while the owner is replaced; nil where it is not here.
func ownerKey(ctx context.Context, admin *hsm.Token, rec identityRecord) (*identity.Key, error) {
	switch {
	case rec.holdsNext():
		return identity.EnsureKey(ctx, admin, rec.MadeKey, "P-521", hsm.UseSign)
	case rec.HoldsOwner && rec.Next == nil:
		return identity.EnsureKey(ctx, admin, rec.ownerID(), "P-521", hsm.UseSign)
	}
	return nil, nil
}

// HoldsOwner tells whether this node can sign identities: the owner key is here, that of the next owner while it is
// replaced.
func (id *Identity) HoldsOwner() bool {
	id.mu.Lock()
	defer id.mu.Unlock()
	return id.rec.holdsNext() || id.rec.HoldsOwner && id.rec.Next == nil
}

// renewLeaf makes a new TLS certificate when the present one ends soon, names other hosts, or was made while the clock was
// ahead: the others would refuse it until then.
func (id *Identity) renewLeaf(now time.Time) error {
	id.mu.Lock()
	pik, leaf, rec, pic := id.pik, id.leaf, id.rec, id.pic
	id.mu.Unlock()
	if leaf != nil && now.After(leaf.Leaf.NotBefore) && now.Before(leaf.Leaf.NotAfter.Add(-identity.LeafRenew)) &&
		sameHosts(leaf.Leaf, id.node.hostsUnder(pic)) && identity.Covers(pic, leaf.Leaf) {
		return nil
	}
	if pik == nil {
		return errAdminClosed
	}
	der, err := id.makeLeaf(rec, pic, pik, now)
	if err != nil {
		return err
	}
	id.mu.Lock()
	defer id.mu.Unlock()
	if !pic.Equal(id.pic) {
		return errs.Mark(errs.ErrUnavailable, "the identity of this node has just been replaced") // with another TLS certificate
	}
	id.rec.Leaf, id.rec.LeafUnder = der, pic.Raw
	if err := id.node.saveIdentity(&id.rec); err != nil {
		return err
	}
	return id.useLeaf(der)
}

// makeLeaf certifies the node's TLS key with an identity key.
func (id *Identity) makeLeaf(rec identityRecord, pic *x509.Certificate, pik *identity.Key, now time.Time) ([]byte, error) {
	plain, err := id.node.sealer.Open(sealedLeaf, rec.LeafKey)
	if err != nil {
		return nil, err
	}
	key, err := x509.ParsePKCS8PrivateKey(plain)
	clear(plain)
	if err != nil {
		return nil, err
	}
	uri := id.node.leafURI(rec.Cluster, pic)
	return identity.LeafWith(peers.LineageExtensions(rec.Lineage), uri, id.node.cfg.Name, id.node.hostsUnder(pic), key.(crypto.Signer).Public(), pic, pik, now)
}

func sameHosts(c *x509.Certificate, hosts []string) bool {
	for _, h := range hosts {
		if c.VerifyHostname(h) != nil {
			return false
		}
	}
	return len(c.DNSNames)+len(c.IPAddresses) == len(hosts)
}

// certify makes an identity certificate with the owner key, for the hosts that the request names.
func (id *Identity) certify(request []byte, now time.Time) ([]byte, error) {
	id.mu.Lock()
	pok, poc := id.pok, id.poc
	if id.next != nil {
		poc = id.next
	}
	id.mu.Unlock()
	if pok == nil && !id.HoldsOwner() { // a node may ask the former holder while the owner is being replaced
		return nil, errs.Mark(errs.ErrUnavailable, "node %s does not have the owner key", id.node.cfg.Name)
	}
	if pok == nil {
		return nil, errAdminClosed
	}
	r, err := identity.ParseRequest(request)
	if err != nil {
		return nil, err
	}
	return identity.Certificate(r, poc, pok, now)
}

// Registered is the hash of the certificate that the cluster has of this node, if it is for that key.
func (id *Identity) Registered(s *state.State, key crypto.Signer) (string, error) {
	n := s.Nodes[id.node.cfg.Name]
	pic, err := x509.ParseCertificate(n.Identity)
	if err != nil {
		return "", err
	}
	if !identity.SameKey(key.Public(), pic.PublicKey) {
		return "", errs.Mark(errs.ErrUnavailable, "this node is replacing its identity key")
	}
	return model.CertificateHash(n.Identity), nil
}

// IsOn reports whether a token has the keys of this node.
func (id *Identity) IsOn(module, serial string) bool {
	id.mu.Lock()
	defer id.mu.Unlock()
	return id.rec.Module == module && id.rec.Serial == serial
}
