// Replicas, such as the pods of a deployment, share one credential. The agent of a replica stores nothing and renews nothing. It
// follows its credential file, and tells the cluster that it runs.

package agent

import (
	"context"
	"crypto/rand"
	"os"
	"time"

	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

const (
	announceInterval = time.Minute
	announceTimeout  = 2 * time.Second // the longest that an announcement delays the start or the end of an agent
)

// useNewCredential switches to the certificates of a replaced credential. Sessions and logins stay.
func (c *client) useNewCredential(e enrollment) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e.Certificate.Leaf.Equal(c.state.Certificate.Leaf) {
		return
	}
	if e.Index < c.state.Index {
		e.applyWelcome(c.state.welcome())
	}
	c.state = e
	c.slot.Update(c.failoverClient())
	c.log.Info("the credential was replaced", "expires", e.Certificate.Leaf.NotAfter)
	retry.Wake(c.credentialReplaced)
}

// announceLoop announces this replica until ctx ends. It calls started after the first attempt, which also brings the client's current
// slot and rights.
func (c *client) announceLoop(ctx context.Context, started func()) {
	self := p11client.Announce{ID: rand.Text()}
	self.Name, _ = os.Hostname() // only for display
	if err := c.announce(self); err != nil {
		c.log.Warn("no node has accepted this copy", "error", err)
	}

	started()
	for !self.Stopped {
		select {
		case <-time.After(announceInterval):
		case <-c.credentialReplaced:
		case <-ctx.Done():
			self.Stopped = true
		}
		if err := c.announce(self); err != nil {
			c.log.Debug("this copy was not announced", "error", err)
		}
	}
}

func (c *client) announce(self p11client.Announce) error {
	ctx, cancel := context.WithTimeout(context.Background(), announceTimeout)
	defer cancel()
	w, err := c.slot.Announce(ctx, self)
	c.handleWelcome(w)
	return err
}

// adviseReplica replaces the advice that is meant for an enrolled machine.
func (r *Report) adviseReplica(now time.Time) {
	const create = `get a new enrollment code from WebConf, run "keyferry-client credential create", and update the secret`
	r.Replicas = true
	expires := r.CertificateExpires.Format(time.DateOnly)
	for i, f := range r.Problems {
		switch f.Code {
		case "certificate_expired":
			r.Problems[i].Message = "The credential expired on " + expires + ". If the clock is right and there is no newer file, " + create + "."
		case "revoked":
			r.Problems[i].Message = "The cluster does not know this credential: the client was revoked, or has a newer one. Put the newest file into the secret."
		case wrongPIN:
			r.Problems[i].Message = "The PIN is wrong. If it is lost, " + create + "."
		}
	}

	if left := r.CertificateExpires.Sub(now); left > 0 && left < p11client.CredentialWarning && r.CertificateExpires.Before(r.Expires) {
		r.warn("credential_expires", `The credential expires on %s. Get a new code, run "keyferry-client credential replace", and update the secret.`, expires)
	}
}
