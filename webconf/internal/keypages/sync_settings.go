package keypages

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/sealing"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// This file has the page of a slot's synchronization settings.

// A travelChoice is the choice of how keys travel, where a slot is made and where that is changed.
type travelChoice struct {
	Mode    string
	Covered bool // a new slot begins by hand, since another way takes approval
}

func newTravelChoice(f *base.Form, covered bool) travelChoice {
	return travelChoice{f.Value("sync"), covered}
}

// A SlotSyncView is the data of the page of a slot's synchronization.
type SlotSyncView struct {
	Label    string
	Node     string
	Policy   keysync.SlotSync
	Counts   []wayCount // as it is now
	Fields   *base.Form // what the form shows
	Nodes    []syncNode
	Types    []string
	Waiting  int // keys that wait for a person
	Objects  []DataRow
	Unsealed bool // the module here cannot make keys not extractable
	Orders   []OrderRow
	More     int // orders that have no row
}

// Unfolded reports whether the form shows the settings below its modes: if it was sent, or one of them is in use.
func (v SlotSyncView) Unfolded() bool {
	p := v.Policy
	limited := len(p.Nodes) > 0 || len(p.Types) > 0 || p.Most > 0 || p.Ready > 0
	extended := p.Data || p.Certificates || p.Deletions > 0 || p.Seal
	return limited || extended || len(v.Orders) > 0 || v.Fields.Value("step") != "" || !v.Fields.OK()
}

// An OrderRow is a key that waits to become non-extractable.
type OrderRow struct {
	Key, Name string
	Path      string
	Ordered   string // by whom
	Progress  string
}

// maxOrderRows limits the keys that the page lists as waiting to become non-extractable.
const maxOrderRows = 50

// A DataRow is a public data object, and the first of the nodes where it is not as it should be.
type DataRow struct {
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

// NewDataRow returns a data object as tables show it.
func NewDataRow(d keysync.DataObject) DataRow {
	r := DataRow{DataObject: d}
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
	State coverage.WayState
	Now   int
}

// WayOrder is the order in which people read what becomes of keys.
var WayOrder = []coverage.WayState{coverage.WayDue, coverage.WayGoing, coverage.WayReleases, coverage.WayByHand, coverage.WayByDevice, coverage.WayWaits,
	coverage.WayBlocked, coverage.WayRemoved, coverage.WayDeleted, keysync.WayOutside}

func countedWays(now map[coverage.WayState]int) []wayCount {
	var list []wayCount
	for _, s := range WayOrder {
		if now[s] > 0 {
			list = append(list, wayCount{s, now[s]})
		}
	}
	return list
}

func slotSyncPage(c *base.Call) error {
	label := c.Param("label")
	return showSlotSync(c, label, nil)
}

// showSlotSync shows the policy, with a form that was not accepted.
func showSlotSync(c *base.Call, label string, f *base.Form) error {
	p, err := c.Member.Sync.Policy(label)
	if err != nil {
		return err
	}
	v := NewSlotSyncView(c.LoadSituation(), p, f)
	return c.Show(base.Page{Name: "slotsync", Title: "Key synchronization of " + label, Nav: "/slots",
		Crumbs: []base.Crumb{{Text: "Slot " + label, Path: paths.Slot(label)}}, Form: f, Data: v})
}

// NewSlotSyncView returns the data of the page of a slot's synchronization.
func NewSlotSyncView(s *situation.Situation, p keysync.SlotSync, f *base.Form) SlotSyncView {
	v := SlotSyncView{Label: p.Slot, Node: s.Node, Policy: p, Counts: countedWays(p.Ways), Fields: f, Types: model.KeyFamilies()}
	if f == nil || !f.Values.Has("sync") {
		v.Fields = PolicyForm(p)
	}
	for _, name := range s.Names() {
		_, seated := s.State.Slots[p.Slot].Seats[name]
		v.Nodes = append(v.Nodes, syncNode{name, seated})
	}
	v.Waiting = s.WaitingNow(p.Slot)
	v.Unsealed = !p.Seal && slices.ContainsFunc(s.Slots, func(here slots.View) bool { return here.Label == p.Slot && here.FixedKeys })
	for _, d := range p.Objects {
		v.Objects = append(v.Objects, NewDataRow(d))
	}

	orders := sealing.Orders(s.State, p.Slot)
	v.More = max(0, len(orders)-maxOrderRows)
	for _, o := range orders[:len(orders)-v.More] {
		v.Orders = append(v.Orders, OrderRow{Key: o.Key, Name: o.Name, Path: paths.Key(p.Slot, o.Key),
			Ordered: words.SealOrdered(o.SealOrder), Progress: o.Progress(s.State)})
	}
	return v
}

// usualDelay leaves a day to notice that a key was deleted by mistake.
const usualDelay = "24h"

// PolicyForm is what the form shows at first: what holds.
func PolicyForm(p keysync.SlotSync) *base.Form {
	f := base.NewForm("policy", map[string]string{"sync": p.Mode, "which": "all", "most": numberText(p.Most), "ready": numberText(p.Ready),
		"version": base.VersionText(p.Version), "deletions": "stay", "delay": usualDelay})
	f.Values["node"], f.Values["type"] = p.Nodes, p.Types
	if len(p.Nodes) > 0 {
		f.Values.Set("which", "some")
	}
	if len(p.Types) == 0 {
		f.Values["type"] = model.KeyFamilies()
	}
	if p.Seal {
		f.Values.Set("seal", "yes")
	}
	if p.SkipBackup {
		f.Values.Set("backup_first", "no")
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

// numberIn reads such a field.
func numberIn(f *base.Form, field, what string) int {
	text := f.Text(field)
	if text == "" {
		return 0
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 {
		f.Fail(field, "Enter a whole number of %s, or leave the field empty.", what)
	}
	return n
}

// policyOfForm reads the policy that somebody entered.
func policyOfForm(f *base.Form) model.SyncPolicy {
	p := model.SyncPolicy{Mode: f.Text("sync"), Seal: f.Text("seal") != "", Data: f.Text("data") != "", Certificates: f.Text("certificates") != "",
		Most: numberIn(f, "most", "keys"), Ready: numberIn(f, "ready", "nodes")}
	p.SkipBackup = p.Seal && f.Has("backup_first", "no")
	if f.Text("deletions") == "follow" {
		seconds, err := keysync.ReadDelay(f.Text("delay"))
		if p.Deletions = seconds; err != nil || seconds == 0 {
			f.Fail("delay", "Enter a time such as 30s, 15m, 24h or 7d.")
		}
	}
	if f.Text("which") == "some" {
		if p.Nodes = f.Values["node"]; len(p.Nodes) == 0 {
			f.Fail("node", "Choose at least one node, or all.")
		}
	}
	switch types := f.Values["type"]; {
	case len(types) == 0:
		f.Fail("type", "Choose at least one type of key.")
	case len(types) < len(model.KeyFamilies()):
		p.Types = types
	}
	return p
}

// setSlotSync changes the settings. Only step=set does so: other values have asked for a preview, and must change nothing.
func setSlotSync(c *base.Call) error {
	label := c.Param("label")
	f := c.ReadForm("policy")
	version, err := f.Version("version")
	if err != nil {
		return err
	}

	p := policyOfForm(f)
	if !f.OK() {
		return showSlotSync(c, label, f)
	}
	if f.Text("step") != "set" {
		f.Status = 0
		return showSlotSync(c, label, f)
	}

	if err := c.Member.Sync.SetPolicyKeeping(c.Request().Context(), c.Caller(), label, p, version, f.Values["keep"]); err != nil {
		return refusedPolicy(c, label, f, err)
	}
	return c.Done(paths.SlotSync(label), fmt.Sprintf("The key synchronization of slot %s has been changed on every node.", label))
}

// refusedPolicy shows the form again; where somebody else changed the policy meanwhile, with what holds now.
func refusedPolicy(c *base.Call, label string, f *base.Form, err error) error {
	if f.Outdated(err) {
		for field := range f.Values {
			f.Values.Del(field)
		}
		return showSlotSync(c, label, f)
	}
	return c.ShowAgain(f, "", err, func(c *base.Call, f *base.Form) error { return showSlotSync(c, label, f) })
}
