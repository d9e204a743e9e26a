package signing

import (
	"context"
	"errors"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// handleUse registers the operations that use the HSM. They are never forwarded: agents try other nodes themselves.
func (s *Signing) handleUse(m *p11client.Mux) {
	p11client.OpSign.Handle(m, s.signForAgent)
	p11client.OpDecrypt.Handle(m, s.decryptForAgent)
	p11client.OpTryDecrypt.Handle(m, s.tryDecrypt)
	p11client.OpSecret.Handle(m, s.secretForAgent)
	p11client.OpDerive.Handle(m, s.deriveForAgent)
	p11client.OpWrap.Handle(m, s.wrapForAgent)
	p11client.OpUnwrap.Handle(m, s.unwrapForAgent)
	p11client.OpRandom.Handle(m, s.randomForAgent)
}

func (s *Signing) signForAgent(ctx context.Context, caller p11client.Caller, r p11client.Sign) (p11client.Data, error) {
	c, err := s.Admit(caller, p11client.RightSign)
	if err != nil {
		return p11client.Data{}, err
	}
	key, err := s.byFingerprint(c, r.Key)
	if err != nil {
		return s.refuse(c, err)
	}
	signature, err := s.signHere(ctx, c, key, r)
	if err != nil {
		return s.refuse(c, err)
	}
	return p11client.Data{Bytes: signature}, nil
}

func (s *Signing) decryptForAgent(ctx context.Context, caller p11client.Caller, r p11client.Decrypt) (p11client.Data, error) {
	c, err := s.Admit(caller, p11client.RightDecrypt)
	if err != nil {
		return p11client.Data{}, err
	}
	key, err := s.byFingerprint(c, r.Key)
	if err != nil {
		return s.refuse(c, err)
	}
	plain, err := s.decryptHere(ctx, c, key, r)
	if err != nil {
		return s.refuse(c, err)
	}
	return p11client.Data{Bytes: plain}, nil
}

func (s *Signing) randomForAgent(ctx context.Context, caller p11client.Caller, r p11client.Random) (p11client.Data, error) {
	c, err := s.Identify(caller)
	if err != nil {
		return p11client.Data{}, err
	}
	if r.Length < 1 || r.Length > p11client.MaxRandom {
		return s.refuse(c, invalid("%d random bytes were requested: 1 to %d are possible", r.Length, p11client.MaxRandom))
	}

	token, err := s.slots.Token(c.Slot)
	if err != nil {
		return s.refuse(c, slotClosedError{err})
	}

	random, err := s.takeTurn(ctx, c, token, func(ctx context.Context) ([]byte, error) { return token.Random(ctx, r.Length) })
	if err != nil {
		return s.refuse(c, err)
	}
	return p11client.Data{Bytes: random}, nil
}

// SlotClosed converts the reason why a slot cannot be used to an error of the client protocol.
func SlotClosed(err error) *p11client.Error {
	_, lasting := errors.AsType[acts.Lasting](err)
	return &p11client.Error{Code: p11client.SlotClosed, Message: err.Error(), Lasting: lasting}
}

// refuse counts a request that has failed, and returns the error as the agent gets it.
func (s *Signing) refuse(c model.Client, err error) (p11client.Data, error) {
	closed, isClosed := errors.AsType[slotClosedError](err)
	switch {
	case isClosed:
		err = SlotClosed(closed.error)
	case errors.Is(err, hsm.NotLoggedIn) || errors.Is(err, hsm.NoToken):
		err = SlotClosed(err)
	case errors.Is(err, hsm.NoKey) || errors.Is(err, hsm.Stale):
		err = p11client.Errorf(p11client.NoKey, "%s cannot use the key: %s", s.h.Name(), err)
	case errors.Is(err, hsm.Unsupported):
		err = p11client.Errorf(p11client.Unsupported, "the HSM of %s cannot do this: %s", s.h.Name(), err)
	}
	return p11client.Data{}, s.refusal(c.Name, err)
}
