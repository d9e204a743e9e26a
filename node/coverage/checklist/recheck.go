package checklist

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/histories"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
)

// recheckRules has the items after a forced recovery, a rollback or a rejoin. The state says which of them are open.
var recheckRules = []rule{
	{model.ItemChanges, "Lost changes", "A person has dealt with the lost changes.", inputs.changes},
	{model.ItemCode, "Recovery code", "The recovery code was entered.", inputs.code},
	{model.ItemCards, "Smart cards", "The smart cards for backups were checked.", inputs.cards},
	{model.ItemPeople, "Accounts and roles", "The accounts were checked.", inputs.people},
}

// Current returns the checklist of the last restore, after the items of another loss of history that is later or not finished.
// It has no items if the cluster has lost none.
func Current(s *state.State, running []string) (l List) {
	if Exists(s) {
		l = Of(s, running)
	}

	if r := s.Backup.Recheck; len(r.Open) > 0 || r.Time.After(l.Restored) {
		l.Recovered = r.Time
		l.Finished = time.Time{}
		l.Items = append(Rechecks(s), l.Items...)
		l.Open += len(r.Open)
	}

	l.addGaps(s)
	return l
}

// addGaps names the events that the list is about. A rehearsal has lost nothing, because the real cluster goes on.
func (l *List) addGaps(s *state.State) {
	for _, lost := range histories.Of(s) {
		rechecked := lost.Cause != model.LostInRestore && lost.Time.Equal(l.Recovered)
		if rechecked {
			l.Cause = lost.Cause
		}
		if !l.Rehearsal && (rechecked || lost.Time.Equal(l.Restored)) {
			l.Gaps = append(l.Gaps, histories.Warning(lost, "Records of exports, of uses of keys and of signed certificates"))
		}
	}
}

// Rechecks returns the items of the last forced recovery, rollback or rejoin.
func Rechecks(s *state.State) (items []Item) {
	recheck := s.Backup.Recheck
	for _, r := range recheckRules {
		if !slices.Contains(recheck.Items, r.name) {
			continue
		}
		item := Item{Name: r.name, Title: r.title, State: Done, Summary: r.done, Left: []Task{}, Dismissals: dismissalsOf(recheck.Dismissed, r.name)}
		if recheck.Asks(r.name) {
			item.State = Open
			item.Left, item.Summary = r.left(inputs{s: s})
		} else if len(item.Dismissals) > 0 {
			item.State = Dismissed
		}
		items = append(items, item)
	}

	return items
}

// Confirmable reports whether dismissing is the normal end of the item, because Keyferry cannot check it.
func (i Item) Confirmable() bool {
	return slices.Contains([]string{model.ItemOwner, model.ItemChanges, model.ItemCards, model.ItemPeople}, i.Name)
}

func (f inputs) changes() (tasks []Task, summary string) {
	rollback := f.s.Backup.Rollback
	advice := "Restore the cluster from this backup, or restore its keys and repeat the other changes. "
	if after := f.s.Backup.After; after != nil && after.Time.After(rollback.Time) {
		advice = "The cluster was restored from the history that lacks its changes. Restore its keys, and repeat the other changes that you need. "
	}

	return []Task{
		{Name: rollback.Later.File, Need: Check, Text: advice + `If an HSM still has a newer slot, take that back with "keyferry slots restore-code".`},
		{Name: "Access", Need: Check, Text: "Clients, API tokens and nodes that were removed since the snapshot work again. Remove them again."},
		{Name: "CRLs", Need: Check, Text: "A CA key signs none until you import its last published CRL, or confirm that there is no later one."},
	}, "A stored backup has changes that the cluster has lost."
}

func (f inputs) code() (tasks []Task, summary string) {
	c := f.s.Backup.Code
	task := Task{Name: "Check value " + model.CheckValue(c.Digest()), Need: EnterCode,
		Text: fmt.Sprintf("Backups need the code of %s. Enter it, or replace it if it was replaced since then.", c.Set.UTC().Format(time.DateOnly))}
	exports := Task{Name: "Exports", Need: EnterCode,
		Text: "The node on which you enter the code takes the records of exports from the later backups in its destinations."}
	return []Task{task, exports}, "The recovery code may be an earlier one, so backups do not count until it is entered."
}

func (f inputs) cards() (tasks []Task, summary string) {
	for _, k := range f.s.Backup.Cards.Known {
		if k.Share > 0 && !k.Lost {
			tasks = append(tasks, Task{Name: k.Holder, Need: Check, Text: "Check that this person still has the card " + k.Check() + "."})
		}
	}
	tasks = append(tasks, Task{Name: "All cards", Need: Check, Text: "Run a drill with them, or choose the cards again if they have changed."})
	return tasks, "The smart cards may be earlier ones, so backups do not count until they are checked."
}

func (f inputs) people() (tasks []Task, summary string) {
	enabled := slices.DeleteFunc(slices.Sorted(maps.Keys(f.s.Accounts)), func(name string) bool { return f.s.Accounts[name].Disabled })
	task := Task{Name: fmt.Sprintf("%s (%s)", text.Plural(len(enabled), "account"), some(enabled)), Need: Check,
		Text: "Remove the people who have left. Repeat recent changes to roles, passwords, second factors and policies."}
	return []Task{task}, "Removed accounts, earlier roles and earlier passwords may work again."
}
