// This file decides which public data objects (CKO_DATA) each node needs; takedata.go copies them. Applications keep such objects next
// to their keys. They are not keys, so counts, packages and receipts omit them.

package keysync

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
)

// A DataObject is a public data object of a slot, with its state on each participating node.
type DataObject struct {
	Application string                       `json:"application"`
	Label       string                       `json:"label"`
	ObjectID    string                       `json:"object_id"`
	Size        int                          `json:"size"`
	Nodes       map[string]coverage.Presence `json:"nodes"`
	Reasons     map[string]string            `json:"reasons,omitempty"` // by node: why it is not as it should be, and what to do
}

// Called returns the display name of the data object.
func (d DataObject) Called() string { return displayName(d.Application, d.Label, d.ObjectID) }

func displayName(application, label, id string) string {
	if application != "" && label != "" {
		return application + ": " + label
	}
	return cmp.Or(label, application, id)
}

// A slotObject is a data object across all participating nodes.
type slotObject struct {
	name     string
	first    model.Datum
	values   map[string][]string // by digest: the nodes that hold it
	obstacle string              // why it cannot leave a node
	same     coverage.Tokens
	keys     func() slotKeys // only of a certificate: see keyless.go
}

// slotData collects the objects of one kind in a slot. It omits those that the node named by the parameter without already has. It is
// a pure function of the replicated state; its cost is linear in objects times nodes.
func slotData(s *state.State, slot model.Slot, kind objectKind, without string) []*slotObject {
	var keys func() slotKeys
	if kind.certificates {
		keys = sync.OnceValue(func() slotKeys { return keysOf(s.Keys[slot.Label]) })
	} else if !slot.Sync.Data { // nodes report data objects only while the slot copies them, so any reports are outdated
		return nil
	}

	all := map[string]*slotObject{}
	has := s.Keys[slot.Label][without].Objects(kind.certificates).Held
	same := coverage.SameTokens(slot)
	if kind.certificates {
		same = slot.SameCertificates()
	}

	for _, node := range coverage.TakesPart(slot) {
		for name, d := range s.Keys[slot.Label][node].Objects(kind.certificates).Held {
			if _, skip := has[name]; skip {
				continue
			}
			o := all[name]
			if o == nil {
				o = &slotObject{name: name, first: d, values: map[string][]string{}, same: same, keys: keys}
				all[name] = o
			}
			o.obstacle = cmp.Or(o.obstacle, d.Obstacle)
			if d.Obstacle == "" {
				o.values[d.Digest] = append(o.values[d.Digest], node)
			}
		}
	}

	return slices.SortedFunc(maps.Values(all), func(a, b *slotObject) int {
		return cmp.Or(cmp.Compare(a.first.Application, b.first.Application), cmp.Compare(a.first.Label, b.first.Label), cmp.Compare(a.name, b.name))
	})
}

// An objectStatus is the state of a data object on one node.
type objectStatus struct {
	presence coverage.Presence
	reason   string
	digest   string   // of the value to copy
	from     []string // nodes that can send it; empty if it cannot be copied now
}

// statusOn returns whether a node has the object, or how it gets it.
func (o *slotObject) statusOn(s *state.State, slot model.Slot, node string) objectStatus {
	if o.keys != nil {
		return o.certificateStatus(s, slot, node, o.commonStatus(s, slot, node, true))
	}
	return o.commonStatus(s, slot, node, false)
}

// commonStatus applies the rules common to all objects. A value is never overwritten: users decide which one is right.
func (o *slotObject) commonStatus(s *state.State, slot model.Slot, node string, certificate bool) objectStatus {
	inv := s.Keys[slot.Label][node].Objects(certificate)
	seat := slot.Seats[node]
	mine, has := inv.Held[o.name]
	gone, removed := inv.Gone[o.name]
	for _, other := range o.same[node] { // another node with the same token may have listed the object first
		theirs := s.Keys[slot.Label][other].Objects(certificate)
		if d, there := theirs.Held[o.name]; there && !has {
			mine = d
			has = true
		}
		if g, there := theirs.Gone[o.name]; there && !removed {
			gone = g
			removed = true
		}
	}

	var others []string // nodes with a different value
	come := objectStatus{presence: coverage.Missing}
	values := 0
	for _, value := range slices.Sorted(maps.Keys(o.values)) {
		with := o.same.Without(node, o.values[value])
		if (has && value == mine.Digest) || (removed && value == gone.Digest) || len(with) == 0 {
			continue
		}
		values++
		come.digest = value
		others = append(others, with...)
	}

	for _, other := range others {
		if s.Trusts(node, other) && slot.Seats[other].State == model.Active {
			come.from = append(come.from, other)
		}
	}

	slices.Sort(others)
	switch {
	case seat.State != model.Active:
		return objectStatus{presence: coverage.SlotDown, reason: fmt.Sprintf("the slot is closed on %s: %s", node, cmp.Or(seat.Reason, string(seat.State)))}
	case has && mine.Obstacle != "":
		return objectStatus{presence: coverage.Present, reason: "it cannot be copied to other nodes: " + mine.Obstacle}
	case has && len(others) > 0:
		return objectStatus{presence: coverage.Differs, reason: holdersPhrase(others) +
			" another value. Nothing is overwritten: delete the wrong one with the program that created it. The right one is then copied"}
	case has:
		return objectStatus{presence: coverage.Present}
	case values > 1:
		return objectStatus{presence: coverage.Missing, reason: fmt.Sprintf("%s different values: delete the wrong one there first", holdersPhrase(others))}
	case values == 0 && removed:
		return objectStatus{presence: coverage.Removed, reason: fmt.Sprintf("removed on %s at %s; it is copied there again when a program writes it again",
			node, gone.At.UTC().Format("2006-01-02 15:04:05 UTC"))}
	case values == 0:
		return objectStatus{presence: coverage.Missing, reason: o.obstacle}
	case inv.Problem != "":
		return objectStatus{presence: coverage.Missing, reason: inv.Problem}
	case len(come.from) == 0:
		return objectStatus{presence: coverage.Missing, reason: fmt.Sprintf("%s does not trust %s, or the slot is closed there", node, strings.Join(others, " or "))}
	}

	come.reason = fmt.Sprintf("it is copied to %s automatically, from %s", node, come.from[0])
	return come
}

func holdersPhrase(nodes []string) string {
	switch {
	case len(nodes) == 1:
		return nodes[0] + " has"
	case len(nodes) > 4:
		return acts.Plural(len(nodes), "node") + " have"
	}
	return text.And(nodes) + " have"
}

// dataObjects lists the data objects of a slot by name, if its policy copies them.
func dataObjects(s *state.State, slot model.Slot) []DataObject {
	var list []DataObject
	nodes := coverage.TakesPart(slot)
	for _, o := range slotData(s, slot, dataKind, "") {
		d := DataObject{Application: o.first.Application, Label: o.first.Label, ObjectID: o.first.ObjectID, Size: o.first.Size,
			Nodes: map[string]coverage.Presence{}, Reasons: map[string]string{}}
		for _, node := range nodes {
			p := o.statusOn(s, slot, node)
			d.Nodes[node] = p.presence
			if p.reason != "" {
				d.Reasons[node] = p.reason
			}
		}
		list = append(list, d)
	}

	return list
}
