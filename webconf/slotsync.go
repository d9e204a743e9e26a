package webconf

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/backups/catalog"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keysync"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/webconf/paths"
)

// How the keys of a slot travel: what holds, and a form that shows what would move before it changes anything.

// A travelChoice is the choice of how keys travel, where a slot is made and where that is changed.
type travelChoice struct {
	Mode    string
	Covered bool // a new slot begins by hand, since another way takes approval
}

func newTravelChoice(f *form, covered bool) travelChoice {
	return travelChoice{f.Value("sync"), covered}
}

type slotSyncView struct {
	Label    string
	Node     string
	Policy   keysync.SlotSync
	Counts   []wayCount // as it is now
	Fields   *form      // what the form shows
	Nodes    []syncNode
	Types    []string
	Foreseen *keysync.Foresight // what the policy in Fields would do
	Then     []wayCount
	Sealing  bool // it would seal keys, and the present one does not
	Same     bool // nothing would be another
	Approval bool // the change waits for others
	Deleting bool // deletions would follow, and do not now
	Waiting  int  // keys that wait for a person
	Objects  []dataRow
	Unsealed bool // the module here cannot make keys not extractable
	NoCode   bool // no backup can be created
}

// A dataRow is a public data object, and the first of the nodes where it is not as it should be.
type dataRow struct {
	keysync.DataObject
	On    int
	Cells []dataCell
	More  int // nodes that have no cell
}

type dataCell struct {
	Node string
	Mark words.Mark
	Why  string
}

// maxDataCells is how many nodes a row tells of: what is wrong on many nodes is mostly the same.
const maxDataCells = 3

func newDataRow(d keysync.DataObject) dataRow {
	r := dataRow{DataObject: d}
	for _, name := range slices.Sorted(maps.Keys(d.Nodes)) {
		p, why := d.Nodes[name], d.Reasons[name]
		if p == coverage.Present {
			r.On++
		}
		switch {
		case p == coverage.Present && why == "":
		case len(r.Cells) == maxDataCells:
			r.More++
		default:
			r.Cells = append(r.Cells, dataCell{name, words.PresenceMark(p), why})
		}
	}
	return r
}

// A syncNode is a node that could take part.
type syncNode struct {
	Name   string
	Seated bool // it has a token in the slot
}

// A wayCount is how many keys have the same way, once for each node that lacks them.
type wayCount struct {
	State     coverage.WayState
	Now, Then int
}

// wayOrder is the order in which people read what becomes of keys.
var wayOrder = []coverage.WayState{coverage.WayDue, coverage.WayGoing, coverage.WayReleases, coverage.WayByHand, coverage.WayByDevice, coverage.WayWaits, coverage.WayBlocked, coverage.WayRemoved, coverage.WayDeleted, keysync.WayOutside}

func countedWays(now, then map[coverage.WayState]int) []wayCount {
	var list []wayCount
	for _, s := range wayOrder {
		if now[s]+then[s] > 0 {
			list = append(list, wayCount{s, now[s], then[s]})
		}
	}
	return list
}

func slotSyncPage(c *call) error {
	label := c.Param("label")
	return showSlotSync(c, label, nil, nil)
}

// showSlotSync shows the policy, with a form that was not accepted or what it would do.
func showSlotSync(c *call, label string, f *form, seen *keysync.Foresight) error {
	p, err := c.m.Sync.Policy(label)
	if err != nil {
		return err
	}
	s := c.look()
	v := newSlotSyncView(s, p, f, seen)
	v.Approval = seen != nil && s.State.NeedsApproval(&cluster.SetSync{Slot: label, Sync: seen.Policy}, c.actor, s.Node, s.Now)
	return c.show(page{Name: "slotsync", Title: "Key synchronization of " + label, Nav: "/slots", Crumbs: []crumb{{"Slot " + label, paths.Slot(label)}}, Form: f, Data: v})
}

func newSlotSyncView(s *situation.Situation, p keysync.SlotSync, f *form, seen *keysync.Foresight) slotSyncView {
	v := slotSyncView{Label: p.Slot, Node: s.Node, Policy: p, Counts: countedWays(p.Ways, nil), Fields: f, Types: cluster.KeyFamilies(), Foreseen: seen}
	if f == nil || !f.Values.Has("sync") {
		v.Fields = policyForm(p)
		if p.BackupFirst || !p.Seal && s.State.Protocol() >= catalog.Protocol {
			v.Fields.Values.Set("backup_first", "yes")
		}
	}
	v.NoCode = !catalog.Possible(s.State)
	for _, name := range s.Names() {
		_, seated := s.State.Slots[p.Slot].Seats[name]
		v.Nodes = append(v.Nodes, syncNode{name, seated})
	}
	v.Waiting = s.WaitingNow(p.Slot)
	v.Unsealed = !p.Seal && slices.ContainsFunc(s.Slots, func(here slots.View) bool { return here.Label == p.Slot && here.FixedKeys })
	for _, d := range p.Objects {
		v.Objects = append(v.Objects, newDataRow(d))
	}
	if seen != nil {
		v.Then = countedWays(seen.Now, seen.Then)
		v.Sealing = sealsMore(seen.Policy, p.SyncPolicy)
		v.Deleting = seen.Policy.Deletions > 0 && p.Deletions == 0
		v.Same = samePolicy(seen.Policy, p.SyncPolicy)
	}
	return v
}

// sealsMore reports whether a policy seals keys that the one before does not.
func sealsMore(p, was cluster.SyncPolicy) bool {
	return p.Seal && (!was.Seal || was.BackupFirst && !p.BackupFirst)
}

// samePolicy tells whether two policies say the same.
func samePolicy(a, b cluster.SyncPolicy) bool {
	return cmp.Or(a.Mode, cluster.ByHand) == cmp.Or(b.Mode, cluster.ByHand) && slices.Equal(a.Nodes, b.Nodes) && slices.Equal(a.Types, b.Types) &&
		a.Most == b.Most && a.Seal == b.Seal && a.BackupFirst == b.BackupFirst && a.Ready == b.Ready && a.Data == b.Data && a.Certificates == b.Certificates && a.Deletions == b.Deletions
}

// usualDelay leaves a day to notice that a key was deleted by mistake.
const usualDelay = "24h"

// policyForm is what the form shows at first: what holds.
func policyForm(p keysync.SlotSync) *form {
	f := newForm("policy", map[string]string{"sync": p.Mode, "which": "all", "most": numberText(p.Most), "ready": numberText(p.Ready), "version": versionText(p.Version), "deletions": "stay", "delay": usualDelay})
	f.Values["node"], f.Values["type"] = p.Nodes, p.Types
	if len(p.Nodes) > 0 {
		f.Values.Set("which", "some")
	}
	if len(p.Types) == 0 {
		f.Values["type"] = cluster.KeyFamilies()
	}
	if p.Seal {
		f.Values.Set("seal", "yes")
	}
	if p.Data {
		f.Values.Set("data", "yes")
	}
	if p.Certificates {
		f.Values.Set("certificates", "yes")
	}
	if p.Deletions > 0 {
		f.Values.Set("deletions", "follow")
		f.Values.Set("delay", keysync.DelayText(p.Deletions))
	}
	return f
}

// numberText is a number in a field where nothing stands for 0.
func numberText(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}

// number reads such a field.
func (f *form) number(field, what string) int {
	text := f.text(field)
	if text == "" {
		return 0
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 {
		f.fail(field, "Enter a whole number of %s, or leave the field empty.", what)
	}
	return n
}

// policyOfForm reads the policy that somebody entered.
func policyOfForm(f *form) cluster.SyncPolicy {
	p := cluster.SyncPolicy{Mode: f.text("sync"), Seal: f.text("seal") != "", Data: f.text("data") != "", Certificates: f.text("certificates") != "", Most: f.number("most", "keys"), Ready: f.number("ready", "nodes")}
	p.BackupFirst = p.Seal && f.Has("backup_first", "yes")
	if f.text("deletions") == "follow" {
		seconds, err := keysync.ReadDelay(f.text("delay"))
		if p.Deletions = seconds; err != nil || seconds == 0 {
			f.fail("delay", "Enter a time such as 30s, 15m, 24h or 7d.")
		}
	}
	if f.text("which") == "some" {
		if p.Nodes = f.Values["node"]; len(p.Nodes) == 0 {
			f.fail("node", "Choose at least one node, or all.")
		}
	}
	switch types := f.Values["type"]; {
	case len(types) == 0:
		f.fail("type", "Choose at least one type of key.")
	case len(types) < len(cluster.KeyFamilies()):
		p.Types = types
	}
	return p
}

// setSlotSync shows what a policy would do, and sets it when asked again.
func setSlotSync(c *call) error {
	label := c.Param("label")
	f := c.readForm("policy")
	if f.text("step") == "edit" {
		f.status = 0
		return showSlotSync(c, label, f, nil)
	}
	version, err := f.version("version")
	if err != nil {
		return err
	}
	p := policyOfForm(f)
	if !f.ok() {
		return showSlotSync(c, label, f, nil)
	}
	seen, err := c.m.Sync.Foresee(label, p)
	if err != nil {
		return refusedPolicy(c, label, f, err)
	}
	was := c.m.State().Slots[label].Sync
	if version != nil && *version != was.Version {
		return refusedPolicy(c, label, f, &cluster.Error{Code: cluster.Changed, Message: fmt.Sprintf("somebody has changed the key synchronization of slot %q since you opened the page, so nothing was done: check the current settings", label)})
	}
	if f.text("step") != "set" {
		return showSlotSync(c, label, f, &seen)
	}
	if sealsMore(p, was) && f.text("confirm") != label {
		f.fail("confirm", "To confirm, type the label of the slot: %s. Keyferry can never copy non-extractable keys again.", label)
		return showSlotSync(c, label, f, &seen)
	}
	if err := c.m.Sync.SetPolicy(c.Request().Context(), c.actor, label, p, version); err != nil {
		return refusedPolicy(c, label, f, err)
	}
	return c.done(paths.SlotSync(label), fmt.Sprintf("The key synchronization of slot %s has been changed on every node.", label))
}

// refusedPolicy shows the form again; where somebody else changed the policy meanwhile, with what holds now.
func refusedPolicy(c *call, label string, f *form, err error) error {
	if f.outdated(err) {
		for field := range f.Values {
			f.Values.Del(field)
		}
		return showSlotSync(c, label, f, nil)
	}
	return c.again(f, "", err, func(c *call, f *form) error { return showSlotSync(c, label, f, nil) })
}
