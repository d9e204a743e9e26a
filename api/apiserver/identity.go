package apiserver

import (
	"crypto/x509"
	"net/http"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage"
)

func identityRoutes() []route {
	return []route{
		handle(api.GetIdentities, getIdentities),
		handleFile(api.DownloadOwnerCertificate, downloadOwnerCertificate),
		handle(api.GetBrowserAuthority, getBrowserAuthority),
		handleFile(api.DownloadNodeChain, downloadNodeChain),
		handle(api.CreateIdentityRequest, createIdentityRequest),
		handle(api.RenewIdentity, renewIdentity),
		handle(api.EnterAdminCode, enterAdminCode),
		handle(api.ReplaceOwner, replaceOwner),
		handle(api.InstallCertificates, installCertificates),
		handle(api.PreviewIdentityRequests, previewIdentityRequests),
		handle(api.SignIdentityRequests, signIdentityRequests),
		handle(api.GetTrust, getTrust),
		handle(api.AddTrust, addTrust),
		handle(api.RemoveTrust, removeTrust),
	}
}

func getIdentities(c *call, _ api.None) (node.Identities, error) { return c.m.Identities(), nil }

func downloadOwnerCertificate(c *call, _ api.None) error {
	httpserve.Attach(c.http, "owner.pem")
	return c.http.Blob(http.StatusOK, api.PEMChain, c.m.OwnerPEM())
}

func getBrowserAuthority(c *call, _ api.None) (node.BrowserAuthority, error) {
	return c.m.BrowserAuthority()
}

func downloadNodeChain(c *call, q api.NodeRef) error {
	chain, err := c.m.Chain(q.Node)
	if err != nil {
		return err
	}
	httpserve.Attach(c.http, q.Node+"-chain.pem")
	return c.http.Blob(http.StatusOK, api.PEMChain, chain)
}

func createIdentityRequest(c *call, q api.IdentityCSROptions) (api.IdentityCSR, error) {
	var r *x509.CertificateRequest
	var err error
	switch {
	case c.m == nil:
		if err = takeAdminToken(c, q.AdminLogin); err == nil {
			r, err = c.cfg.Node.Request(c.ctx)
		}
	case q.AdminToken != "":
		err = httperr.Invalid("this node already has an identity, on another token")
	case q.NewKey && q.AllNodes:
		err = httperr.Invalid("a new identity key is for one node: leave out all_nodes")
	case q.AllNodes:
		all, err := c.m.IdentityRequests(c.ctx)
		return api.IdentityCSR{Request: string(all.Encode())}, httperr.Expose(err)
	case q.NewKey:
		r, err = c.m.NewKeyRequest(c.ctx, c.caller())
	default:
		r, err = c.m.IdentityRequest()
	}
	if err != nil {
		return api.IdentityCSR{}, httperr.Expose(err)
	}
	return api.IdentityCSR{Request: string(identity.EncodeRequest(r))}, nil
}

func renewIdentity(c *call, q api.RenewIdentityRequest) (node.Identities, error) {
	cert, _, err := chainEnds(q.Identity)
	switch {
	case err != nil:
	case q.NewKey && c.isPassedOn():
		err = httperr.Invalid("an identity key cannot be replaced for several nodes, or through another node")
	case q.NewKey:
		err = c.m.ReplaceIdentityKey(c.ctx, c.caller(), cert)
	default:
		err = c.m.RenewIdentity(c.ctx, c.caller(), cert)
	}
	return c.m.Identities(), err
}

func enterAdminCode(c *call, q api.EnterAdminCodeRequest) (api.None, error) {
	return api.None{}, c.m.EnterAdminCode(c.ctx, c.caller(), q.Code)
}

func replaceOwner(c *call, q api.ReplaceOwnerRequest) (node.Identities, error) {
	_, owner, err := chainEnds(q.Owner)
	if err == nil {
		err = c.m.ReplaceOwner(c.ctx, c.caller(), owner)
	}
	return c.m.Identities(), err
}

// chainEnds returns the first and the last certificate of a chain in PEM, or nil for an empty text.
func chainEnds(text string) (first, last *x509.Certificate, err error) {
	if text == "" {
		return nil, nil, nil
	}
	chain, err := identity.DecodeChain([]byte(text))
	if err != nil {
		return nil, nil, httperr.Invalid("%v", err)
	}
	return chain[0], chain[len(chain)-1], nil
}

func getTrust(c *call, q api.TrustRef) (coverage.Severed, error) {
	return coverage.Sever(c.m.State(), q.Trusting, q.Trusted, time.Now())
}

func addTrust(c *call, q api.TrustRef) (api.None, error) {
	return api.None{}, c.m.Trust.Set(c.ctx, c.caller(), q.Trusting, q.Trusted, true)
}

func removeTrust(c *call, q api.TrustRef) (api.None, error) {
	return api.None{}, c.m.Trust.Set(c.ctx, c.caller(), q.Trusting, q.Trusted, false)
}
