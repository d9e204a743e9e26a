// Package model runs the rule of package reconcile on three tokens in memory. It uses the rule as the daemon does: a node reports
// what it sees, sends what is on its token, stores a change before it writes, and writes one object at a time. Tests try histories
// on it, and replay some of them on real tokens.
package simulation

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/reconcile"
)

// Nodes is the size of the cluster.
const Nodes = 3

// A Token is the key on one node, as a program sees it.
type Token struct {
	Has       bool
	ID, Label string
	Public    string            // label of the public key object; empty: there is none
	Certs     map[string]string // labels by certificate
	Issuer    bool              // the issuer of all certificates is there
}

func (t Token) clone() Token {
	t.Certs = maps.Clone(t.Certs)
	return t
}

const publicPrefix = "public "

func (t Token) seen() reconcile.Entry {
	e := reconcile.Entry{ID: reconcile.Name{Digest: t.ID}, Label: reconcile.Name{Digest: t.Label}}
	put := func(digest, by, label string) {
		e.Put(reconcile.Object{Digest: digest, By: by, Label: reconcile.Name{Digest: label}, Origin: reconcile.Name{Digest: label}})
	}

	if t.Public != "" {
		put(reconcile.Public, "", publicPrefix+t.Public)
	}

	for c, label := range t.Certs {
		put(c, "subject", label)
	}

	if t.Issuer && len(t.Certs) > 0 {
		e.Issuers = []reconcile.Issuer{{Digest: "issuer", Subject: "subject"}}
	}
	return e
}

func (t Token) stores(certificate string) bool { return t.Certs[certificate] != "" }

// writes returns the calls that make the token like an entry, in the order of the worker.
func (t *Token) writes(to reconcile.Entry) (list []func()) {
	if len(to.Issuers) > 0 && !t.Issuer {
		list = append(list, func() { t.Issuer = true })
	}

	objects := slices.Clone(to.Objects)
	slices.SortStableFunc(objects, func(a, b reconcile.Object) int {
		return min(len(t.Certs[b.Digest]), 1) - min(len(t.Certs[a.Digest]), 1)
	})

	for _, o := range objects { // those that are there first
		switch label, public := strings.CutPrefix(o.Label.Digest, publicPrefix); {
		case !o.Held():
		case public && t.Public != label:
			list = append(list, func() { t.Public = label })
		case !public && t.Certs[o.Digest] != label:
			list = append(list, func() { t.Certs[o.Digest] = label })
		}
	}

	if t.ID != to.ID.Digest || t.Label != to.Label.Digest {
		list = append(list, func() {
			t.ID = to.ID.Digest
			t.Label = to.Label.Digest
		})
	}

	for _, c := range slices.Sorted(maps.Keys(t.Certs)) {
		if !to.Object(c).Held() {
			list = append(list, func() { delete(t.Certs, c) })
		}
	}
	return list
}

type node struct {
	Token
	entry   reconcile.Entry // in the replicated state
	listed  bool
	journal *reconcile.Change
	offline bool
	dirty   bool // the token has changed since the last report
}

// A parcel is a package: a snapshot of its sender's token.
type parcel struct {
	to int
	Token
}

// A Start says how a history begins.
type Start struct {
	Holders int  // nodes that have the key; with none, a program creates it
	Bare    bool // the key has neither a public key object nor a certificate
	Prompt  bool // a node that is online reports each change at once
}

// A World is the cluster at one point of a history.
type World struct {
	start   Start
	nodes   [Nodes]node
	index   reconcile.Version
	parcels []parcel
	steps   int
	facts   history
}

// New returns the world at the start of a history.
func New(start Start) *World {
	w := &World{start: start}
	if start.Holders > 0 {
		w.create(0)
		w.report(0)
	}
	for n := 1; n < start.Holders; n++ {
		w.send(0, n)
		w.deliver(0, complete)
	}
	return w
}

// Clone returns a world that can take other steps from here.
func (w *World) Clone() *World {
	c := *w
	for n := range c.nodes {
		c.nodes[n].Token = c.nodes[n].clone()
	}
	c.parcels, c.facts.certs = slices.Clone(w.parcels), slices.Clone(w.facts.certs)
	return &c
}

// Token returns what is on the token of a node.
func (w *World) Token(n int) Token { return w.nodes[n].clone() }

// goal merges the replicated entries.
func (w *World) goal() reconcile.Goal {
	copies := make([]reconcile.Copy, 0, Nodes)
	for _, n := range w.nodes {
		if n.listed {
			copies = append(copies, reconcile.Copy{Entry: n.entry})
		}
	}
	return reconcile.Merge(copies...)
}

func (w *World) report(n int) {
	me := &w.nodes[n]
	if me.offline || !me.dirty {
		return
	}

	g := w.goal()
	seen := me.seen()
	switch {
	case me.journal != nil:
		me.entry = g.Observe(me.journal.Reached(seen, me.stores), seen)
	case me.listed:
		me.entry = g.Observe(me.entry, seen)
	default:
		me.entry = g.First(seen)
	}

	w.index++
	me.entry = me.entry.Stamp(w.index)
	me.listed = true
	me.journal = nil
	me.dirty = false
	w.facts.reported(n, me.Token)
}

// helps reports whether a package from one node would change the token of another.
func (w *World) helps(g reconcile.Goal, from, to int) bool {
	theirs := w.nodes[to].entry
	return from != to && !w.nodes[from].offline && w.nodes[from].listed && (!w.nodes[to].listed || !g.Follow(theirs, w.nodes[from].entry).Same(theirs))
}

func (w *World) send(from, to int) {
	w.report(from)
	w.parcels = append(w.parcels, parcel{to, w.nodes[from].clone()})
}

// An import is complete, or the node restarts after a number of writes, or it is cut off before it reports the result.
const (
	complete = -1
	cutOff   = -2
)

func (w *World) deliver(i, end int) {
	p := w.parcels[i]
	me := &w.nodes[p.to]
	w.parcels = slices.Delete(w.parcels, i, i+1)
	if !me.Has {
		me.Token = p.clone()
		me.dirty = true
		me.Issuer = p.Issuer && len(p.Certs) > 0
		w.report(p.to)
		return
	}

	w.report(p.to)
	to := w.goal().Follow(me.entry, p.seen())
	if to.Same(me.entry) {
		return
	}

	me.journal = &reconcile.Change{From: me.entry, To: to}
	me.dirty = true
	writes := me.writes(to)
	if end >= 0 {
		writes = writes[:min(end, len(writes))]
	}

	for _, write := range writes {
		write()
	}

	if end >= 0 {
		return
	}

	done := me.journal.ReadBack(me.seen(), me.stores)
	me.journal = &reconcile.Change{From: done, To: done}
	me.offline = end == cutOff
	w.report(p.to)
}

// Settle brings all nodes online, and lets them exchange packages until none has anything to send.
func (w *World) Settle() error {
	for n := range w.nodes {
		w.nodes[n].offline = false
		w.report(n)
	}

	for range 2 * Nodes {
		for len(w.parcels) > 0 {
			w.deliver(0, complete)
		}

		g := w.goal()
		for to := range Nodes {
			for from := range Nodes {
				if w.helps(g, from, to) {
					w.send(from, to)
					break
				}
			}
		}

		if len(w.parcels) == 0 {
			return nil
		}
	}

	return errors.New("the nodes do not stop sending")
}
