// This file decides whether a key that a listing lacks is really gone. A listing alone does not prove that, because a module's search
// may leave out objects. The worker asks for the handles that it knows, but it knows none after a restart. So the node also searches
// for the IDs and labels that the replicated state has.

package inventory

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
)

// incompleteAfter delays the report of an incomplete listing. Modules hide an object for a moment while another program writes it.
const incompleteAfter = 2 * time.Second

// gaps is what a scan knows about the objects that its listing may lack.
type gaps struct {
	incomplete bool            // see hsm.Objects
	since      time.Time       // when the listing became incomplete
	worker     uint64          // the epoch of the worker process that made the listing
	handled    map[string]bool // the keys and certificates that this worker has listed; nil while the listing is complete
	sought     uint64          // the generation of the listing whose missing keys were searched for
	soughtAll  bool            // this worker has searched for all known keys
}

// note records a new listing. before and now are the keys of the previous listing and of this one.
func (g *gaps) note(objects hsm.Objects, before, now map[string]model.Held) {
	worker := objects.Generation >> 32
	if worker != g.worker {
		*g = gaps{worker: worker}
		before = nil
	}

	g.incomplete = objects.Incomplete
	if !g.incomplete {
		g.handled = nil
		g.soughtAll = false
		return
	}
	if g.handled == nil {
		g.since = time.Now()
		g.handled = map[string]bool{}
		g.addHandled(before)
	}
	g.addHandled(now)
}

// addHandled notes that the worker has listed these keys and their certificates, and so knows their handles.
func (g *gaps) addHandled(keys map[string]model.Held) {
	for fp, h := range keys {
		g.handled[fp] = true
		for _, digest := range h.Certs.List() {
			g.handled[digest] = true
		}
	}
}

// proves reports whether a key or certificate that the listing lacks can count as gone. If the listing is incomplete, it can only if
// this worker has listed the object before: the worker has then found that its handle is no longer valid.
func (g *gaps) proves(fingerprintOrDigest string) bool {
	return !g.incomplete || g.handled[fingerprintOrDigest]
}

// mayHideCertificates reports whether a key may still have certificates that it had, and that the listing lacks.
func (g *gaps) mayHideCertificates(was, now model.Held) bool {
	return g.incomplete && slices.ContainsFunc(lostCertificates(was, now), func(digest string) bool { return !g.proves(digest) })
}

// withoutRemovals drops the removals from a report of data objects or keyless certificates, if the listing is incomplete. It returns
// nil if nothing is left to report.
func (g *gaps) withoutRemovals(r *commands.ReportData, known model.Objects) *commands.ReportData {
	if r == nil || !g.incomplete {
		return r
	}
	r.Remove = nil
	if len(r.Put) == 0 && r.Problem == known.Problem {
		return nil
	}
	return r
}

// lostCertificates returns the digests of the certificates that a key had in was, and lacks in now.
func lostCertificates(was, now model.Held) []string {
	if was.Certs == now.Certs {
		return nil
	}
	still := now.Certs.List()
	return slices.DeleteFunc(was.Certs.List(), func(digest string) bool { return slices.Contains(still, digest) })
}

// seekTries limits the searches of one scan. Each result is a new listing, which may lack other keys.
const seekTries = 3

// proveAbsence searches for missing keys until the listing stays the same, but at most seekTries times. Giving up is safe: if the
// listing keeps changing, as while a program deletes many keys, the worker has asked for the handles of the keys that went last. The
// caller holds s.scanMu.
func (k *Keys) proveAbsence(ctx context.Context, label string, s *slotScan, token *hsm.Token) error {
	for try := 0; try < seekTries && s.gaps.sought != s.generation; try++ {
		if err := k.seekMissing(ctx, label, s, token); err != nil {
			return err
		}
	}
	return nil
}

// seekMissing searches for the known keys that the listing lacks, or whose certificates it lacks, and updates the scan with what it
// finds. An incomplete listing may lack any part of a key, so all keys are searched for once. The caller holds s.scanMu.
func (k *Keys) seekMissing(ctx context.Context, label string, s *slotScan, token *hsm.Token) error {
	all := s.gaps.incomplete && !s.gaps.soughtAll
	var missing []model.Held
	_, known := k.unsettled(k.h.State(), label, s)
	for fp, was := range known {
		now, listed := s.held[fp]
		if all || !listed || len(lostCertificates(was, now)) > 0 {
			missing = append(missing, was)
		}
	}
	if len(missing) == 0 {
		s.gaps.sought = s.generation
		return nil
	}

	objects, err := token.Seek(ctx, namesOfHeld(missing))
	if err != nil {
		return fmt.Errorf("searching for keys that the listing lacks: %w", err)
	}
	s.gaps.sought = s.generation
	s.gaps.soughtAll = s.gaps.soughtAll || all
	if objects.Generation != s.generation {
		k.remember(label, s, objects)
	}
	return nil
}

// Seek searches the token of a slot for keys that this node has, or had, so that later listings have them if they exist.
func (k *Keys) Seek(ctx context.Context, label string, prints []string) error {
	token, err := k.slots.Token(label)
	if err != nil {
		return err
	}

	state := k.h.State()
	mine := state.Keys[label][k.h.Name()]
	var keys []model.Held
	for _, fp := range prints {
		order, _ := state.Destruction(label, fp)
		keys = append(keys, mine.List().Get(fp), mine.Gone[fp].Key, order.Key)
	}
	_, err = token.Seek(ctx, namesOfHeld(keys))
	return err
}

// namesOfHeld returns the IDs and labels of keys. A search for a name that the cluster has shortened or escaped finds nothing.
func namesOfHeld(keys []model.Held) hsm.Names {
	var names hsm.Names
	for _, h := range keys {
		id, err := hex.DecodeString(h.ID)
		if err == nil && len(id) > 0 {
			names.IDs = append(names.IDs, id)
		}
		if h.Label != "" {
			names.Labels = append(names.Labels, h.Label)
		}
	}
	return names
}

// report adds to the reports of a scan whether the listing is incomplete, and adds a report if only that has changed. It returns when
// to report again.
func (g *gaps) report(state *state.State, slot, node string, reports []*commands.ReportKeys, now time.Time) (_ []*commands.ReportKeys, again time.Time) {
	known := state.Keys[slot][node]
	incomplete := g.incomplete
	if due := g.since.Add(incompleteAfter); incomplete && !known.Incomplete && now.Before(due) {
		incomplete = false
		again = due
	}

	if len(reports) == 0 && incomplete != known.Incomplete {
		reports = append(reports, &commands.ReportKeys{Slot: slot, Complete: true, Loose: known.Loose})
	}
	for _, r := range reports {
		r.ListingIncomplete = incomplete
	}
	return reports, again
}
