package simulation

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
)

// An Op is something that a program, a node or the network does.
type Op string

// Operations of programs on the key on a token.
const (
	Create   Op = "create"
	Rename   Op = "rename" // all objects get a new label
	ChangeID Op = "change ID"
	Add      Op = "add a certificate" // with the label of the key
	Renew    Op = "renew"             // a new certificate replaces all others
	Remove   Op = "remove a certificate"
)

// Operations of nodes and of the network.
const (
	Report  Op = "report"
	Offline Op = "go offline"
	Online  Op = "come online"
	Copy    Op = "copy to" // a package is created and imported at once
	Send    Op = "send to" // it is imported later, in any order
	Deliver Op = "deliver" // the package with the number Arg
	Restart Op = "restart" // while it imports the oldest package, after Arg writes
	CutOff  Op = "cut off" // it imports the oldest package, and goes offline before it reports that
)

// A Step is an Op on a node.
type Step struct {
	Node int
	Op   Op
	Arg  int // the receiver of a package, or as its Op says
}

func (s Step) String() string {
	switch s.Op {
	case Copy, Send:
		return fmt.Sprintf("node%d: %s node%d", s.Node+1, s.Op, s.Arg+1)
	case Deliver, Restart:
		return fmt.Sprintf("node%d: %s (%d)", s.Node+1, s.Op, s.Arg)
	}
	return fmt.Sprintf("node%d: %s", s.Node+1, s.Op)
}

// maxRemembered limits the removed certificates in an entry. Beyond it, one that is only in a package can return.
const maxRemembered = 16

// Steps returns the steps that are possible now and have an effect.
func (w *World) Steps() (list []Step) {
	g := w.goal()
	room := len(w.facts.certs) < maxRemembered
	for n, me := range w.nodes {
		add := func(possible bool, op Op, arg int) {
			if possible {
				list = append(list, Step{n, op, arg})
			}
		}

		add(w.facts.id == "" && !slices.ContainsFunc(w.nodes[:], func(n node) bool { return n.Has }), Create, 0)
		add(me.Has, Rename, 0)
		add(me.Has, ChangeID, 0)
		add(me.Has && len(me.Certs) < 3 && room, Add, 0)
		add(len(me.Certs) > 0 && room, Renew, 0)
		add(len(me.Certs) > 0, Remove, 0)
		add(me.dirty && !me.offline, Report, 0)
		add(!me.offline, Offline, 0)
		add(me.offline, Online, 0)

		for to := range Nodes {
			helps := w.helps(g, n, to)
			add(helps && !w.nodes[to].offline, Copy, to)
			add(helps && len(w.parcels) < 4, Send, to)
		}

		for i, p := range w.parcels {
			here := p.to == n && !me.offline
			add(here, Deliver, i)
			add(here && i == 0 && me.Has, CutOff, 0)
			for writes := range 4 {
				add(here && i == 0 && me.Has, Restart, writes)
			}
		}
	}

	return list
}

// Pick returns one of the possible steps among some Ops, or among all.
func (w *World) Pick(r *rand.Rand, only ...Op) Step {
	steps := slices.DeleteFunc(w.Steps(), func(s Step) bool { return len(only) > 0 && !slices.Contains(only, s.Op) })
	return steps[r.IntN(len(steps))]
}

// Take performs a step, and returns an error if that breaks an invariant.
func (w *World) Take(s Step) error {
	me := &w.nodes[s.Node]
	w.steps++
	switch s.Op {
	case Report:
		w.report(s.Node)
	case Offline, Online:
		me.offline = s.Op == Offline
	case Send:
		w.send(s.Node, s.Arg)
	case Copy:
		w.send(s.Node, s.Arg)
		w.deliver(len(w.parcels)-1, complete)
	case Deliver:
		w.deliver(s.Arg, complete)
	case Restart:
		w.deliver(0, s.Arg)
		w.facts.ambiguous = w.facts.ambiguous || me.ambiguous() // the old certificate is removed last
	case CutOff:
		w.deliver(0, cutOff)
	default:
		w.program(s)
	}

	if w.start.Prompt && s.Op != Restart {
		w.report(s.Node)
	}
	return w.checkAlways()
}

func (w *World) name(kind string) string { return fmt.Sprintf("%s%03d", kind, w.steps) }

func (w *World) program(s Step) {
	n := s.Node
	t := &w.nodes[s.Node].Token
	w.nodes[n].dirty = true
	switch s.Op {
	case Create:
		w.create(n)
	case Rename:
		t.Label = w.name("label")
		for c := range t.Certs {
			t.Certs[c] = t.Label
			w.facts.cert(c).renamed = true
		}
		if t.Public != "" {
			t.Public = t.Label
		}
		w.facts.unreported[n].label = t.Label
	case ChangeID:
		t.ID = w.name("id")
		w.facts.unreported[n].id = t.ID
	case Add:
		w.add(n)
	case Renew:
		for c := range t.Certs {
			if w.remove(n, c) {
				w.facts.cert(c).successors = append(slices.Clip(w.facts.cert(c).successors), w.name("c"))
			}
		}
		w.add(n)
	case Remove:
		w.remove(n, slices.Min(slices.Collect(maps.Keys(t.Certs))))
	}

	w.facts.ambiguous = w.facts.ambiguous || t.ambiguous()
}

func (w *World) create(n int) {
	me := &w.nodes[n]
	me.Token = Token{Has: true, ID: w.name("id"), Label: w.name("label"), Certs: map[string]string{}}
	me.dirty = true
	w.facts.unreported[n] = names{me.ID, me.Label}
	if !w.start.Bare {
		me.Public = me.Label
		w.add(n)
	}
}

// add stores a new certificate with its issuer.
func (w *World) add(n int) {
	c := w.name("c")
	t := &w.nodes[n].Token
	t.Certs[c] = t.Label
	t.Issuer = true
	w.facts.certs = append(w.facts.certs, certificate{name: c, label: t.Label})
	w.facts.added[n] = w.steps
}

// remove deletes a certificate, and reports whether the node can know that. After a restart it cannot distinguish a certificate that
// it had not written yet from one that it had written and a program has deleted.
func (w *World) remove(n int, c string) (known bool) {
	fact := w.facts.cert(c)
	me := &w.nodes[n]
	delete(me.Certs, c)
	fact.removed = true
	fact.beside = fact.beside || len(me.Certs) > 0
	if me.journal != nil && me.journal.To.Object(c).Held() && !me.journal.From.Object(c).Held() {
		return false
	}
	fact.deleted[n] = w.steps
	return true
}
