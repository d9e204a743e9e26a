package identity

import (
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
)

// MaxCarried limits a file with requests, or its answer. That of 200 nodes has about 260 KiB.
const MaxCarried = 384 << 10

// An Answer is the file that comes back from an offline owner key.
type Answer struct {
	Nodes []*x509.Certificate
	Owner *x509.Certificate
}

// Encode returns the file, in PEM.
func (a Answer) Encode() []byte {
	return append(EncodeCertificates(a.Nodes...), EncodeCertificates(a.Owner)...)
}

// DecodeAnswer reads an answer, which can be spread over several files. It checks that the owner has signed each certificate.
func DecodeAnswer(files ...[]byte) (Answer, error) {
	var a Answer
	for _, file := range files {
		if err := a.add(file); err != nil {
			return Answer{}, err
		}
	}

	switch {
	case a.Owner == nil:
		return Answer{}, errors.New("the owner's certificate is missing: use the file that \"keyferry identity sign --file\" has written")
	case len(a.Nodes) == 0:
		return Answer{}, errors.New("this is only the owner's certificate: use the file that \"keyferry identity sign --file\" has written")
	}

	for _, pic := range a.Nodes {
		if err := MadeBy(pic, a.Owner); err != nil {
			return Answer{}, fmt.Errorf("the certificate of %q does not belong to the owner beside it: %w", pic.Subject.CommonName, err)
		}
	}
	return a, nil
}

func (a *Answer) add(file []byte) error {
	if len(file) > MaxCarried {
		return fmt.Errorf("the file is too large for certificates: the limit is %d KiB", MaxCarried>>10)
	}
	if has(typeRequest, file) {
		return errors.New("this is the file with the requests, not the answer: use the file that \"keyferry identity sign\" has written on the offline machine")
	}

	issued, owners, err := splitOwners(file)
	if err != nil {
		return err
	}

	for _, poc := range owners {
		if a.Owner != nil && !a.Owner.Equal(poc) {
			return errors.New("these are the certificates of two owners, but an answer has one")
		}
		a.Owner = poc
	}

	for _, pic := range issued {
		if other := a.For(pic.Subject.CommonName); other == nil {
			a.Nodes = append(a.Nodes, pic)
		} else if !other.Equal(pic) {
			return fmt.Errorf("there are two certificates for %q, but an answer has one for each node", pic.Subject.CommonName)
		}
	}
	return nil
}

// For returns the certificate for the node with a name, or nil.
func (a Answer) For(name string) *x509.Certificate {
	i := slices.IndexFunc(a.Nodes, func(pic *x509.Certificate) bool { return pic.Subject.CommonName == name })
	if i < 0 {
		return nil
	}
	return a.Nodes[i]
}

// Names returns the names of the nodes.
func (a Answer) Names() []string {
	var names []string
	for _, pic := range a.Nodes {
		names = append(names, pic.Subject.CommonName)
	}
	return names
}

// An owner that is created for a file with requests names its origin in the serialNumber of its subject. That binds it to one cluster.

// originOf returns the origin for the certificate of the owner that is replaced, or for the public key of a new cluster's first node.
func originOf(der []byte) string {
	sum := sha256.Sum256(der)
	return fmt.Sprintf("%x", sum[:8])
}

// HasOrigin reports whether an owner is bound to one cluster. One from "gen-owner" is not.
func HasOrigin(poc *x509.Certificate) bool { return poc.Subject.SerialNumber != "" }

// mayStartFrom is true for any origin if poc names none.
func mayStartFrom(poc *x509.Certificate, der []byte) bool {
	return !HasOrigin(poc) || poc.Subject.SerialNumber == originOf(der)
}

// MayReplace reports whether the owner poc was not created for anything other than to replace the owner current.
func MayReplace(poc, current *x509.Certificate) bool { return mayStartFrom(poc, current.Raw) }

// MayFound reports whether the owner poc was not created for anything other than a new cluster on the node with pic.
func MayFound(poc, pic *x509.Certificate) bool { return mayStartFrom(poc, pic.RawSubjectPublicKeyInfo) }
