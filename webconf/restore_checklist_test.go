package webconf

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/backups/checklist"
	"github.com/keyferry/keyferry/internal/backups/sheet"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/node/backups"
)

// checklistPages show the checklist with each item open, with dismissals, and finished.
func checklistPages(v *situation.Situation, text string) (list []page) {
	rolledBack, items := *v.State, []string{cluster.ItemChanges, cluster.ItemCode, cluster.ItemCards, cluster.ItemPeople}
	rolledBack.Backup.Recheck, rolledBack.Backup.Rollback.Later.File = cluster.Recheck{Time: v.Now, Items: items, Open: items}, text
	list = append(list, checklistPageOf(newChecklistView(v, checklist.Current(&rolledBack, nil), "AB:CD"), nil))
	after := cluster.Restored{Time: v.Now, By: "console/" + text, From: "node1", Made: v.Now, Closed: []string{text}, Nodes: append(v.Names(), text), NewOwner: true,
		Slots: map[string]cluster.LostSlot{text: {Label: text, Mode: cluster.Manual, Module: text, Keys: map[string]cluster.LostKey{
			"a": {Label: text, Uploaded: true}, "b": {Label: text, Stored: "nas/" + text}, "c": {Bound: true}, "d": {}}}}}
	lost := map[string]cluster.LostOutbound{text: {Address: text, Node: text}}
	after.Setup = cluster.LostSetup{Protectors: map[string]string{"node1": cluster.ByPassphrase}, Destinations: lost, Recipients: lost}
	dismissed := after
	dismissed.Dismissed = []cluster.Dismissal{{Item: cluster.ItemKeys, Slot: text, Keys: 1, Time: v.Now, By: "account/" + text, Reason: text}, {Item: cluster.ItemOwner, Time: v.Now, By: "console/root", Reason: text}}
	finished := dismissed
	finished.Finished = v.Now
	for _, after := range []cluster.Restored{after, dismissed, finished} {
		s := *v.State
		s.Backup.After, s.Slots = &after, map[string]cluster.Slot{text: {Label: text}}
		s.Accounts = map[string]cluster.Account{text: {Name: text, Disabled: true}}
		s.SigningClients = map[string]cluster.SigningClient{text: {Name: text, Slot: text, Suspended: true}}
		l := checklist.Of(&s, nil)
		l.Uploaded = true
		list = append(list, checklistPageOf(newChecklistView(v, l, "AB:CD"), nil), checklistPageOf(newChecklistView(v, l, "AB:CD"), failed(cluster.ItemKeys, text)))
	}
	list = append(list, sheetPageOf(sheet.Of(v.State, situation.NewBackups(v).Coverage, v.Now, sheet.Row{Name: text, Detail: text})))
	return append(list, page{Name: "restorekeys", Title: "Restore keys", Nav: "/backups", Form: failed("uploaded", text), Data: openedView{Uploaded: &after}})
}

func TestBestBackupsForKeys(t *testing.T) {
	t.Parallel()
	restored := time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC)
	at := func(file string, hours int) backups.Stored {
		return backups.Stored{Target: "nas", File: file, Created: restored.Add(time.Duration(hours) * time.Hour)}
	}
	empty := at("empty", 2)
	empty.NoKeys = true
	list := []backups.Stored{at("root", -48), at("last", -1), at("after", 1), empty}
	s := &cluster.State{Backup: cluster.Backup{After: &cluster.Restored{Time: restored, Nodes: []string{"node1"},
		Slots: map[string]cluster.LostSlot{"ca": {Keys: map[string]cluster.LostKey{"fp": {Stored: "nas/root"}}}}}}}
	for _, c := range []struct {
		state *cluster.State
		want  string
	}{{s, "root last after"}, {new(cluster.State), "after last root"}} {
		var files []string
		for _, b := range bestForKeys(c.state, list, 3) {
			files = append(files, b.File)
		}
		if got := strings.Join(files, " "); got != c.want {
			t.Errorf("offered are %s, want %s", got, c.want)
		}
	}
}
