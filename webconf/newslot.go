package webconf

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/nodekey"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/webconf/paths"
	"github.com/keyferry/keyferry/webconf/situation"
	"github.com/keyferry/keyferry/webconf/words"
)

// The form by which a slot is created: with a new token, or with one that is there already.

type slotFormView struct {
	Node    string
	Modules []string
	Serial  string          // of a token that is there already
	Module  string          // where that is
	Sealing nodekey.Sealing // what protects a generated code
	Others  []string        // nodes that have a slot with this label
	Guards  []string        // of these: people have to come to open it there
	Shared  bool            // custodians share its code on one of them
	Apps    []string        // that use the slot here
	Travels string          // how its keys travel, where the slot is there already
	GoTo    []string        // nodes to which keys of a token that is taken would go at once
	Seen    int             // keys that a token which is there shows to everybody; it may have more
	Return  slots.Return    // what comes back
	Covered bool            // another way of travelling than by hand takes approval
	MinCode int
	Fixed   bool   // only the HSM's own tools can change the token's code
	Named   string // hsm.Maker.Named
	Form    string // what codes of this HSM look like, where that is special

	Lost      cluster.Vacancy // the token whose place it takes after a restore
	LostWords string
}

func newSlotPage(c *call) error {
	f := newForm("slot", map[string]string{"label": c.QueryParam("label"), "module": c.QueryParam("module"), "serial": c.QueryParam("serial"), "mode": c.QueryParam("mode")})
	if c.m.Slots.KeepsCode(f.text("label"), f.text("serial")) { // nobody can enter it
		f.Values.Del("serial")
	}
	return showNewSlot(c, f)
}

func showNewSlot(c *call, f *form) error {
	n := slots.NewSlot{Label: f.text("label"), Module: f.text("module"), Serial: f.text("serial")}
	v := newSlotFormView(c.look(), f, c.m.Node().Modules(), c.m.Slots.Return(c.Request().Context(), n))
	v.Sealing = c.m.Node().Sealing()
	title := "Create slot on " + v.Node
	if v.Serial != "" {
		title = "Take over token"
		v.Seen = c.m.Slots.Shown(c.Request().Context(), v.Module, v.Serial)
		v.Form = c.m.Slots.CodeForm(c.Request().Context(), v.Module)
		if v.Named = c.m.Slots.Named(v.Module); v.Named != "" { // its fields say it
			v.Form = ""
		}
		v.Fixed = c.m.Slots.FixedCodes(c.Request().Context(), v.Module)
	}
	return c.show(page{Name: "newslot", Title: title, Nav: "/slots", Form: f, Data: v})
}

// newSlotFormView proposes the mode that the other nodes have, where the slot is there already. The code and the keys of a
// token that is taken stay as they are, unless somebody chooses otherwise. A token that comes back gets the mode that it had.
func newSlotFormView(s *situation.Situation, f *form, modules []string, back slots.Return) slotFormView {
	label, taken := f.text("label"), f.text("serial") != ""
	slot, there := s.State.Slots[label]
	v := slotFormView{Node: s.Node, Modules: modules, Serial: f.text("serial"), Module: cmp.Or(f.text("module"), back.Module), Apps: slots.AppsOf(s.State, label, s.Node), Return: back, MinCode: node.MinCode}
	for _, o := range othersIn(s, slot) {
		v.Others, v.Shared = append(v.Others, o.Node), v.Shared || o.Mode == cluster.Shared
		if o.Mode != cluster.Generated {
			v.Guards = append(v.Guards, o.Node)
		}
	}
	usual := slots.UsualSync(s.State, label)
	if taken || back.KeepsCode {
		usual = cluster.ByHand
		v.GoTo = slots.GoAtOnce(s.State, label, s.Node, v.Serial)
	}
	if there {
		v.Travels = words.TravelWords(slot.Sync)
	} else if back.Sync != nil {
		v.Travels = words.TravelWords(*back.Sync)
	}
	v.Covered = s.State.GuardsTravel()
	if f.Value("sync") == "" {
		f.Values.Set("sync", usual)
	}
	if f.Value("mode") == "" {
		f.Values.Set("mode", cmp.Or(back.Mode, slots.ProposedMode(slot, s.Node, taken)))
		if f.Value("mode") == cluster.Shared {
			f.Values.Set("mode", cluster.Manual)
		}
	}
	if lost, vacant := slot.Vacancy(s.Node); vacant {
		v.Lost, v.LostWords, v.Module = lost, lostWords(lost), cmp.Or(v.Module, lost.Module)
	}
	return v
}

func newSlot(c *call) error {
	f := c.readForm("slot", "code", "again", "present")
	n := slots.NewSlot{Label: f.text("label"), Module: f.text("module"), Mode: f.text("mode"), Serial: f.text("serial"), Code: f.fullCode("present"), Sync: f.text("sync"),
		ReplaceCode: f.text("replace_code") != "", OpenAlone: f.text("open_alone") != "", SendKeys: f.text("send_keys") != ""}
	switch back := c.m.Slots.Return(c.Request().Context(), n); {
	case back.Sync != nil: // the form offered a choice only if it did not know the label yet
		n.Sync = ""
	case n.Serial == "" && !back.KeepsCode:
		n.Sync = cmp.Or(n.Sync, slots.UsualSync(c.m.State(), n.Label))
	}
	if n.Serial == "" && n.Mode == cluster.Manual {
		n.Code = f.code("code")
		if err := node.CheckCode(n.Code); err != nil {
			f.fail("code", "%s", words.Sentence(err.Error()))
		}
		f.twice("code", "again", "authentication code")
	}
	if !f.ok() {
		return showNewSlot(c, f)
	}
	if err := c.m.Slots.Create(c.Request().Context(), c.actor, n); err != nil {
		if f.unconfirmed(err) {
			return showNewSlot(c, f)
		}
		return c.again(f, newSlotField(n, err), err, showNewSlot)
	}
	return c.done(paths.Slot(n.Label), newSlotNote(c, n))
}

// newSlotNote says what has become of a new slot, and what to do next.
func newSlotNote(c *call, n slots.NewSlot) string {
	note := fmt.Sprintf("Slot %s is ready on %s.", n.Label, c.m.Name())
	if resumed := slots.Resumed(c.m.State(), n.Label, c.m.Name()); resumed != "" {
		note += " " + resumed
	}
	if n.Serial != "" && c.m.Keys.Look(c.Request().Context(), n.Label) == nil {
		s := c.m.State()
		if keys := len(s.Keys[n.Label][c.m.Name()].Keys); keys > 0 && s.Slots[n.Label].Sync.Mode != cluster.Automatic {
			note += fmt.Sprintf(" It holds %s. Other nodes get these keys only if somebody releases or copies them: see “Synchronization” below.", words.Plural(keys, "key"))
		}
	}
	if v, err := c.m.Slots.One(n.Label); err == nil && v.Waits && v.Custodians {
		note += " It gets no keys until its custodians have entered their passphrases under “Activation”, within an hour."
	} else if err == nil && v.Waits {
		note += " No keys are copied to or from this node until a security officer admits it."
	}
	return note
}

// unconfirmed says beside each box what it is there for, where an error is that it was not ticked.
func (f *form) unconfirmed(err error) bool {
	u, ok := errors.AsType[*acts.Unconfirmed](err)
	if !ok {
		return false
	}
	for _, n := range u.Needs {
		f.fail(n.Field, "%s", words.Sentence(n.Text))
	}
	return true
}

// newSlotField is which field an error of Create is about; empty where it is about the module.
func newSlotField(n slots.NewSlot, err error) string {
	switch {
	case n.Serial != "" && (isCode(err) || len(n.Code) == 0):
		return "present"
	case isCode(err):
		return "code"
	case errors.Is(err, cluster.Invalid), errors.Is(err, cluster.Conflict), n.Label == "":
		return "label"
	}
	return ""
}
