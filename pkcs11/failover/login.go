// This file checks the PIN of C_Login, and slows down guessing. The PIN stays on this machine: nodes get a proof, which is a MAC of
// the PIN under a secret of the agent.

package failover

import (
	"context"
	"crypto/hmac"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// wrongPINPause delays a Unix user's next attempt after a wrong PIN. A correct PIN is delayed too, or else the timing would reveal
// the answer. Other users are not delayed, so that one user cannot keep them from logging in.
const wrongPINPause = time.Second

type loginState struct {
	accepted  atomic.Pointer[p11client.Proof] // the proof that a node has accepted; a client's PIN never changes
	userLocks sync.Map                        // by user ID: a chan struct{} that is full during an attempt and its pause
}

// Login implements p11client.Slot.
func (s *Slot) Login(ctx context.Context, pin []byte) (p11client.Proof, error) {
	ctx, cancel := context.WithTimeout(ctx, RetryTimeout)
	defer cancel()

	entry, _ := s.login.userLocks.LoadOrStore(p11client.UserOf(ctx), make(chan struct{}, 1))
	lock := entry.(chan struct{})
	select {
	case lock <- struct{}{}:
	case <-ctx.Done():
		return nil, s.recordFailure(ctx, p11client.OpLogin.Name, p11client.Errorf(p11client.Throttled, "too many attempts of this user to log in are waiting"))
	}

	proof := p11client.NewProof(s.config.Secret, pin)
	err := s.Check(ctx, proof)
	if p11client.CodeOf(err) == p11client.WrongPIN {
		time.AfterFunc(wrongPINPause, func() { <-lock })
	} else {
		<-lock
	}

	if err != nil {
		return nil, err
	}
	return proof, nil
}

// Check implements p11client.Slot. It needs no delay: without the agent's secret, a proof cannot be used to guess a PIN.
func (s *Slot) Check(ctx context.Context, p p11client.Proof) error {
	if accepted := s.login.accepted.Load(); accepted != nil {
		if hmac.Equal(*accepted, p) {
			return nil
		}
		return s.recordFailure(ctx, p11client.OpLogin.Name, p11client.Errorf(p11client.WrongPIN, "this is not the PIN of the client %s", s.Welcome().Client))
	}

	frame, err := p11client.OpLogin.Encode(p, p11client.None{})
	if err == nil {
		q := query[p11client.None, p11client.None]{slot: s, op: p11client.OpLogin, frame: frame, nodes: s.allNodes()}
		_, _, err = q.send(ctx)
	}
	if err != nil {
		return s.recordFailure(ctx, p11client.OpLogin.Name, err)
	}

	accepted := slices.Clone(p)
	s.login.accepted.Store(&accepted)
	return nil
}
