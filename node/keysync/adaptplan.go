package keysync

import (
	"bytes"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keyforms"
	"github.com/keyferry/keyferry/syncpkg"
)

// An adaptation is a change to one key on the token, and how the key is reported after it.
type adaptation struct {
	hsm.Adaptation
	like cluster.Held
}

// An adapter decides what a package with names and certificates changes on a token.
type adapter struct {
	state   *cluster.State
	node    string
	header  syncpkg.Header
	objects hsm.Objects
}

// plan returns the change that makes the key have like in, or nil if there is none. missing are the certificates that it lacks.
func (a adapter) plan(have hsm.Key, in hsm.Incoming, missing []hsm.Certificate) *adaptation {
	held, fp := a.state.Keys[a.header.Slot], keyforms.Fingerprint(have)
	mine, theirs := held[a.node].Keys[fp], held[a.header.Source].Keys[fp]
	record := a.state.Packages[a.header.ID]
	sent := keyforms.Stored(in.Key, in.Certificates)
	// A source that has followed another node reports the digest of that one, so a difference alone is no later change.
	if sent != theirs.Stored && held[a.header.Source].Reported.After(record.Listed) {
		switch {
		case record.Auto && theirs.Touched().After(record.Listed):
			return nil // the next package has the current state
		case record.Auto, mine.StoredSince.After(a.header.Created):
			return a.merge(have, in.Certificates, missing)
		}
		return a.follow(have, in, cluster.Held{Stored: sent, StoredSince: before(theirs.StoredSince, a.header.Created)})
	}
	if mine.StoredSince.After(theirs.StoredSince) || mine.Stored == theirs.Stored && sent != theirs.Stored {
		return a.merge(have, in.Certificates, missing)
	}
	if theirs.LacksCerts(mine) && mine.StoredSince.After(theirs.CertsSince) { // renewed here, then renamed there
		in.Certificates = slices.DeleteFunc(in.Certificates, func(c hsm.Certificate) bool { return bytes.Equal(c.ID, in.ID) && removedFrom(mine, c) })
	}
	return a.follow(have, in, theirs)
}

// before is just before an instant, or another one where there is none.
func before(at, otherwise time.Time) time.Time {
	if at.IsZero() {
		return otherwise
	}
	return at.Add(-time.Nanosecond)
}

// follow takes over the names and certificates of the source.
func (a adapter) follow(have hsm.Key, in hsm.Incoming, like cluster.Held) *adaptation {
	replaced := a.replaced(keyforms.Fingerprint(have), in.Certificates)
	return &adaptation{hsm.Adaptation{Key: have, Beside: besideID(a.objects, have.ID), Like: in, Replaced: replaced}, like}
}

// merge keeps the names and takes over new certificates. The result counts as just later than the last change here, so that other
// nodes follow it but no later change is undone.
func (a adapter) merge(have hsm.Key, brought, missing []hsm.Certificate) *adaptation {
	held, fp := a.state.Keys[a.header.Slot], keyforms.Fingerprint(have)
	mine, theirs, removals := held[a.node].Keys[fp], held[a.header.Source].Keys[fp], coverage.RemovalsOf(held, fp)
	missing = slices.DeleteFunc(missing, func(c hsm.Certificate) bool { return removedFrom(theirs, c) || removals.Outdated(theirs, digestOf(c)) })
	if len(missing) == 0 {
		return nil
	}
	in := hsm.Incoming{Key: hsm.Key{ID: have.ID, Label: have.Label}, Certificates: missing}
	change := &adaptation{hsm.Adaptation{Key: have, Beside: besideID(a.objects, have.ID), Like: in}, mine}
	renewed := slices.ContainsFunc(missing, func(c hsm.Certificate) bool {
		_, removed := removals[digestOf(c)] // it must not return to where it was removed
		return !removed && bytes.Equal(c.ID, have.ID)
	})
	if renewed {
		change.like = cluster.Held{StoredSince: mine.StoredSince.Add(time.Nanosecond)}
		if theirs.StoredSince.After(mine.CertsSince) { // else the old certificate may have been added here again
			change.Replaced = a.replaced(fp, brought)
		}
	}
	return change
}

func removedFrom(h cluster.Held, c hsm.Certificate) bool {
	return slices.Contains(h.CertsGone.List(), digestOf(c))
}

// replaced returns the certificates here that were removed at the source, where others took their place or the policy has
// deletions followed. The source may never have had them, so trusted nodes with the same change count too.
func (a adapter) replaced(fp string, brought []hsm.Certificate) [][]byte {
	held := a.state.Keys[a.header.Slot]
	source := held[a.header.Source]
	if len(brought) == 0 && source.Bared[fp].IsZero() || held[a.node].Keys[fp].Certs == "" {
		return nil
	}
	gone := map[string]bool{}
	for node, inv := range held {
		if h := inv.Keys[fp]; h.Stored == source.Keys[fp].Stored && h.StoredSince.Equal(source.Keys[fp].StoredSince) && a.state.Trusts(a.node, node) {
			for _, digest := range h.CertsGone.List() {
				gone[digest] = true
			}
		}
	}
	for _, c := range brought {
		delete(gone, digestOf(c))
	}
	var list [][]byte
	for _, c := range a.objects.Certificates {
		if len(gone) > 0 && gone[digestOf(c)] {
			list = append(list, c.DER)
		}
	}
	return list
}

func digestOf(c hsm.Certificate) string { return string(keyforms.Certs([]hsm.Certificate{c})) }

func besideID(o hsm.Objects, id []byte) [][]byte {
	var list [][]byte
	for _, c := range o.Certificates {
		if bytes.Equal(c.ID, id) {
			list = append(list, c.DER)
		}
	}
	return list
}
