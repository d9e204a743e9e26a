package signing

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pkcs11/p11clienttest"
)

func (s *site) open(t *testing.T, client string, seconds int) {
	t.Helper()
	if err := s.Open(t.Context(), nodetest.Console, client, seconds, ""); err != nil {
		t.Fatal(err)
	}
}

func (s *site) close(t *testing.T, client string) {
	t.Helper()
	if _, err := s.Close(t.Context(), nodetest.Console, client, "it is compromised", 0); err != nil {
		t.Fatal(err)
	}
}

func wantClosed(t *testing.T, what string, err error) {
	t.Helper()
	err = ForAgent(err)
	if p11client.CodeOf(err) != p11client.Suspended || !strings.Contains(err.Error(), "is closed") || strings.Contains(err.Error(), "compromised") {
		t.Errorf("%s: %v", what, err)
	}
}

func TestClosedClient(t *testing.T) {
	t.Parallel()
	d := &desk{site: newSite(t)}
	d.Handle(&d.mux)
	machine := p11clienttest.NewClient(t)
	welcome, err := d.enroll(t, machine, d.add(t, NewClient{Name: "ci", Closed: true}).EnrollmentCode)
	if err != nil || !strings.Contains(welcome.Closed, "is closed") {
		t.Fatalf("enrolling: %+v, %v", welcome, err)
	}

	a := agent{machine, machine.Conn(t, &d.mux)}
	_, errLogin := p11client.OpLogin.Call(a.conn, a.Proof, p11client.None{})
	_, errRandom := p11client.OpRandom.Call(a.conn, nil, p11client.Random{Length: 8})
	_, errRenew := p11client.OpRenew.Call(a.conn, nil, p11client.Renew{Certificate: p11clienttest.NewClient(t).Certificate.Certificate[0]})
	if err := errors.Join(errLogin, errRandom, errRenew); err != nil {
		t.Errorf("a closed client cannot start: %v", err)
	}

	request := p11client.Sign{Key: d.Keys("code")[0].Fingerprint, Scheme: p11client.ECDSA, Data: make([]byte, 32)}
	for range 2 {
		_, err := a.sign(request)
		wantClosed(t, "signing", err)

		d.open(t, "ci", 0)
		if _, err := a.sign(request); err != nil {
			t.Errorf("signing while it is open: %v", err)
		}
		d.close(t, "ci")
	}
}

func TestClosingStopsWaitingRequests(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	credential := s.client(t, NewClient{Name: "ci"})
	module := s.token.Module().Name()
	turns := s.token.Profile().Sessions()
	for range turns {
		s.scheduler.acquire(t.Context(), module, "other", turns)
	}

	waiting := make(chan error, 1)
	go func() {
		_, err := s.Sign(t.Context(), credential, digestOf("a release", "p256", ECDSA, "sha256"))
		waiting <- err
	}()
	nodetest.Eventually(t, "the request waits for its turn", func() bool {
		s.scheduler.mu.Lock()
		defer s.scheduler.mu.Unlock()
		return s.scheduler.modules[module].find("ci") >= 0
	})

	s.close(t, "ci")
	s.scheduler.release(module, "other")
	wantClosed(t, "a request that has waited for its turn", <-waiting)

	s.open(t, "ci", 0)
	result, err := s.inTurn(t.Context(), s.h.State().Clients["ci"], s.token, func(context.Context) ([]byte, error) {
		s.close(t, "ci")
		return []byte("a signature"), nil
	})
	wantClosed(t, "a request that has waited for the HSM", err)
	if result != nil {
		t.Errorf("it gets %q", result)
	}
}

// A lateSigner is a node that signs although the client is closed meanwhile.
type lateSigner struct{ meanwhile func() }

func (lateSigner) Answers(string) bool { return true }

func (l lateSigner) Post(_ context.Context, _, _ string, _, answer any) error {
	l.meanwhile()
	answer.(*peerResponse).Signature.Signature = []byte("a signature")
	return nil
}

func TestClosingStopsForwardedRequests(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	credential := s.client(t, NewClient{Name: "ci"})
	s.closed = true
	s.h.Cluster = two{s.h.Cluster}
	s.peers = lateSigner{func() { s.close(t, "ci") }}

	made, err := s.Sign(t.Context(), credential, digestOf("a release", "p256", ECDSA, "sha256"))
	wantClosed(t, "a request that has waited for another node", err)
	if len(made.Signature) > 0 {
		t.Errorf("it gets %q", made.Signature)
	}
}

func TestPeriodEndsOnTheNode(t *testing.T) {
	t.Parallel()
	d := &desk{site: newSite(t)}
	credential := d.client(t, NewClient{Name: "ci", Closed: true})
	sign := func() error {
		_, err := d.Sign(t.Context(), credential, digestOf("a release", "p256", ECDSA, "sha256"))
		return err
	}
	wantClosed(t, "before the period", sign())

	d.open(t, "ci", 1800)
	d.endPeriods(t.Context())
	if err := sign(); err != nil {
		t.Fatalf("in the period: %v", err)
	}

	d.now = d.now.Add(time.Hour)
	wantClosed(t, "after the period", sign())
	d.now = d.now.Add(-2 * time.Hour)
	wantClosed(t, "with the clock set back", sign())

	d.Signing = New(d.h, d.site, d.site, nobody{})
	wantClosed(t, "after a restart", sign())

	d.endPeriods(t.Context())
	if ends := d.entries("signing.close", "ci"); len(ends) != 1 || !d.h.State().Clients["ci"].Closed {
		t.Errorf("the audit log has %+v", ends)
	}
}
