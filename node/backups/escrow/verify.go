package escrow

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/syncpkg"
)

const (
	verifyPause    = 50 * time.Millisecond // between two checks of a state that keeps changing
	verifyRetry    = 5 * time.Second       // after a round without a result; it doubles up to verifyMaxRetry
	verifyMaxRetry = time.Minute
	verifyAgain    = time.Hour       // after a failure, which may have been that of the HSM
	verdictWait    = 5 * time.Second // how long an act waits for the verdict on its copy
)

// A listedCopy is a copy in escrow as the cluster has recorded it, with the fingerprint of its key.
type listedCopy struct {
	fingerprint string
	model.Escrowed
}

// Verify checks the copies that this node can open and that no other node has verified, and reports the results.
func (e *Escrow) Verify(ctx context.Context) {
	tried := map[string]time.Time{} // by digest: when a copy did not pass
	backoff := retry.Backoff{First: verifyRetry, Most: verifyMaxRetry}
	task := e.h.Work.Begin("verification of escrow")
	defer task.End()

	for {
		task.Resume()
		s, changed := e.h.Cluster.Watch()
		pause := verifyPause
		if due := e.due(s, tried); len(due) > 0 {
			err := e.report(ctx, s, due, tried)
			if err == nil {
				backoff.Reset()
				continue
			}
			if pause = backoff.Next(); pause == verifyRetry && ctx.Err() == nil {
				e.h.Log.Warn("copies in escrow cannot be verified now", "error", err)
			}
		} else {
			backoff.Reset()
		}

		task.Pause(func() bool { return e.h.State() != s })
		if retry.Sleep(ctx, pause) != nil {
			return
		}
		if retry.SleepOr(ctx, verifyRetry, changed) != nil {
			return
		}
	}
}

// due returns as many copies as one report takes. The order is random, so that nodes share a long list.
func (e *Escrow) due(s *state.State, tried map[string]time.Time) (due []listedCopy) {
	me := e.h.Name()
	open := map[string]bool{}
	for fp, m := range s.Escrow.Masters {
		if s.Slots[m.Slot].Seats[me].State == model.Active && slices.Contains(s.EscrowVerifiers(fp), me) {
			if _, err := e.deps.Slots.Token(m.Slot); err == nil { // after a restart, the state may be out of date
				open[fp] = true
			}
		}
	}

	if len(open) == 0 || !e.h.Cluster.Status().Quorum {
		return nil
	}

	for digest, at := range tried {
		if time.Since(at) > verifyAgain {
			delete(tried, digest)
		}
	}

	for _, copies := range []map[string]model.Escrowed{s.Escrow.Keys, s.Escrow.Replacements} {
		for fp, c := range copies {
			said, checked := c.Checks[me]
			// Skip a copy that this node cannot test, that a second node has verified, that has already passed here, or that did not pass here
			// within verifyAgain.
			if !open[c.Master] || !coverage.CanVerify(s, c, me) || c.Confirmed() || (checked && said.Problem == "") || !tried[c.Digest()].IsZero() {
				continue
			}
			if due = append(due, listedCopy{fp, c}); len(due) == model.MaxEscrowResults {
				return due
			}
		}
	}

	return due
}

// report checks some copies, and reports new results to the cluster. The error is about those that this node cannot decide now.
func (e *Escrow) report(ctx context.Context, s *state.State, due []listedCopy, tried map[string]time.Time) (undecided error) {
	var results []model.EscrowResult
	// by master escrow key
	held := map[string]masterKey{}
	broken := map[string]bool{}
	for _, c := range due {
		if broken[c.Master] {
			continue
		}

		var problem string
		var err error
		h, found := held[c.Master]
		if !found {
			h, err = e.findMasterKey(ctx, s, c.Master)
		}
		if err == nil {
			held[c.Master] = h
			problem, err = h.judge(ctx, c)
		}

		switch _, said := c.Checks[e.h.Name()]; {
		case errors.Is(err, errUntested):
			tried[c.Digest()] = time.Now()
			e.h.Log.Warn("a copy in escrow must be verified by another node", "key", c.Label, "error", err)
		case err != nil:
			broken[c.Master] = true
			undecided = err
		case said && problem != "": // this node has already reported a result, and only a success may replace it
			tried[c.Digest()] = time.Now()
		default:
			results = append(results, model.EscrowResult{Key: c.fingerprint, Copy: c.Digest(), Problem: problem})
		}
	}

	if len(results) == 0 {
		return undecided
	}
	if _, err := e.h.Cluster.Apply(ctx, &commands.ReportEscrowed{Results: results}, e.h.Self()); err != nil {
		return err
	}

	for _, r := range results {
		if r.Problem != "" {
			tried[r.Copy] = time.Now()
		}
	}
	return undecided
}

// judge returns what is wrong with a copy, if anything. Modules report a bad copy and their own trouble alike, so a copy has failed only
// if it fails twice, and the HSM opens a new sample both in between and afterwards. Otherwise the error says why nothing is known.
func (h masterKey) judge(ctx context.Context, c listedCopy) (problem string, err error) {
	for range 2 {
		wrong := h.verify(ctx, c.fingerprint, c.Escrowed)
		if wrong == nil || errors.Is(wrong, errUntested) {
			return "", wrong
		}
		if err := h.selfTest(ctx); err != nil {
			return "", err
		}
		problem = acts.Line(wrong.Error())
	}
	return problem, nil
}

// verify checks all that is listed about a recorded copy.
func (h masterKey) verify(ctx context.Context, fingerprint string, c model.Escrowed) error {
	w, err := h.prove(ctx, fingerprint, c)
	switch {
	case err != nil:
		return err
	case !matchesName(c.Label, w.Key):
		return fmt.Errorf("the key in it has another label: %q", acts.Clipped(keyforms.Label(w.Key)))
	case !fitsPurpose(c.Use, w.Key):
		return fmt.Errorf("it is listed for the purpose %q, but its certificate is for %q", c.Use, purposeOf(w.Key))
	}
	return nil
}

// prove checks that a recorded copy is the key with a fingerprint, and has the listed origin.
func (h masterKey) prove(ctx context.Context, fingerprint string, c model.Escrowed) (wrapped, error) {
	w, err := read(c)
	switch {
	case err != nil:
		return w, errors.New("it is not an encrypted key")
	case w.Key.Fingerprint() != fingerprint:
		return w, fmt.Errorf("it is a copy of another key (fingerprint %s)", acts.Short(w.Key.Fingerprint()))
	case w.Source != c.Node || w.Slot != c.Slot: // the copy does not open with other names than its own
		return w, fmt.Errorf("it is from slot %q of %s, not from where it is listed", acts.Clipped(w.Slot), acts.Clipped(w.Source))
	}
	if err = h.test(ctx, w); errors.Is(err, hsm.BadWrapped) {
		err = errors.New("the master escrow key does not open it")
	}
	return w, err
}

// matchesName reports whether a key can be listed under a name; see label.
func matchesName(name string, k syncpkg.Key) bool {
	if k.Label != "" {
		return name == k.Label
	}
	return name == k.Fingerprint()[:16] || slices.ContainsFunc(k.Certificates, func(c syncpkg.Certificate) bool { return c.Label == name })
}

// purposeOf returns the purpose that the certificates in a copy show, or "" unless it is a CA or OCSP responder key.
func purposeOf(k syncpkg.Key) string {
	in, err := keyforms.Incoming(k)
	if err != nil { // it fails its test
		return ""
	}
	return keyforms.KindOf(in.Key, in.Certificates)
}

// fitsPurpose reports whether a purpose fits a key. It may be stricter than the certificates say: the key may have another one on another node.
func fitsPurpose(use string, k syncpkg.Key) bool {
	purpose := purposeOf(k)
	return purpose == "" || use == purpose || use == model.UseCA
}

// awaitVerdict waits a moment for the verdict on the newest copy of a key, as long as a node that can give it is within reach.
func (e *Escrow) awaitVerdict(ctx context.Context, fingerprint string) {
	acts.AwaitState(ctx, e.h.Cluster, verdictWait, func(s *state.State) bool {
		c, replaces := s.Escrow.Replacements[fingerprint]
		if !replaces {
			c = s.Escrow.Keys[fingerprint]
		}
		if s.EscrowVerdict(c) != model.EscrowUnverified {
			return true
		}
		return !slices.ContainsFunc(e.openers(s, c.Master), func(node string) bool {
			_, said := c.Checks[node]
			return !said && slices.Contains(s.EscrowVerifiers(c.Master), node) && coverage.CanVerify(s, c, node)
		})
	})
}
