// This file updates keys that the token already has with the names and certificates in a package. Package reconcile decides which
// version wins.

package keysync

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/entries"
	"github.com/keyferry/keyferry/node/keys/inventory"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/syncpkg"
)

// An update holds the changes that a package makes to the names and certificates of one key.
type update struct {
	hsm.Adaptation
	fp          string
	goal        reconcile.Goal
	offered, to reconcile.Entry
}

// follow applies the package's names and certificates to existing keys, if they are still current.
func (r *importRun) follow(ctx context.Context) error {
	var prints []string
	for _, k := range r.pkg.Content.Keys {
		if fp := k.Fingerprint(); r.results[fp].Result == syncpkg.AlreadyThere {
			prints = append(prints, fp)
		}
	}

	if len(prints) == 0 {
		return nil
	}

	edit, err := r.y.deps.Keys.Edit(ctx, r.slot, prints)
	if err != nil {
		return err
	}
	defer edit.End()

	updates := r.updates(edit, prints)
	to := map[string]reconcile.Entry{}
	if len(updates) == 0 {
		r.pr.Say("the package has no names or certificates that are missing here and still current")
		return nil
	}

	list := make([]hsm.Adaptation, len(updates))
	for i, u := range updates {
		list[i] = u.Adaptation
		to[u.fp] = u.to
	}

	var done []string
	if err := edit.Write(ctx, to, func() ([]string, error) {
		done, err = r.write(ctx, list)
		return done, err
	}); err != nil {
		return err
	}

	for _, u := range updates {
		switch now, _ := edit.Entry(u.fp); {
		case !slices.Contains(done, u.fp):
		case u.goal.Follow(now, u.offered).Same(now):
			r.pr.Say("key %s already exists; %s", u.Key.Name(), u.describe())
		default:
			r.fail(u.fp, errors.New("the HSM accepted the change, but does not show it: it may not keep such a label, ID or certificate"))
		}
	}

	return nil
}

// describe describes the update for the job log.
func (u update) describe() string {
	added := slices.DeleteFunc(slices.Clone(u.Like.Certificates), func(c hsm.Certificate) bool {
		return slices.ContainsFunc(u.Beside, func(der []byte) bool { return bytes.Equal(der, c.DER) })
	})

	var parts []string
	if len(added) > 0 {
		parts = append(parts, acts.Plural(len(added), "certificate")+" added to it")
	}
	if len(u.Replaced) > 0 {
		parts = append(parts, acts.Plural(len(u.Replaced), "certificate")+" removed")
	}
	if len(added) < len(u.Like.Certificates) || u.Like.PublicObject || u.Like.Label != u.Key.Label || !bytes.Equal(u.Like.ID, u.Key.ID) {
		parts = append(parts, "names updated")
	}
	return strings.Join(parts, ", ")
}

// updates returns the changes that the package makes to the keys with the fingerprints in prints. It records a failure for each key
// that cannot be changed.
func (r *importRun) updates(edit *inventory.Edit, prints []string) (list []update) {
	reports := r.y.reports(r.slot)
	have := keyforms.ByFingerprint(edit.Objects, prints)
	index := r.y.deps.Keys.LastCertificateIndex(r.slot).Next(edit.Objects)
	for _, k := range r.pkg.Content.Keys {
		fp := k.Fingerprint()
		if r.results[fp].Result != syncpkg.AlreadyThere {
			continue
		}

		in, err := keyforms.Incoming(k)
		mine, there := edit.Entry(fp)
		if err == nil && !there {
			err = errors.New("it is no longer on the token")
		}
		if err != nil {
			r.fail(fp, err)
			continue
		}

		u := update{fp: fp, offered: entries.Of(in.Key, in.Certificates)}
		u.goal = reports.Goal(r.y.h.Name(), fp, reconcile.Copy{Entry: mine}, r.source(reports, fp, mine, u.offered))
		if u.to = u.goal.Follow(mine, u.offered); u.to.Same(mine) {
			continue
		}

		key := keyforms.Known(have[fp])
		onToken := hsm.Incoming{Key: key, Certificates: index.Copied(key)}
		u.followSubject(onToken, in, mine)
		u.Adaptation = entries.Adaptation(onToken, in, mine, u.to)
		u.Beside = certificatesWithID(edit.Objects, key.ID)
		if other, what := reports.Conflict(r.pkg.Head.Header.Source, r.y.h.Name(), fp); other != "" {
			r.fail(fp, fmt.Errorf("another key here has its new %s (fingerprint %s): rename or remove one of them", what, acts.Short(other)))
			continue
		}
		list = append(list, u)
	}

	return list
}

// source returns the copy of a key on the node that created the package. If this node is cut off and has no record of the package, the
// package itself counts as the source's latest report.
func (r *importRun) source(reports *entries.Slot, fp string, mine, offered reconcile.Entry) reconcile.Copy {
	state := r.y.h.State()
	header := r.pkg.Head.Header
	theirs, listed := reports.Copy(header.Source, fp)
	if _, recorded := state.Packages[header.ID]; recorded || !header.Created.After(state.Keys[r.slot][header.Source].Reported.Add(-syncpkg.MaxSkew)) {
		return theirs
	}
	goal := reports.Goal(r.y.h.Name(), fp)
	if !listed {
		return reconcile.Copy{Entry: goal.First(offered)}
	}
	return reconcile.Copy{Entry: goal.Observe(theirs.Entry, offered).Stamp(max(reconcile.Version(state.Index), mine.Latest()) + 1)}
}

// write applies adaptations, and returns the keys for which that worked.
func (r *importRun) write(ctx context.Context, list []hsm.Adaptation) (done []string, stopped error) {
	for batch := range slices.Chunk(list, hsm.MaxBatch) {
		changed, err := r.token.Adapt(ctx, batch)
		if err != nil {
			stopped = errors.Join(stopped, err)
			continue
		}
		for i, a := range batch {
			fp := keyforms.Fingerprint(a.Key)
			if changed[i].Err != nil {
				r.fail(fp, changed[i].Err)
			} else {
				done = append(done, fp)
				r.updated[fp] = true
			}
		}
	}

	return done, stopped
}

// fail records that a key could not be updated to match the source.
func (r *importRun) fail(fp string, err error) {
	i := slices.IndexFunc(r.pkg.Content.Keys, func(k syncpkg.Key) bool { return k.Fingerprint() == fp })
	k := r.pkg.Content.Keys[i]
	r.results[fp] = Result(k, syncpkg.Failed, nil, err)
	r.pr.Say("key %q exists, but its names and certificates could not be changed to those of %s: %v", keyforms.Label(k), r.pkg.Head.Header.Source, err)
}

func certificatesWithID(o hsm.Objects, id []byte) [][]byte {
	var list [][]byte
	for _, c := range o.Certificates {
		if bytes.Equal(c.ID, id) {
			list = append(list, c.DER)
		}
	}
	return list
}

// incoming returns a key of the package without the CA certificates that have since been replaced or removed. The first automatic copy of a
// key also comes without the certificates that are being removed from all nodes.
func (r *importRun) incoming(k syncpkg.Key) (hsm.Incoming, error) {
	me := r.y.h.Name()
	fp := k.Fingerprint()
	header := r.pkg.Head.Header
	state := r.y.h.State()
	has := state.Keys[r.slot][me].List().Has(fp)
	first := !has && state.Packages[header.ID].Auto

	in, err := keyforms.Incoming(k)
	in.Certificates = slices.DeleteFunc(in.Certificates, func(c hsm.Certificate) bool {
		digest := entries.Digest(c.DER)
		if first && r.reports.Withdrawn(header.Source, fp, digest) {
			return true
		}
		return !bytes.Equal(c.ID, in.ID) && (r.reports.Removed(me, digest) || r.reports.Goal(me, fp).Outdated(digest))
	})
	return in, err
}

// reports returns the entries that all nodes have currently reported for the keys of a slot.
func (y *Importer) reports(slot string) *entries.Slot {
	s := y.h.State()
	return entries.In(s, s.Slots[slot], y.h.Now())
}

// follows reports whether p updates existing keys. A backup or a package of protocol 2 only adds certificates.
func (y *Importer) follows(p *syncpkg.Package) bool {
	return p.Content.Scheme != syncpkg.SchemeCertificates && p.Head.Header.Source != y.h.Name()
}
