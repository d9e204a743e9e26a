package state

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// PackageFor finds a package of which node is a receiver.
func (s *State) PackageFor(id, node string) (model.Package, error) {
	p, ok := s.Packages[id]
	if !ok {
		return p, model.Refuse("no-package", id)
	}
	if !slices.Contains(p.Receivers, node) {
		return p, model.Refuse("package-of-others", id, node)
	}
	return p, nil
}

// HeldElsewhere reports whether a node other than node has a key.
func (s *State) HeldElsewhere(slot, fp, node string) bool {
	for name, inv := range s.Keys[slot] {
		if inv.List().Has(fp) && name != node {
			return true
		}
	}
	return false
}
