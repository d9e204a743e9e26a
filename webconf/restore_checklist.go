package webconf

import (
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/backups/checklist"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/webconf/paths"
)

func checklistRoutes() []route {
	return []route{
		getRoute(paths.Checklist, cluster.MayView, checklistPage),
		postRoute(paths.Checklist, cluster.MayManageBackups, dismissItem).limit(maxKeyList),
	}
}

// landingPath returns the page after a login: the next step of an unfinished restore, unless the user asked for a page.
func (c *call) landingPath(next string) string {
	if next = localPath(next); next == "/" && c.m.State().Unfinished() {
		if c.restoresSlots() {
			return flowPath
		}
		return paths.Checklist
	}
	return next
}

type checklistView struct {
	checklist.List
	Cards []itemCard
	Flows []crumb // the nodes that lack slots or keys
	Owner string  // fingerprint of the owner certificate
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

func newChecklistView(v *situation.Situation, l checklist.List, owner string) checklistView {
	view := checklistView{List: l, Owner: owner}
	for _, item := range l.Items {
		card := itemCard{Item: item, Mark: itemMark(item), More: max(0, len(item.Left)-maxTasks)}
		for _, t := range item.Left[:len(item.Left)-card.More] {
			row := taskRow{Task: t}
			if row.Path, row.Action = taskLink(t); t.Node != "" && t.Node != v.Node && slices.Contains(needsOnNode, t.Need) {
				row.Path = paths.On(t.Node, row.Path)
			}
			card.Rows = append(card.Rows, row)
		}
		view.Cards = append(view.Cards, card)
	}
	for _, node := range v.Names() {
		first := node == v.Node && (l.Item(cluster.ItemSlots).State == checklist.Open || l.Item(cluster.ItemKeys).State == checklist.Open)
		if first || slices.ContainsFunc(l.Item(cluster.ItemNodes).Left, func(t checklist.Task) bool { return t.Node == node }) {
			view.Flows = append(view.Flows, crumb{node, v.PageOn(node, flowPath)})
		}
	}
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

// taskLink returns the page of a task, where each task of an item has its own.
func taskLink(t checklist.Task) (path, action string) {
	switch t.Need {
	case checklist.CreateSlot:
		return "/new-slot?label=" + url.QueryEscape(t.Slot), "Create slot"
	case checklist.OpenSlot, checklist.AdmitToken:
		return paths.Slot(t.Slot), "Show slot"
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
	}
	return "", ""
}

func checklistPage(c *call) error { return showChecklist(c, nil) }

func showChecklist(c *call, f *form) error {
	l, err := c.m.Restores.ChecklistFor(c.actor)
	if err != nil {
		return err
	}
	return c.show(checklistPageOf(newChecklistView(c.look(), l, identity.Fingerprint(c.m.Identity.Owner())), f))
}

func checklistPageOf(v checklistView, f *form) page {
	title := "Finish the restore"
	if !v.Recovered.IsZero() {
		title = "Finish the recovery"
	}
	return page{Name: "checklist", Title: title, Nav: "/backups", Live: true, Form: f, Data: v}
}

// dismissItem handles the form of one item. Each form has the name of its item.
func dismissItem(c *call) error {
	f := c.readForm("dismiss")
	d := checklist.Dismissal{Item: f.text("item"), Reason: f.text("reason")}
	l, err := c.m.Restores.ChecklistFor(c.actor)
	if err != nil {
		return err
	}
	if l.Item(d.Item).State != checklist.Open { // the page has no such form any more
		_, err := l.Commands(d)
		return err
	}
	f.Name = d.Item
	for _, value := range f.Values["key"] {
		fp, slot, _ := strings.Cut(value, " ")
		d.Keys = append(d.Keys, checklist.Key{Slot: slot, Name: fp})
	}
	if d.Item == cluster.ItemKeys && len(d.Keys) == 0 {
		f.fail("key", "Select the keys to dismiss.")
	}
	if d.Reason == "" {
		f.fail("reason", "Enter a reason for the audit log.")
	}
	if !f.ok() {
		return showChecklist(c, f)
	}
	if err := c.m.Restores.Dismiss(c.Request().Context(), c.actor, d); err != nil {
		return c.again(f, "reason", err, showChecklist)
	}
	return c.done(paths.Checklist, "Your decision is recorded in the audit log.")
}
