package keysync

import (
	"context"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/entries"
	"github.com/keyferry/keyferry/internal/reconcile"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/inventory"
	"github.com/keyferry/keyferry/node/keyforms"
	"github.com/keyferry/keyferry/syncpkg"
)

// An update is what a package with names and certificates changes about one key.
type update struct {
	hsm.Adaptation
	fp          string
	goal        reconcile.Goal
	offered, to reconcile.Entry
}

// follow gives keys on this token the names and certificates from a package, as far as they are the current ones.
func (r *importRun) follow(ctx context.Context) error {
	var prints []string
	for _, k := range r.pkg.Content.Keys {
		if fp := k.Fingerprint(); r.results[fp].Result == syncpkg.AlreadyThere {
			prints = append(prints, fp)
		}
	}
	edit, err := r.y.around.Keys.Edit(ctx, r.slot, prints)
	if err != nil {
		return err
	}
	defer edit.End()
	updates, to := r.updates(edit, prints), map[string]reconcile.Entry{}
	if n := len(prints) - len(updates); n > 0 {
		r.pr.Say("the package changes nothing about %s: the names and certificates here are the same, later, or were deleted on purpose", acts.Plural(n, "key"))
	}
	if len(updates) == 0 {
		return nil
	}
	list := make([]hsm.Adaptation, len(updates))
	for i, u := range updates {
		list[i], to[u.fp] = u.Adaptation, u.to
	}
	var done []string
	if err := edit.Write(ctx, to, func() ([]string, error) {
		done, err = r.write(ctx, list)
		return done, err
	}); err != nil {
		return err
	}
	r.pr.Say("names and certificates of %s updated", acts.Plural(len(done), "key"))
	for _, u := range updates {
		now, _ := edit.Entry(u.fp)
		if slices.Contains(done, u.fp) && !u.goal.Follow(now, u.offered).Same(now) {
			r.fail(u.fp, errors.New("the HSM accepted the change, but does not show it: it may not keep such a label, ID or certificate"))
		}
	}
	return nil
}

// updates plans the changes to some keys.
func (r *importRun) updates(edit *inventory.Edit, prints []string) (list []update) {
	state, shelf := r.y.h.State(), keyforms.NewShelf(edit.Objects, reconcile.Protocol)
	reports, have := entries.In(state, state.Slots[r.slot], r.y.h.Now()), keyforms.ByFingerprint(edit.Objects, prints)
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
		if u.to = u.goal.Follow(mine, u.offered); !u.to.Same(mine) {
			have[fp] = keyforms.Known(have[fp], reconcile.Protocol)
			u.Adaptation = entries.Adaptation(hsm.Incoming{Key: have[fp], Certificates: shelf.Of(have[fp])}, in, mine, u.to)
			u.Beside = besideID(edit.Objects, u.Key.ID)
			list = append(list, u)
		}
	}
	return list
}

// source returns the copy of a key on the node that created the package. If this node is cut off and has no record of the package,
// the package is that node's latest report.
func (r *importRun) source(reports *entries.Slot, fp string, mine, offered reconcile.Entry) reconcile.Copy {
	state, header := r.y.h.State(), r.pkg.Head.Header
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
			if fp := keyforms.Fingerprint(a.Key); changed[i].Err != nil {
				r.fail(fp, changed[i].Err)
			} else {
				done = append(done, fp)
			}
		}
	}
	r.changed = r.changed || len(done) > 0
	return done, stopped
}

// fail notes that a key could not be made like that of the source.
func (r *importRun) fail(fp string, err error) {
	i := slices.IndexFunc(r.pkg.Content.Keys, func(k syncpkg.Key) bool { return k.Fingerprint() == fp })
	k := r.pkg.Content.Keys[i]
	r.results[fp] = Result(k, syncpkg.Failed, nil, err)
	r.pr.Say("key %q exists, but its names and certificates could not be changed to those of %s: %v", keyforms.Label(k), r.pkg.Head.Header.Source, err)
}

func besideID(o hsm.Objects, id []byte) [][]byte {
	var list [][]byte
	for _, c := range o.Certificates {
		if string(c.ID) == string(id) {
			list = append(list, c.DER)
		}
	}
	return list
}

// incoming is a key of the package without the issuers that were replaced since. One of them may belong to another key on this
// token, where it would count as added again.
func (r *importRun) incoming(k syncpkg.Key) (hsm.Incoming, error) {
	in, err := keyforms.Incoming(k)
	if err != nil || len(in.Certificates) < 2 {
		return in, err
	}
	goal := r.y.goal(r.slot, k.Fingerprint())
	in.Certificates = slices.DeleteFunc(in.Certificates, func(c hsm.Certificate) bool { return goal.Outdated(entries.Digest(c.DER)) })
	return in, nil
}

// goal returns what a key is to become on this node.
func (y *Importer) goal(slot, fp string) reconcile.Goal {
	s := y.h.State()
	return entries.In(s, s.Slots[slot], y.h.Now()).Goal(y.h.Name(), fp)
}
