package restoreflow

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
)

// This file chooses the base: the backup whose accounts, settings and slots the restored cluster gets.

// ChooseHistory names the history to restore, by its ID or by the name of its last backup.
func (f *Flow) ChooseHistory(name string) error {
	if err := f.node.MayEnter(); err != nil {
		return err
	}

	list, err := f.files.list()
	if err != nil {
		return err
	}

	named := slices.DeleteFunc(list, func(from *file) bool { return from.historyID() != name && from.FileName() != name })
	switch {
	case len(named) == 0:
		return acts.Refuse("no history has the ID %q, and no backup that name: the plan shows the histories", acts.Clipped(name))
	case !f.hasCode(named[0].Domain):
		return acts.Refuse("enter the recovery code of %s first", named[0].FileName())
	case slices.ContainsFunc(named, func(from *file) bool { return from.Audit != named[0].Audit }):
		return acts.Refuse("several backups have the name %q: name the ID of the history", acts.Clipped(name))
	}
	defer f.changed()

	f.mu.Lock()
	defer f.mu.Unlock()
	f.begin().history = named[0]
	return nil
}

func (f *Flow) chosenHistory() *file {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.session.history
}

// chooseBase returns the backup from which the cluster is restored, and the last backup of the lost node whose HSM this machine has.
// Either may be zero. If a person has to choose the base, p lists the histories.
func (f *Flow) chooseBase(ctx context.Context, list []*file, p *Plan) (base end, own inspected, err error) {
	found := f.findEnds(ctx, list, list)
	found.dropEmpty()
	if len(found.ends) == 0 {
		return base, own, found.whyNoEnd()
	}
	if len(found.ends) > 1 {
		for i := range found.ends {
			p.Histories = append(p.Histories, found.describe(i))
		}
	}

	base, err = f.chosenEnd(found)
	if err != nil || base.file == nil {
		return base, own, err
	}

	p.History = base.historyID()
	p.Warnings = append(p.Warnings, found.warnings(base.inspected)...)
	p.warnOfOthers(base, found, list)

	own = f.ownBackup(ctx, slices.DeleteFunc(slices.Clone(list), func(from *file) bool { return !from.isIn(base.State) }))
	if own.file != nil && !own.Fits(base.State) {
		p.warn("%s is newer, but does not fit the last backup of %s, whose HSM this machine has. "+
			"Repeat later changes to accounts, policies and slots, or restore on a new HSM.", base.FileName(), own.Node)
		base = f.endOf(own)
	}
	return base, own, nil
}

// chosenEnd returns the backup that a person has named, or else the only end. It returns the zero end if there are several.
func (f *Flow) chosenEnd(found survey) (end, error) {
	chosen := f.chosenHistory()
	if chosen == nil && len(found.ends) == 1 {
		return found.ends[0], nil
	}
	if chosen == nil {
		return end{}, nil
	}
	if i := slices.IndexFunc(found.ends, func(e end) bool { return e.isCopyOf(chosen) }); i >= 0 {
		return found.ends[i], nil
	}

	c, err := f.inspect(chosen)
	if err != nil {
		return end{}, acts.Refuse("%s: %w", chosen.FileName(), err)
	}
	if c.State.IsRehearsal() {
		return end{}, acts.Refuse("%s is from a rehearsal: choose a backup of the real cluster", chosen.FileName())
	}
	return f.endOf(inspected{chosen, c}), nil
}

// whyNoEnd explains why no file can be the base. It returns nil if they only lack their recovery code.
func (v survey) whyNoEnd() error {
	for _, u := range v.unusable {
		if !errors.Is(u.why, errNoCode) {
			return acts.Refuse("%s: %w", u.FileName(), u.why)
		}
	}
	if len(v.aside) > 0 {
		return acts.Refuse("%s is from a rehearsal: add the backups of the real cluster", v.aside[0].FileName())
	}
	return nil
}

// warnOfOthers says what the other ends have that base lacks.
func (p *Plan) warnOfOthers(base end, found survey, list []*file) {
	var parallel []end
	for _, e := range found.ends {
		switch {
		case e.isCopyOf(base.file):
		case base.isIn(e.State):
			p.warn("%s continues this history. Its later changes to accounts, policies and slots are not restored.", e.FileName())
			if keys := keyNames([]end{base}, func(id slotKey) bool { return !e.has(id) }); len(keys) > 0 && !e.State.Unfinished() {
				p.warn(`It no longer has %s. Those keys come back only if you name them in "keyferry backup restore".`, text.Some(keys, shownKeys))
			}
		default:
			parallel = append(parallel, e)
		}
	}

	if len(parallel) > 0 {
		p.warn("The changes of another history are not restored. Repeat those that you need.")
	}
	if keys := keysOnlyIn(parallel, []end{base}); len(keys) > 0 {
		p.warn("Only another history has %s. The restore offers those keys afterwards.", text.Some(keys, shownKeys))
	}
	if keys := keysDestroyedIn(parallel, []end{base}); len(keys) > 0 {
		p.warn("Another history has destroyed %s. This restore brings those keys back: destroy them again if the reason still holds.", text.Some(keys, shownKeys))
	}

	if !base.State.Unfinished() {
		return
	}
	if i := slices.IndexFunc(list, func(from *file) bool { return from.ID == base.State.Backup.After.Backup }); i >= 0 {
		p.warn("%s is from an earlier restore that was not finished. To begin again from the cluster that was lost then, choose %s as the history.",
			base.FileName(), list[i].FileName())
	}
}

// askForHistory completes a plan that waits for a person to choose among its histories.
func (p *Plan) askForHistory() {
	p.Cluster.Obstacle = fmt.Sprintf("the backups have %d histories, and a person has to choose one", len(p.Histories))
	p.warn("The backups have %d histories: none continues the others. That happens after a rollback, or if a restored copy has run beside the cluster.",
		len(p.Histories))
}

// ownBackup returns the last backup of the node whose HSM this machine has, or zero.
func (f *Flow) ownBackup(ctx context.Context, list []*file) (own inspected) {
	seen := map[string]bool{}
	for _, from := range list {
		if seen[from.Node] {
			continue
		}

		c, err := f.inspect(from)
		if err != nil { // an earlier file of the node may do
			continue
		}

		seen[from.Node] = true
		has, _ := f.node.HasHSM(ctx, c.Secrets) // the preview reports the error
		if has && (own.file == nil || from.Node == f.node.Name) {
			own = inspected{from, c}
		}
	}
	return own
}
