package fsm

import (
	"strings"
	"time"
)

// This file has the commands that let a key be copied when it otherwise would not be: a person releases it, or allows it back on a node
// from which it was removed, or a receiver refuses the package in which it was under way.

// ReleaseKeys releases waiting keys for nodes that lack them. A key is sent as soon as a node that has it can do so.
type ReleaseKeys struct {
	Slot  string   `json:"slot"`
	Keys  []string `json:"keys"`  // fingerprints
	Nodes []string `json:"nodes"` // the nodes that get the keys
}

func (c *ReleaseKeys) Kind() string { return syncRelease }

func (c *ReleaseKeys) rules() rules {
	e := effects{is: wrapActs, sends: true, uses: UsesOfKey} // a node creates the package at once
	return scriptable(ofSlot(c.Slot, c.Keys...).on(c.Nodes...), e).notByNodes(refuse("release-by-node"))
}

func (c *ReleaseKeys) describe() (string, string) {
	return "slot/" + c.Slot, plural(len(c.Keys), "key") + " for " + fewNames(c.Nodes)
}

// fewNames lists the names of nodes, or only counts them if there are more than five.
func fewNames(nodes []string) string {
	if len(nodes) > 5 {
		return plural(len(nodes), "node")
	}
	return strings.Join(nodes, ", ")
}

func (c *ReleaseKeys) validate() error {
	return check(checkLabel(c.Slot), checkFingerprints(c.Keys), checkRange("number of nodes", len(c.Nodes), 1, maxNodes),
		checkNames("the release", c.Nodes, maxNodes))
}

// checkFingerprints refuses a list of fingerprints that is empty, too long or malformed.
func checkFingerprints(keys []string) error {
	if len(keys) == 0 || len(keys) > maxPackageKeys {
		return Errorf(Invalid, "%s are named; 1 to %d can be at once", plural(len(keys), "key"), maxPackageKeys)
	}
	return checkEach(keys, checkFingerprint)
}

func (c *ReleaseKeys) apply(s *State, m Meta) error {
	if _, err := s.slot(c.Slot); err != nil {
		return err
	}

	for _, node := range c.Nodes {
		if _, _, err := s.seat(c.Slot, node); err != nil {
			return err
		}

		for _, fp := range c.Keys {
			if !s.heldElsewhere(c.Slot, fp, node) {
				return refuse("nothing-to-release", node, clip(fp), c.Slot)
			}
		}

		inv := s.Keys[c.Slot][node]
		if len(inv.Released)+len(c.Keys) > maxKeys {
			return refuse("released-full", len(inv.Released), node)
		}
		inv.Released = merged(inv.Released, c.Keys, m.Time)
		s.Keys = with(s.Keys, c.Slot, with(s.Keys[c.Slot], node, inv))
	}

	return nil
}

// heldElsewhere reports whether a node other than node has a key.
func (s *State) heldElsewhere(slot, fp, node string) bool {
	for name, inv := range s.Keys[slot] {
		if inv.List().Has(fp) && name != node {
			return true
		}
	}
	return false
}

// merged returns a copy of m in which each of keys has the time at.
func merged(m map[string]time.Time, keys []string, at time.Time) map[string]time.Time {
	c := make(map[string]time.Time, len(m)+len(keys))
	for k, v := range m {
		c[k] = v
	}
	for _, k := range keys {
		c[k] = at
	}
	return c
}

// RestoreKeys allows keys to be copied back to a node from which another program or Keyferry has removed them.
type RestoreKeys struct {
	Slot string   `json:"slot"`
	Node string   `json:"node"`
	Keys []string `json:"keys"` // fingerprints
}

func (c *RestoreKeys) Kind() string { return "keys.restore" }

func (c *RestoreKeys) rules() rules {
	e := effects{is: []string{keysRestore, syncRelease, syncBuild}, sends: true, uses: UsesOfKey}
	return scriptable(ofSlot(c.Slot, c.Keys...).on(c.Node), e).notByNodes(refuse("restore-by-node"))
}

func (c *RestoreKeys) describe() (string, string) {
	return "slot/" + c.Slot, plural(len(c.Keys), "key") + " may come back to node/" + c.Node
}

func (c *RestoreKeys) validate() error {
	return check(checkLabel(c.Slot), checkName("node name", c.Node), checkFingerprints(c.Keys))
}

func (c *RestoreKeys) apply(s *State, m Meta) error {
	if _, _, err := s.seat(c.Slot, c.Node); err != nil {
		return err
	}

	inv := s.Keys[c.Slot][c.Node]
	for _, fp := range c.Keys {
		if _, gone := inv.Gone[fp]; !gone {
			return refuse("not-removed", clip(fp), c.Slot, c.Node)
		}
		inv.Gone = without(inv.Gone, fp)
	}

	inv.Released = merged(inv.Released, c.Keys, m.Time)
	s.Keys = with(s.Keys, c.Slot, with(s.Keys[c.Slot], c.Node, inv))
	s.keepCopies(c.Slot, c.Keys...)
	return nil
}

// RefusePackage reports that a node rejects an automatically sent package, or cannot receive it. That frees its keys
// for another package from any node.
type RefusePackage struct {
	Package string `json:"package"` // id
	Reason  string `json:"reason"`  // for people
}

func (c *RefusePackage) Kind() string               { return "package.undelivered" }
func (c *RefusePackage) rules() rules               { return report(noScope) }
func (c *RefusePackage) describe() (string, string) { return "package/" + c.Package, c.Reason }
func (c *RefusePackage) validate() error {
	return check(checkToken("package id", c.Package), checkText("reason", c.Reason, maxText))
}

func (c *RefusePackage) apply(s *State, m Meta) error {
	p, err := s.packageFor(c.Package, m.Node)
	if err != nil {
		return err
	}
	if _, done := p.Receipts[m.Node]; done {
		return refuse("package-answered", m.Node, p.ID)
	}
	p.Refusals = with(p.Refusals, m.Node, Refusal{Node: m.Node, Time: m.Time, Reason: c.Reason})
	s.Packages = with(s.Packages, p.ID, p)
	return nil
}
