package keysync

import (
	"context"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/keyforms"
	"github.com/keyferry/keyferry/syncpkg"
)

// adapt makes what is stored with keys on this token like what a package says of it: their names, their public key objects and
// certificates. Certificates that were replaced at the source are removed, and others stay.
func (r *importRun) adapt(ctx context.Context, objects hsm.Objects) error {
	defer r.y.around.Keys.Pause(r.slot)()
	a := adapter{state: r.y.h.State(), node: r.y.h.Name(), header: r.pkg.Head.Header, objects: objects}
	mine := a.state.Keys[r.slot][a.node].Keys
	follower, now := r.y.around.Keys.Follower(), keyforms.Held(objects, keyforms.ProtocolStored)
	var list []hsm.Adaptation
	was, like := map[string]cluster.Held{}, map[string]cluster.Held{}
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
		if follower.Told(r.slot, now[fp]).Stored != mine[fp].Stored {
			continue // somebody has just changed it here, and the cluster is about to learn that
		}
		if change := a.plan(objects.Keys[i], in, r.y.missingBeside(r.slot, k, objects.Keys[i].ID, objects)); change != nil {
			list = append(list, change.Adaptation)
			was[fp], like[fp] = mine[fp], change.like
		}
	}
	return r.change(ctx, list, was, like)
}

// change applies adaptations. was is how their keys are reported so far, and like how they are reported afterwards.
func (r *importRun) change(ctx context.Context, list []hsm.Adaptation, was, like map[string]cluster.Held) error {
	if len(list) == 0 {
		return nil
	}
	follower := r.y.around.Keys.Follower()
	if err := follower.Begin(r.slot, like); err != nil {
		return err
	}
	failed := map[string]bool{}
	var stopped error
	for batch := range slices.Chunk(list, hsm.MaxBatch) {
		changed, err := r.token.Adapt(ctx, batch)
		stopped = errors.Join(stopped, err)
		for i, a := range batch {
			fp := keyforms.Fingerprint(a.Key)
			if err == nil && changed[i].Err == nil {
				continue
			}
			failed[fp] = true
			if err == nil {
				r.fail(fp, changed[i].Err)
			}
		}
	}
	after, err := r.token.Objects(ctx, 0, false)
	return errors.Join(stopped, err, follower.End(r.slot, was, keyforms.Held(after, keyforms.ProtocolStored), failed))
}

// fail notes that a key could not be made like that of the source.
func (r *importRun) fail(fp string, err error) {
	i := slices.IndexFunc(r.pkg.Content.Keys, func(k syncpkg.Key) bool { return k.Fingerprint() == fp })
	k := r.pkg.Content.Keys[i]
	r.results[fp] = Result(k, syncpkg.Failed, nil, err)
	r.pr.Say("key %q exists, but its names and certificates could not be changed to those of %s: %v", keyforms.Label(k), r.pkg.Head.Header.Source, err)
}
