package webconf

import (
	"net/http"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/httpserve"
	"github.com/keyferry/keyferry/node/signing"
)

// Programs have digests signed over HTTPS. They have no session: each request has its credential.

// signPath is where they ask, at the address of the console.
const signPath = v1 + "/sign"

func signRoutes() []route {
	return []route{
		{post, signPath, public, answerTo(signDigest), small},
		{get, signPath + "/keys/:key", public, answer(signingKey), none},
	}
}

// forPrograms reports whether a request is one of a program.
func forPrograms(r *http.Request) bool {
	return r.URL.Path == signPath || strings.HasPrefix(r.URL.Path, signPath+"/")
}

// fromProgram leaves it to package signing who asks.
func (c *call) fromProgram() error { return c.alone }

// credential is the access token of a request, or the client certificate of its connection.
func (c *call) credential() (q signing.Credential) {
	r := c.Request()
	if token, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer "); ok {
		q.Token = strings.TrimSpace(token)
	} else if cert := c.clientCertificate(); cert != nil {
		q.Certificate = cert.Raw
	}
	return q
}

func signDigest(c *call, q signing.Request) (signing.Signature, error) {
	httpserve.LogQuietly(c) // there may be thousands, and they are counted
	return c.m.Signing.Sign(c.Request().Context(), c.credential(), q)
}

func signingKey(c *call) (signing.PublicKey, error) {
	return c.m.Signing.Public(c.Request().Context(), c.credential(), c.Param("key"))
}

func apiSigningClients(c *call) ([]cluster.SigningClient, error) { return c.m.Signing.Clients(), nil }

func apiAddSigningClient(c *call, q signing.NewClient) (addedClient, error) {
	return added(c.m.Signing.Add(c.Request().Context(), c.actor, q))
}

func apiRevokeSigningClient(c *call) (nothing, error) {
	return nothing{}, c.m.Signing.Revoke(c.Request().Context(), c.actor, c.Param("name"))
}

func apiResumeSigningClient(c *call) (nothing, error) {
	return nothing{}, c.m.Signing.Resume(c.Request().Context(), c.actor, c.Param("name"))
}
