package apiserver

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/node/clients/signing"
)

func signRoutes() []route {
	return []route{
		handle(api.Sign, sign),
		handle(api.Decrypt, decrypt),
		handle(api.GetSigningKey, getSigningKey),
	}
}

func sign(c *call, q signing.Request) (signing.Signature, error) {
	httpserve.LogQuietly(c.http) // there may be thousands, and they are counted
	return c.m.Signing.Sign(c.ctx, c.signingCredential(), q)
}

func decrypt(c *call, q signing.DecryptRequest) (signing.Plaintext, error) {
	httpserve.LogQuietly(c.http)
	return c.m.Signing.Decrypt(c.ctx, c.signingCredential(), q)
}

func getSigningKey(c *call, q api.GetSigningKeyRequest) (signing.PublicKey, error) {
	return c.m.Signing.Public(c.ctx, c.signingCredential(), q.Key)
}

// signingCredential returns the client secret of the request, or else its client certificate.
func (c *call) signingCredential() signing.Credential {
	if token, ok := bearerToken(c.http.Request()); ok {
		return signing.Credential{Token: token}
	}
	if certificate := c.cfg.ClientCertificate(c.http.Request()); certificate != nil {
		return signing.Credential{Certificate: certificate.Raw}
	}
	return signing.Credential{}
}
