package rehearsal

import (
	"cmp"
	"context"
	"errors"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/keys/domainkey"
)

// domain creates a key domain as package domains does, and copies a key within it.
func (r *rehearsal) domain(ctx context.Context) error {
	s := *r.first
	if s.Profile().NoOwnKeys {
		return s.failed(joining, errors.New(s.ability(hsm.HoldIdentity).Note))
	}
	if a := s.ability(hsm.KeepDomain); !a.OK {
		return s.failed(joining, cmp.Or(s.ProveDomain(ctx), errors.New(a.Note))) // the error has the call
	}

	id, err := r.ceremony(ctx, &s)
	if errors.Is(err, hsm.WrongCode) {
		return skip{"the SO PIN is wrong; it was tried once", "Check it before you try again, because wrong ones can lock or erase the token"}
	}
	if err == nil {
		err = s.Module().Restart(ctx) // some modules see the key only then
	}

	s.Token = s.In(id)
	if err == nil {
		err = s.ProveDomain(ctx)
	}

	switch {
	case r.Officer == nil && errors.Is(err, hsm.Unmarked):
		return skip{"the token takes a domain key, but only its security officer can mark that as trusted", "Add --so-pin"}
	case err != nil:
		return s.failed(joining, err)
	}

	keys, err := r.create(ctx, &s, kinds[0])
	if err == nil {
		_, err = copyKeys(ctx, &s, &s, keys)
	}
	if err != nil {
		return err
	}

	found, _, err := s.find(ctx, keys, onlyNew)
	if err == nil && !found[0].Protected {
		return s.failed(joining, errors.New("a key has lost its protection"))
	}
	return err
}

// ceremony stores the key of a new domain, and returns its ID.
func (r *rehearsal) ceremony(ctx context.Context, s *side) (id string, err error) {
	var session *hsm.Ceremony
	if r.Officer == nil {
		session, err = s.UserCeremony(ctx)
	} else {
		session, err = s.Ceremony(ctx, r.Officer)
	}
	if err != nil {
		return "", err
	}
	defer session.Close()

	key, err := session.Generate(ctx)
	if err != nil {
		return "", err
	}
	if id, err = key.Domain(ctx); err != nil {
		return "", err
	}
	if _, err := r.generate(ctx, s, named(kinds[0], id[:nameSize])); err != nil { // the marker: see owned.go
		return "", err
	}

	own := domainkey.For(id, session.Public)
	wrapped, err := domainkey.Wrap(ctx, key, own)
	if err != nil {
		return "", err
	}
	return id, session.Store(ctx, id, domainkey.Envelope(own, wrapped))
}
