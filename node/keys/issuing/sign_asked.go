// This file reads the request of another machine, and says what it asks for.

package issuing

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/pki/certs"
)

// Asked describes a certificate request.
type Asked struct {
	PEM      string
	Parts    []Part
	Proposal CertificateSpec // the use and the hosts of a Signing without them; no use if it would be refused
}

// ReadRequest parses and describes a request in any common format.
func ReadRequest(file []byte) (Asked, error) {
	r, der, err := readRequest(file)
	if err != nil {
		return Asked{}, err
	}
	return Asked{certs.RequestPEM(der), partsOf(asCertificate(r)), proposal(r)}, nil
}

func asCertificate(r *certs.Request) *certs.Certificate {
	c := blank(r.Subject, r.PublicKey)
	c.Extensions = r.Extensions
	return c
}

func proposal(r *certs.Request) CertificateSpec {
	if checkOnlyTLS(r) != nil {
		return CertificateSpec{Hosts: certs.Hosts.Get(r.Extensions)}
	}
	return CertificateSpec{Use: ForTLS, Hosts: hostsFor(r, ForTLS)}
}

// hostsFor returns the alternative names of a request. For TLS, a host name in its common name stands in for them.
func hostsFor(r *certs.Request, use string) []string {
	hosts := certs.Hosts.Get(r.Extensions)
	if host := r.Subject.Host(); len(hosts) == 0 && use == ForTLS && host != "" {
		return []string{host}
	}
	return hosts
}

// asksToBeCA reports whether a request asks for the right to sign certificates or CRLs.
func asksToBeCA(r *certs.Request) bool {
	usage, _ := r.Extensions.KeyUsage()
	return asCertificate(r).IsCA() || usage&(certs.CertSign|certs.CRLSign) != 0
}

// purposesBeyond returns the names of the extended key usages that a request asks for besides the allowed ones.
func purposesBeyond(r *certs.Request, allowed []certs.OID) (names []string) {
	for _, id := range r.Extensions.Purposes() {
		if !slices.Contains(allowed, id) {
			names = append(names, certs.PurposeName(id))
		}
	}
	return names
}

// checkOnlyTLS refuses a request that is not clearly for TLS. Any other purpose needs the word of the operator.
func checkOnlyTLS(r *certs.Request) error {
	if asksToBeCA(r) {
		return needsUse("the request asks for a CA certificate")
	}
	if others := purposesBeyond(r, tlsPurposes); len(others) > 0 {
		return needsUse("the request asks for " + some(others))
	}

	isHost := func(name string) bool { return !strings.Contains(name, "@") }
	if len(r.Extensions.Purposes()) == 0 && !slices.ContainsFunc(hostsFor(r, ForTLS), isHost) {
		return errNoHost
	}
	return nil
}

var errNoHost = needsUse("the request names no host and does not say what it is for")

// profileFor returns an unsigned certificate for a request, with only the extensions that say what it is for. Of the TLS usages, it has
// those that the request asks for, or both if it asks for neither.
func profileFor(r *certs.Request, use string) *certs.Certificate {
	c := blank(r.Subject, r.PublicKey)
	c.Extensions = withProfile(nil, use, 0)

	asked := slices.DeleteFunc(slices.Clone(tlsPurposes), func(id certs.OID) bool { return !slices.Contains(r.Extensions.Purposes(), id) })
	if use == ForTLS && len(asked) > 0 {
		c.Extensions = c.Extensions.With(certs.NewPurposes(asked...))
	}
	return c
}

// readRequest reads the one request in a file, and verifies its signature.
func readRequest(file []byte) (*certs.Request, []byte, error) {
	var found [][]byte
	objects, err := identity.Objects(file)
	if err != nil {
		return nil, nil, invalid("%v", err)
	}

	for _, b := range objects {
		if strings.HasSuffix(b.Type, "PRIVATE KEY") {
			return nil, nil, invalid("this contains a private key: use the request only, and leave the key where it is")
		}
		if _, err := certs.ParseRequest(b.Bytes); err == nil || strings.HasSuffix(b.Type, "REQUEST") {
			found = append(found, b.Bytes)
		}
	}

	if len(found) > 1 {
		return nil, nil, invalid("the file contains %d requests: sign them one by one", len(found))
	}

	der := append(found, file)[0]
	r, err := certs.ParseRequest(der)
	if err != nil {
		_, why := identity.DecodeRequest(file) // which says what the file is instead
		return nil, nil, invalid("%v", cmp.Or(why, err))
	}

	err = r.CheckSignature()
	if _, unchecked := errors.AsType[*certs.AlgorithmError](err); unchecked {
		return nil, nil, invalid("the request cannot be accepted, because %v: create it again with RSA or ECDSA and SHA-256, with Ed25519 or with ML-DSA", err)
	} else if err != nil {
		return nil, nil, invalid("the signature of the request is not valid: create the request again")
	}
	return r, der, nil
}
