// This file updates the names and certificates of existing keys in clusters in which some node still speaks protocol 3. There, the
// last change to a key counts as a whole. Later protocols use package reconcile instead (follow.go).

package keysync

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/entries"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/syncpkg"
)

// adapt updates the names, public key objects and certificates of existing keys to match the package. It removes certificates that
// were replaced at the source, and keeps the others.
func (r *importRun) adapt(ctx context.Context, objects hsm.Objects) error {
	defer r.y.around.Keys.Pause(r.slot)()
	a := adapter{state: r.y.h.State(), node: r.y.h.Name(), header: r.pkg.Head.Header, objects: objects}
	mine := a.state.Keys[r.slot][a.node].List()
	follower := r.y.around.Keys.Follower()
	now := keyforms.Held(objects, keyforms.ProtocolStored)

	var list []hsm.Adaptation
	was := map[string]fsm.Held{}
	like := map[string]fsm.Held{}
	for _, k := range r.pkg.Content.Keys {
		fp := k.Fingerprint()
		if r.results[fp].Result != syncpkg.AlreadyThere {
			continue
		}

		in, err := keyforms.Incoming(k)
		i := slices.IndexFunc(objects.Keys, func(have hsm.Key) bool { return keyforms.Fingerprint(have) == fp })
		if err == nil && i < 0 {
			err = errors.New("it is no longer on the token")
		}
		if err != nil {
			r.results[fp] = Result(k, syncpkg.Failed, nil, err)
			continue
		}
		if follower.Told(r.slot, now[fp]).Stored != mine.Get(fp).Stored {
			continue // just changed here, and not reported yet
		}

		if change := a.plan(objects.Keys[i], in, r.y.missingBeside(r.reports, r.slot, k, objects.Keys[i].ID, objects)); change != nil {
			list = append(list, change.Adaptation)
			was[fp] = mine.Get(fp)
			like[fp] = change.like
		}
	}

	return r.change(ctx, list, was, like)
}

// change applies adaptations. was and like hold the reported state of their keys before and after.
func (r *importRun) change(ctx context.Context, list []hsm.Adaptation, was, like map[string]fsm.Held) error {
	if len(list) == 0 {
		return nil
	}

	follower := r.y.around.Keys.Follower()
	if err := follower.Begin(r.slot, like); err != nil {
		return err
	}

	done, stopped := r.write(ctx, list)
	failed := map[string]bool{}
	for fp := range was {
		failed[fp] = !slices.Contains(done, fp)
	}
	after, err := r.token.Objects(ctx, 0, false)
	return errors.Join(stopped, err, follower.End(r.slot, was, keyforms.Held(after, keyforms.ProtocolStored), failed))
}

// An adaptation is a change to one key on the token, and how the key is reported after it.
type adaptation struct {
	hsm.Adaptation
	like fsm.Held
}

// An adapter decides what a package with names and certificates changes on a token.
type adapter struct {
	state   *fsm.State
	node    string
	header  syncpkg.Header
	objects hsm.Objects
}

// plan returns the change that makes have, a key on the token, match in, the same key in the package. It returns nil if nothing is to
// be changed. missing lists the certificates that have lacks.
func (a adapter) plan(have hsm.Key, in hsm.Incoming, missing []hsm.Certificate) *adaptation {
	held := a.state.Keys[a.header.Slot]
	fp := keyforms.Fingerprint(have)
	mine := held[a.node].List().Get(fp)
	theirs := held[a.header.Source].List().Get(fp)
	record := a.state.Packages[a.header.ID]
	sent := keyforms.Stored(in.Key, in.Certificates)

	// A source that has copied a change from another node reports that node's digest. So a difference between the package and the
	// source's report is not enough to show a later change.
	if sent != theirs.Stored && held[a.header.Source].Reported.After(record.Listed) {
		switch {
		case record.Auto && theirs.Touched().After(record.Listed):
			return nil // the next package has the current state
		case record.Auto, mine.StoredSince.After(a.header.Created):
			return a.merge(have, in.Certificates, missing)
		}
		return a.follow(have, in, fsm.Held{Stored: sent, StoredSince: cmp.Or(record.Listed, a.header.Created)})
	}

	if mine.StoredSince.After(theirs.StoredSince) || (mine.Stored == theirs.Stored && sent != theirs.Stored) {
		return a.merge(have, in.Certificates, missing)
	}
	if theirs.LacksCerts(mine) && mine.StoredSince.After(theirs.CertsSince) { // renewed here, then renamed there
		in.Certificates = slices.DeleteFunc(in.Certificates, func(c hsm.Certificate) bool { return bytes.Equal(c.ID, in.ID) && removedFrom(mine, c) })
	}
	return a.follow(have, in, theirs)
}

func (a adapter) follow(have hsm.Key, in hsm.Incoming, like fsm.Held) *adaptation {
	replaced := a.replaced(keyforms.Fingerprint(have), in.Certificates)
	return &adaptation{hsm.Adaptation{Key: have, Beside: certificatesWithID(a.objects, have.ID), Like: in, Replaced: replaced}, like}
}

// merge keeps the key's names, and only adds new certificates. The result is reported as a change that others follow, unless that
// would undo a later change on another node.
func (a adapter) merge(have hsm.Key, brought, missing []hsm.Certificate) *adaptation {
	held := a.state.Keys[a.header.Slot]
	fp := keyforms.Fingerprint(have)
	removals := coverage.RemovalsOf(held, fp)
	mine := held[a.node].List().Get(fp)
	theirs := held[a.header.Source].List().Get(fp)
	missing = slices.DeleteFunc(missing, func(c hsm.Certificate) bool {
		return removedFrom(theirs, c) || removals.Outdated(theirs, entries.Digest(c.DER))
	})
	if len(missing) == 0 {
		return nil
	}

	in := hsm.Incoming{Key: hsm.Key{ID: have.ID, Label: have.Label}, Certificates: missing}
	change := &adaptation{hsm.Adaptation{Key: have, Beside: certificatesWithID(a.objects, have.ID), Like: in}, mine}
	renewed := slices.ContainsFunc(missing, func(c hsm.Certificate) bool {
		_, removed := removals[entries.Digest(c.DER)] // a removed certificate must not spread back to the node where it was removed
		return !removed && bytes.Equal(c.ID, have.ID)
	})
	if renewed {
		latest := true
		for _, inv := range held {
			latest = latest && (inv.List().Get(fp).Stored == mine.Stored || !inv.List().Get(fp).StoredSince.After(mine.StoredSince))
		}
		if latest {
			change.like = fsm.Held{}
		}
		if theirs.StoredSince.After(mine.CertsSince) { // else the old certificate may have been added here again
			change.Replaced = a.replaced(fp, brought)
		}
	}

	return change
}

func removedFrom(h fsm.Held, c hsm.Certificate) bool {
	return slices.Contains(h.CertsGone.List(), entries.Digest(c.DER))
}

// replaced returns the certificates on this token that were removed at the source, either because others took their place or because
// the slot follows deletions. The source may never have had those certificates, so removals on trusted nodes with the same change
// count too.
func (a adapter) replaced(fp string, brought []hsm.Certificate) [][]byte {
	held := a.state.Keys[a.header.Slot]
	source := held[a.header.Source]
	if (len(brought) == 0 && source.Bared[fp].IsZero()) || held[a.node].List().Get(fp).Certs == "" {
		return nil
	}

	gone := map[string]bool{}
	sent := source.List().Get(fp)
	for node, inv := range held {
		if h := inv.List().Get(fp); h.Stored == sent.Stored && h.StoredSince.Equal(sent.StoredSince) && a.state.Trusts(a.node, node) {
			for _, digest := range h.CertsGone.List() {
				gone[digest] = true
			}
		}
	}

	for _, c := range brought {
		delete(gone, entries.Digest(c.DER))
	}

	var list [][]byte
	for _, c := range a.objects.Certificates {
		if len(gone) > 0 && gone[entries.Digest(c.DER)] {
			list = append(list, c.DER)
		}
	}
	return list
}
