// This file restores and tests keys that belong to a key domain. In a backup, they are wrapped by the domain key. The domain key
// itself is in the backup's copy of the replicated state, encrypted for the backup key.

package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/domainkey"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/syncpkg"
)

func inDomain(k syncpkg.Key) bool { return k.Domain != "" }

// domainsIn returns the domains that the keys of a backup are wrapped for, by slot.
func domainsIn(file *backup.File, code *backup.Code, packages []*syncpkg.Package) (map[string]model.Domain, error) {
	if !slices.ContainsFunc(packages, func(p *syncpkg.Package) bool { return slices.ContainsFunc(p.Content.Keys, inDomain) }) {
		return nil, nil
	}

	then, err := readState(file, code)
	if err != nil {
		return nil, err
	}

	domains := map[string]model.Domain{}
	for _, p := range packages {
		slot := p.Head.Header.Slot
		domains[slot] = then.Slots[slot].Domain
		if slices.ContainsFunc(p.Content.Keys, func(k syncpkg.Key) bool { return inDomain(k) && k.Domain != domains[slot].ID }) {
			return nil, fmt.Errorf("the backup has keys of slot %q without their domain key", slot)
		}
	}
	return domains, nil
}

// checkDomain refuses keys of a domain for a slot without one, and all keys for a token that is outside its slot's domain.
func (rs *Restores) checkDomain(p *syncpkg.Package) error {
	label := p.Head.Header.Slot
	switch slot := rs.h.State().Slots[label]; {
	case slot.OutsideDomain(rs.h.Name()):
		return acts.Refuse("%s", coverage.OutsideDomain(label, rs.h.Name()))
	case slot.Domain.ID == "" && slices.ContainsFunc(p.Content.Keys, inDomain):
		return acts.Refuse("these keys are from a key domain, and keep their protection: give slot %q a domain first (\"keyferry domains create\")", label)
	}
	return nil
}

// convertKeys returns keys of a backup as the slot's token can import them: those of an earlier domain are wrapped for the current one.
func (rs *Restores) convertKeys(ctx context.Context, opening *hsm.Opening, b backupKeys, slot string, keys []syncpkg.Key) ([]syncpkg.Key, error) {
	is := rs.h.State().Slots[slot].Domain
	was := b.domains[slot]
	if was.ID == is.ID || !slices.ContainsFunc(keys, inDomain) {
		return keys, nil
	}

	token, err := rs.deps.Slots.Token(slot)
	if err != nil {
		return nil, err
	}

	former, err := domainkey.OpenIn(ctx, token, opening, domainkey.For(was.ID, b.lock.Public), was.Sealed.Key)
	if err != nil {
		return nil, err
	}
	defer former.Close()

	keys = slices.Clone(keys)
	for i, k := range keys {
		if !inDomain(k) {
			continue
		}

		in, err := keyforms.Incoming(k)
		if err != nil {
			return nil, err
		}

		converted, err := former.Convert(ctx, is.ID, []hsm.Incoming{in})
		if err != nil {
			return nil, err
		}
		if converted[0].Err != nil {
			return nil, converted[0].Err
		}
		keys[i].Wrapped = converted[0].Blob
		keys[i].Domain = is.ID
	}

	return keys, nil
}

// checkDomainKey tests that the keys of a domain open with the domain key from the backup, which is the one that a new token would
// get. It returns the keys that remain to be tested: those outside a domain and, if the trial uses the slot's token, also those that
// have passed here.
func (t *trial) checkDomainKey(ctx context.Context, opening *hsm.Opening, all []syncpkg.Key) (rest []syncpkg.Key) {
	var keys, sent []syncpkg.Key
	for _, k := range all {
		if !inDomain(k) {
			rest = append(rest, k)
			continue
		}
		keys = append(keys, k)
		k.Domain = "" // in this test, the domain key serves as the package key
		sent = append(sent, k)
	}

	if len(keys) == 0 {
		return rest
	}

	b := t.run.backup
	d := b.domains[t.pkg.Head.Header.Slot]
	key, err := domainkey.OpenIn(ctx, t.token, opening, domainkey.For(d.ID, b.lock.Public), d.Sealed.Key)
	if err != nil {
		t.fail(fmt.Errorf("opening its domain key: %w", err), keys...)
		return rest
	}
	defer key.Close()

	good := t.verified
	if t.inSlot {
		good = func(k syncpkg.Key, _ syncpkg.KeyResult) { rest = append(rest, k) }
	}
	t.prove(ctx, key, keys, sent, good)
	return rest
}
