// Package offlineowner compares the files that go to and come from an offline owner key with the state of a cluster.
package offlineowner

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/text"
)

// Requests returns the file for all members. Those without a request in signed are represented by their certificates.
func Requests(s *state.State, signed map[string]*x509.CertificateRequest) (identity.Requests, error) {
	owners, err := ownersOf(s)
	if err != nil {
		return identity.Requests{}, err
	}

	q := identity.Requests{Owners: owners}
	for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
		if r := signed[name]; r != nil {
			q.Signed = append(q.Signed, r)
			continue
		}

		pic, err := x509.ParseCertificate(s.Nodes[name].Identity)
		if err != nil {
			return q, fmt.Errorf("reading the identity certificate of %s: %w", name, err)
		}
		q.Absent = append(q.Absent, pic)
	}
	return q, nil
}

// ownersOf returns the owner, and then the next one if there is one.
func ownersOf(s *state.State) ([]*x509.Certificate, error) {
	owners, err := x509.ParseCertificates(slices.Concat(s.Cluster.Owner, s.Cluster.Next))
	if err != nil {
		return nil, fmt.Errorf("reading the owner certificate: %w", err)
	}
	if len(owners) == 0 {
		return nil, errors.New("this node has not received the state of the cluster yet")
	}
	return owners, nil
}

// A Plan is what an answer means for a cluster.
type Plan struct {
	NewOwner  bool                         // the replacement of the owner has to begin first
	Pending   map[string]*x509.Certificate // by member
	Certified []string                     // members that have their certificate, or a later one
	Lacking   []string                     // members for whose key the answer has no certificate
}

// Check returns what is left to do with an answer, or why the cluster cannot use it.
func Check(s *state.State, a identity.Answer, now time.Time) (Plan, error) {
	p := Plan{Pending: map[string]*x509.Certificate{}}
	for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
		if pic := a.For(name); pic != nil && model.KeyHash(pic) == s.Nodes[name].Key {
			p.Pending[name] = pic
		} else {
			p.Lacking = append(p.Lacking, name)
		}
	}
	if len(p.Pending) == 0 {
		return p, whyForeign(s, a)
	}

	var err error
	if p.NewOwner, err = checkOwner(s, a.Owner); err != nil {
		return p, err
	}
	if p.NewOwner && len(p.Lacking) > 0 { // the replacement could not end, and cannot be cancelled
		return p, fmt.Errorf("this file would replace the owner, but has no certificate for the current key of %s. %s", text.And(p.Lacking), askAgain)
	}

	for name, pic := range p.Pending {
		if err := identity.CheckFor(pic, a.Owner, s.Nodes[name].Serial, pic.PublicKey, now); err != nil {
			return p, err
		}
	}
	if p.NewOwner {
		return p, identity.CheckOwner(a.Owner, now)
	}
	err = p.dropCertified(s, now)
	return p, err
}

const askAgain = "Create the requests again, and have them signed"

// whyForeign explains an answer that has no certificate for the key of a member.
func whyForeign(s *state.State, a identity.Answer) error {
	for _, pic := range a.Nodes {
		switch n, member := s.Nodes[pic.Subject.CommonName]; {
		case !member:
		case n.Had(model.KeyHash(pic)):
			return fmt.Errorf("this file is old: %s has replaced its identity key since. %s", n.Name, askAgain)
		case n.Serial == pic.Subject.SerialNumber && bytes.Equal(a.Owner.Raw, s.Cluster.Owner):
			return fmt.Errorf("this file is for another identity key of %s. If that is its new key, "+
				"give the file to \"keyferry identity renew --new-key --identity\" there", n.Name)
		}
	}

	if bytes.Equal(a.Owner.Raw, s.Cluster.Owner) {
		return fmt.Errorf("this file is not for a member, but for %s. On a new node, give it to \"keyferry join --identity\"", text.And(a.Names()))
	}
	return fmt.Errorf("this file is for another cluster: it certifies other keys than those of the nodes here, under the names %s", text.And(a.Names()))
}

// checkOwner reports whether poc would be a new owner, and refuses one that the cluster has left behind.
func checkOwner(s *state.State, poc *x509.Certificate) (isNew bool, err error) {
	owners, err := ownersOf(s)
	if err != nil {
		return false, err
	}

	switch latest := owners[len(owners)-1]; {
	case poc.Equal(latest):
		return false, nil
	case poc.Equal(owners[0]):
		return false, errors.New("this file is old: it is from the owner that is being replaced. " + askAgain)
	case slices.ContainsFunc(s.Cluster.Former, func(der []byte) bool { return bytes.Equal(der, poc.Raw) }):
		return false, errors.New("this file is old: it is from an owner that has been replaced since. " + askAgain)
	case !identity.MayReplace(poc, latest):
		return false, errors.New("the owner in this file was created for another cluster, or before this one got its current owner. " + askAgain)
	}
	return true, nil
}

// CheckOrigin refuses an owner that is bound to another cluster. Nodes rely on that when they admit a key by the date of its certificate.
func CheckOrigin(s *state.State, poc *x509.Certificate) error {
	owners, err := ownersOf(s)
	if err != nil {
		return err
	}

	fits := func(own *x509.Certificate) bool { return poc.Equal(own) || identity.MayReplace(poc, own) }
	if !slices.ContainsFunc(owners, fits) {
		return errors.New("this owner was created for another cluster, or before this one got its current owner. Each cluster needs its own")
	}
	return nil
}

// dropCertified moves the members that need no certificate to Certified. It refuses an answer that all of them have outgrown.
func (p *Plan) dropCertified(s *state.State, now time.Time) error {
	outgrown := 0
	for _, name := range slices.Sorted(maps.Keys(p.Pending)) {
		held := s.Nodes[name].Identity
		if s.Cluster.Next != nil {
			held = s.Nodes[name].Renewed
		}
		if held == nil {
			continue
		}

		current, err := x509.ParseCertificate(held)
		if err != nil {
			return fmt.Errorf("reading the identity certificate of %s: %w", name, err)
		}

		pic := p.Pending[name]
		if s.Cluster.Next == nil && Supersedes(pic, current, now) {
			continue
		}
		if pic.NotBefore.Before(current.NotBefore) {
			outgrown++
		}
		delete(p.Pending, name)
		p.Certified = append(p.Certified, name)
	}

	if len(p.Pending) == 0 && outgrown == len(p.Certified) {
		return fmt.Errorf("this file is old: there are later certificates for %s", text.And(p.Certified))
	}
	return nil
}

// Supersedes reports whether pic was issued after current, or current is not valid yet because a clock was ahead.
func Supersedes(pic, current *x509.Certificate, now time.Time) bool {
	return pic.NotBefore.After(current.NotBefore) || now.Before(current.NotBefore)
}
