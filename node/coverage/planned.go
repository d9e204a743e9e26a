package coverage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/syncpkg"
)

// A Plan lists the keys that a package would hold, and why others are left out.
type Plan struct {
	Slot         string       `json:"slot"`
	Receivers    []Receiver   `json:"receivers"`
	Keys         []PlannedKey `json:"keys"`
	Certificates bool         `json:"certificates"` // the package has only certificates, of keys that the receivers have
}

// Things names what a package brings of n keys.
func (p Plan) Things(n int) string {
	if p.Certificates {
		return "certificates of " + acts.Plural(n, "key")
	}
	return acts.Plural(n, "key")
}

func (p Plan) Noun() string {
	if p.Certificates {
		return "certificate of the keys"
	}
	return "key"
}

// Receiver is a node that a package could be for.
type Receiver struct {
	Node    string `json:"node"`
	Lacks   int    `json:"lacks"`             // keys of this node that it does not have, or has without a certificate
	Problem string `json:"problem,omitempty"` // why it cannot receive a package now

	Keys syncpkg.ReceiverKeys
}

// PlannedKey is a key that some receiver lacks.
type PlannedKey struct {
	Key     KeyName  `json:"key"`
	For     []string `json:"for"`               // receivers that lack it
	Problem string   `json:"problem,omitempty"` // why it cannot be copied
}

// Only restricts a plan to the named keys, unless names is empty. A key is named by its fingerprint, ID or label. A named key
// that cannot be copied is an error, so that no user takes a package for more complete than it is. Keys that the receivers
// already have are left out silently.
func (p Plan) Only(held map[string]model.Held, names []string) (Plan, error) {
	if len(names) == 0 {
		return p, nil
	}
	chosen, problems := map[string]bool{}, []string{}
	for _, name := range names {
		fp, err := find(held, name)
		if err != nil {
			problems = append(problems, err.Error())
			continue
		}
		chosen[fp] = true
	}
	all := p.Keys
	p.Keys = slices.DeleteFunc(slices.Clone(all), func(k PlannedKey) bool { return !chosen[k.Key.Fingerprint] })
	for _, k := range p.Keys {
		if why := p.Stays(k); why != "" {
			problems = append(problems, fmt.Sprintf("key %q %s", cmp.Or(k.Key.Label, k.Key.ID), why))
		}
	}
	if len(problems) > 0 {
		return p, acts.Refuse("no package was created: %s", Some(problems))
	}
	if len(p.Keys) == 0 {
		what := "all selected keys"
		if p.Certificates {
			what = "the certificates of " + what
		}
		return p, acts.Refuse("the receivers already have %s: there is nothing to send", what)
	}
	p.Receivers = slices.Clone(p.Receivers)
	for i := range p.Receivers {
		r := &p.Receivers[i]
		r.Lacks = 0
		for _, k := range p.Keys {
			if slices.Contains(k.For, r.Node) {
				r.Lacks++
			}
		}
	}
	return p, nil
}

// find returns the fingerprint of the one key that name identifies.
func find(held map[string]model.Held, name string) (fingerprint string, err error) {
	if _, ok := held[name]; ok {
		return name, nil
	}
	var found []string
	for fp, h := range held {
		if name != "" && (h.Label == name || strings.EqualFold(h.ID, name)) {
			found = append(found, fp)
		}
	}
	slices.Sort(found)
	switch len(found) {
	case 0:
		return "", fmt.Errorf("this node has no key %q in the slot", acts.Clipped(name))
	case 1:
		return found[0], nil
	}
	return "", fmt.Errorf("%d keys are called %q: name the one you mean by its fingerprint (%s)", len(found), name, Some(found))
}

// Stays returns why a key cannot be sent to any node that lacks it, or "".
func (p Plan) Stays(k PlannedKey) string {
	if k.Problem != "" {
		return "cannot be copied: " + k.Problem
	}
	var why []string
	for _, r := range p.Receivers {
		if !slices.Contains(k.For, r.Node) {
			continue
		}
		if r.Problem == "" {
			return ""
		}
		why = append(why, r.Node+": "+r.Problem)
	}
	return "cannot be sent to any node that lacks it: " + Some(why)
}

// Some joins the first few items of a list, and counts the rest.
func Some(list []string) string {
	const limit = 4
	if len(list) > limit {
		return fmt.Sprintf("%s; and %d more", strings.Join(list[:limit], "; "), len(list)-limit)
	}
	return strings.Join(list, "; ")
}
