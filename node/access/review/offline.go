package review

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// compareOffline says what it means to become an offline machine or to stop being one, and guards the steps of a ceremony.
func (c *comparison) compareOffline() {
	switch was, is := c.Before.Settings.Offline, c.After.Settings.Offline; {
	case was && is:
		c.checkCeremony()
	case was:
		c.add(Next, "Alerts", "Closed slots and missed backups and drills are reported again.")
	case is:
		c.warn("Closed slots, and backups and drills that were missed, no longer raise alerts. Do this only for a machine that is switched off between uses.")
		if apps := sorted(c.Before.Apps); len(apps) > 0 {
			c.add(Programs, "Applications", "No alert says when %s cannot use keys because a slot is closed.", text.Some(apps, maxNames))
		}
		c.add(Next, "It stays one machine", "No node can join, and no other machine can be a client, until you end this.")
		c.add(Next, "Note when it is needed again", "A machine that is off sends no reminder. The overview shows the date.")
	}
}

func (c *comparison) checkCeremony() {
	e, ahead := state.EntryAhead(c.Before, c.now)
	if ahead && slices.Contains([]string{"slot.activate", "certificate.issue", model.ActSignCRL}, c.Act) {
		c.warn("The clock is before an audit entry of " + e.Time.UTC().Format(time.DateOnly) + ". If it is wrong, so are the dates of what you sign.")
	}

	if c.Act == "slot.deactivate" && !catalog.Of(c.Before.Whole()).Survives() {
		c.add(Keys, "No current backup is outside this machine", "Download one and drill it first: both need the active slot.")
	}
}
