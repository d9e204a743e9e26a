package nodepages

import (
	"net/http"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// authorityFile sends the authority for browsers. Its type is not that of a CA certificate, which some browsers would install at once.
func authorityFile(c *base.Call) error {
	authority, err := c.Member.BrowserAuthority()
	if err != nil {
		return err
	}

	httpserve.Attach(c, node.AuthorityFile)
	return c.Blob(http.StatusOK, api.PEMChain, []byte(authority.Certificate))
}
