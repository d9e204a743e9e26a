package audit

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/x509"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/syncpkg"
)

// This file decides whose signatures of the audit log count. A signer is the identity key of a node, with its identity certificates (pic),
// which the cluster's owner has issued. An export lists its signers in its header.

// readSigners groups the identities in the header by the owner that certified them. The header is only the exporter's claim, so
// only owners that the auditor knows from elsewhere count. owner is the current one; others are the claimed former ones.
func (v *verifier) readSigners(owner *x509.Certificate, others []*x509.Certificate) {
	known := append([]*x509.Certificate{owner}, v.formerOwners...)
	// signers gets the keys that any owner has certified, proved those of an owner that the auditor knows, and currentSigners those of the
	// current owner.
	v.signers = signers{}
	v.proved = signers{}
	v.currentSigners = signers{}
	for _, a := range v.header.Signers {
		one := []Signer{a}
		all, err := readSigners(one, slices.Concat(known, others))
		if err != nil {
			v.report("line 1: the owner certificate does not vouch for a signer: %v", err)
			continue
		}

		for key, s := range all {
			if err := v.signers.add(key, s); err != nil {
				v.report("line 1: %v", err)
				continue
			}
			if _, err := readSigners(one, known); err == nil {
				v.proved.add(key, s)
			} else if by := identity.OwnerOf(s.pics[0], others); !slices.ContainsFunc(v.unknown, by.Equal) {
				v.unknown = append(v.unknown, by)
			}
			if _, err := readSigners(one, known[:1]); err == nil {
				v.currentSigners.add(key, s)
			}
		}
	}
}

// hadCertificate reports whether a key had a valid certificate at a time. A certificate from an owner that the auditor does
// not know cannot extend the life of a key beyond its certificates from known owners.
func (v *verifier) hadCertificate(key string, at time.Time) bool {
	ended := func(pic *x509.Certificate) bool { return at.After(pic.NotAfter) }
	proved := v.proved[key]
	return proved.certifiedAt(at) || (v.signers[key].certifiedAt(at) && !slices.ContainsFunc(proved.pics, ended))
}

// certifiedAt reports whether one of the certificates for the key was valid at a time.
func (a signer) certifiedAt(at time.Time) bool {
	return slices.ContainsFunc(a.pics, func(pic *x509.Certificate) bool { return !at.Before(pic.NotBefore) && !at.After(pic.NotAfter) })
}

// trustRecording is like trust, and stores the ID of the requested key in key.
func (a signers) trustRecording(clusterID string, key *string) syncpkg.Trust {
	trust := a.trust(clusterID)
	return func(id, node, kid string) (*ecdsa.PublicKey, error) {
		*key = kid
		return trust(id, node, kid)
	}
}

// signatureCounts counts the signatures of each node.
type signatureCounts map[string]*Signatures

func (t signatureCounts) add(c syncpkg.AuditCheckpoint) {
	s := t[c.Node]
	if s == nil {
		s = &Signatures{Node: c.Node}
		t[c.Node] = s
	}
	s.Count++
	if c.Seq >= s.Last {
		s.Last = c.Seq
		s.Time = c.Time
	}
}

// list returns the counts, sorted by node.
func (t signatureCounts) list() []Signatures {
	all := []Signatures{}
	for _, name := range slices.Sorted(maps.Keys(t)) {
		all = append(all, *t[name])
	}
	return all
}

// VerifyCheckpoint checks that a signature of the audit log of s was made by a member that one of the owners has certified.
func VerifyCheckpoint(s *state.State, c model.Checkpoint, owners []*x509.Certificate) error {
	signer, ok := s.Signers[c.Signer]
	if !ok || signer.Node != c.Node {
		return fmt.Errorf("the identity that signed for %s is not known", c.Node)
	}
	signers, err := readSigners([]Signer{{signer.Node, signer.Identity}}, owners)
	if err != nil {
		return err
	}
	got, err := syncpkg.VerifyAuditCheckpoint(c.Statement, signers.trust(s.Cluster.ID))
	if err == nil && (got.Node != c.Node || got.Seq != c.Seq || got.Hash != c.Hash) {
		err = fmt.Errorf("the signature of %s is under something else", c.Node)
	}
	return err
}

// signers are identities by the thumbprint of their keys.
type signers map[string]signer

type signer struct {
	node string
	pics []*x509.Certificate // successive certificates for the key
	key  *ecdsa.PublicKey
}

// readSigners parses identities, and fails unless one of the owners has certified each for the node that it names.
func readSigners(list []Signer, owners []*x509.Certificate) (signers, error) {
	signers := signers{}
	for _, a := range list {
		pic, err := x509.ParseCertificate(a.Identity)
		if err != nil {
			return nil, fmt.Errorf("the identity certificate of %q cannot be read: %w", a.Node, err)
		}

		key, err := identity.CheckIdentity(pic, identity.OwnerOf(pic, owners), pic.NotBefore)
		if err != nil {
			return nil, err
		}
		if pic.Subject.CommonName != a.Node {
			return nil, fmt.Errorf("the identity certificate of %q is shown as that of %q", pic.Subject.CommonName, a.Node)
		}

		print, err := syncpkg.Thumbprint(key)
		if err != nil {
			return nil, err
		}
		if err := signers.add(print, signer{a.Node, []*x509.Certificate{pic}, key}); err != nil {
			return nil, err
		}
	}

	return signers, nil
}

func (a signers) add(print string, more signer) error {
	s, known := a[print]
	if known && s.node != more.node {
		return fmt.Errorf("the identity key of %q is shown as that of %q, too", s.node, more.node)
	}
	a[print] = signer{more.node, append(slices.Clip(s.pics), more.pics...), more.key}
	return nil
}

// trust accepts a signature by the key that it names, if that key belongs to the named node.
func (a signers) trust(clusterID string) syncpkg.Trust {
	return func(id, node, kid string) (*ecdsa.PublicKey, error) {
		if id != clusterID {
			return nil, fmt.Errorf("it is about another cluster (%s)", id)
		}
		signer, ok := a[kid]
		if !ok || signer.node != node {
			return nil, fmt.Errorf("the owner certificate vouches for no such key of node %q", node)
		}
		return signer.key, nil
	}
}

// nodes returns the sorted names of the signers.
func (a signers) nodes() []string {
	var names []string
	for _, s := range a {
		names = append(names, s.node)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// A signerList collects the identities for a header. It accepts only what Verify accepts, so that one bad identity does not
// make a whole file invalid.
type signerList struct {
	owners []*x509.Certificate
	keys   signers
	list   []Signer
}

// maxListed keeps a header well below maxSigners and maxLine.
const maxListed = 500

// newSignerList returns those of the identities that the owners of s have certified.
func newSignerList(s *state.State, identities []Signer) *signerList {
	l := &signerList{keys: signers{}}
	for _, der := range append([][]byte{s.Cluster.Owner}, s.Cluster.Former...) {
		if owner, err := x509.ParseCertificate(der); err == nil {
			l.owners = append(l.owners, owner)
		}
	}
	for _, a := range slices.Backward(identities) { // the exporter first, which wins a conflict
		l.add(a)
	}
	return l
}

// add puts identities before the others, and reports whether all of them are now in the list.
func (l *signerList) add(identities ...Signer) (all bool) {
	all = true
	for _, a := range identities {
		if slices.ContainsFunc(l.list, func(b Signer) bool { return a.Node == b.Node && bytes.Equal(a.Identity, b.Identity) }) {
			continue
		}
		one, err := readSigners([]Signer{a}, l.owners)
		ok := err == nil && len(l.list) < maxListed
		for key, s := range one {
			ok = ok && l.keys.add(key, s) == nil
		}
		all = all && ok
		if ok {
			l.list = slices.Insert(l.list, 0, a)
		}
	}

	return all
}

// valid reports whether Verify accepts a signature of an entry under a header with this list.
func (l *signerList) valid(clusterID, jws string, e model.Entry) bool {
	key := ""
	c, err := syncpkg.VerifyAuditCheckpoint(jws, l.keys.trustRecording(clusterID, &key))
	return err == nil && c.Seq == e.Seq && c.Hash == e.Hash && l.keys[key].certifiedAt(c.Time)
}
