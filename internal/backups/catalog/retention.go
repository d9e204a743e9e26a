package catalog

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
)

// How many backups of a node are kept at a destination, besides those that a key needs.
const (
	keepNewest     = 14 // scheduled and manual ones
	keepDays       = 14 // the last of those on so many days, and the last of each month
	keepAutomatic  = 3
	keepUnopenable = 1   // that can no longer be opened
	keepAbsent     = 100 // records of files that are not there: a disk may be mounted again
)

// KeepDeleted is how long the last backup of a key stays after a program has deleted the key. A root key may be used only once a year.
const KeepDeleted = 400 * 24 * time.Hour

// KeepDestroyed is how long it stays after a person has ended the key, since the confirmation names it as the way back.
const KeepDestroyed = keepDays * 24 * time.Hour

// Spare returns the records of one destination that are no longer needed. Each kind of backup displaces only its own kind.
func (c Catalog) Spare(s *fsm.State) (spare Catalog) {
	needed := c.needed(s)
	var regular retention
	var automatic, useless, absent int
	for i, r := range c {
		var keep bool
		switch {
		case r.Absent:
			absent++
			keep = absent <= keepAbsent
		case r.Later || (r.ID != "" && r.ID == s.Backup.Rollback.Later.ID): // no new backup has its changes
			keep = true
		case r.Opens == "":
			useless++
			keep = useless <= keepUnopenable
		case r.Automatic:
			automatic++
			keep = automatic <= keepAutomatic || r.Partial
		default:
			keep = regular.keeps(r) || r.Partial
		}

		if !keep && !needed[i] && !r.mayHaveCode(c[0].Refused) {
			spare = append(spare, r)
		}
	}

	return spare
}

// mayHaveCode reports whether a backup may have the right code of one of some slots. Only the token can tell which one has.
func (r Record) mayHaveCode(slots []string) bool {
	return r.Opens != "" && !r.Absent && slices.ContainsFunc(slots, func(slot string) bool { return !slices.Contains(r.Refused, slot) })
}

// needed reports for each record whether it is the last backup of a key that may still be wanted. That is the newest which
// has the key, the newest of those that has failed no drill, and the newest of those that opens with the current secrets.
// After a failed drill it is also each one up to the failed backup, because any of them may be the last that works.
func (c Catalog) needed(s *fsm.State) []bool {
	destroyed := map[markedKey]bool{}
	now := c.now(s)
	for _, d := range s.Destroyed {
		// A program may have deleted the key by mistake, and an order that no node has carried out can be withdrawn.
		age := now.Sub(d.Time)
		destroyed[markedKey{d.Slot, fsm.MarkID(d.Key.Fingerprint)}] = !d.Untouched() && ((d.Ender().Confirmed() && age > KeepDestroyed) || age > KeepDeleted)
	}

	needed := make([]bool, len(c))
	opens := openable(s)
	for _, counts := range []func(Record) bool{
		func(r Record) bool { return r.Opens != "" && !r.Absent },
		func(r Record) bool { return r.Opens != "" && !r.Absent && !r.Failed },
		func(r Record) bool { return r.counts(opens) },
	} {
		type wrapped struct {
			markedKey
			under string // a backup that needs a wrapping key replaces only those that need the same
		}

		seen := map[wrapped]bool{}
		for i, r := range c {
			if !counts(r) {
				continue
			}
			for slot, keys := range r.Keys {
				for m := range keys.all() {
					if k := (wrapped{markedKey{slot, m.id}, r.Under[slot]}); !seen[k] && !destroyed[k.markedKey] {
						seen[k] = true
						needed[i] = true
					}
				}
			}
		}

		if i := slices.IndexFunc(c, counts); i >= 0 { // it has the state
			needed[i] = true
		}
	}

	for k, drilled := range unrepaired(s) {
		for i, r := range c {
			if !needed[i] && r.Index <= drilled.Failed && r.Opens != "" && !r.Absent && !destroyed[k] {
				_, needed[i] = r.Keys[k.slot].find(k.id)
			}
		}
	}
	return needed
}

// now returns a time that has passed by the clocks of both the node and the leader.
func (c Catalog) now(s *fsm.State) time.Time {
	if len(c) == 0 || len(s.Audit) == 0 {
		return time.Time{}
	}
	return slices.MinFunc([]time.Time{c[0].Created, s.Audit[len(s.Audit)-1].Time}, time.Time.Compare)
}

// A retention receives backups, the newest first, and keeps the newest ones and one for each day and month.
type retention struct {
	seen         int
	days, months []string
}

func (c *retention) keeps(r Record) bool {
	day := r.Created.UTC().Format("2006-01-02")
	month := r.Created.UTC().Format("2006-01")
	c.seen++
	keep := c.seen <= keepNewest
	if len(c.days) < keepDays && !slices.Contains(c.days, day) {
		c.days = append(c.days, day)
		keep = true
	}
	if !slices.Contains(c.months, month) {
		c.months = append(c.months, month)
		keep = true
	}
	return keep
}
