package signing

import (
	"context"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// The credential of a client for replicas is created like an enrollment, and replaced like a renewal. Both need a code, so that
// those who can read the credential cannot keep their access, or take it from the others.

func (s *Signing) createCredential(ctx context.Context, c p11client.Caller, r p11client.CreateCredential) (p11client.Welcome, error) {
	return s.enrollIf(ctx, c, r.Enroll, func(k model.Client) error {
		switch {
		case !k.Replicas:
			return notForReplicas(k)
		case !r.EndCurrent && s.h.Now().Before(k.Machine.Certificate.Until):
			return invalid(`the client %s has a credential, which a new one would end at once. To keep its copies working, `+
				`run "keyferry-client credential replace" with the current file. If that is lost or exposed, add --end-current`, k.Name)
		}
		return nil
	})
}

func notForReplicas(k model.Client) error {
	return invalid(`the client %s is for one machine: run "keyferry-client enroll" there, or have a crypto officer add a client for replicas`, k.Name)
}

func (s *Signing) replaceCredential(ctx context.Context, c p11client.Caller, r p11client.ReplaceCredential) (p11client.Welcome, error) {
	client, err := s.Identify(c)
	if err != nil {
		return p11client.Welcome{}, err
	}
	if client.Machine.Certificate.Hash != model.CertificateHash(r.Certificate) { // otherwise the reply was lost
		if err := s.replaceWithCode(ctx, client, c, r); err != nil {
			return p11client.Welcome{}, s.refusal(client.Name, err)
		}
	}
	return s.welcome(ctx, client), nil
}

func (s *Signing) replaceWithCode(ctx context.Context, client model.Client, c p11client.Caller, r p11client.ReplaceCredential) error {
	if !client.Replicas {
		return notForReplicas(client)
	}

	now := s.h.Now()
	k := s.withCode(r.Secret, now)
	if err := codeProblem(k, now); err != nil {
		s.recordWrongCode(k, c, err)
		return invalid("%s", err) // UnknownClient would be about the credential
	}
	if k.Name != client.Name {
		return invalid("the code is for the client %s, and the credential is that of %s: use the file and the code of one client", k.Name, client.Name)
	}

	from := model.CertificateHash(c.Certificate)
	for _, running := range client.CopiesInContact(now) {
		if _, works := client.Machine.With(running.Certificate); works && running.Certificate != from && !r.EndOther {
			return invalid("the copy %s uses the %s credential, which this would end. Put the newest file into the secret, and replace that one "+
				"when the client's page shows that all copies use it. To go on anyway, add --end-other", running.Name, client.Machine.Which(running.Certificate))
		}
	}
	return s.renewTo(ctx, client, c.Certificate, r.Certificate, k.Code.Hash)
}

// CredentialCommand returns the command that takes the next enrollment code of a client for replicas.
func CredentialCommand(c model.Client, now time.Time) string {
	if !c.InDoubt() && now.Before(c.Machine.Certificate.Until) {
		return "keyferry-client credential replace credential.json"
	}
	return "keyferry-client credential create credential.json"
}

// CredentialAdvice says why copies of a client for replicas will soon fail or already do, and what to do. It is empty if all is well.
func CredentialAdvice(s *state.State, c model.Client, now time.Time) string {
	if !c.Replicas || !c.Enrolled() || c.InDoubt() || !now.Before(c.Until) {
		return ""
	}

	const replace = `Create a new enrollment code, run "keyferry-client credential replace", and update the secret.`
	soon := func(end time.Time) bool { return end.Before(c.Until) && end.Sub(now) < p11client.CredentialWarning }
	switch m, known := c.Machine, s.KnownNodes(c); {
	case !now.Before(m.Certificate.Until):
		return `The credential has expired, so no copy can use keys. Create a new enrollment code and run "keyferry-client credential create", or revoke the client.`
	case soon(m.Certificate.Until):
		return fmt.Sprintf("The credential expires on %s. %s", formatMinute(m.Certificate.Until), replace)
	case c.UsesPrevious(now) && soon(m.Previous.Until):
		return fmt.Sprintf("Copies still use the previous credential, which is valid until %s. Put the new file into the secret.", formatMinute(m.Previous.Until))
	case known < min(2, len(s.Nodes)):
		return fmt.Sprintf("The credential names %d of the %d nodes with their current addresses, and a starting copy must reach one that it names. %s",
			known, len(s.Nodes), replace)
	}

	return ""
}
