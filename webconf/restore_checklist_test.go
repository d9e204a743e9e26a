package webconf

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage/checklist"
	"github.com/keyferry/keyferry/node/recovery/sheet"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/backuppages"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// checklistPages show the checklist with each item open, with dismissals, and finished.
func checklistPages(v *situation.Situation, text string) (list []base.Page) {
	rolledBack := *v.State
	items := []string{model.ItemChanges, model.ItemCode, model.ItemCards, model.ItemPeople}
	rolledBack.Backup.Recheck = model.Recheck{Time: v.Now, Items: items, Open: items}
	rolledBack.Backup.Rollback.Later.File = text
	list = append(list, backuppages.ChecklistPageOf(backuppages.NewChecklistView(v, checklist.Current(&rolledBack, nil), "AB:CD"), nil))
	after := model.Restored{Time: v.Now, By: "console/" + text, From: "node1", Made: v.Now, Closed: []string{text}, Nodes: append(v.Names(), text), NewOwner: true,
		Slots: map[string]model.LostSlot{text: {Label: text, Mode: model.Manual, Module: text, Keys: map[string]model.LostKey{
			"a": {Label: text, Uploaded: true}, "b": {Label: text, Stored: "nas/" + text}, "c": {Bound: true}, "d": {}}}}}
	lost := map[string]model.LostOutbound{text: {Address: text, Node: text}}
	after.Setup = model.LostSetup{Protectors: map[string]string{"node1": model.ByPassphrase}, Destinations: lost, Recipients: lost}
	dismissed := after
	dismissed.Dismissed = []model.Dismissal{
		{Item: model.ItemKeys, Slot: text, Keys: 1, Time: v.Now, By: "account/" + text, Reason: text},
		{Item: model.ItemOwner, Time: v.Now, By: "console/root", Reason: text},
	}

	finished := dismissed
	finished.Finished = v.Now
	for _, after := range []model.Restored{after, dismissed, finished} {
		s := *v.State
		s.Backup.After = &after
		s.Slots = map[string]model.Slot{text: {Label: text}}
		s.Accounts = map[string]model.Account{text: {Name: text, Disabled: true}}
		s.Clients = map[string]model.Client{text: {Name: text, Slot: text, Closed: true}}
		l := checklist.Of(&s, nil)
		l.Uploaded = true
		list = append(list, backuppages.ChecklistPageOf(backuppages.NewChecklistView(v, l, "AB:CD"), nil),
			backuppages.ChecklistPageOf(backuppages.NewChecklistView(v, l, "AB:CD"), failed(model.ItemKeys, text)))
	}

	list = append(list, backuppages.SheetPageOf(sheet.Of(v.State, situation.NewBackups(v).Coverage, v.Now, sheet.Row{Name: text, Detail: text})))
	return append(list, base.Page{
		Name:  "restorekeys",
		Title: "Restore keys",
		Nav:   "/backups",
		Form:  failed("uploaded", text),
		Data:  backuppages.OpenedView{Uploaded: &after},
	})
}
