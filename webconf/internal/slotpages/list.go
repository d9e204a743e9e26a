package slotpages

import (
	"maps"
	"net/url"
	"slices"

	"github.com/keyferry/keyferry/node/slots/custody"
	"github.com/keyferry/keyferry/node/status/figures"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/clientpages"
	"github.com/keyferry/keyferry/webconf/internal/listing"
)

// The parts of the page of slots that the parameter "open" can name.
const (
	openActivation = "activation"
	openCodes      = "codes"
	openRestart    = "restart"
)

type slotsView struct {
	Activation *activateView // nil if nothing waits for people, and they have not asked for it
	List       listing.List[slotRow]
	Uncounted  bool // the keys are being compared, so their numbers are not known
	Removed    []removedSlot
	Holders    listing.List[custody.HeldCode]
	Forecasts  listing.List[nodeForecast]
	Open       string
}

// A slotRow is one slot of the cluster.
type slotRow struct {
	Label    string
	Tokens   situation.Tokens
	Lacking  situation.SomeNodes // that have no token in it
	Apps     []string
	Programs []clientpages.Program
	keyCount
}

type keyCount struct {
	Keys    int        // on any node
	KeyNote words.Mark // names the states of those that are not complete
}

func keyCountOf(s figures.Slot) keyCount { return keyCount{s.Keys.All, s.KeyNote()} }

func newSlotRow(s *situation.Situation, label string) slotRow {
	r := slotRow{Label: label, Tokens: s.Tokens(label), Programs: clientpages.ProgramsOf(s.State, label)}
	nodes := r.Tokens.Nodes()
	r.Lacking = slices.DeleteFunc(s.Names(), func(name string) bool { return slices.Contains(nodes, name) })
	for _, name := range slices.Sorted(maps.Keys(s.State.Apps)) {
		if slices.Contains(s.State.Apps[name].Slots, label) {
			r.Apps = append(r.Apps, name)
		}
	}
	return r
}

// ActivatePath is where people activate the slot; empty if no node waits for them.
func (r slotRow) ActivatePath() string {
	switch {
	case slices.ContainsFunc(r.Tokens, situation.Token.NeedsCode):
		return paths.Slot(r.Label) + "/activate"
	case slices.ContainsFunc(r.Tokens, situation.Token.NeedsCustodians):
		return paths.Activation
	}
	return ""
}

// NotAdmitted returns the nodes whose tokens wait to take part.
func (r slotRow) NotAdmitted() situation.SomeNodes {
	return r.Tokens.Where(func(t situation.Token) bool { return t.Waits }).Nodes()
}

func (r slotRow) active() int { return len(r.Tokens.Where(situation.Token.Active)) }

func slotsPage(c *base.Call) error {
	return showSlots(c, c.QueryParam("open"), base.NewForm("open", nil))
}

func showSlots(c *base.Call, open string, f *base.Form) error {
	r, err := c.Listing(paths.Slots)
	if err != nil {
		return err
	}

	s := c.Glance()
	v := NewSlotsView(s, open, r)
	v.Removed = RemovedSlots(s, base.Shown(c, c.Member.Slots.Removed("")))

	activation := NewActivateView(s, c.Actor.Name)
	if open == openActivation || activation.waits() {
		activation.Running, err = runningActivation(c)
		if err != nil {
			return err
		}
		// After a restart, the comparison of keys takes longest, and people must not wait for it to enter their codes.
		v.Activation = &activation
		v.Uncounted = s.Comparing
	} else {
		c.LoadSituation() // so that Show says if the numbers of keys are not current
	}
	return c.Show(base.Page{Name: "slots", Title: "Slots", Nav: paths.Slots, Live: true, Form: f, Data: v})
}

// NewSlotsView returns the tables of the page of slots. The order and the page in r are for the one that is open, or else for the slots.
func NewSlotsView(s *situation.Situation, open string, r listing.Request) slotsView {
	slots := listing.First(paths.Slots, nil)
	codes := listing.First(paths.Slots, url.Values{"open": {openCodes}})
	restart := listing.First(paths.Slots, url.Values{"open": {openRestart}})
	switch open {
	case openCodes:
		codes = r
	case openRestart:
		restart = r
	default:
		slots = r
	}

	return slotsView{Open: open, List: newSlotList(s, slots),
		Holders: newCodeHolders(s, codes.At(openCodes)), Forecasts: newForecasts(s, restart.At(openRestart))}
}

func newSlotList(s *situation.Situation, r listing.Request) listing.List[slotRow] {
	var rows []slotRow
	for _, slot := range figures.InventoryOf(s).Slots {
		row := newSlotRow(s, slot.Label)
		row.keyCount = keyCountOf(slot)
		rows = append(rows, row)
	}
	return listing.New(r, rows, base.SlotRows, []listing.Column[slotRow]{
		{Title: "Slot", Key: "slot", Compare: func(a, b slotRow) int { return listing.CompareNames(a.Label, b.Label) }},
		{Title: "State", Key: "state", Compare: func(a, b slotRow) int { return a.active() - b.active() }},
		{Title: "Authentication mode", Class: "extra"},
		{Title: "Keys", Class: "num extra", Key: "keys", Compare: func(a, b slotRow) int { return a.Keys - b.Keys }},
		{Title: "Programs", Class: "extra"},
		{Title: "Actions", Class: "acts extra"},
	}...)
}
