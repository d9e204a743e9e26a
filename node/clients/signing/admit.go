package signing

import (
	"context"
	"crypto/subtle"
	"crypto/x509"
	"errors"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// This file authenticates clients and applies their rate limits. An HTTPS client presents a secret or a certificate. A PKCS#11 client presents
// the certificate of its machine and, to use keys, a proof of its PIN. Its requests come from the agent, the program on that machine that
// connects to the nodes.

// A Credential identifies a program: a client secret, or a client certificate (DER) whose key the TLS handshake has proved.
type Credential struct {
	Token       string `json:"token,omitempty"`
	Certificate []byte `json:"certificate,omitempty"`
}

func (c Credential) hash() string {
	switch {
	case c.Token != "":
		return tokenHash(c.Token)
	case len(c.Certificate) > 0:
		return model.CertificateHash(c.Certificate)
	}
	return ""
}

func tokenHash(token string) string { return acts.DigestHex([]byte(token)) }

// checkServing refuses all clients on a node that was removed, or is part of a rehearsal.
func (s *Signing) checkServing() error {
	if err := s.h.RefuseInRehearsal("serves no client"); err != nil {
		return err
	}
	return s.h.Member()
}

// admit authenticates an HTTPS client and applies its rate limit; authorization comes later. It never returns a PKCS#11 client,
// which would bypass its PIN here.
func (s *Signing) admit(c Credential) (model.Client, error) {
	if err := s.checkServing(); err != nil {
		return model.Client{}, fail(503, "not_member", "%s", err)
	}

	hash := c.hash()
	now := s.h.Now()
	if hash == "" {
		return model.Client{}, fail(401, "no_credential", "send a client secret (Authorization: Bearer …), or use a registered client certificate")
	}

	k := s.registry.of(s.h.State(), now).https[hash]
	if k == nil {
		return model.Client{}, fail(401, "unknown_client", "no client has this client secret or certificate: it is wrong, or was revoked")
	}

	err := s.checkActive(k, now)
	if err == nil {
		err = s.checkOpen(k, now)
	}
	if err == nil && c.Token == "" {
		err = k.validAt(c.Certificate, now, s.h.Name())
	}
	if err == nil {
		err = k.use(now)
	}
	return k.Client, err
}

// checkActive refuses a client that has expired, or whose credential is in doubt.
func (s *Signing) checkActive(k *clientEntry, now time.Time) error {
	switch {
	case !now.Before(k.Until) && k.PKCS11:
		return fail(401, "expired", "the client %s expired on %s (it is %s on %s): a crypto officer can extend it",
			k.Name, formatMinute(k.Until), formatMinute(now), s.h.Name())
	case !now.Before(k.Until):
		return fail(401, "expired", "the client %s expired on %s (it is %s on %s): register a new one",
			k.Name, formatMinute(k.Until), formatMinute(now), s.h.Name())
	case k.Ended():
		return fail(403, "suspended", "the client %s cannot use keys, %s", k.Name, WhyClosed(k.Client))
	case k.InDoubt():
		return s.checkOpen(k, now)
	}
	return nil
}

// checkOpen refuses a request to use or change a key if the client is closed. The code is the one that released programs know. The reason
// for closing is not for the client.
func (s *Signing) checkOpen(k *clientEntry, now time.Time) error {
	switch {
	case k.Closed:
		return fail(403, "suspended", "the client %s is closed, %s", k.Name, WhyClosed(k.Client))
	case !k.OpenUntil.IsZero() && s.periods.Over(k.Client, now):
		return fail(403, "suspended", "the client %s is closed, because its period until %s is over (it is %s on %s): a crypto officer can open it",
			k.Name, formatMinute(k.OpenUntil), formatMinute(now), s.h.Name())
	}
	return nil
}

// checkStillOpen refuses a request that was admitted, if its client has been closed or revoked since.
func (s *Signing) checkStillOpen(c *model.Client) error {
	now := s.h.Now()
	k := s.registry.of(s.h.State(), now).byName[c.Name]
	if k == nil || !k.Created.Equal(c.Created) {
		return errRevoked(c.Name)
	}
	return s.checkOpen(k, now)
}

func errRevoked(client string) error {
	return fail(401, "unknown_client", "the client %s was revoked", client)
}

// inTurn is takeTurn for the use of a key. A request that waits for its turn or for the HSM gets no result once its client is closed.
func (s *Signing) inTurn(ctx context.Context, c model.Client, token *hsm.Token, f func(context.Context) ([]byte, error)) ([]byte, error) {
	return s.takeTurn(ctx, c, token, func(ctx context.Context) ([]byte, error) {
		if err := s.checkStillOpen(&c); err != nil {
			return nil, err
		}

		result, err := f(ctx)
		if closed := s.checkStillOpen(&c); closed != nil {
			clear(result)
			return nil, closed
		}
		return result, err
	})
}

// validAt refuses the certificate of an HTTPS client outside its validity.
func (k *clientEntry) validAt(der []byte, now time.Time, node string) (err error) {
	cert := k.certificate.Load()
	if cert == nil {
		if cert, err = x509.ParseCertificate(der); err != nil {
			return fail(401, "unknown_client", "the client certificate cannot be read")
		}
		k.certificate.Store(cert)
	}
	if now.Before(cert.NotBefore) || !now.Before(cert.NotAfter) {
		return fail(401, "expired", "the client certificate is valid from %s to %s, and it is %s on %s",
			formatMinute(cert.NotBefore), formatMinute(cert.NotAfter), formatMinute(now), node)
	}
	return nil
}

// use counts a request to use or change a key.
func (k *clientEntry) use(now time.Time) error {
	err := k.take(k.uses, now)
	if err == nil {
		k.contact.add(model.Contact{Seen: now, Used: now})
	}
	return err
}

// query counts any other request.
func (k *clientEntry) query(now time.Time) error {
	k.contact.add(model.Contact{Seen: now})
	return k.take(k.queries, now)
}

func formatMinute(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

// Handle registers the operations of the client protocol that this package implements.
func (s *Signing) Handle(m *p11client.Mux) {
	p11client.OpEnroll.Handle(m, s.enroll)
	p11client.OpRenew.Handle(m, s.renew)
	p11client.OpCreateCredential.Handle(m, s.createCredential)
	p11client.OpReplaceCredential.Handle(m, s.replaceCredential)
	p11client.OpAnnounce.Handle(m, s.announce)
	p11client.OpHello.Handle(m, s.hello)
	p11client.OpLogin.Handle(m, s.login)
	s.handleUse(m)
	m.AdmitLarge(s.admitLarge)
}

// admitLarge refuses a large request unless its caller may sign. Admit counts the request as a use later, once it has been read.
func (s *Signing) admitLarge(c p11client.Caller) error {
	now := s.h.Now()
	k, err := s.authenticateWithPIN(c, now)
	if err == nil {
		err = s.checkOpen(k, now)
	}
	if err == nil {
		err = requireRight(k.Client, model.RightSign)
	}
	if err == nil {
		err = k.query(now)
	}
	return s.refusal(k.Name, err)
}

// authenticate authenticates a PKCS#11 client by its certificate. The result is never nil.
func (s *Signing) authenticate(c p11client.Caller, now time.Time) (*clientEntry, error) {
	if err := s.checkServing(); err != nil {
		return new(clientEntry), fail(503, "not_member", "%s", err)
	}

	hash := model.CertificateHash(c.Certificate)
	k := s.registry.of(s.h.State(), now).pkcs11[hash]
	if k == nil {
		return new(clientEntry), fail(401, "unknown_client", "no PKCS#11 client has this certificate: "+
			"the client was revoked, another machine has enrolled for it, or its credential was replaced")
	}
	if err := s.checkActive(k, now); err != nil {
		return k, err
	}
	if cert, _ := k.Machine.With(hash); !k.OnNodes && !now.Before(cert.Until) {
		return k, fail(401, "expired", "the certificate of the client %s expired on %s (it is %s on %s): enroll again with a new enrollment code",
			k.Name, formatMinute(cert.Until), formatMinute(now), s.h.Name())
	}
	return k, nil
}

// authenticateWithPIN authenticates a PKCS#11 client by its certificate and its PIN. Wrong PINs do not count against the client's limits.
func (s *Signing) authenticateWithPIN(c p11client.Caller, now time.Time) (*clientEntry, error) {
	k, err := s.authenticate(c, now)
	if err != nil {
		return k, err
	}

	right := k.hasPIN(c.Proof)
	if !k.pins.mayAnswer(c.Address, right, now) {
		busy := fail(429, string(p11client.Throttled), "the PIN was not checked, because too many wrong ones arrive for the client %s: wait a moment", k.Name)
		busy.Retry = guessDelay
		return k, busy
	}
	if right {
		return k, nil
	}

	k.contact.add(model.Contact{Seen: now, WrongPINs: 1, LastWrongPIN: now})
	return k, fail(401, string(p11client.WrongPIN), "this is not the PIN of the client %s", k.Name)
}

func (k *clientEntry) hasPIN(p p11client.Proof) bool {
	return subtle.ConstantTimeCompare([]byte(p.Hash()), []byte(k.pin)) == 1
}

func (s *Signing) login(_ context.Context, c p11client.Caller, _ p11client.None) (p11client.None, error) {
	now := s.h.Now()
	k, err := s.authenticateWithPIN(c, now)
	if err == nil {
		err = k.query(now)
	}
	return p11client.None{}, s.refusal(k.Name, err)
}

// Identify authenticates a PKCS#11 client for operations that need no PIN. They do not count against its requests per minute, and work
// while it is closed on purpose, so that its programs can start.
func (s *Signing) Identify(c p11client.Caller) (model.Client, error) {
	now := s.h.Now()
	k, err := s.authenticate(c, now)
	if err == nil {
		err = k.query(now)
	}
	return k.Client, s.refusal(k.Name, err)
}

// Admit returns the PKCS#11 client of a request, if the caller has its PIN, and the client is open and has a right.
func (s *Signing) Admit(c p11client.Caller, right p11client.Right) (model.Client, error) {
	now := s.h.Now()
	k, err := s.authenticateWithPIN(c, now)
	if err == nil {
		err = s.checkOpen(k, now)
	}
	if err == nil {
		err = requireRight(k.Client, string(right))
	}
	if err == nil {
		err = k.use(now)
	}
	return k.Client, s.refusal(k.Name, err)
}

// requireRight refuses a client that lacks a right.
func requireRight(c model.Client, right string) error {
	if c.May(right) {
		return nil
	}
	return fail(403, string(p11client.RightDenied), "the client %s does not have the right %q: a crypto officer can grant it", c.Name, right)
}

// refusal counts an error, and converts it for the agent.
func (s *Signing) refusal(client string, err error) error {
	if err == nil {
		return nil
	}
	err = ForAgent(err)
	s.failed(client, string(p11client.CodeOf(err)))
	return err
}

// ForAgent converts an error of this package to one of the client protocol.
func ForAgent(err error) error {
	if e, ok := errors.AsType[*Error](err); ok {
		return &p11client.Error{Code: p11client.Code(e.Code), Message: e.Message, Retry: e.Retry}
	}
	return err
}
