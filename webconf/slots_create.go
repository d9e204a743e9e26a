package webconf

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/keys/presets"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/slots"
)

type slotFormView struct {
	Nodes   nodeChoice
	Modules []choice            // empty if there is nothing to choose
	Serial  string              // of an existing token
	Module  string              // the module of that token
	Guards  situation.SomeNodes // on which people have the code of a slot with this label
	Shared  bool                // custodians share its code on one of them
	Travels string              // how its keys are synchronized, if the slot exists already
	Return  slots.Return        // what is reinstated on this node
	Covered bool                // automatic synchronization needs approval
	Lost    []cluster.Vacancy   // tokens whose places are free after a restore

	For    presets.Preset // zero if none is chosen
	Notes  []string       // on its proposal
	Uses   []choice       // empty if the form does not set the purposes
	Unused []crumb        // tokens that can be taken over
	Sent   bool           // the form shows what was entered, whatever a slot with that label has

	NoCode    bool   // the cluster has no recovery code
	HasDomain bool   // the slot has a key domain
	NoDomain  string // why it cannot get one here
	Hardware  bool   // the module has passed the test for one, and is not software

	// Of a token that is taken over.
	Apps  []string // that use the slot here
	GoTo  []string // nodes to which its keys would go at once
	Seen  int      // keys that it shows without a login; it may have more
	Fixed bool     // only the HSM's own tools can change its code
	Named string   // hsm.Maker.Named
	Form  string   // what codes of this HSM look like, where that is special
}

func newSlotPage(c *call) error {
	f := newForm("slot", nil)
	for _, field := range []string{"for", "label", "module", "serial", "mode"} {
		if value := c.QueryParam(field); value != "" {
			f.Values.Set(field, value)
		}
	}
	if run, ok := c.resumedRun(); ok { // what the form asks depends on them
		maps.Copy(f.Values, run.Values)
	}
	if c.m.Slots.KeepsCode(f.text("label"), f.text("serial")) { // no user knows that code
		f.Values.Del("serial")
	}
	return showNewSlot(c, f)
}

func showNewSlot(c *call, f *form) error {
	ctx, s, title := c.Request().Context(), c.glance(), "Create slot"
	n := slots.NewSlot{Label: f.text("label"), Module: f.text("module"), Serial: f.text("serial")}
	var nodes nodeChoice
	if n.Serial == "" && c.QueryParam("serial") == "" && !c.actsHere() { // a token that exists is on one node
		nodes = c.chooseNodes("slot", func(node string) nodeOffer { return offerNewSlot(s, n.Label, node) })
	} else if len(s.State.Nodes) > 1 {
		title += " on " + s.Node
	}
	_, resumed := c.resumedRun()
	sent := resumed || c.Request().Method == http.MethodPost
	var notes []string
	if !sent && f.text("for") != "" {
		var err error
		if notes, err = c.propose(f, n); err != nil {
			return err
		}
	}
	v := newSlotFormView(s, f, nodes, c.m.Node().Modules(), shown(c, c.m.Slots.Return(ctx, n)))
	v.Sent, v.Notes = sent, notes
	if v.For, _ = presets.Named(f.text("for")); v.For.Name != "" && v.Sets() && c.m.Slots.UsesObstacle(c.actor) == "" {
		v.Uses = useChoices(f)
	}
	if v.Serial == "" && v.Travels == "" {
		v.Unused = c.unusedTokens(v.For.Name)
	}
	v.HasDomain = s.State.Labeled(n.Label).Domain.ID != ""
	if v.Hardware, v.NoDomain = c.m.Modules.ForDomains(v.Module); len(s.State.Backup.KeyLock()) == 0 {
		v.NoCode, v.NoDomain = true, "it needs a recovery code, which a security officer creates under Backups"
	}
	if v.Serial != "" {
		title = "Take over token"
		v.Seen, v.Fixed = c.m.Slots.Shown(ctx, v.Module, v.Serial), c.m.Slots.FixedCodes(ctx, v.Module)
		v.Form = c.m.Slots.CodeForm(ctx, v.Module)
		if v.Named = c.m.Slots.Named(v.Module); v.Named != "" { // its fields say it
			v.Form = ""
		}
	}
	return c.show(page{Name: "newslot", Title: title, Nav: "/slots", Form: f, Data: v})
}

func offerNewSlot(s *situation.Situation, label, node string) nodeOffer {
	if _, has := s.State.Slots[label].Seats[node]; has {
		return nodeOffer{Note: "has this slot"}
	}
	return nodeOffer{Selected: true} // also if it is offline, so that the results show what is left to do
}

// newSlotFormView proposes the mode that the other nodes have, if the slot exists. An adopted token keeps its code and keys unless the
// user chooses otherwise. A returning token gets its former mode.
func newSlotFormView(s *situation.Situation, f *form, nodes nodeChoice, modules []string, back slots.Return) slotFormView {
	label, taken := f.text("label"), f.text("serial") != ""
	slot, there := s.State.Slots[label]
	tokens := s.Tokens(label)
	v := slotFormView{Nodes: nodes, Serial: f.text("serial"), Module: cmp.Or(f.text("module"), back.Module),
		Apps: slots.AppsOf(s.State, label, s.Node), Return: back,
		Guards: tokens.Where(func(t situation.Token) bool { return !t.Generated() }).Nodes(),
		Shared: len(tokens.In(cluster.Shared)) > 0, Covered: s.State.GuardsTravel()}
	proposer := s.Node
	for _, name := range s.Names() {
		lost, vacant := slot.Vacancy(name)
		if !vacant || len(nodes.Nodes) == 0 && name != s.Node {
			continue
		}
		if v.Lost = append(v.Lost, lost); lost.Guarded() { // the proposal must not weaken any of them
			proposer = name
		}
		if name == s.Node {
			v.Module = cmp.Or(v.Module, lost.Module)
		}
	}
	v.Modules = moduleChoices(s, modules, len(nodes.Nodes) > 0, v.Module)
	usual := slots.UsualSync(s.State, label)
	if taken || back.KeepsCode {
		usual = cluster.ByHand
		v.GoTo = slots.GoAtOnce(s.State, label, s.Node, v.Serial)
	}
	if there {
		v.Travels, usual = words.TravelWords(slot.Sync), cmp.Or(slot.Sync.Mode, cluster.ByHand)
	} else if back.Sync != nil {
		v.Travels, usual = words.TravelWords(*back.Sync), cmp.Or(back.Sync.Mode, cluster.ByHand)
	}
	if f.Value("sync") == "" && usual != cluster.ByDevice {
		f.Values.Set("sync", usual)
	}
	if f.Value("mode") == "" {
		f.Values.Set("mode", cmp.Or(back.Mode, slots.ProposedMode(slot, proposer, taken)))
		if f.Value("mode") == cluster.Shared {
			f.Values.Set("mode", cluster.Manual)
		}
	}
	return v
}

// moduleChoices offers the modules of this node. A form for several nodes also offers those that other nodes use, and by default
// leaves the choice to each node, because their modules may differ.
func moduleChoices(s *situation.Situation, here []string, several bool, chosen string) []choice {
	names := slices.Clone(here)
	for _, slot := range s.State.Slots {
		for _, seat := range slot.Seats {
			if several && !slices.Contains(names, seat.Module) {
				names = append(names, seat.Module)
			}
		}
	}
	if len(names) < 2 {
		return nil
	}
	slices.Sort(names[len(here):])
	list := choices(names)
	if several {
		return slices.Insert(list, 0, choice{Words: "Default of each node"})
	}
	for i := range list {
		list[i].Chosen = list[i].Value == chosen
	}
	return list
}

// Sets reports whether the form has the settings that belong to the whole slot.
func (v slotFormView) Sets() bool { return v.Travels == "" || v.Sent }

// Asks reports whether the page asks what the slot is for.
func (v slotFormView) Asks() bool { return v.For.Name == "" && v.Travels == "" && !v.Sent }

// Proposes reports whether the page sums up a proposal, and folds its fields.
func (v slotFormView) Proposes() bool { return v.For.Name != "" && v.Travels == "" && !v.Sent }

// ModeChoices returns the modes of a new token, or of one that is taken over.
func (v slotFormView) ModeChoices(f *form) []modeChoice {
	list := []modeChoice{{Mode: cluster.Generated}, {Mode: cluster.Manual}}
	if v.Serial != "" {
		const stays = "the authentication code stays"
		generated := modeChoice{Mode: cluster.Generated, Note: "the authentication code is replaced", Off: v.Fixed}
		if v.Fixed {
			generated.Note = "only the HSM’s own tools can change the authentication code"
		}
		list = []modeChoice{{Mode: cluster.Manual, Note: stays}, {Mode: slots.Kept, Note: stays}, generated}
	}
	for i := range list {
		list[i].Checked = f.Value("mode") == list[i].Mode && !list[i].Off
	}
	return list
}

// LostNotes returns notes on how the lost tokens were guarded, and what follows from that.
func (v slotFormView) LostNotes() (notes []string) {
	advice := "Another mode needs a security officer."
	for _, lost := range v.Lost {
		notes = append(notes, describeLostToken(lost))
		if lost.Level > cluster.LevelSoftware {
			advice = "Another mode or module needs a security officer."
		}
	}
	if slices.ContainsFunc(v.Lost, func(lost cluster.Vacancy) bool { return lost.Mode == cluster.Shared }) {
		notes = append(notes, "Choose manual mode and a temporary authentication code, which its custodians then replace.")
	}
	if len(notes) == 0 {
		return nil
	}
	return append(notes, advice)
}

// WasGuarded reports whether people had the code of a lost token.
func (v slotFormView) WasGuarded() bool { return slices.ContainsFunc(v.Lost, cluster.Vacancy.Guarded) }

func newSlot(c *call) error {
	f := c.readForm("slot", "code", "again", "present")
	n := slots.NewSlot{Label: f.text("label"), Module: f.text("module"), Mode: f.text("mode"), Serial: f.text("serial"),
		Code: f.fullCode("present"), Sync: f.text("sync"), Domain: f.text("domain") != "", Uses: f.Values["use"],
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
	if f.text("for") != "" {
		c.checkProposed(f, n)
	}
	if !f.ok() {
		return showNewSlot(c, f)
	}
	if err := c.m.Slots.Create(c.Request().Context(), c.actor, n); err != nil {
		if f.markUnconfirmed(err) {
			return showNewSlot(c, f)
		}
		return c.again(f, newSlotField(n, err), err, showNewSlot)
	}
	if len(n.Uses) > 0 && !slices.Equal(n.Uses, c.m.State().Slots[n.Label].Partition.Uses) {
		c.warn("Slot " + n.Label + " keeps its earlier allowed purposes.")
	}
	return c.done(afterNewSlot(f.text("for"), n), newSlotNote(c, n))
}

// newSlotNote describes the result of creating a slot, and the next step.
func newSlotNote(c *call, n slots.NewSlot) string {
	note := fmt.Sprintf("Slot %s is ready on %s.", n.Label, c.m.Name())
	if resumed := slots.Resumed(c.m.State(), n.Label, c.m.Name()); resumed != "" {
		note += " " + resumed
	}
	slot, onAll := c.m.State().Slots[n.Label], len(c.review.Nodes) == len(c.m.State().Nodes)
	if onAll && slot.Domain.ID != "" && !slot.OutsideDomain(c.m.Name()) && !slot.Domain.HasSpare() { // no node is left to join in time
		note += " It has a key domain, for which you should create a spare code under “Domain settings”."
	} else if domain := slots.InDomain(c.m.State(), n.Label, c.m.Name(), time.Now()); domain != "" {
		note += " " + domain
	}
	if n.Serial != "" && c.m.Keys.Look(c.Request().Context(), n.Label) == nil {
		s := c.m.State()
		if keys := len(s.Keys[n.Label][c.m.Name()].Keys); keys > 0 && s.Slots[n.Label].Sync.Mode != cluster.Automatic {
			note += fmt.Sprintf(" It holds %s. Other nodes get these keys only if somebody releases or copies them.", words.Plural(keys, "key"))
		}
	}
	if v, err := c.m.Slots.One(n.Label); err == nil && v.Waits && v.Custodians {
		note += " It gets no keys until its custodians have taken part under “Activation”, within an hour."
	} else if err == nil && v.Waits {
		note += " No keys are copied to or from this node until a security officer admits it."
	}
	return note
}

// markUnconfirmed adds an error to each confirmation checkbox that err requires, and reports whether err is such a refusal.
func (f *form) markUnconfirmed(err error) bool {
	u, ok := errors.AsType[*acts.Unconfirmed](err)
	if !ok {
		return false
	}
	for _, n := range u.Needs {
		f.fail(n.Field, "%s", words.Sentence(n.Text))
	}
	return true
}

// newSlotField returns the field that an error of Create is about, or "" if it is about the module.
func newSlotField(n slots.NewSlot, err error) string {
	switch {
	case n.Serial != "" && (isWrongCode(err) || len(n.Code) == 0):
		return "present"
	case isWrongCode(err):
		return "code"
	case errors.Is(err, cluster.Invalid), errors.Is(err, cluster.Conflict), n.Label == "":
		return "label"
	}
	return ""
}
