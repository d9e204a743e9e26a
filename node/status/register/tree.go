package register

import (
	"cmp"
	"slices"
	"strings"
)

// An Authority is a CA at its place in the tree of CAs.
type Authority struct {
	*Certificate
	Above *Authority // nil for a root, and if the register lacks the certificate of its issuer
	Depth int
}

// Authorities returns the tree of CAs, each followed by those that it has certified. It has the CAs whose keys the cluster holds, those that
// it has certified, and the CAs above them. Other CA certificates on the tokens, such as those of partners, are only in the list.
func (r *Register) Authorities() (tree []*Authority) {
	var all []*Authority
	of := map[*Certificate]*Authority{}
	for _, c := range r.All {
		signed := !c.Signed.IsZero() && c.retired == "" && !c.Renewed() && r.s.Now.Sub(c.Until) < Grace
		if !c.CA || !(c.IsCurrent() || signed) {
			continue
		}
		for ; c != nil && of[c] == nil; c = c.parent {
			of[c] = &Authority{Certificate: c}
			all = append(all, of[c])
		}
	}

	slices.SortStableFunc(all, func(a, b *Authority) int {
		return cmp.Or(cmp.Compare(strings.ToLower(a.Name), strings.ToLower(b.Name)), b.Until.Compare(a.Until), cmp.Compare(a.Slot, b.Slot))
	})

	below := map[*Authority][]*Authority{}
	for _, a := range all {
		a.Above = of[a.parent]
		below[a.Above] = append(below[a.Above], a)
	}

	placed := map[*Authority]bool{}
	var place func(list []*Authority, depth int)
	place = func(list []*Authority, depth int) {
		for _, a := range list {
			if !placed[a] {
				placed[a] = true
				a.Depth = depth
				tree = append(tree, a)
				place(below[a], depth+1)
			}
		}
	}

	place(below[nil], 0)
	place(all, 0) // CAs that have certified each other
	return tree
}
