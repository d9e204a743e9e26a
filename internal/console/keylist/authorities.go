package keylist

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/internal/status/situation"
)

// An Authority is a CA key with its current certificate, at its place in the tree of CAs.
type Authority struct {
	Certificate
	Issuer *Authority // nil for a root, and if the key of its issuer is not listed
	Depth  int
}

// Authorities returns the CAs among some certificates, each followed by those that it has certified.
func Authorities(s *situation.Situation, certificates []Certificate) (tree []*Authority) {
	var all []*Authority
	byName := map[string][]*Authority{}
	for _, c := range certificates {
		if c.Key != nil && c.Brief != nil && c.Brief.CA && !c.Renewed {
			all = append(all, &Authority{Certificate: c})
		}
	}

	slices.SortStableFunc(all, func(a, b *Authority) int {
		return cmp.Or(cmp.Compare(a.Name(), b.Name()), b.Brief.Ends.Compare(a.Brief.Ends), cmp.Compare(a.Slot, b.Slot))
	})

	for _, a := range all {
		byName[a.Brief.CAName] = append(byName[a.Brief.CAName], a)
	}

	signers := map[[2]string]string{} // fingerprints by issuer and serial number, since two keys can have one name
	for _, r := range s.State.Issued {
		if r.CA {
			signers[[2]string{r.Issuer, r.Serial}] = r.Key
		}
	}

	below := map[*Authority][]*Authority{}
	for _, a := range all {
		a.Issuer = a.issuerAmong(byName[a.Brief.Issuer], signers[[2]string{a.Brief.Issuer, a.Brief.Serial}])
		below[a.Issuer] = append(below[a.Issuer], a)
	}

	placed := map[*Authority]bool{}
	var place func(list []*Authority, depth int)
	place = func(list []*Authority, depth int) {
		for _, a := range list {
			if !placed[a] {
				placed[a], a.Depth, tree = true, depth, append(tree, a)
				place(below[a], depth+1)
			}
		}
	}

	place(below[nil], 0)
	place(all, 0) // CAs that have certified each other
	return tree
}

// issuerAmong returns the CA that has certified a, or nil. named are the CAs with the name of a's issuer. recorded is the fingerprint of
// the key that signed a's certificate, or "" if the cluster has no record of that.
func (a *Authority) issuerAmong(named []*Authority, recorded string) *Authority {
	if at := slices.IndexFunc(named, func(o *Authority) bool { return o.Brief.Key == recorded }); at >= 0 {
		return named[at]
	}
	// The name alone decides only if no other signer is recorded, a is not a root, and all CAs with that name have the same key.
	if recorded != "" || len(named) == 0 || a.SelfIssued() || slices.ContainsFunc(named, func(o *Authority) bool { return o.Brief.Key != named[0].Brief.Key }) {
		return nil
	}
	return named[0]
}

// SelfIssued reports whether the CA is named as its own issuer.
func (a *Authority) SelfIssued() bool { return a.Brief.Issuer == a.Brief.CAName }
