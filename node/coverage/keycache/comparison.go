package keycache

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// A Comparison remembers in which keys a token agrees with its node's list in the state, so that the next scan compares only the others.
// The zero Comparison compares all keys. It is not safe for concurrent use.
type Comparison struct {
	list   model.KeyList       // of the last call of Open
	open   map[string]struct{} // fingerprints of the keys to compare; nil for all
	pinned []string            // of the last call of Open
}

// Reset has all keys compared again.
func (c *Comparison) Reset() { *c = Comparison{} }

// Touch notes keys that have appeared, changed or gone on the token.
func (c *Comparison) Touch(fingerprints ...string) {
	if c.open == nil {
		return
	}
	for _, fp := range fingerprints {
		c.open[fp] = struct{}{}
	}
}

// Open returns the keys that may differ, as the token has them and as they are listed. Neither map may be modified.
// pinned are keys whose report depends on more than these two. They are also compared the next time, when that may have ended.
func (c *Comparison) Open(token map[string]model.Held, inv model.Inventory, pinned []string) (found, listed map[string]model.Held) {
	before := c.list
	c.list = inv.List()
	c.pinned = pinned
	if c.open == nil {
		return token, c.list.Map()
	}

	before.AddChanges(c.open, c.list)
	c.Touch(pinned...)
	for fp := range inv.Kept {
		c.Touch(fp)
	}

	found = make(map[string]model.Held, len(c.open))
	listed = make(map[string]model.Held, len(c.open))
	for fp := range c.open {
		if h, has := token[fp]; has {
			found[fp] = h
		}
		if h, has := c.list.Lookup(fp); has {
			listed[fp] = h
		}
	}
	return found, listed
}

// Settle takes the results of Open, and the reports that comparing them has given. The keys that are on both sides and in no report
// are not compared again until one side changes.
func (c *Comparison) Settle(found, listed map[string]model.Held, reports []*commands.ReportKeys) {
	c.open = map[string]struct{}{}
	c.Touch(c.pinned...)
	for fp := range found {
		if _, has := listed[fp]; !has {
			c.Touch(fp)
		}
	}

	for fp := range listed {
		if _, has := found[fp]; !has {
			c.Touch(fp)
		}
	}

	for _, r := range reports {
		for _, h := range r.Put {
			c.Touch(h.Fingerprint)
		}
	}
}
