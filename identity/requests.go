package identity

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
)

// Requests is the file that is carried to an offline owner key. PROFILES.md describes it.
type Requests struct {
	Signed []*x509.CertificateRequest
	Absent []*x509.Certificate // the current certificates of members that could not sign a request
	Owners []*x509.Certificate // of the cluster: the current one, then the next. A node without a cluster has none
}

// An Applicant is a node that asks for an identity certificate.
type Applicant struct {
	Name   string   `json:"name"`
	Serial string   `json:"serial"`          // of its admin token
	Hosts  []string `json:"hosts,omitempty"` // for which it can certify TLS certificates; none: for any

	key  crypto.PublicKey
	spki []byte
}

func applicantOf(r *x509.CertificateRequest) (Applicant, error) {
	hosts, err := RequestedHosts(r)
	slices.Sort(hosts)
	return Applicant{Name: r.Subject.CommonName, Serial: r.Subject.SerialNumber, Hosts: hosts, key: r.PublicKey, spki: r.RawSubjectPublicKeyInfo}, err
}

func holderOf(pic *x509.Certificate) Applicant {
	return Applicant{Name: pic.Subject.CommonName, Serial: pic.Subject.SerialNumber, Hosts: Hosts(pic), key: pic.PublicKey, spki: pic.RawSubjectPublicKeyInfo}
}

// Applicants returns the nodes in the file, ordered by name.
func (q Requests) Applicants() ([]Applicant, error) {
	var all []Applicant
	for _, r := range q.Signed {
		a, err := applicantOf(r)
		if err != nil {
			return nil, err
		}
		all = append(all, a)
	}
	for _, pic := range q.Absent {
		all = append(all, holderOf(pic))
	}

	slices.SortFunc(all, func(a, b Applicant) int { return cmp.Compare(a.Name, b.Name) })
	return all, nil
}

// Fingerprint is what people compare before the owner signs: the SHA-256 of the nodes' keys and the owners' certificates. All else in the
// file is signed by one of those. It does not depend on which nodes are absent, so every member shows the same value.
func (q Requests) Fingerprint() (string, error) {
	applicants, err := q.Applicants()
	if err != nil {
		return "", err
	}

	h := sha256.New()
	for _, a := range applicants {
		h.Write(a.spki)
	}
	for _, poc := range q.Owners {
		h.Write(poc.Raw)
	}
	return fmt.Sprintf("%x", h.Sum(nil)), nil
}

// certifier returns the owner whose certificates the cluster needs now, or nil for a node without a cluster.
func (q Requests) certifier() *x509.Certificate {
	if len(q.Owners) == 0 {
		return nil
	}
	return q.Owners[len(q.Owners)-1]
}

// Encode returns the file, in PEM.
func (q Requests) Encode() []byte {
	var b []byte
	for _, r := range q.Signed {
		b = append(b, EncodeRequest(r)...)
	}
	return slices.Concat(b, EncodeCertificates(q.Absent...), EncodeCertificates(q.Owners...))
}

// DecodeRequests reads and checks a file with requests.
func DecodeRequests(file []byte) (Requests, error) {
	var q Requests
	found, err := objectsOfType(typeRequest, file)
	if err != nil {
		return q, err
	}
	for _, der := range found {
		r, err := ParseRequest(der)
		if err != nil {
			return q, err
		}
		q.Signed = append(q.Signed, r)
	}

	if has(typeCertificate, file) {
		if q.Absent, q.Owners, err = splitOwners(file); err != nil {
			return q, err
		}
	}
	return q, q.checkCertificates()
}

func (q Requests) checkCertificates() error {
	for _, poc := range q.Owners {
		if err := CheckOwner(poc, poc.NotBefore); err != nil { // one that has expired can still be replaced
			return err
		}
	}

	for _, pic := range q.Absent {
		name := pic.Subject.CommonName
		if len(q.Owners) == 0 || MadeBy(pic, q.Owners[0]) != nil {
			return fmt.Errorf("the certificate of %q is not from the owner in the file: create the requests again", name)
		}
		if err := errors.Join(onP521(pic.PublicKey), checkProfile(pic), CheckName("the name in a certificate", name)); err != nil {
			return err
		}
	}
	return nil
}

// has reports whether a file contains an object of a kind.
func has(kind string, file []byte) bool {
	found, _ := Objects(file) // what is unreadable is reported when the objects are used
	for _, o := range found {
		if o.Type == kind {
			return true
		}
	}
	return false
}

// splitOwners returns the certificates in a file that others have signed, and the self-signed ones, each in the order of the file.
func splitOwners(file []byte) (issued, owners []*x509.Certificate, err error) {
	found, err := objectsOfType(typeCertificate, file)
	if err != nil {
		return nil, nil, err
	}

	for _, der := range found {
		c, err := x509.ParseCertificate(der)
		switch {
		case err != nil:
			return nil, nil, fmt.Errorf("the certificate cannot be read: %w", err)
		case bytes.Equal(c.RawIssuer, c.RawSubject):
			owners = append(owners, c)
		default:
			issued = append(issued, c)
		}
	}
	return issued, owners, nil
}
