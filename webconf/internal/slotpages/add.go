package slotpages

import (
	"encoding/hex"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"time"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/overview"
)

// A node that has joined the cluster gets the slots of the other nodes with one form. Each slot is created as by "Create slot", with its own
// checks and its own audit entry.

// An AddSlotsView is the data of the page that adds the cluster's slots to this node.
type AddSlotsView struct {
	Node     string
	Offers   []SlotOffer
	Separate []SlotOffer // these need a decision that the form does not ask for

	Waiting []model.Approval // the requests to create a slot on this node
}

// A SlotOffer is a slot that this node lacks.
type SlotOffer struct {
	Slot   string
	Mode   string // of the new token
	Module string
	Notes  []string   // what else it needs
	Link   base.Crumb // where it is created, if not with the others
}

// Field returns the suffix of the slot's fields. Labels can contain anything.
func (o SlotOffer) Field() string { return hex.EncodeToString([]byte(o.Slot)) }

// AsksForCode reports whether the user enters the authentication code.
func (o SlotOffer) AsksForCode() bool { return o.Mode != model.Generated }

// AsksForSlotCode reports whether that code is the one of the slot's programs, which another node confirms, instead of a new one.
func (o SlotOffer) AsksForSlotCode() bool { return o.Mode == slots.Kept }

// ModeName names the mode of the new token.
func (o SlotOffer) ModeName() string { return slots.ModeName(o.Mode) }

// newSlotOffer proposes the mode and module that the other nodes use. modules are those of this node, and back is what the cluster remembers
// of a token that this node had in the slot.
func newSlotOffer(s *situation.Situation, label string, modules []string, back slots.Return) SlotOffer {
	slot := s.State.Slots[label]
	o := SlotOffer{Slot: label, Mode: slots.UsualMode(slot.Seats, false), Module: moduleFor(slot, modules)}
	separate := func(why string) SlotOffer {
		o.Notes = []string{why}
		o.Link = base.Crumb{Text: "Create slot", Path: "/new-slot?label=" + url.QueryEscape(label)}
		return o
	}

	_, vacant := slot.Vacancy(s.Node)
	switch {
	case slot.Sync.Mode == model.ByDevice || sharesToken(slot):
		o.Notes = []string{"Its HSMs share keys themselves, so take over the token that has them."}
		o.Link = base.Crumb{Text: "Show tokens", Path: "/hsm"}
		return o
	case vacant && s.State.Unfinished():
		o.Notes = []string{"It replaces a token of the lost cluster."}
		o.Link = base.Crumb{Text: "Continue restore", Path: base.RestoreFlowPath}
		return o
	case vacant:
		return separate("It replaces a token that was lost before the restore.")
	case back.Serial != "":
		return separate("This node still has its earlier token.")
	case o.Module == "":
		return separate("This node has several modules: choose one.")
	}

	switch o.Mode {
	case model.Manual:
		o.Notes = append(o.Notes, "Enter the authentication code that the slot has on the other nodes, so that one code activates it everywhere. "+
			"It is compared if the slot is active on one of them.")
	case model.Shared:
		o.Mode = model.Manual
		o.Notes = append(o.Notes, "Custodians share the authentication code on other nodes. Choose a temporary one, and then set the custodians again. "+
			"Until they have replaced it, it alone activates this token.")
	}

	if slot.Domain.ID != "" {
		o.Notes = append(o.Notes, "It gets keys once it has joined the key domain, which may need the recovery code.")
	}
	if slot.Sync.Mode != model.Automatic {
		o.Notes = append(o.Notes, "Its keys are not copied until somebody releases them or brings a package.")
	}
	return o
}

// moduleFor returns the module for a new token in a slot: this node's only module, or the only one that the slot uses on other nodes.
// Otherwise it returns "". It does not fall back to the first module, which may be a software HSM.
func moduleFor(slot model.Slot, modules []string) string {
	if len(modules) > 1 {
		modules = slices.DeleteFunc(slices.Clone(modules), func(name string) bool {
			return !slices.ContainsFunc(slices.Collect(maps.Values(slot.Seats)), func(seat model.Seat) bool { return seat.Module == name })
		})
	}
	if len(modules) != 1 {
		return ""
	}
	return modules[0]
}

// sharesToken reports whether several nodes see one token in a slot.
func sharesToken(slot model.Slot) bool {
	serials := map[string]bool{}
	for _, seat := range slot.Seats {
		serials[seat.Serial] = true
	}
	return len(serials) < len(slot.Seats)
}

// Add adds a slot to the page.
func (v *AddSlotsView) Add(o SlotOffer) {
	if o.Link.Path == "" {
		v.Offers = append(v.Offers, o)
	} else {
		v.Separate = append(v.Separate, o)
	}
}

// slotOffers returns the slots that this node lacks and the user may create.
func slotOffers(c *base.Call) AddSlotsView {
	s := c.Glance()
	v := AddSlotsView{Node: s.Node, Waiting: approvals.WaitingOnNode(s.State, model.ActSlotCreate, s.Node, s.Now)}
	for _, label := range overview.LackedSlots(s, s.Node) {
		if c.May(model.MayManageSlots, label) {
			v.Add(newSlotOffer(s, label, c.Member.Node().Modules(), c.Member.Slots.Return(c.Request().Context(), slots.NewSlot{Label: label})))
		}
	}
	return v
}

// AddSlotsPageOf returns the page that adds the cluster's slots to this node.
func AddSlotsPageOf(v AddSlotsView, f *base.Form) base.Page {
	return base.Page{Name: "addslots", Title: "Add slots on " + v.Node, Nav: "/slots", Guide: "change-nodes#add-a-node", Form: f, Data: v}
}

func addSlotsPage(c *base.Call) error {
	v := slotOffers(c)
	f := base.NewForm("add", nil)
	for _, o := range v.Offers {
		f.Values.Add("slots", o.Field())
	}
	return c.Show(AddSlotsPageOf(v, f))
}

func addSlots(c *base.Call) error {
	f := c.ReadForm("add", "code-*", "again-*")
	v := slotOffers(c)
	chosen := slices.DeleteFunc(slices.Clone(v.Offers), func(o SlotOffer) bool { return !f.Has("slots", o.Field()) })
	switch {
	case len(chosen) < len(f.Values["slots"]):
		f.Fail("", "The slots have changed since the form was shown, so nothing was created. Check the list, and send it again.")
	case len(chosen) == 0:
		f.Fail("", "Select at least one slot.")
	}

	for _, o := range chosen {
		o.checkCode(c, f)
	}

	if !f.OK() {
		return c.Show(AddSlotsPageOf(v, f))
	}

	var created, waiting []string
	for _, o := range chosen {
		c.ExtendDeadline(base.UploadTime)
		n := slots.NewSlot{Label: o.Slot, Module: o.Module, Mode: o.Mode, Code: f.Code("code-" + o.Field()), SameCode: true}
		switch err := c.Member.Slots.Create(c.Request().Context(), c.Caller(), n); {
		case err == nil:
			created = append(created, o.Slot)
		case httperr.Approval(err) != "":
			waiting = append(waiting, o.Slot)
		case acts.ReasonOf(err) == acts.WrongCode:
			f.Fail("code-"+o.Field(), "Slot %s: %s", o.Slot, words.Sentence(c.Explain(err).Message))
		default:
			f.Fail("", "Slot %s: %s", o.Slot, words.Sentence(c.Explain(err).Message))
		}
	}

	if len(created) > 0 {
		warnOfUnfinished(c, created)
		if err := c.Flash(fmt.Sprintf("Created %s on %s: %s.", words.Plural(len(created), "slot"), v.Node, words.And(created))); err != nil {
			return err
		}
	}

	for _, label := range waiting {
		if err := c.Flash("Slot " + label + " waits for approval. Send this form again once it is approved."); err != nil {
			return err
		}
	}

	if f.OK() && len(waiting) == 0 {
		awaitKeys(c, created)
		return c.SeeOther("/")
	}
	c.Situation = nil // the slots have changed
	return c.Show(AddSlotsPageOf(slotOffers(c), f))
}

func (o SlotOffer) checkCode(c *base.Call, f *base.Form) {
	code := "code-" + o.Field()
	if !o.AsksForCode() {
		if f.Secret(code) != "" { // the node must not store a code where the user expects to have it
			f.Fail("", "Slot %s is no longer in manual mode. Check the list, and send it again.", o.Slot)
		}
		return
	}
	if err := slots.CheckNewCode(c.Member.State().Slots[o.Slot], c.Member.Name(), o.Mode, f.Code(code)); err != nil {
		f.Fail(code, "Slot %s: %s", o.Slot, words.Sentence(err.Error()))
	}
	if !o.AsksForSlotCode() {
		f.Twice(code, "again-"+o.Field(), "authentication code of "+o.Slot)
	}
}

// awaitKeys gives the keys that are copied automatically a moment to arrive, so that the next page does not report them as missing.
func awaitKeys(c *base.Call, created []string) {
	const limit, step = 5 * time.Second, 100 * time.Millisecond
	me := c.Member.Name()
	underway := func(k coverage.KeyCoverage) bool {
		return slices.Contains(created, k.Slot) && c.Member.State().Slots[k.Slot].Sync.Mode == model.Automatic &&
			slices.Contains([]coverage.Presence{coverage.Missing, coverage.Unknown, coverage.SlotDown}, k.Nodes[me])
	}
	for end := time.Now().Add(limit); time.Now().Before(end) && c.Request().Context().Err() == nil; time.Sleep(step) {
		if keys, _, _ := c.Console.Situations.Coverage(c.Member); !slices.ContainsFunc(keys, underway) {
			return
		}
	}
}

// warnOfUnfinished says on the next page what the new tokens of some slots still need.
func warnOfUnfinished(c *base.Call, created []string) {
	me := c.Member.Name()
	s := c.Member.State()
	var custodians, domain, admission []string
	for _, label := range created {
		slot := s.Slots[label]
		if slots.UsualMode(slot.Seats, false) == model.Shared {
			custodians = append(custodians, label)
		} else if v, err := c.Member.Slots.One(label); err == nil && v.Waits {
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
			c.Warn(fmt.Sprintf(left.text, words.And(left.labels), me))
		}
	}
}
