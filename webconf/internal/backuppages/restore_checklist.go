package backuppages

import (
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/coverage/checklist"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// After a restore or a forced recovery, a checklist has an item for each thing that is left to do, and each item lists its tasks. An item ends
// when it is done, or when a user dismisses it with a reason.

type checklistView struct {
	checklist.List
	Cards []itemCard
	Flow  bool   // a node lacks slots or keys, or is still expected
	Owner string // fingerprint of the owner certificate
}

type itemCard struct {
	checklist.Item
	Mark words.Mark
	Rows []taskRow
	More int // tasks that are not shown
}

type taskRow struct {
	checklist.Task
	Path, Action string // of the page where it is done
}

const maxTasks = 100

// needsOnNode are the actions whose page differs from node to node.
var needsOnNode = []checklist.Need{checklist.CreateSlot, checklist.JoinDomain, checklist.Protect}

// NewChecklistView returns the data of the checklist that finishes a restore.
func NewChecklistView(v *situation.Situation, l checklist.List, owner string) checklistView {
	view := checklistView{List: l, Owner: owner}
	for _, item := range l.Items {
		card := itemCard{Item: item, Mark: itemMark(item), More: max(0, len(item.Left)-maxTasks)}
		for _, t := range item.Left[:len(item.Left)-card.More] {
			row := taskRow{Task: t}
			if item.Name != model.ItemNodes { // the restore creates those tokens all at once
				row.Path, row.Action = taskLink(t)
			}
			if row.Path != "" && t.Node != "" && t.Node != v.Node && slices.Contains(needsOnNode, t.Need) {
				row.Path = paths.On(t.Node, row.Path)
			}
			card.Rows = append(card.Rows, row)
		}
		view.Cards = append(view.Cards, card)
	}

	isOpen := func(name string) bool { return l.Item(name).State == checklist.Open }
	view.Flow = slices.ContainsFunc([]string{model.ItemSlots, model.ItemKeys, model.ItemNodes}, isOpen) && v.State.Unfinished()
	return view
}

func itemMark(item checklist.Item) words.Mark {
	switch {
	case item.State == checklist.Done:
		return words.Mark{Tone: words.OK, Icon: "ok", Word: "Done"}
	case item.State == checklist.Dismissed && item.Confirmable():
		return words.Mark{Tone: words.Mute, Icon: "ok", Word: "Confirmed"}
	case item.State == checklist.Dismissed:
		return words.Mark{Tone: words.Mute, Icon: "minus", Word: "Dismissed"}
	case item.Needs(checklist.Wait):
		return words.Mark{Tone: words.Mute, Icon: "wait", Word: "Waiting"}
	}
	return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Open"}
}

// taskLink returns the page on which a task is done, and the text of the link. Both are empty if the task has no page of its own.
func taskLink(t checklist.Task) (path, action string) {
	switch t.Need {
	case checklist.CreateSlot:
		return "/new-slot?label=" + url.QueryEscape(t.Slot), "Create slot"
	case checklist.OpenSlot, checklist.AdmitToken:
		return paths.Slot(t.Slot), "Show slot"
	case checklist.CopyKeys:
		return paths.Slot(t.Slot), "Show slot"
	case checklist.Decide:
		return base.RestoreFlowPath, "Continue restore"
	case checklist.Destroy:
		return paths.Key(t.Slot, t.Fingerprint), "Show key"
	case checklist.ShareCode:
		return paths.Custody(t.Slot), "Choose custodians"
	case checklist.JoinDomain:
		return paths.Domain(t.Slot), "Join key domain"
	case checklist.Protect:
		return "/protection", "Change protection"
	case checklist.ConfirmCRL:
		return paths.CRL(t.Slot, t.Fingerprint), "Show CRL"
	case checklist.AddDestination, checklist.ChangeDestination, checklist.TestDestination:
		return paths.Destinations, "Show destinations"
	case checklist.AddRecipient, checklist.ChangeRecipient:
		return paths.Notifications, "Show recipients"
	case checklist.ChangeProvider:
		return "/provider", "Enter client secret"
	}

	return "", ""
}

func checklistPage(c *base.Call) error { return showChecklist(c, nil) }

func showChecklist(c *base.Call, f *base.Form) error {
	l, err := c.Member.Restores.ChecklistFor(c.Actor)
	if err != nil {
		return err
	}
	return c.Show(ChecklistPageOf(NewChecklistView(c.LoadSituation(), l, identity.Fingerprint(c.Member.Identity.Owner())), f))
}

// ChecklistPageOf returns the checklist that finishes a restore.
func ChecklistPageOf(v checklistView, f *base.Form) base.Page {
	title := "Finish the restore"
	if !v.Recovered.IsZero() {
		title = "Finish the recovery"
	}
	return base.Page{Name: "checklist", Title: title, Nav: "/backups", Live: true, Form: f, Data: v}
}

// dismissItem handles the form of one item. Each form has the name of its item.
func dismissItem(c *base.Call) error {
	f := c.ReadForm("dismiss")
	d := checklist.Dismissal{Item: f.Text("item"), Reason: f.Text("reason")}
	l, err := c.Member.Restores.ChecklistFor(c.Actor)
	if err != nil {
		return err
	}
	// The item has ended meanwhile, so the page has no form at which to show an error. Commands is called only for its refusal.
	if l.Item(d.Item).State != checklist.Open {
		_, err := l.Commands(d)
		return err
	}

	f.Name = d.Item
	for _, value := range f.Values["key"] {
		fp, slot, _ := strings.Cut(value, " ")
		d.Keys = append(d.Keys, checklist.Key{Slot: slot, Name: fp})
	}

	if d.Item == model.ItemKeys && len(d.Keys) == 0 {
		f.Fail("key", "Select the keys to dismiss.")
	}
	if d.Reason == "" {
		f.Fail("reason", "Enter a reason for the audit log.")
	}
	if !f.OK() {
		return showChecklist(c, f)
	}
	if err := c.Member.Restores.Dismiss(c.Request().Context(), c.Caller(), d); err != nil {
		return c.ShowAgain(f, "reason", err, showChecklist)
	}
	return c.Done(paths.Checklist, "Your decision is recorded in the audit log.")
}
