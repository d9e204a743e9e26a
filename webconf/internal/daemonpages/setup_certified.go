package daemonpages

import (
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/status/words"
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

// readCertified reads a form in which a node may bring the answer of an offline owner key.
func readCertified(c *base.Call, name string, secret ...string) (*base.Form, *node.Certified) {
	f := c.ReadForm(name, secret...)
	answer := c.Files["identity"]
	if answer == nil {
		return f, nil
	}

	under, err := c.Console.Node.ReadCertified(answer)
	if err != nil {
		f.Fail("identity", "%s", words.Sentence(err.Error()))
	}
	return f, &under
}
