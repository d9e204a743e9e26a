package webconf

import (
	"crypto/sha256"
	"crypto/x509"
	"fmt"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/node"
)

// startRequest makes the node's identity key. The page then shows the SHA-256 of it, which people compare before
// the owner signs, beside the button that gives the request.
func startRequest(c *call) error {
	f := c.readForm("request")
	r, err := c.srv.node.Request(c.Request().Context())
	if err != nil {
		return httperr.Expose(err)
	}
	if f.Value("take") == "file" {
		return c.request(c.srv.node.Name(), r)
	}
	c.start.Data.requested = keyPrint(r)
	if err := c.saveStart(); err != nil {
		return err
	}
	return c.redirect("/#request")
}

// keyPrint is the SHA-256 of the key in a request, as people compare it.
func keyPrint(r *x509.CertificateRequest) string {
	return fmt.Sprintf("%x", sha256.Sum256(r.RawSubjectPublicKeyInfo))
}

// readCertified reads a form in which a node may bring the certificates of an owner elsewhere: both files or none.
func (c *call) readCertified(name string, secret ...string) (*form, *node.Certified) {
	f := c.readForm(name, secret...)
	owner, pic := c.files["owner"], c.files["identity"]
	if owner == nil && pic == nil {
		return f, nil
	}
	var under node.Certified
	if chain, err := identity.DecodeChain(owner); err != nil {
		f.fail("owner", "This is not the owner's certificate: %v.", err)
	} else {
		under.Owner = chain[len(chain)-1]
	}
	if chain, err := identity.DecodeChain(pic); err != nil {
		f.fail("identity", "This is not the certificate of this node: %v.", err)
	} else {
		under.Identity = chain[0]
	}
	return f, &under
}
