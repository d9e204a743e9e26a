// This file copies data objects and certificates without a key. A node that lacks one fetches it from a peer, without a package. The
// content is public, so nothing is wrapped for an HSM, and the replicated state says which value each node holds.

package keysync

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// DataPath is the route at which nodes serve the data objects of a slot. The slot's label follows it.
const DataPath = "/node/v1/data/"

// An objectKind holds the differences between data objects and certificates without a key. Both are sent as hsm.Data.
type objectKind struct {
	certificates bool
	noun, path   string
	act          acts.Act // audits the copying
	maxSize      int      // bytes of a value
	batchSize    int      // objects in one act

	copied func(model.SyncPolicy) bool
	name   func(hsm.Data) string // the name of an object in the replicated state
	valid  func(hsm.Data) bool
	listed func(hsm.Data, map[string]model.Datum) bool // whether a node has reported the object as one that can be copied
	list   func(hsm.Objects) []hsm.Data
	store  func(*hsm.Token, context.Context, []hsm.Data) error
}

var dataKind = objectKind{
	noun: "data object", path: DataPath, maxSize: hsm.MaxData, batchSize: model.MaxData,
	act:    acts.Act{Permission: model.MaySynchronize, Name: "data.take"},
	copied: func(p model.SyncPolicy) bool { return p.Data },
	name:   keyforms.DataName,
	valid:  func(d hsm.Data) bool { return d.Check() == nil },
	listed: func(d hsm.Data, held map[string]model.Datum) bool { return held[keyforms.DataName(d)].Digest != "" },
	list:   func(o hsm.Objects) []hsm.Data { return o.Data },
	store:  (*hsm.Token).StoreData,
}

// maxResponseSize bounds the size of a response: each object has names of 255 bytes and a value, in base64.
func (k objectKind) maxResponseSize() int64 {
	return int64(model.MaxData * 2 * (k.maxSize + 3*hsm.MaxLabel))
}

// dataDue starts to copy the data objects and certificates that this node lacks, and returns when to check again.
func (y *engine) dataDue(ctx context.Context, s *state.State) (again time.Time) {
	for label := range s.Slots {
		for _, kind := range []objectKind{dataKind, keylessKind} {
			what := "data/" + kind.noun + "/" + label
			if !y.deps.Slots.IsOpen(label) {
				y.tasks.resetBackoff(what)
				continue
			}

			sources := slices.Sorted(maps.Keys(y.missingData(s, label, kind)))
			if len(sources) > 0 && y.tasks.running("data/") < maxConcurrentImports { // the engine wakes up when a running copy ends
				again = retry.Soonest(again, y.tasks.begin(y.h.Go, what, func() error {
					var errs []error
					for _, source := range sources {
						errs = append(errs, y.copyData(ctx, label, source, kind))
					}
					return errors.Join(errs...)
				}))
			}
		}
	}

	return again
}

// missingData returns the digests of the objects that this node lacks and can fetch now, by source node and object name.
func (y *engine) missingData(s *state.State, label string, kind objectKind) map[string]map[string]string {
	slot := s.Slots[label]
	me := y.h.Name()
	if !kind.copied(slot.Sync) || !slot.Takes(me) || s.Keys[label][me].Reported.IsZero() {
		return nil
	}

	wanted := map[string]map[string]string{}
	for _, o := range slotData(s, slot, kind, me) {
		place := o.statusOn(s, slot, me)
		i := slices.IndexFunc(place.from, func(node string) bool { return y.deps.Peers.Seen(node).Answers })
		if i < 0 || slices.ContainsFunc(o.same[me], func(other string) bool { // only one node writes to a shared token
			return other < me && slot.Takes(other) && y.deps.Peers.Seen(other).Answers && len(o.statusOn(s, slot, other).from) > 0
		}) {
			continue
		}
		source := place.from[i]
		if wanted[source] == nil {
			wanted[source] = map[string]string{}
		}
		wanted[source][o.name] = place.digest
	}

	return wanted
}

// copyData gets data objects from another node and puts them on the token.
func (y *engine) copyData(ctx context.Context, label, source string, kind objectKind) error {
	token, err := y.deps.Slots.Token(label)
	if err != nil {
		return err
	}

	sent, err := y.fetchData(ctx, label, source, kind)
	if err != nil {
		return err
	}

	s := y.h.State()
	wanted := y.missingData(s, label, kind)[source] // the policy may have changed during the fetch
	room := model.MaxData - len(s.Keys[label][y.h.Name()].Objects(kind.certificates).Held)
	if len(wanted) == 0 {
		return nil
	}

	theirs := s.Keys[label][source].Objects(kind.certificates).Held
	taken, list := kind.selectWanted(slices.DeleteFunc(sent, func(d hsm.Data) bool { return !kind.listed(d, theirs) }), wanted, room)
	if len(taken) == 0 {
		return fmt.Errorf("node %s does not send the %ss that it is said to hold", source, kind.noun)
	}

	first := kind.name(taken[0])
	for len(taken) > 0 {
		n := min(len(taken), kind.batchSize)
		take := kind.act
		take.Caller = y.h.Self()
		take.Object = "slot/" + label
		take.Detail = fmt.Sprintf("%s from %s: %s", acts.Plural(n, kind.noun), source, strings.Join(list[:n], ", "))
		if err := y.h.Acts.Do(ctx, take, func() error { return kind.store(token, ctx, taken[:n]) }); err != nil {
			return err
		}
		taken = taken[n:]
		list = list[n:]
	}

	if err := y.deps.Keys.Report(ctx, label); err != nil {
		return err
	}
	if _, still := y.missingData(y.h.State(), label, kind)[source][first]; still { // an error makes the next try wait
		return fmt.Errorf("the token does not show a %s that was just stored", kind.noun)
	}
	return nil
}

// selectWanted returns the received objects that are wanted and have the expected digest, with their display names.
func (k objectKind) selectWanted(sent []hsm.Data, wanted map[string]string, room int) (taken []hsm.Data, list []string) {
	seen := map[string]bool{}
	for _, d := range sent {
		name := k.name(d)
		value, is := wanted[name]
		if !is || len(taken) == room || !k.valid(d) || keyforms.Digest(d.Value) != value || seen[name] {
			continue
		}
		seen[name] = true
		shown := displayName(keyforms.Shown(string(d.Application)), keyforms.Shown(string(d.Label)), keyforms.Shown(fmt.Sprintf("%x", d.ObjectID)))
		taken = append(taken, d)
		list = append(list, shown)
		if k.certificates { // the audit trail must show which trust anchor came
			list[len(list)-1] += " (SHA-256 " + name + ")"
		}
	}

	return taken, list
}

// fetchData gets all objects of one kind that a node holds in a slot.
func (y *engine) fetchData(ctx context.Context, label, source string, kind objectKind) (sent []hsm.Data, err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchLimit)
	defer cancel()
	err = y.deps.Peers.Get(ctx, source, kind.path+url.PathEscape(label), func(r io.Reader) error {
		answer := json.NewDecoder(io.LimitReader(r, kind.maxResponseSize()))
		for range model.MaxData { // decode one by one, so that a small response cannot become a huge list in memory
			var d hsm.Data
			if err := answer.Decode(&d); errors.Is(err, io.EOF) {
				return nil
			} else if err != nil {
				return fmt.Errorf("the %ss of node %s: %w", kind.noun, source, err)
			}
			sent = append(sent, d)
		}
		return nil
	})

	return sent, err
}

// ServeData serves the public data objects of a slot to another node, if the policy of the slot copies them to it.
func (y *engine) ServeData(w http.ResponseWriter, r *http.Request) { y.serve(w, r, dataKind) }

// ServeCertificates is ServeData for certificates without a key.
func (y *engine) ServeCertificates(w http.ResponseWriter, r *http.Request) {
	y.serve(w, r, keylessKind)
}

// serve sends another node the objects of one kind in a slot, if the slot copies them to that node. It sends only objects that this
// node has reported.
func (y *engine) serve(w http.ResponseWriter, r *http.Request, kind objectKind) {
	label := r.PathValue("slot")
	peer := link.PeerOf(r)
	s := y.h.State()
	slot := s.Slots[label]
	if _, seated := slot.Seats[peer]; !seated || !kind.copied(slot.Sync) || !slot.Takes(peer) || !slot.Takes(y.h.Name()) || !s.Trusts(peer, y.h.Name()) {
		http.Error(w, "no such "+kind.noun+"s", http.StatusNotFound)
		return
	}

	token, err := y.deps.Slots.Token(label)
	if err == nil {
		var o hsm.Objects
		if o, err = token.Objects(r.Context(), 0, false); err == nil {
			held := s.Keys[label][y.h.Name()].Objects(kind.certificates).Held
			answer := json.NewEncoder(w)
			for _, d := range kind.list(o) {
				if kind.listed(d, held) {
					answer.Encode(d)
				}
			}
			return
		}
	}

	y.h.Log.Warn("another node asks for objects that cannot be read", "kind", kind.noun, "slot", label, "node", peer, "error", err)
	http.Error(w, "the slot cannot be read now", http.StatusServiceUnavailable)
}
