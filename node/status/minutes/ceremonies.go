package minutes

import (
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/audit"
)

// Nobody opens or ends a ceremony, so nobody can forget to: all that people do belongs to one. The next begins after a pause, or when
// names are recorded again after its slots were closed.

// Pause is the time without an action of a person after which a ceremony is over.
const Pause = 8 * time.Hour

// backupDelay is the time after a person's action within which a node has begun to back up its result.
const backupDelay = 6 * time.Minute

// routineActs begin the names of what people cause without deciding anything.
var routineActs = []string{"session.begin", "session.end", "session.forward", "lease.", "account.key", "factor.used"}

// backupActs make a backup, prove it, or say where it is. They name no slot.
var backupActs = []string{commands.ActBackupCreate, "backup.drill", commands.ActBackupCarry, "backup.carry-end"}

// actSetDomain is a node's report of a key domain. No other entry has the check value of a new one.
const actSetDomain = "domain.set"

// An action is one entry, or the two entries of an act.
type action struct{ first, last *model.Entry }

// A ceremony is a run of actions.
type ceremony struct {
	actions []*action
	names   []string  // of those who are present
	active  time.Time // when a person last began an action
	open    []string  // the slots that were activated, and not closed again
	closed  bool      // a slot was closed, and none is open
}

// ceremoniesIn divides the log into the ceremonies of a slot, or without one into those of the whole machine.
func ceremoniesIn(log []model.Entry, slot string) (list []*ceremony) {
	current := &ceremony{}
	for _, a := range actionsIn(log, slot) {
		if current.endsBefore(a) {
			if !a.holdsCeremony(slot) {
				continue
			}
			current = &ceremony{}
			list = append(list, current)
		}
		current.add(a, slot)
	}
	return list
}

// actionsIn returns what people have done, what nodes report of its results, and all security alerts, in the order in which it began.
func actionsIn(log []model.Entry, slot string) (list []*action) {
	running := map[string]*action{} // by ActID
	for i := range log {
		e := &log[i]
		if begun := running[e.ActID]; begun != nil {
			begun.last = e
			delete(running, e.ActID)
			continue
		}
		if !isNoteworthy(e) || !concerns(e, slot) {
			continue
		}

		a := &action{first: e, last: e}
		list = append(list, a)
		if e.Result == model.Started {
			running[e.ActID] = a
		}
	}
	return list
}

func isNoteworthy(e *model.Entry) bool {
	if e.Alert != "" || e.Act == actSetDomain || e.Act == commands.ActBackupCreate {
		return true
	}
	return isByPerson(e) && !slices.ContainsFunc(routineActs, func(prefix string) bool { return strings.HasPrefix(e.Act, prefix) })
}

func isByPerson(e *model.Entry) bool {
	return e.Actor.Kind == model.ByAccount || e.Actor.Kind == model.ByConsole
}

func concerns(e *model.Entry, slot string) bool { return isAbout(e, slot) || isBackup(e) }

func isAbout(e *model.Entry, slot string) bool {
	if e.Act == audit.ActAttend && strings.HasPrefix(e.Object, "cluster/") { // who is at an offline machine is at each of its slots
		return true
	}
	return slot == "" || e.Object == "slot/"+slot || slices.Contains(e.Slots.Items(), slot)
}

func isBackup(e *model.Entry) bool { return slices.Contains(backupActs, e.Act) }

// holdsCeremony reports whether an action begins a ceremony, or keeps one going. Alerts and a script's hourly backups do not.
func (a *action) holdsCeremony(slot string) bool {
	return isByPerson(a.first) && isAbout(a.first, slot)
}

func (a *action) did(act string) bool { return a.last.Act == act && a.last.Result == model.Done }

func (c *ceremony) endsBefore(a *action) bool {
	if c.isOverAt(a.first.Time) {
		return true
	}
	return a.did(audit.ActAttend) && c.closed && len(c.names) > 0
}

// isOverAt also holds for a time long before the ceremony, because the clock of an offline machine can be set back.
func (c *ceremony) isOverAt(t time.Time) bool { return t.Sub(c.active).Abs() > Pause }

func (a *action) isAutomaticBackup() bool {
	return a.first.Act == commands.ActBackupCreate && a.first.Actor.Kind == model.ByNode && a.first.Alert == "" && a.last.Alert == ""
}

// addAutomaticBackup keeps the last backup with which each node has followed an action. The others are routine.
func (c *ceremony) addAutomaticBackup(a *action) {
	if !a.did(commands.ActBackupCreate) || a.first.Time.Sub(c.active) > backupDelay {
		return
	}

	c.actions = slices.DeleteFunc(c.actions, func(earlier *action) bool { return earlier.isAutomaticBackup() && earlier.first.Actor == a.first.Actor })
	c.actions = append(c.actions, a)
}

func (c *ceremony) add(a *action, slot string) {
	if a.isAutomaticBackup() {
		c.addAutomaticBackup(a)
		return
	}

	c.actions = append(c.actions, a)
	if a.holdsCeremony(slot) {
		c.active = a.first.Time
	}

	switch {
	case a.did("slot.deactivate"):
		c.open = slices.DeleteFunc(c.open, func(object string) bool { return object == a.first.Object })
		c.closed = len(c.open) == 0
	case a.did("slot.activate"):
		c.open = append(c.open, a.first.Object)
		c.closed = false
	case a.did(audit.ActAttend):
		c.names = appendNew(c.names, audit.Attendees(*a.last)...)
	}
}

// head returns the ceremony's newest entry.
func (c *ceremony) head() *model.Entry {
	head := c.actions[0].last
	for _, a := range c.actions {
		if a.last.Seq > head.Seq {
			head = a.last
		}
	}
	return head
}

func appendNew(list []string, items ...string) []string {
	for _, item := range items {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}

// Present returns who is recorded as present at the ceremony that an offline machine holds now.
func Present(log []model.Entry, now time.Time) []string {
	all := ceremoniesIn(log, "")
	if len(all) == 0 || all[len(all)-1].isOverAt(now) {
		return nil
	}
	return all[len(all)-1].names
}
