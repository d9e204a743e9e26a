package certpages

import (
	"net/http"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
)

// certificateRecordFile sends a key's pending request as request.csr, or an earlier or issued certificate as SHA256.pem or SHA256-chain.pem.
func certificateRecordFile(c *base.Call) error {
	notFound := &model.Error{Code: model.NotFound, Message: "this key has no such certificate or pending request"}
	if c.Param("file") == "request.csr" {
		request, err := keypages.PendingRequest(c)
		if err != nil {
			return err
		}
		if request == nil {
			return notFound
		}
		httpserve.Attach(c, fileName(request.Name)+".csr")
		return c.Blob(http.StatusOK, api.PEMChain, []byte(request.PEM))
	}

	name, isPEM := strings.CutSuffix(c.Param("file"), ".pem")
	if !isPEM {
		return notFound
	}

	slot, fp := c.KeyInPath()
	st, err := c.Member.Issuing.Status(c.Request().Context(), slot, fp)
	if err != nil {
		return err
	}

	digest, chain := strings.CutSuffix(name, "-chain")
	kept, err := issuing.FindKept(st.History(), digest)
	if err != nil {
		return notFound
	}

	httpserve.Attach(c, fileName(kept.Name)+"-"+kept.SHA256[:8]+strings.TrimPrefix(c.Param("file"), digest))
	if chain {
		return c.Blob(http.StatusOK, api.PEMChain, []byte(kept.ChainPEM))
	}
	return c.Blob(http.StatusOK, api.PEMChain, []byte(kept.PEM))
}
