package simulation

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/reconcile"
)

// history records what programs have done. The invariants are checked against it, never against versions.
type history struct {
	names                   // that a program gave and a node reported last
	unreported [Nodes]names // empty: there is no such change
	added      [Nodes]int   // the step at which a program last added a certificate
	certs      []certificate
	ambiguous  bool // a program has given one label to two certificates, or a restart has left them
}

type names struct{ id, label string }

type certificate struct {
	name, label string
	reported    bool
	renamed     bool
	removed     bool       // on some node
	beside      bool       // it was removed while the key had another one
	deleted     [Nodes]int // the step at which it was removed there; zero: it was not
	successors  []string   // for which it was renewed
}

func (f *history) cert(name string) *certificate {
	return &f.certs[slices.IndexFunc(f.certs, func(c certificate) bool { return c.name == name })]
}

func (f *history) reported(n int, t Token) {
	if id := f.unreported[n].id; id != "" {
		f.id = id
	}
	if label := f.unreported[n].label; label != "" {
		f.label = label
	}
	f.unreported[n] = names{}
	for c := range t.Certs {
		f.cert(c).reported = true
	}
}

// present reports whether coverage would call the key present on a node.
func (w *World) present(g reconcile.Goal, n int) bool {
	return w.nodes[n].listed && !slices.ContainsFunc(g.Compare(w.nodes[n].entry), func(d reconcile.Difference) bool { return d.Kind != reconcile.Deleted })
}

// checkAlways checks what holds after every step: a deleted certificate does not return, and "present" is true.
func (w *World) checkAlways() error {
	g := w.goal()
	for n, me := range w.nodes {
		present := !me.dirty && w.present(g, n)
		if present && (me.ID != w.facts.id || me.Label != w.facts.label) {
			return fmt.Errorf("the key is present on node%d as %s and %s, but its names are %+v", n+1, me.ID, me.Label, w.facts.names)
		}
		for _, c := range w.facts.certs {
			switch _, has := me.Certs[c.name]; {
			case has && c.deleted[n] > 0:
				return fmt.Errorf("%s has returned to node%d", c.name, n+1)
			case present && !has && c.reported && !c.removed:
				return fmt.Errorf("the key is present on node%d without %s", n+1, c.name)
			}
		}
	}

	return nil
}

// Check settles the world, and returns an error unless the tokens agree and no change is lost.
func (w *World) Check() error {
	if err := w.Settle(); err != nil || w.facts.id == "" {
		return err
	}

	g := w.goal()
	for n, me := range w.nodes {
		switch {
		case !w.present(g, n):
			return fmt.Errorf("the key stays incomplete on node%d: %+v; the entries are %v", n+1, g.Compare(me.entry), w.entries())
		case !w.start.Bare && me.Public != w.facts.label:
			return fmt.Errorf("the public key on node%d has the label %q, not %s", n+1, me.Public, w.facts.label)
		case me.ambiguous() && !w.facts.ambiguous:
			return fmt.Errorf("certificates on node%d have the same label, so Java finds no key by it: %v", n+1, me.Certs)
		case len(me.Certs) > 0 && !me.Issuer:
			return fmt.Errorf("node%d lacks the issuer", n+1)
		}
	}

	for _, c := range w.facts.certs {
		if err := w.checkCertificate(c); err != nil {
			return fmt.Errorf("%s %w", c.name, err)
		}
	}
	return w.checkAlways()
}

func (w *World) checkCertificate(c certificate) error {
	var labels []string
	lacking := 0 // nodes on which it was not deleted
	kept := !c.beside
	for n, me := range w.nodes {
		if label, has := me.Certs[c.name]; has {
			labels = append(labels, label)
		} else if c.deleted[n] == 0 {
			lacking++
		}
		kept = kept && (c.deleted[n] == 0 || w.facts.added[n] < c.deleted[n])
	}

	lasts := func(name string) bool { return !w.facts.cert(name).removed }
	certified := slices.ContainsFunc(w.facts.certs, func(c certificate) bool { return !c.removed })
	switch {
	case len(labels) == 0:
		return nil // checkAlways requires those that were not removed
	case slices.ContainsFunc(c.successors, lasts):
		return fmt.Errorf("was renewed, and is still on %d nodes", len(labels))
	case lacking > 0 && (certified || (kept && len(c.successors) == 0)):
		return fmt.Errorf("is on %d nodes, and missing on %d", len(labels), lacking)
	case (certified || kept) && slices.Min(labels) != slices.Max(labels):
		return fmt.Errorf("has the labels %v", labels)
	case !c.removed && c.renamed && labels[0] == c.label:
		return fmt.Errorf("was renamed, and has its first label")
	}

	return nil
}

func (w *World) entries() (list []reconcile.Encoded) {
	for _, n := range w.nodes {
		list = append(list, n.entry.Encode())
	}
	return list
}

// ambiguous reports whether two certificates have a label that programs look for.
func (t Token) ambiguous() bool {
	labels := slices.DeleteFunc(slices.Sorted(maps.Values(t.Certs)), func(l string) bool { return strings.HasPrefix(l, reconcile.Aside) })
	return len(labels) != len(slices.Compact(labels))
}
