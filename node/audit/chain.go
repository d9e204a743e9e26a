package audit

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// chainCheck verifies the hash chain of a file, and reports entries as changed, missing, swapped or out of place. It reads
// one entry ahead after an unexpected sequence number, and does not keep the other entries.
type chainCheck struct {
	report func(format string, args ...any)

	next uint64   // the expected sequence number
	prev []string // hashes that the next entry may follow; none: not known
	last model.Entry

	changed   [2]uint64            // run of entries that do not fit their hash
	line      int                  // where it begins
	held      *heldEntry           // out of sequence; the next entry shows why
	displaced map[uint64]heldEntry // by expected sequence number
	unread    *unreadLine          // a line that cannot be read, and may have been an entry
}

type heldEntry struct {
	line  int
	entry model.Entry
}

type unreadLine struct {
	line int
	err  error
}

const maxDisplaced = 1000

func (c *chainCheck) start(first uint64, before string) {
	c.next, c.prev, c.displaced = first, []string{before}, map[uint64]heldEntry{}
	c.last.Seq, c.last.Hash = max(first, 1)-1, before
}

// latest returns the entry before the current line.
func (c *chainCheck) latest() model.Entry {
	if c.held != nil {
		return c.held.entry
	}
	return c.last
}

// entry processes the next entry of the file.
func (c *chainCheck) entry(line int, e model.Entry) {
	if c.held != nil {
		c.settle(line, e)
		return
	}
	if c.unread != nil {
		c.settleUnread(e)
	}
	if e.Seq == c.next {
		c.accept(line, e)
		return
	}
	c.held = &heldEntry{line, e}
}

// settle determines from the next entry why the held one is out of sequence.
func (c *chainCheck) settle(line int, e model.Entry) {
	h, turn := *c.held, c.next
	c.held = nil
	switch {
	case e.Seq == turn && h.entry.Seq == turn+1:
		c.report("entries %d and %d are swapped (lines %d and %d)", turn, turn+1, h.line, line)
		c.resume(h.entry)
	case e.Seq == turn+1:
		c.misplaced(turn, h)
		c.next, c.prev = turn+1, nil
		c.accept(line, e)
	case h.entry.Seq > turn:
		c.report("%s missing before line %d", EntriesAre(turn, h.entry.Seq-1), h.line)
		c.next, c.prev = h.entry.Seq, nil
		c.accept(h.line, h.entry)
		c.entry(line, e)
	default:
		c.report("line %d: entry %d is out of place: it belongs before entry %d", h.line, h.entry.Seq, turn)
		c.entry(line, e)
	}
}

// misplaced remembers an entry in the place of another, and reports two that were swapped.
func (c *chainCheck) misplaced(turn uint64, h heldEntry) {
	if other, ok := c.displaced[h.entry.Seq]; ok && other.entry.Seq == turn {
		c.report("entries %d and %d are swapped (lines %d and %d)", h.entry.Seq, turn, other.line, h.line)
		delete(c.displaced, h.entry.Seq)
		return
	}
	if len(c.displaced) < maxDisplaced {
		c.displaced[turn] = h
		return
	}
	c.report("line %d: entry %d stands where entry %d belongs", h.line, h.entry.Seq, turn)
}

// accept verifies the hash of an entry that is in sequence. After a mismatch, either the entry or its hash may have been
// changed, so the next entry may follow the stated hash or the computed one.
func (c *chainCheck) accept(line int, e model.Entry) {
	fits := len(c.prev) == 0
	var computed string
	for _, prev := range c.prev {
		computed = e.Chained(prev)
		if fits = computed == e.Hash; fits {
			break
		}
	}
	c.resume(e)
	if fits {
		c.flush()
		return
	}
	c.prev = append(c.prev, computed)
	if c.changed[0] == 0 {
		c.changed[0], c.line = e.Seq, line
	}
	c.changed[1] = e.Seq
}

func (c *chainCheck) resume(e model.Entry) {
	c.last, c.next, c.prev = e, e.Seq+1, []string{e.Hash}
}

// flush reports the entries that did not fit, up to here.
func (c *chainCheck) flush() {
	from, to := c.changed[0], c.changed[1]
	switch {
	case from == 0:
		return
	case from == to:
		c.report("line %d: entry %d was changed", c.line, from)
	default:
		c.report("from line %d on: entries %d to %d were changed, or others put in their place", c.line, from, to)
	}
	c.changed = [2]uint64{}
}

// damaged processes a line that cannot be read.
func (c *chainCheck) damaged(line int, err error) {
	if c.unread != nil {
		c.report("line %d was changed: %v", c.unread.line, c.unread.err)
	}
	c.unread = &unreadLine{line, err}
}

// settleUnread determines from the next entry whether the unreadable line was an entry.
func (c *chainCheck) settleUnread(e model.Entry) {
	u := c.unread
	c.unread = nil
	if e.Seq != c.next+1 {
		c.report("line %d was changed: %v", u.line, u.err)
		return
	}
	c.report("line %d: entry %d was changed: %v", u.line, c.next, u.err)
	c.next, c.prev = e.Seq, nil
}

// finish processes the end of the file.
func (c *chainCheck) finish() {
	if h := c.held; h != nil {
		c.held = nil
		if h.entry.Seq > c.next {
			c.report("%s missing before line %d", EntriesAre(c.next, h.entry.Seq-1), h.line)
			c.resume(h.entry)
		} else {
			c.report("line %d: entry %d is out of place: it belongs before entry %d", h.line, h.entry.Seq, c.next)
		}
	}
	c.flush()
	if c.unread != nil {
		c.report("line %d was changed: %v", c.unread.line, c.unread.err)
	}
	for _, turn := range slices.Sorted(maps.Keys(c.displaced)) {
		h := c.displaced[turn]
		c.report("line %d: entry %d stands where entry %d belongs", h.line, h.entry.Seq, turn)
	}
}

// EntriesAre begins a sentence about a range of entries.
func EntriesAre(from, to uint64) string {
	if from == to {
		return fmt.Sprintf("entry %d is", from)
	}
	return fmt.Sprintf("entries %d to %d are", from, to)
}
