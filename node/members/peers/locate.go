// This file finds nodes that have moved to another address, and tells them from clones.
//
// A node can record its new address only through the leader, which it knows only once the leader has reached it. So each node
// names its address when it checks the health of the others. They follow it there if it no longer answers at the old one.
// A process that calls while another one answers under the same name is a clone, and is never followed.

package peers

import (
	"slices"
	"sync"
	"time"
)

const (
	// maxCallers limits the processes that are remembered for one node.
	maxCallers = 4

	// cloneCalls is how often a process must call after another has answered. Fewer calls can be late ones from before a restart.
	cloneCalls = 3
)

// An AddressBook holds what this node has found out about the addresses of the others. It is in memory: the node stores only those that a
// person has given it.
type AddressBook struct {
	quiet time.Duration // a process that has not called for so long counts as gone

	mu    sync.Mutex
	nodes map[string]*node
}

// A node is what is known of the processes that use one node's name. An instance identifies one such process.
type node struct {
	callers []*caller

	instance string    // the process that answered last
	asked    time.Time // when that check began

	// The node is reached at the address found for as long as the cluster's record of its address equals recorded.
	recorded, found string
}

// A caller is a process that checks the health of this node.
type caller struct {
	instance, address string
	first, last       time.Time // of its calls since it was last quiet
	overlaps          int       // its calls after another process has answered
}

func (c *caller) clone() bool { return c.overlaps >= cloneCalls }

// NewAddressBook returns a Book in which a node counts as gone after it was quiet for so long.
func NewAddressBook(quiet time.Duration) *AddressBook {
	return &AddressBook{quiet: quiet, nodes: map[string]*node{}}
}

// node returns the record of a node. The caller holds b.mu.
func (b *AddressBook) node(name string) *node {
	if b.nodes[name] == nil {
		b.nodes[name] = new(node)
	}
	return b.nodes[name]
}

// Called records that a process of a node has called, and has named its address.
func (b *AddressBook) Called(name, instance, address string, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := b.node(name)
	i := slices.IndexFunc(n.callers, func(c *caller) bool { return c.instance == instance })
	if i < 0 {
		slices.SortFunc(n.callers, func(a, b *caller) int { return b.last.Compare(a.last) })
		n.callers = append(n.callers[:min(len(n.callers), maxCallers-1)], &caller{instance: instance, address: address})
		i = len(n.callers) - 1
	}

	c := n.callers[i]
	if now.Sub(c.last) >= b.quiet {
		c.first = now
	}

	c.last = now
	// Another process has answered for this node since the caller began to call, so both may be running.
	if n.instance != instance && n.asked.After(c.first) {
		c.overlaps++
	}
}

// Answered records that a process of a node has answered a check that began at a time.
func (b *AddressBook) Answered(name, instance string, asked time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := b.node(name)
	n.instance = instance
	n.asked = asked
	for _, c := range n.callers {
		if c.instance == instance {
			c.overlaps = 0
		}
	}
}

// Calling returns the address of a node that keeps calling, but has not answered meanwhile. It is empty otherwise.
func (b *AddressBook) Calling(name string, now time.Time) string {
	return b.find(name, now, func(n *node, c *caller) bool {
		return !c.clone() && c.last.Sub(c.first) >= b.quiet && c.last.Sub(n.asked) >= b.quiet
	})
}

// Clone returns the address that a second machine with the identity of a node names, or "".
func (b *AddressBook) Clone(name string, now time.Time) string {
	return b.find(name, now, func(_ *node, c *caller) bool { return c.clone() })
}

func (b *AddressBook) find(name string, now time.Time, is func(*node, *caller) bool) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := b.node(name)
	for _, c := range n.callers {
		if now.Sub(c.last) < b.quiet && is(n, c) {
			return c.address
		}
	}
	return ""
}

// Found records that a node answers at an address other than the recorded one.
func (b *AddressBook) Found(name, recorded, address string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := b.node(name)
	n.recorded = recorded
	n.found = address
}

// Address returns where to reach a node for which the cluster has recorded an address.
func (b *AddressBook) Address(name, recorded string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := b.node(name)
	if n.recorded != recorded {
		n.recorded = recorded
		n.found = recorded
	}
	return n.found
}
