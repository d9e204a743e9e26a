package webconf

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/node/issuing"
)

func (c *call) pendingRequest() (*issuing.PendingRequest, error) {
	ctx, cancel := context.WithTimeout(c.Request().Context(), lookTime)
	defer cancel()
	slot, fp := c.theKey()
	return c.m.Issuing.Pending(ctx, slot, fp)
}

// certificateRecordFile sends a key's pending request as request.csr, or an earlier or issued certificate as SHA256.pem or SHA256-chain.pem.
func certificateRecordFile(c *call) error {
	notFound := &cluster.Error{Code: cluster.NotFound, Message: "this key has no such certificate or pending request"}
	if c.Param("file") == "request.csr" {
		request, err := c.pendingRequest()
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
	slot, fp := c.theKey()
	st, err := c.m.Issuing.Status(c.Request().Context(), slot, fp)
	if err != nil {
		return err
	}
	digest, chain := strings.CutSuffix(name, "-chain")
	kept, err := issuing.FindKept(slices.Concat(st.Earlier, st.Issued), digest)
	if err != nil {
		return notFound
	}
	httpserve.Attach(c, fileName(kept.Name)+"-"+kept.SHA256[:8]+strings.TrimPrefix(c.Param("file"), digest))
	if chain {
		return c.Blob(http.StatusOK, api.PEMChain, []byte(kept.ChainPEM))
	}
	return c.Blob(http.StatusOK, api.PEMChain, []byte(kept.PEM))
}
