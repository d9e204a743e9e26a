package review

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// compareCarried lists the carried backups that stop counting. That needs no confirmation if other backups away from the nodes restore
// everything, as when a newer file takes the place of an older one.
func (c *comparison) compareCarried() {
	if len(state.CarriedFiles(c.Before)) == 0 {
		return
	}

	after := catalog.CarriedOf(c.After)
	for _, was := range catalog.CarriedOf(c.Before) {
		i := slices.IndexFunc(after, func(b catalog.Carried) bool { return b.SHA256 == was.SHA256 })
		subject := "Carried backup " + was.File
		switch {
		case !was.Counts || (i >= 0 && after[i].Counts):
		case i >= 0:
			c.add(Keys, subject, "It stops counting. Download a new backup afterwards, run a drill with it, and record where it is kept.")
		case allAway(catalog.Of(c.After)):
			c.add(Next, subject, "The file with the SHA-256 %.8s… stops counting. Other backups restore everything.", was.SHA256)
		default:
			c.add(Keys, subject, "The file with the SHA-256 %.8s… stops counting, and the other backups away from the nodes do not restore everything.",
				was.SHA256)
		}
	}
}

// describeForgotten asks before the cluster forgets a carried backup or a smart card, whether or not backups depend on it today. Neither
// comes back unless somebody fetches it.
func (c *comparison) describeForgotten() {
	switch cmd := c.Command.(type) {
	case *commands.ForgetCarried:
		if len(c.After.Backup.Files[cmd.SHA256].Places) == 0 {
			c.add(Final, "Carried backup "+cmd.Name, "No place of it stays on record, so the recovery sheet no longer lists it. The file is not deleted.")
		}
	case *commands.RemoveBackupCard:
		c.add(Final, "Card "+model.CardCheck(cmd.Point), "It is no longer registered for backups. To register it again, its holder has to present it.")
	}
}

// allAway reports whether backups away from the nodes have all keys and settings. Who could restore them is another question.
func allAway(c catalog.Coverage) bool {
	return c.Guards == catalog.Good && len(c.With(catalog.Local, catalog.Outdated, catalog.Missing)) == 0
}
