package custody

import (
	"bytes"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

// This file collects the shares that custodians give to this node. A split is one division of a slot's secret into shares. A need
// (acts.ShareNeed) is an action that waits for enough shares of one or two splits: opening a slot, switching its token to a new code,
// replacing the custodians, or leaving shared mode.

// shareLife is the lifetime of collected shares, counted from the first one.
const shareLife = 15 * time.Minute

// needsConsent reports whether a need requires each custodian's explicit consent. Opening is implied by taking part, and the
// newest split was published by a security officer.
func needsConsent(n acts.ShareNeed) bool {
	return n.Purpose == acts.ForReplacing || n.Purpose == acts.ForLeaving
}

func keyOf(n acts.ShareNeed) needKey { return needKey{n.Slot, n.Purpose, n.Request} }

// A needKey identifies a need.
type needKey struct{ slot, purpose, request string }

// shareCollector keeps shares in memory until there are enough, or they expire.
type shareCollector struct {
	mu      sync.Mutex
	sets    map[needKey]*shareSet
	expired func(needKey)
}

// A shareSet holds the shares for one need.
type shareSet struct {
	shares map[string]map[string][]byte // split -> account -> share
	until  time.Time
	timer  *time.Timer
}

func newShareCollector() shareCollector { return shareCollector{sets: map[needKey]*shareSet{}} }

// put adds a share, and reports whether the same holder had already given it.
func (c *shareCollector) put(k needKey, split, account string, share []byte) (again bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.sets[k]
	if p == nil {
		p = &shareSet{shares: map[string]map[string][]byte{}, until: time.Now().Add(shareLife)}
		p.timer = time.AfterFunc(shareLife, func() { c.expire(k, p) })
		c.sets[k] = p
	}

	if p.shares[split] == nil {
		p.shares[split] = map[string][]byte{}
	}
	if _, again = p.shares[split][account]; again {
		return true
	}
	p.shares[split][account] = bytes.Clone(share)
	return false
}

func (c *shareCollector) expire(k needKey, p *shareSet) {
	c.mu.Lock()
	mine := c.sets[k] == p
	if mine { // otherwise the caller of take may be using the shares
		delete(c.sets, k)
		p.wipe()
	}
	c.mu.Unlock()
	if mine && c.expired != nil {
		c.expired(k)
	}
}

// wipe clears the shares. The caller holds the lock.
func (p *shareSet) wipe() {
	for _, shares := range p.shares {
		for _, share := range shares {
			clear(share)
		}
	}
	p.shares = nil
}

// have counts the holders of a split who have given their share and are still entitled to.
func (c *shareCollector) have(k needKey, split string, may func(account string) bool) (n int, until time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.sets[k]
	if p == nil {
		return 0, time.Time{}
	}
	for account := range p.shares[split] {
		if may(account) {
			n++
		}
	}
	return n, p.until
}

// take removes and returns the shares for a need if enough reports true. The caller wipes them.
func (c *shareCollector) take(k needKey, enough func(shares map[string]map[string][]byte) bool) (map[string]map[string][]byte, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.sets[k]
	if p == nil || !enough(p.shares) {
		return nil, false
	}
	p.timer.Stop()
	delete(c.sets, k)
	return p.shares, true
}

// drop wipes the shares for the needs that keep rejects.
func (c *shareCollector) drop(keep func(needKey) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for k, p := range c.sets {
		if !keep(k) {
			p.timer.Stop()
			p.wipe()
			delete(c.sets, k)
		}
	}
}

// Needs returns the shares that this node waits for, by slot.
func (c *Custody) Needs() []acts.ShareNeed {
	s := c.h.State()
	list := append(c.deps.Slots.AwaitShares(), c.pendingNeeds(s)...)
	for i := range list {
		n := &list[i]
		if n.Purpose == acts.ForSwitching { // shares for one new code must not serve another
			n.Request = n.Splits[0]
		}
		for _, id := range n.Splits {
			p := splitOf(s.Slots[n.Slot], id)
			have, until := c.have(keyOf(*n), id, func(account string) bool { return s.Holds(n.Slot, account, p) == nil })
			if n.Threshold == 0 || p.Threshold-have > n.Threshold-n.Have { // of two splits, the one that lacks more
				n.Have = have
				n.Threshold = p.Threshold
			}
			n.Until = until
		}
	}

	slices.SortFunc(list, func(a, b acts.ShareNeed) int {
		return strings.Compare(a.Slot+"\x00"+a.Purpose+"\x00"+a.Request, b.Slot+"\x00"+b.Purpose+"\x00"+b.Request)
	})
	return list
}

// splitOf returns the split of a slot with an ID, or the zero Split.
func splitOf(slot model.Slot, id string) model.Split {
	for _, p := range slot.Custody {
		if p.ID == id {
			return p
		}
	}
	return model.Split{}
}
