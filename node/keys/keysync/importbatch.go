// This file unwraps the keys of a package in batches, and proves with a test operation that each arrived intact.

package keysync

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/journal"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/syncpkg"
)

// importBatches imports the keys of the package that have the indexes in todo.
func (r *importRun) importBatches(ctx context.Context, objects hsm.Objects, todo []int) error {
	together := max(len(todo), 1) // keys that one hsm.Import opens
	if r.pkg.Content.Scheme == syncpkg.SchemeECDHPerKey {
		together = 1
	}
	left := len(todo)
	for some := range slices.Chunk(todo, together) {
		left -= len(some)
		if err := r.importGroup(ctx, objects, some, left); err != nil {
			return err
		}
	}
	return nil
}

// importGroup imports keys that one hsm.Import opens. after is the number of keys that follow them.
func (r *importRun) importGroup(ctx context.Context, objects hsm.Objects, some []int, after int) (err error) {
	imp, err := r.open(ctx, objects, some[0])
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, imp.Finish(ctx)) }()

	total := len(r.pkg.Content.Keys)
	left := len(some) + after
	for batch := range slices.Chunk(some, hsm.MaxBatch) {
		if err := r.importBatch(ctx, imp, batch); err != nil {
			return err
		}
		left -= len(batch)
		r.pr.At(total-left, total)
	}
	return nil
}

// importBatch notes some keys in the journal, unwraps and proves them, and then notes which are done.
func (r *importRun) importBatch(ctx context.Context, imp *hsm.Import, batch []int) error {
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
		if k.Class == syncpkg.ClassSecret {
			r.y.deps.Keys.ExpectType(k.Fingerprint(), in.Kind())
		}

		marks[i] = journal.Key{ID: k.ID, Fingerprint: k.Fingerprint()}
		send = append(send, in)
		which = append(which, i)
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

// unwrap imports a batch in small steps, with as many keys as the token handles in parallel. It checks the trust in the source before
// each step, so that removing the trust stops the import at once. It marks the verified keys as done.
func (r *importRun) unwrap(ctx context.Context, imp *hsm.Import, which []int, send []hsm.Incoming, marks map[int]journal.Key) error {
	challenge := make([]byte, 32)
	rand.Read(challenge)
	for some := range slices.Chunk(send, r.token.Profile().Lanes()) {
		if err := r.stillTrusted(); err != nil {
			return err
		}
		if err := r.y.trust.checkImportAllowed(r.pkg.Head.Header); err != nil {
			return err
		}

		arrived, err := imp.Unwrap(ctx, challenge, some)
		if err != nil {
			return err
		}

		r.y.h.Fault("import: unwrapped")
		for n, i := range which[:len(some)] {
			k := r.pkg.Content.Keys[i]
			res := Judge(k, challenge, arrived[n])
			r.results[k.Fingerprint()] = res
			mark := marks[i]
			if res.Result == syncpkg.Imported {
				mark.Done = true
				marks[i] = mark
			} else {
				r.pr.Say("key %q failed: %s", keyforms.Label(k), res.Error)
			}
		}

		which = which[len(some):]
	}

	return nil
}

// Judge verifies the proof that the worker has returned for an imported key. The check runs in this process, not in the worker.
func Judge(k syncpkg.Key, challenge []byte, a hsm.Arrived) syncpkg.KeyResult {
	if a.Err != nil {
		return Result(k, syncpkg.Failed, nil, a.Err)
	}
	if k.Class == syncpkg.ClassSecret {
		if !slices.Equal(a.Proof, k.Check) {
			return Result(k, syncpkg.Failed, nil, errors.New("its check value is wrong"))
		}
		return Result(k, syncpkg.Imported, &syncpkg.Proof{Kind: syncpkg.ProofMAC, Final: a.Final, Value: a.Proof}, nil)
	}
	if err := hsm.VerifyProof(k.Public, challenge, a.Proof); err != nil {
		return Result(k, syncpkg.Failed, nil, err)
	}
	return Result(k, syncpkg.Imported, &syncpkg.Proof{Kind: syncpkg.ProofSignature, Final: a.Final, Challenge: challenge, Value: a.Proof}, nil)
}

// prove verifies a key that an interrupted run left on the token.
func (r *importRun) prove(k syncpkg.Key, o hsm.Objects) syncpkg.KeyResult {
	challenge := make([]byte, 32)
	rand.Read(challenge)
	for _, have := range o.Keys {
		if keyforms.Fingerprint(have) != k.Fingerprint() {
			continue
		}
		if k.Class == syncpkg.ClassSecret { // the check value has already identified the key
			return Result(k, syncpkg.Imported, &syncpkg.Proof{Kind: syncpkg.ProofMAC, Final: true, Value: have.Check}, nil)
		}
		proof, err := r.token.Prove(have, challenge)
		if err != nil {
			return Result(k, syncpkg.AlreadyThere, nil, nil) // the key may not be allowed to sign, and was verified before it was stored
		}
		return Result(k, syncpkg.Imported, &syncpkg.Proof{Kind: syncpkg.ProofSignature, Final: true, Challenge: challenge, Value: proof}, nil)
	}

	return Result(k, syncpkg.Failed, nil, errors.New("it is not on the token"))
}

// Result returns the entry for a key in a receipt. proof and err may be nil.
func Result(k syncpkg.Key, res syncpkg.Result, proof *syncpkg.Proof, err error) syncpkg.KeyResult {
	out := syncpkg.KeyResult{Fingerprint: k.Fingerprint(), ID: k.ID, Label: keyforms.Label(k), Result: res, Proof: proof}
	if err != nil {
		out.Error = acts.Line(err.Error())
	}
	return out
}
