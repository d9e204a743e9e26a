package issuing

import (
	"bytes"
	"cmp"
	"hash/maphash"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/certs"
	"github.com/keyferry/keyferry/node/keyforms"
)

// A Task is something that people have to do about the certificate of a key: create it, or renew it.
type Task struct {
	Slot        string    `json:"slot"`
	Label       string    `json:"label"`
	Fingerprint string    `json:"fingerprint"`
	Ends        time.Time `json:"not_after,omitzero"` // of its certificate; zero where it waits for its first one
}

// How long before its end a certificate is a task, but never more than the last third of its life. A CA certifies nothing beyond its own end, so its successor has to be ready early.
// One that expired long ago is of a key that is kept, and not used.
const (
	renewCA    = 180 * 24 * time.Hour
	renewOther = 30 * 24 * time.Hour
	forgotten  = 30 * 24 * time.Hour
)

// ends is what is remembered of a certificate, so that a change in a slot with thousands of keys costs no parsing.
type ends struct {
	at  time.Time
	due time.Time
	ca  bool
	own bool // it certifies the key with its ID
}

type watched struct {
	known map[uint64]ends // by a hash of key and certificate
	tasks []task
}

type task struct {
	Task
	ca   bool
	from time.Time // when it begins to be one
}

// Saw takes note of what is on the token of a slot.
func (i *Issuing) Saw(slot string, o hsm.Objects) {
	i.watch.Lock()
	defer i.watch.Unlock()
	before, now := i.saw[slot].known, watched{known: map[uint64]ends{}}
	byID := map[string][]hsm.Certificate{}
	for _, c := range o.Certificates {
		byID[string(c.ID)] = append(byID[string(c.ID)], c)
	}
	for _, k := range o.Keys {
		one := task{Task: Task{Slot: slot, Label: cmp.Or(hsm.Shown(k.Label), hsm.Shown(k.Alias))}}
		for _, c := range byID[string(k.ID)] {
			print := maphash.Bytes(i.seed, append(bytes.Clone(k.Public), c.DER...))
			e, ok := before[print]
			if !ok {
				e = endsOf(k, c.DER)
			}
			now.known[print] = e
			if e.own && e.at.After(one.Ends) {
				one.Ends, one.from, one.ca = e.at, e.due, e.ca
			}
		}
		if one.Ends.IsZero() && !waits(hsm.Objects{Certificates: byID[string(k.ID)]}, k) {
			continue
		}
		one.Fingerprint = keyforms.Fingerprint(k)
		now.tasks = append(now.tasks, one)
	}
	i.saw[slot] = now
}

func endsOf(k hsm.Key, der []byte) ends {
	c, err := certs.Parse(der)
	if err != nil || !(held{key: k}).isFor(der) {
		return ends{}
	}
	before := renewOther
	if c.IsCA() {
		before = renewCA
	}
	return ends{c.NotAfter, c.NotAfter.Add(-min(before, c.NotAfter.Sub(c.NotBefore)/3)), c.IsCA(), true}
}

// Tasks are what there is to do about the certificates in some slots, what waits for its first one at the end.
func (i *Issuing) Tasks(slots ...string) []Task {
	now := i.h.Now()
	i.watch.Lock()
	defer i.watch.Unlock()
	list := []Task{}
	for _, slot := range slots {
		for _, t := range i.saw[slot].tasks {
			if t.Ends.IsZero() || now.After(t.from) && now.Before(t.Ends.Add(forgotten)) {
				list = append(list, t.Task)
			}
		}
	}
	slices.SortStableFunc(list, func(a, b Task) int {
		if a.Ends.IsZero() != b.Ends.IsZero() {
			return map[bool]int{true: 1, false: -1}[a.Ends.IsZero()]
		}
		return cmp.Or(a.Ends.Compare(b.Ends), cmp.Compare(a.Label, b.Label))
	})
	return list
}

// A CA is a key on this node that can certify others.
type CA struct {
	Slot        string    `json:"slot"`
	Label       string    `json:"label"`
	Fingerprint string    `json:"fingerprint"`
	Ends        time.Time `json:"not_after"`
}

// CAs are the keys in some slots that can certify others.
func (i *Issuing) CAs(slots ...string) []CA {
	now := i.h.Now()
	i.watch.Lock()
	defer i.watch.Unlock()
	list := []CA{}
	for _, slot := range slots {
		for _, t := range i.saw[slot].tasks {
			if t.ca && now.Before(t.Ends) {
				list = append(list, CA{slot, t.Label, t.Fingerprint, t.Ends})
			}
		}
	}
	return list
}
