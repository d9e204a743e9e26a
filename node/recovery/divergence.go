package recovery

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
)

// KeysPath is where a node lists the keys that its state knows.
const KeysPath = "/node/v1/known-keys"

// maxChanges limits the audit entries in a Split.
const maxChanges = 500

// Peers are the other nodes.
type Peers interface {
	Seen(node string) acts.Seen
	Get(ctx context.Context, node, path string, read func(io.Reader) error) error
}

// Divergence finds out what only this node has, if its history differs from that of others.
type Divergence struct {
	h          *acts.Host
	peers      Peers
	lastCommon func(ctx context.Context, node string) (uint64, error)
}

// NewDivergence returns a Divergence. lastCommon is cluster.Cluster.LastCommon.
func NewDivergence(h *acts.Host, peers Peers, lastCommon func(context.Context, string) (uint64, error)) *Divergence {
	return &Divergence{h, peers, lastCommon}
}

// A Split describes what one node has, and the nodes with another history lack.
type Split struct {
	Node   string    `json:"node"`           // the node that describes it
	Side   []string  `json:"side"`           // that node, and the nodes that are known to have the same history
	Others []string  `json:"others"`         // the nodes with another history
	Common uint64    `json:"common"`         // the last audit entry that both sides have; 0 if they keep none in common
	Since  time.Time `json:"since,omitzero"` // the time of that entry

	Changes []model.Entry `json:"changes"`        // the later audit entries that people and programs have caused, oldest first
	More    int           `json:"more,omitempty"` // the number of such entries that are left out
	Keys    []LostKey     `json:"keys"`           // the keys that the other side does not know
}

// Split compares this node with one whose history differs. It returns nil if it knows of none.
func (d *Divergence) Split(ctx context.Context, actor model.Actor) (*Split, error) {
	s := d.h.StateFor(actor)
	v := &Split{Node: d.h.Name(), Changes: []model.Entry{}}
	for _, name := range slices.Sorted(maps.Keys(s.Nodes)) {
		if seen := d.peers.Seen(name); seen.Obstacle == acts.Diverged {
			v.Others = append(v.Others, name)
		} else if seen.Answers {
			v.Side = append(v.Side, name)
		}
	}

	if len(v.Others) == 0 {
		return nil, nil
	}

	var known map[string][]string
	err := d.peers.Get(ctx, v.Others[0], KeysPath, func(r io.Reader) error { return json.NewDecoder(r).Decode(&known) })
	if err == nil {
		v.Common, err = d.lastCommon(ctx, v.Others[0])
	}
	if err != nil {
		return nil, acts.Refusing(fmt.Errorf("this node cannot be compared with %s at the moment: %w", v.Others[0], err))
	}
	if e, ok := s.Whole().EntryAt(v.Common); ok {
		v.Since = e.Time
	}

	v.addChanges(s.Audit)
	v.Keys = keysBeside(s, known)
	return v, nil
}

// addChanges lists the entries after the common one that somebody may have to repeat.
func (v *Split) addChanges(audit []model.Entry) {
	begun := map[string]string{} // an action names its subject when it starts
	for _, e := range audit {
		switch {
		case e.Result == model.Started:
			begun[e.ActID] = e.Detail
		case e.Seq <= v.Common, e.Result != model.Done, e.Actor.Kind == model.ByNode, e.Act == model.NoteLogin, e.Act == model.NoteLogout:
		case e.Act == commands.ActAccountKey: // the next login repeats it
		case len(v.Changes) == maxChanges:
			v.More++
		default:
			if e.Detail == "" {
				e.Detail = begun[e.ActID]
			}
			v.Changes = append(v.Changes, e)
		}
	}
}

// keysBeside returns the keys in s that the other side lacks. known has the other side's fingerprints, by slot.
func keysBeside(s *state.State, known map[string][]string) []LostKey {
	list := []LostKey{}
	for _, label := range slices.Sorted(maps.Keys(s.Keys)) {
		theirs := slices.Sorted(slices.Values(known[label]))
		at := map[string]int{}
		for _, node := range slices.Sorted(maps.Keys(s.Keys[label])) {
			held := s.Keys[label][node].List()
			for _, fp := range slices.Sorted(held.Fingerprints()) {
				if _, found := slices.BinarySearch(theirs, fp); found {
					continue
				}
				if _, listed := at[fp]; !listed {
					at[fp] = len(list)
					list = append(list, LostKey{Slot: label, Mode: s.Slots[label].Seats[node].Mode, Key: coverage.InWords(held.Get(fp))})
				}
				list[at[fp]].Nodes = append(list[at[fp]].Nodes, node)
			}
		}
	}

	return list
}

// ServeKeys answers a request for KeysPath with the fingerprints of each slot.
func (d *Divergence) ServeKeys(w http.ResponseWriter, _ *http.Request) {
	known := map[string][]string{}
	for label, nodes := range d.h.State().Keys {
		var all []string
		for _, held := range nodes {
			all = slices.AppendSeq(all, held.List().Fingerprints())
		}
		slices.Sort(all)
		known[label] = slices.Compact(all)
	}
	acts.Respond(w, http.StatusOK, known)
}
