package keysync

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/journal"
	"github.com/keyferry/keyferry/node/keyforms"
	"github.com/keyferry/keyferry/syncpkg"
)

// batches imports the keys with the given indexes: journal, then act, then prove.
func (r *importRun) batches(ctx context.Context, objects hsm.Objects, todo []int) error {
	together := max(len(todo), 1) // keys that one hsm.Import opens
	if r.pkg.Content.Scheme == syncpkg.SchemeECDHPerKey {
		together = 1
	}
	left := len(todo)
	for some := range slices.Chunk(todo, together) {
		left -= len(some)
		if err := r.opened(ctx, objects, some, left); err != nil {
			return err
		}
	}
	return nil
}

// opened imports keys that one hsm.Import opens. after is the number of keys that follow them.
func (r *importRun) opened(ctx context.Context, objects hsm.Objects, some []int, after int) error {
	imp, err := r.open(ctx, objects, some[0])
	if err != nil {
		return err
	}
	defer imp.Close()
	total, left := len(r.pkg.Content.Keys), len(some)+after
	for batch := range slices.Chunk(some, hsm.MaxBatch) {
		if err := r.batch(ctx, imp, batch); err != nil {
			return err
		}
		left -= len(batch)
		r.pr.At(total-left, total)
	}
	return nil
}

func (r *importRun) batch(ctx context.Context, imp *hsm.Import, batch []int) error {
	fault := r.y.h.Fault
	marks := map[int]journal.Key{}
	var send []hsm.Incoming
	var which []int
	for _, i := range batch {
		k := r.pkg.Content.Keys[i]
		in, err := r.incoming(k)
		if err != nil {
			r.results[k.Fingerprint()] = Result(k, syncpkg.Failed, nil, err)
			continue
		}
		if r.pkg.Content.Scheme == hsm.SchemeWhole {
			in.Head = r.pkg.Content.KeyOf(i, r.y.h.Name())
		}
		marks[i] = journal.Key{ID: k.ID, Fingerprint: k.Fingerprint()}
		send, which = append(send, in), append(which, i)
	}
	if err := r.journal.Write(marks); err != nil {
		return fmt.Errorf("the journal cannot be written, so the import stops here: %w", err)
	}
	fault("import: journaled")
	stopped := r.unwrap(ctx, imp, which, send, marks)
	if err := r.journal.Write(marks); err != nil {
		return fmt.Errorf("the journal cannot be written, so the import stops here: %w", errors.Join(err, stopped))
	}
	if stopped == nil {
		fault("import: proved")
	}
	return stopped
}

// unwrap imports a batch key by key, so that removing trust stops it before the next key. It marks the verified keys as done.
func (r *importRun) unwrap(ctx context.Context, imp *hsm.Import, which []int, send []hsm.Incoming, marks map[int]journal.Key) error {
	challenge := make([]byte, 32)
	rand.Read(challenge)
	for n, i := range which {
		if err := r.stillTrusted(); err != nil {
			return err
		}
		if err := r.y.trust.mayEnter(r.pkg.Head.Header); err != nil {
			return err
		}
		arrived, err := imp.Unwrap(ctx, challenge, send[n:n+1])
		if err != nil {
			return err
		}
		r.y.h.Fault("import: unwrapped")
		k := r.pkg.Content.Keys[i]
		res := Judge(k, challenge, arrived[0])
		r.results[k.Fingerprint()] = res
		if mark := marks[i]; res.Result == syncpkg.Imported {
			mark.Done = true
			marks[i] = mark
		} else {
			r.pr.Say("key %q failed: %s", keyforms.Label(k), res.Error)
		}
	}
	return nil
}
