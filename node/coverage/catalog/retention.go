package catalog

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// How many backups of a node are kept at a destination, besides those that a key needs.
const (
	keepNewest     = 14  // scheduled and manual ones
	keepDays       = 14  // the last of those is kept for each of so many days, and for each month
	keepAutomatic  = 3   // backups that a change has triggered
	keepUnopenable = 1   // that can no longer be opened
	keepAbsent     = 100 // records of files that are not there: a disk may be mounted again
)

// KeepDeleted is how long the last backup of a key stays after a program has deleted the key. A root key may be used only once a year.
const KeepDeleted = 400 * 24 * time.Hour

// KeepDestroyed is how long the last backup of a key stays after a person has confirmed its destruction. The confirmation names that backup as
// the way to get the key back.
const KeepDestroyed = keepDays * 24 * time.Hour

// Spare returns the records of one destination whose backups are no longer needed and may be deleted. Each kind of backup has its own limit,
// so that a burst of automatic backups does not push out the scheduled ones.
func (c Catalog) Spare(s *state.State) (spare Catalog) {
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

// mayHaveCode reports whether the backup may have the right authentication code for one of the slots, whose tokens now refuse the stored code.
// Only the token can tell which backup has the right one.
func (r Record) mayHaveCode(slots []string) bool {
	return r.Opens != "" && !r.Absent && slices.ContainsFunc(slots, func(slot string) bool { return !slices.Contains(r.Refused, slot) })
}

// needed reports for each record whether it is the last backup of a key that may still be wanted. Up to three backups are the last of a key:
// the newest that has the key, the newest that has also failed no drill, and the newest that also opens with the current secrets. After a
// failed drill, each backup up to the failed one is needed too, because any of them may be the last that works.
func (c Catalog) needed(s *state.State) []bool {
	destroyed := map[markedKey]bool{}
	now := c.now(s)
	for _, d := range s.Destroyed {
		// A program may have deleted the key by mistake, and an order that no node has carried out can be withdrawn.
		age := now.Sub(d.Time)
		destroyed[markedKey{d.Slot, model.MarkID(d.Key.Fingerprint)}] = !d.Untouched() && ((d.Ender().Confirmed() && age > KeepDestroyed) || age > KeepDeleted)
	}

	needed := make([]bool, len(c))
	needs := s.BackupNeeds("")
	for _, counts := range []func(Record) bool{
		func(r Record) bool { return r.Opens != "" && !r.Absent },
		func(r Record) bool { return r.Opens != "" && !r.Absent && !r.Failed },
		func(r Record) bool { return r.counts(needs) },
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
func (c Catalog) now(s *state.State) time.Time {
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
