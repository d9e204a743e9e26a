package webconf

import (
	"encoding/hex"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/console/overview"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/slots"
)

// A node that has joined gets the slots of the others with one form. Each is created as by "Create slot", with its own checks and record.

type addSlotsView struct {
	Node     string
	Offers   []slotOffer
	Separate []slotOffer // these need a decision that the form does not ask for
}

// A slotOffer is a slot that this node lacks.
type slotOffer struct {
	Slot   string
	Mode   string // of the new token
	Module string
	Notes  []string // what else it needs
	Link   crumb    // where it is created, if not with the others
}

// Field returns the suffix of the slot's fields. Labels can contain anything.
func (o slotOffer) Field() string { return hex.EncodeToString([]byte(o.Slot)) }

// Manual reports whether the user chooses the authentication code.
func (o slotOffer) Manual() bool { return o.Mode == cluster.Manual }

// newSlotOffer proposes the mode and module that the other nodes use. modules are those of this node.
func newSlotOffer(s *situation.Situation, label string, modules []string, back slots.Return) slotOffer {
	slot := s.State.Slots[label]
	o := slotOffer{Slot: label, Mode: slots.UsualMode(slot.Seats, false), Module: moduleFor(slot, modules)}
	separate := func(why string) slotOffer {
		o.Notes, o.Link = []string{why}, crumb{"Create slot", "/new-slot?label=" + url.QueryEscape(label)}
		return o
	}
	_, vacant := slot.Vacancy(s.Node)
	switch {
	case slot.Sync.Mode == cluster.ByDevice || sharesToken(slot):
		o.Notes, o.Link = []string{"Its HSMs share keys themselves, so take over the token that has them."}, crumb{"Show tokens", "/hsm"}
		return o
	case vacant && s.State.Unfinished():
		o.Notes, o.Link = []string{"It replaces a token of the lost cluster."}, crumb{"Continue restore", flowPath}
		return o
	case vacant:
		return separate("It replaces a token that was lost before the restore.")
	case back.Serial != "":
		return separate("This node still has its earlier token.")
	case o.Module == "":
		return separate("This node has several modules: choose one.")
	}
	if o.Mode == cluster.Shared {
		o.Mode = cluster.Manual
		o.Notes = append(o.Notes, "Custodians share the authentication code on other nodes. Choose a temporary one, and then set the custodians again. "+
			"Until they have replaced it, it alone activates this token.")
	}
	if slot.Domain.ID != "" {
		o.Notes = append(o.Notes, "It gets keys once it has joined the key domain, which may need the recovery code.")
	}
	if slot.Sync.Mode != cluster.Automatic {
		o.Notes = append(o.Notes, "Its keys are not copied until somebody releases them or brings a package.")
	}
	return o
}

// moduleFor returns the module for a new token in a slot, or "" if that is not obvious. The first module may be one in software.
func moduleFor(slot cluster.Slot, modules []string) string {
	if len(modules) > 1 {
		modules = slices.DeleteFunc(slices.Clone(modules), func(name string) bool {
			return !slices.ContainsFunc(slices.Collect(maps.Values(slot.Seats)), func(seat cluster.Seat) bool { return seat.Module == name })
		})
	}
	if len(modules) != 1 {
		return ""
	}
	return modules[0]
}

// sharesToken reports whether several nodes see one token in a slot.
func sharesToken(slot cluster.Slot) bool {
	serials := map[string]bool{}
	for _, seat := range slot.Seats {
		serials[seat.Serial] = true
	}
	return len(serials) < len(slot.Seats)
}

func (v *addSlotsView) add(o slotOffer) {
	if o.Link.Path == "" {
		v.Offers = append(v.Offers, o)
	} else {
		v.Separate = append(v.Separate, o)
	}
}

// slotOffers returns the slots that this node lacks and the user may create.
func (c *call) slotOffers() addSlotsView {
	s := c.glance()
	v := addSlotsView{Node: s.Node}
	for _, label := range overview.LackedSlots(s, s.Node) {
		if c.may(cluster.MayManageSlots, label) {
			v.add(newSlotOffer(s, label, c.m.Node().Modules(), c.m.Slots.Return(c.Request().Context(), slots.NewSlot{Label: label})))
		}
	}
	return v
}

func addSlotsPageOf(v addSlotsView, f *form) page {
	return page{Name: "addslots", Title: "Add slots on " + v.Node, Nav: "/slots", Guide: "change-nodes#add-a-node", Form: f, Data: v}
}

func addSlotsPage(c *call) error {
	v, f := c.slotOffers(), newForm("add", nil)
	for _, o := range v.Offers {
		f.Values.Add("slots", o.Field())
	}
	return c.show(addSlotsPageOf(v, f))
}

func addSlots(c *call) error {
	f, v := c.readForm("add", "code-*", "again-*"), c.slotOffers()
	chosen := slices.DeleteFunc(slices.Clone(v.Offers), func(o slotOffer) bool { return !f.Has("slots", o.Field()) })
	switch {
	case len(chosen) < len(f.Values["slots"]):
		f.fail("", "The slots have changed since the form was shown, so nothing was created. Check the list, and send it again.")
	case len(chosen) == 0:
		f.fail("", "Select at least one slot.")
	}
	for _, o := range chosen {
		o.checkCode(f)
	}
	if !f.ok() {
		return c.show(addSlotsPageOf(v, f))
	}
	var created []string
	for _, o := range chosen {
		c.patience(uploadTime)
		n := slots.NewSlot{Label: o.Slot, Module: o.Module, Mode: o.Mode, Code: f.code("code-" + o.Field())}
		switch err := c.m.Slots.Create(c.Request().Context(), c.actor, n); {
		case err == nil:
			created = append(created, o.Slot)
		case httperr.Approval(err) != "":
			f.fail("", "Slot %s waits for approval under “Approvals”. Send this form again once it is approved.", o.Slot)
		default:
			f.fail("", "Slot %s: %s", o.Slot, words.Sentence(c.settle(err).Message))
		}
	}
	if len(created) > 0 {
		c.warnOfUnfinished(created)
		if err := c.flash(fmt.Sprintf("Created %s on %s: %s.", words.Plural(len(created), "slot"), v.Node, words.And(created))); err != nil {
			return err
		}
	}
	if f.ok() {
		c.awaitKeys(created)
		return c.redirect("/")
	}
	c.now = nil // the slots have changed
	return c.show(addSlotsPageOf(c.slotOffers(), f))
}

func (o slotOffer) checkCode(f *form) {
	code := "code-" + o.Field()
	if !o.Manual() {
		if f.secret(code) != "" { // the node must not store a code where the user expects to have it
			f.fail("", "Slot %s is no longer in manual mode. Check the list, and send it again.", o.Slot)
		}
		return
	}
	if err := node.CheckCode(f.code(code)); err != nil {
		f.fail(code, "Slot %s: %s", o.Slot, words.Sentence(err.Error()))
	}
	f.twice(code, "again-"+o.Field(), "authentication code of "+o.Slot)
}

// awaitKeys gives the keys that are copied automatically a moment to arrive, so that the next page does not report them as missing.
func (c *call) awaitKeys(created []string) {
	const limit, step = 5 * time.Second, 100 * time.Millisecond
	me := c.m.Name()
	underway := func(k coverage.KeyCoverage) bool {
		return slices.Contains(created, k.Slot) && c.m.State().Slots[k.Slot].Sync.Mode == cluster.Automatic &&
			slices.Contains([]coverage.Presence{coverage.Missing, coverage.Unknown, coverage.SlotDown}, k.Nodes[me])
	}
	for end := time.Now().Add(limit); time.Now().Before(end) && c.Request().Context().Err() == nil; time.Sleep(step) {
		if keys, _, _ := c.srv.now.Coverage(c.m); !slices.ContainsFunc(keys, underway) {
			return
		}
	}
}

// warnOfUnfinished says on the next page what the new tokens of some slots still need.
func (c *call) warnOfUnfinished(created []string) {
	me, s := c.m.Name(), c.m.State()
	var custodians, domain, admission []string
	for _, label := range created {
		slot := s.Slots[label]
		if slots.UsualMode(slot.Seats, false) == cluster.Shared {
			custodians = append(custodians, label)
		} else if v, err := c.m.Slots.One(label); err == nil && v.Waits {
			admission = append(admission, label)
		}
		if slot.OutsideDomain(me) {
			domain = append(domain, label)
		}
	}
	for _, left := range []struct {
		labels []string
		text   string
	}{
		{custodians, "Set the custodians of %s again, on the page of the slot. Until then, the temporary authentication code alone activates it on %s."},
		{admission, "No keys of %s are copied to %s until a security officer admits it, under “Approvals”."},
		{domain, "No keys of %s are copied to %s until it has joined the key domain, on the page of the slot."},
	} {
		if len(left.labels) > 0 {
			c.warn(fmt.Sprintf(left.text, words.And(left.labels), me))
		}
	}
}
