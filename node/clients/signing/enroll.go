package signing

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"net"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// Enrollment binds a PKCS#11 client to a machine. The machine presents a one-time code, and registers its own certificate and the hash of its
// PIN. Later it renews the certificate without a code.

// newCode creates an enrollment code that leads to this node, and returns it with its hash.
func (s *Signing) newCode() (text, hash string, err error) {
	node := s.h.State().Nodes[s.h.Name()]
	code := p11client.EnrollmentCode{Address: addressOf(node)}
	if code.Address == "" {
		return "", "", acts.Refuse("node %s has no WebConf address, so a client cannot reach it: do this on another node", node.Name)
	}
	if _, err := hex.Decode(code.Key[:], []byte(node.Key)); err != nil {
		return "", "", err
	}
	rand.Read(code.Secret[:])
	return code.Text(), tokenHash(string(code.Secret[:])), nil
}

// NewCode gives a PKCS#11 client a new enrollment code, a client on the nodes a new PIN, or an HTTPS client that an API token has created
// its first secret. If that needs approval, the error says so, and the code works once approved.
func (s *Signing) NewCode(ctx context.Context, caller callers.Caller, name string) (Added, error) {
	c, err := s.Client(name)
	if err != nil {
		return Added{}, err
	}

	var added Added
	issue := &commands.IssueClientCode{Name: name, Slot: c.Slot, Replaces: c.Version, PIN: c.OnNodes, Secret: c.Unseen && !c.PKCS11}
	switch {
	case issue.PIN:
		added.PIN, issue.Code, err = s.OnNodes.NewPIN()
	case issue.Secret:
		added.Token, issue.Code = newSecret()
	default:
		added.EnrollmentCode, issue.Code, err = s.newCode()
	}
	if err != nil {
		return Added{}, err
	}

	err = s.h.Apply(ctx, issue, caller)
	if c.OnNodes && err == nil {
		s.OnNodes.Await(ctx, name)
	}

	added.Client = s.current(c, err)
	return added, err
}

// withCode finds the client with an enrollment code, which may have expired.
func (s *Signing) withCode(secret []byte, now time.Time) *clientEntry {
	hash := []byte(tokenHash(string(secret)))
	for _, k := range s.registry.of(s.h.State(), now).byName {
		if !k.OnNodes && subtle.ConstantTimeCompare(hash, []byte(k.Code.Hash)) == 1 {
			return k
		}
	}
	return nil
}

func (s *Signing) enroll(ctx context.Context, c p11client.Caller, r p11client.Enroll) (p11client.Welcome, error) {
	return s.enrollIf(ctx, c, r, func(k model.Client) error {
		if k.Replicas {
			return invalid(`the client %s is for replicas: use the code with "keyferry-client credential create" or "keyferry-client credential replace"`, k.Name)
		}
		return nil
	})
}

// enrollIf enrolls the client of a code, unless fits refuses that client. The code then stays unused.
func (s *Signing) enrollIf(ctx context.Context, c p11client.Caller, r p11client.Enroll, fits func(model.Client) error) (p11client.Welcome, error) {
	if err := s.useCode(ctx, c, r, fits); err != nil {
		return p11client.Welcome{}, s.refusal("", err)
	}
	return s.hello(ctx, c, p11client.None{})
}

// useCode checks an enrollment code and registers the machine. It proposes a command only if that can succeed, so that guesses cannot flood
// the audit log.
func (s *Signing) useCode(ctx context.Context, c p11client.Caller, r p11client.Enroll, fits func(model.Client) error) error {
	if err := s.checkServing(); err != nil {
		return fail(503, "not_member", "%s", err)
	}

	now := s.h.Now()
	k := s.withCode(r.Secret, now)
	// The same machine repeats an enrollment that has succeeded, because the reply was lost.
	if k != nil && k.Code.Used && k.Machine.Certificate.Hash == model.CertificateHash(c.Certificate) && k.hasPIN(c.Proof) {
		return nil // the reply was lost
	}
	if err := codeProblem(k, now); err != nil {
		s.recordWrongCode(k, c, err)
		return err
	}
	if err := cmp.Or(s.checkActive(k, now), fits(k.Client)); err != nil {
		return err
	}

	if len(c.Proof) < minProof {
		return invalid("the request has no proof of a PIN")
	}

	cert, err := s.checkCertificate(c.Certificate, k.Name, now)
	if err != nil {
		return err
	}

	host, _, _ := net.SplitHostPort(c.Address)
	return s.register(ctx, &commands.EnrollClient{Name: k.Name, Code: k.Code.Hash, PIN: c.Proof.Hash(), Certificate: cert,
		Machine: sanitize(r.Machine, model.MaxMachineName), Address: sanitize(host, 64)})
}

// recordWrongCode records an enrollment code that does not work. The client is nil if nobody has the code.
func (s *Signing) recordWrongCode(k *clientEntry, c p11client.Caller, why error) {
	host, _, _ := net.SplitHostPort(c.Address)
	w := acts.WrongSecret{Actor: s.h.Self().Actor, Act: model.NoteWrongEnrollment, Object: "node/" + s.h.Name(),
		Detail: "unknown enrollment code from " + sanitize(host, 64)}
	if k != nil {
		w.Object = "signing-client/" + k.Name
		w.Detail = "from " + sanitize(host, 64) + ": " + why.Error()
	}
	s.h.Acts.RecordWrongSecret(w)
}

// minProof is the length of a p11client.Proof.
const minProof = 32

// sanitize turns a text from another machine into one short line for the audit log.
func sanitize(text string, most int) string {
	return cmp.Or(strings.TrimSpace(acts.Clip(acts.Line(text), most-len("..."))), "unknown")
}

// codeProblem says why the code of a client does not work. The client is nil if nobody has the code.
func codeProblem(k *clientEntry, now time.Time) error {
	const again = "a crypto officer can create a new enrollment code on the client's page in WebConf"
	switch {
	case k == nil:
		return fail(401, "unknown_client", "no client has this enrollment code: it still waits for approval, a newer code has replaced it, or the client was revoked")
	case k.Code.Used && k.Replicas:
		return fail(401, "expired", "this enrollment code was used for the current credential of the client %s: %s", k.Name, again)
	case k.Code.Used:
		return fail(401, "expired", "this enrollment code was used on %s by the machine %s: %s", formatMinute(k.Machine.Enrolled), k.Machine.Name, again)
	case k.Code.Until.IsZero():
		return fail(401, "expired", "this enrollment code has ended, because the cluster was restored or recovered, a node was stolen, "+
			"or the person who created it has lost that right: %s", again)
	case !k.Code.Works(now):
		return fail(401, "expired", "this enrollment code expired on %s: %s", formatMinute(k.Code.Until), again)
	}

	return nil
}

// checkCertificate accepts a current, self-signed certificate that no other client has.
func (s *Signing) checkCertificate(der []byte, client string, now time.Time) (none model.MachineCertificate, err error) {
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		return none, invalid("the certificate cannot be read")
	}

	hash := model.CertificateHash(der)
	clients := s.registry.of(s.h.State(), now)
	switch other := cmp.Or(clients.pkcs11[hash], clients.https[hash]); {
	case other != nil && other.Name != client:
		return none, invalid("another client has this certificate: use a new key")
	case cert.CheckSignature(cert.SignatureAlgorithm, cert.RawTBSCertificate, cert.Signature) != nil:
		return none, invalid("the certificate is not self-signed")
	case cert.NotAfter.Sub(cert.NotBefore) > p11client.CertificateLife:
		return none, invalid("the certificate is valid for more than %d days", p11client.CertificateLife/(24*time.Hour))
	case now.Before(cert.NotBefore) || !now.Before(cert.NotAfter):
		return none, invalid("the certificate is valid from %s to %s, and it is %s on %s: check the clocks of both machines",
			formatMinute(cert.NotBefore), formatMinute(cert.NotAfter), formatMinute(now), s.h.Name())
	}

	return model.MachineCertificate{Hash: hash, Until: cert.NotAfter.UTC()}, nil
}

// register proposes an enrollment or a renewal. Both can be repeated, so an uncertain result needs no code of its own.
func (s *Signing) register(ctx context.Context, cmd commands.Command) error {
	_, err := s.h.Cluster.Apply(ctx, cmd, s.h.Self())
	if e, refused := errors.AsType[*model.Error](err); refused && e.Reason != "" {
		return invalid("%s", e)
	}
	return err
}

func (s *Signing) renew(ctx context.Context, c p11client.Caller, r p11client.Renew) (p11client.Welcome, error) {
	client, err := s.Identify(c)
	if err != nil {
		return p11client.Welcome{}, err
	}
	if client.OnNodes {
		return p11client.Welcome{}, s.refusal(client.Name, invalid("the client %s runs on the nodes, whose certificates are not renewed", client.Name))
	}
	if client.Replicas {
		return p11client.Welcome{}, s.refusal(client.Name,
			invalid(`the client %s is for replicas, which cannot renew their credential: run "keyferry-client credential replace" with a new code`, client.Name))
	}

	if client.Machine.Certificate.Hash != model.CertificateHash(r.Certificate) { // otherwise the reply was lost
		if err := s.renewTo(ctx, client, c.Certificate, r.Certificate, ""); err != nil {
			return p11client.Welcome{}, s.refusal(client.Name, err)
		}
	}
	return s.welcome(ctx, client), nil
}

// renewTo registers the next certificate. code is the hash of the enrollment code that a client for replicas needs.
func (s *Signing) renewTo(ctx context.Context, client model.Client, from, to []byte, code string) error {
	now := s.h.Now()
	if next := client.Machine.NextRenewal(); now.Before(next) {
		e := fail(429, "throttled", "the client %s has renewed its certificate too often: it can do so again on %s", client.Name, formatMinute(next))
		e.Retry = next.Sub(now)
		return e
	}
	cert, err := s.checkCertificate(to, client.Name, now)
	if err != nil {
		return err
	}
	return s.register(ctx, &commands.RenewClient{Name: client.Name, From: model.CertificateHash(from), Certificate: cert, Code: code})
}
