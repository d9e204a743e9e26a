package daemonpages

import (
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// startRequest makes the node's identity key. The page then shows the SHA-256 of it, which people compare before
// the owner signs, beside the button that gives the request.
func startRequest(c *base.Call) error {
	f := c.ReadForm("request")
	r, err := c.Console.Node.Request(c.Request().Context())
	if err != nil {
		return httperr.Expose(err)
	}
	if f.Value("take") == "file" {
		return c.SendCSR(c.Console.Node.Name(), r)
	}
	c.Start.Data.Requested = base.RequestFingerprint(r)
	if err := c.SaveStart(); err != nil {
		return err
	}
	return c.SeeOther("/#request")
}

// readCertified reads a form in which a node may bring the certificates of an owner elsewhere: both files or none.
func readCertified(c *base.Call, name string, secret ...string) (*base.Form, *node.Certified) {
	f := c.ReadForm(name, secret...)
	owner, pic := c.Files["owner"], c.Files["identity"]
	if owner == nil && pic == nil {
		return f, nil
	}
	var under node.Certified
	if chain, err := identity.DecodeChain(owner); err != nil {
		f.Fail("owner", "This is not the owner's certificate: %v.", err)
	} else {
		under.Owner = chain[len(chain)-1]
	}
	if chain, err := identity.DecodeChain(pic); err != nil {
		f.Fail("identity", "This is not the certificate of this node: %v.", err)
	} else {
		under.Identity = chain[0]
	}
	return f, &under
}
