package review

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// This file lists the keys that new backups would lack, and those for which the stored backups would no longer count.

// compareBackups covers removed slots too, because backups may be all that is left of their keys.
func (c *comparison) compareBackups() {
	for _, label := range c.Before.Labels() {
		was := c.Before.Labeled(label).Domain
		is := c.After.Labeled(label).Domain
		if was.ID != "" && was.Opens(c.Before.Backup) && is.ID != "" && !is.Opens(c.After.Backup) {
			c.add(Keys, "Key domain of slot "+label, "New backups lack its keys until you relock it. That needs the recovery code and any cards of today.")
		}

		c.compareStoredBackups(label)
		c.listRemovedKeys(label)
	}

	c.compareCarried()
	c.describeForgotten()
}

// compareStoredBackups tells the keys that a new backup can get from those for which the stored ones are the last.
func (c *comparison) compareStoredBackups(label string) {
	was := backupFiles(c.Before, label)
	is := backupFiles(c.After, label)
	if _, stays := c.After.Slots[label]; !stays || len(is) >= len(was) {
		return
	}

	lost := func(fp string) bool { return inAny(was, fp) && !inAny(is, fp) }
	renewable := map[string]string{}
	last := map[string]string{}
	for node, inventory := range c.After.Keys[label] {
		for fp, name := range keysOn(c.After, label, node) {
			switch {
			case !lost(fp):
			case inventory.List().Get(fp).Obstacle == "":
				renewable[fp] = name
			default:
				last[fp] = name
			}
		}
	}

	for fp, h := range c.After.AbsentKeys(label) {
		if lost(fp) && !givenUp(c.After, label, fp) {
			last[fp] = cmp.Or(h.Label, h.ID, fp)
		}
	}

	for fp := range renewable {
		delete(last, fp)
	}

	if len(renewable) > 0 {
		c.add(Keys, "Backups of slot "+label, "The stored ones no longer count for %s. A new backup needs the slot to be active.", fleeting(someKeys(renewable)))
	}
	if len(last) > 0 {
		c.add(Keys, "Last backups of slot "+label, "The stored ones no longer count for %s, which no new backup can get. "+
			"Keep those files, and the recovery code and cards that open them.", someKeys(last))
	}
}

// listRemovedKeys names the keys of tokens that have left a slot, if today's backups would no longer open. Nodes do not report which backups
// have these keys.
func (c *comparison) listRemovedKeys(label string) {
	removed := c.Before.Labeled(label).Removed.Keys
	if len(removed) == 0 {
		return
	}

	today := c.Before.BackupNeeds(label)
	if c.Before.Backup.Code.Digest() == "" || !today.Opens(today.Current) || c.After.BackupNeeds(label).Opens(today.Current) {
		return
	}

	names := map[string]string{}
	for fp, k := range removed {
		if !givenUp(c.Before, label, fp) {
			names[fp] = cmp.Or(k.Label, fp)
		}
	}

	if len(names) > 0 {
		c.add(Keys, "Removed tokens of slot "+label, "They had %s, which no new backup can get. "+
			"Keep the older backups, and the recovery code and cards that open them.", someKeys(names))
	}
}

// givenUp reports whether a person has ordered the destruction of a key, or has confirmed its loss.
func givenUp(s *state.State, label, fp string) bool {
	d, ordered := s.Destruction(label, fp)
	return ordered && d.Ender().Confirmed()
}

func backupFiles(s *state.State, label string) (files []model.StoredBackup) {
	for _, b := range s.CurrentBackups(label) {
		files = append(files, b.Files...)
	}
	return files
}

func inAny(files []model.StoredBackup, fp string) bool {
	id := model.MarkID(fp)
	return slices.ContainsFunc(files, func(f model.StoredBackup) bool {
		_, has := id.Find(f.Keys)
		return has
	})
}
