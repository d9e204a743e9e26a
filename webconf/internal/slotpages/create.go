package slotpages

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/keys/presets"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// One form creates a slot on this node or on selected nodes. The slot's token is new, or an existing one that is "taken over" (the form then
// has its serial number), or one that "returns": it was removed from the slot, and the cluster remembers its settings (slots.Return). If the
// label is that of an existing slot, the form adds a token to that slot.

// A SlotFormView is the data of the form that creates a slot.
type SlotFormView struct {
	Nodes   base.NodeChoice
	Modules []base.Choice       // empty if there is nothing to choose
	Serial  string              // of an existing token
	Module  string              // the module of that token
	Guards  situation.SomeNodes // the nodes on which people, not the node, have the code of the slot with this label
	Stored  bool                // a node stores the code that the slot's programs use, so a new token can get that code
	Shared  bool                // custodians share the code on one of those nodes
	Travels string              // how the slot's keys are synchronized, in words; empty for a new slot
	Return  slots.Return        // the remembered settings of a returning token
	Covered bool                // automatic synchronization needs approval
	Lost    []model.Vacancy     // the tokens that the slot lost in a restore, and that new ones replace

	For    presets.Preset // what the slot is for; zero if nothing is chosen
	Notes  []string       // notes on the settings that the preset proposes
	Uses   []base.Choice  // empty if the form does not set the purposes
	Unused []base.Crumb   // tokens that can be taken over
	Sent   bool           // the form was sent before, and shows what was entered even if the slot exists

	NoCode    bool   // the slot is new, and the cluster has no recovery code
	HasDomain bool   // the slot has a key domain
	NoDomain  string // why it cannot get one here
	Hardware  bool   // the module has passed the test for key domains, and is not software

	// Of a token that is taken over.
	Fixed bool   // only the HSM's own tools can change its code
	Named string // the kind of name with which its code begins; see hsm.CodeNames
	Form  string // what codes of this HSM look like, where that is special
}

func newSlotPage(c *base.Call) error {
	f := base.NewForm("slot", nil)
	for _, field := range []string{"for", "label", "module", "serial", "mode"} {
		if value := c.QueryParam(field); value != "" {
			f.Values.Set(field, value)
		}
	}
	if run, ok := c.ResumedRun(); ok { // the values sent earlier decide which fields the form has
		maps.Copy(f.Values, run.Values)
	}
	if c.Member.Slots.KeepsCode(f.Text("label"), f.Text("serial")) { // only the node knows the token's code, so the form must not ask for it
		f.Values.Del("serial")
	}
	return showNewSlot(c, f)
}

func showNewSlot(c *base.Call, f *base.Form) error {
	ctx := c.Request().Context()
	s := c.Glance()
	title := "Create slot"

	n := slots.NewSlot{Label: f.Text("label"), Module: f.Text("module"), Serial: f.Text("serial")}
	var nodes base.NodeChoice
	if offersNodes(c, n) {
		nodes = c.ChooseNodes("slot", func(node string) base.NodeOffer { return offerNode(s, n, f.Text("for"), node) })
	} else if len(s.State.Nodes) > 1 {
		title += " on " + s.Node
	}

	_, resumed := c.ResumedRun()
	sent := resumed || c.Request().Method == http.MethodPost
	var notes []string
	if !sent && f.Text("for") != "" {
		var err error
		if notes, err = propose(c, f, n); err != nil {
			return err
		}
	}

	v := NewSlotFormView(s, f, nodes, c.Member.Node().Modules(), base.Shown(c, c.Member.Slots.Return(ctx, n)))
	v.Sent = sent
	v.Notes = notes
	if v.For, _ = presets.Named(f.Text("for")); v.For.Name != "" && v.Sets() && c.Member.Slots.UsesObstacle(c.Actor) == "" {
		v.Uses = useChoices(f)
	}
	if v.Serial == "" && v.Travels == "" {
		v.Unused = unusedTokens(c, v.For.Name)
	}

	v.HasDomain = s.State.Labeled(n.Label).Domain.ID != ""
	v.Hardware, v.NoDomain = c.Member.Modules.ForDomains(v.Module)
	_, exists := s.State.Slots[n.Label]
	v.NoCode = len(s.State.Backup.KeyLock()) == 0 && (sent || (!exists && v.Return.Serial == ""))

	if v.Serial != "" {
		title = "Take over token"
		v.Fixed = c.Member.Slots.FixedCodes(ctx, v.Module)
		v.Form = c.Member.Slots.CodeForm(ctx, v.Module)
		if v.Named = c.Member.Slots.Named(v.Module); v.Named != "" { // the separate fields for name and password explain the form of the code
			v.Form = ""
		}
	}

	return c.Show(base.Page{Name: "newslot", Title: title, Nav: "/slots", Form: f, Data: v})
}

// offersNodes reports whether the form can act on other nodes. An existing token that joins a slot concerns only its own node.
func offersNodes(c *base.Call, n slots.NewSlot) bool {
	if actsHere(c) {
		return false
	}
	if n.Serial == "" {
		return c.QueryParam("serial") == "" // otherwise the token comes back with the code that the node has stored
	}

	_, resumed := c.ResumedRun()
	return resumed || c.Member.State().Labeled(n.Label).Label == ""
}

// offerNode is OfferNewSlot for any form. It selects the nodes that a new slot gets by default.
func offerNode(s *situation.Situation, n slots.NewSlot, preset, node string) base.NodeOffer {
	offer := OfferNewSlot(s, n.Label, node)
	if !offer.Selected {
		return offer
	}

	usual := slots.Request{NewSlot: n, For: preset}.UsualNodes(s.State, s.Node, true)
	offer.Selected = slices.Contains(usual, node)
	switch {
	case n.Serial == "":
	case node == s.Node:
		offer.Note = "has the token"
	default:
		offer.Note = "gets a new token, unless it sees this one"
	}
	return offer
}

// OfferNewSlot returns how the form for a new slot offers a node.
func OfferNewSlot(s *situation.Situation, label, node string) base.NodeOffer {
	if _, has := s.State.Slots[label].Seats[node]; has {
		return base.NodeOffer{Note: "has this slot"}
	}
	return base.NodeOffer{Selected: true} // also if it is offline, so that the results show what is left to do
}

// NewSlotFormView proposes the mode that the other nodes have, if the slot exists. An adopted token keeps its code and keys unless the
// user or a preset chooses otherwise. A returning token gets its former mode.
func NewSlotFormView(s *situation.Situation, f *base.Form, nodes base.NodeChoice, modules []string, back slots.Return) SlotFormView {
	label := f.Text("label")
	taken := f.Text("serial") != ""
	slot, there := s.State.Slots[label]
	tokens := s.Tokens(label)
	v := SlotFormView{Nodes: nodes, Serial: f.Text("serial"), Module: cmp.Or(f.Text("module"), back.Module),
		Return: back,
		Guards: tokens.Where(func(t situation.Token) bool { return !t.Generated() }).Nodes(),
		Stored: slots.HasStoredToken(slot),
		Shared: len(tokens.In(model.Shared)) > 0, Covered: s.State.GuardsTravel()}

	// The mode is proposed as for this node. But if one of the lost tokens needed people to activate it, it is proposed as for that token's
	// node, so that the proposal does not weaken it.
	proposer := s.Node
	for _, name := range s.Names() {
		lost, vacant := slot.Vacancy(name)
		if !vacant || (len(nodes.Nodes) == 0 && name != s.Node) {
			continue
		}
		v.Lost = append(v.Lost, lost)
		if lost.Guarded() {
			proposer = name
		}
		if name == s.Node {
			v.Module = cmp.Or(v.Module, lost.Module)
		}
	}

	v.Modules = moduleChoices(s, modules, len(nodes.Nodes) > 0, v.Module)
	usual := slots.UsualSync(s.State, label)
	if taken || back.KeepsCode { // the token may have keys already, which are not copied unless the user chooses that
		usual = model.ByHand
	}

	if there {
		v.Travels = words.SyncWords(slot.Sync)
		usual = cmp.Or(slot.Sync.Mode, model.ByHand)
	} else if back.Sync != nil {
		v.Travels = words.SyncWords(*back.Sync)
		usual = cmp.Or(back.Sync.Mode, model.ByHand)
	}

	if f.Value("sync") == "" && usual != model.ByDevice {
		f.Values.Set("sync", usual)
	}

	if f.Value("mode") == "" {
		f.Values.Set("mode", cmp.Or(back.Mode, slots.ProposedMode(slot, proposer, taken)))
		if f.Value("mode") == model.Shared {
			f.Values.Set("mode", model.Manual)
		}
	}
	return v
}

// moduleChoices offers the modules of this node. A form for several nodes also offers those that other nodes use, and by default
// leaves the choice to each node, because their modules may differ.
func moduleChoices(s *situation.Situation, here []string, several bool, chosen string) []base.Choice {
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
	list := base.Choices(names)
	if several {
		return slices.Insert(list, 0, base.Choice{Words: "Default of each node"})
	}

	for i := range list {
		list[i].Chosen = list[i].Value == chosen
	}
	return list
}

// Sets reports whether the form has the settings that belong to the whole slot.
func (v SlotFormView) Sets() bool { return v.Travels == "" || v.Sent }

// Asks reports whether the page asks what the slot is for.
func (v SlotFormView) Asks() bool { return v.For.Name == "" && v.Travels == "" && !v.Sent }

// Proposes reports whether the page sums up a proposal, and folds its fields.
func (v SlotFormView) Proposes() bool { return v.For.Name != "" && v.Travels == "" && !v.Sent }

// ModeChoices returns the modes of a new token, or of one that is taken over.
func (v SlotFormView) ModeChoices(f *base.Form) []modeChoice {
	list := []modeChoice{{Mode: model.Generated}, {Mode: model.Manual}}
	if v.Stored {
		list = append(list, modeChoice{Mode: slots.Kept, Note: "with the authentication code that the slot’s programs use"})
	}
	if v.Serial != "" {
		const stays = "the authentication code stays"
		generated := modeChoice{Mode: model.Generated, Note: "the authentication code is replaced", Off: v.Fixed}
		if v.Fixed {
			generated.Note = "only the HSM’s own tools can change the authentication code"
		}
		list = []modeChoice{{Mode: model.Manual, Note: stays}, {Mode: slots.Kept, Note: stays}, generated}
	}
	for i := range list {
		list[i].Checked = f.Value("mode") == list[i].Mode && !list[i].Off
	}
	return list
}

// LostNotes returns notes on how the lost tokens were guarded, and what follows from that.
func (v SlotFormView) LostNotes() (notes []string) {
	advice := "Another mode needs a security officer."
	for _, lost := range v.Lost {
		notes = append(notes, describeLostToken(lost))
		if lost.Level > model.LevelSoftware {
			advice = "Another mode or module needs a security officer."
		}
	}

	if slices.ContainsFunc(v.Lost, func(lost model.Vacancy) bool { return lost.Mode == model.Shared }) {
		notes = append(notes, "Choose manual mode and a temporary authentication code, which its custodians then replace.")
	}
	if len(notes) == 0 {
		return nil
	}
	return append(notes, advice)
}

func newSlot(c *base.Call) error {
	f := c.ReadForm("slot", "code", "again", "present")
	n := slots.NewSlot{Label: f.Text("label"), Module: f.Text("module"), Mode: f.Text("mode"), Serial: f.Text("serial"),
		Code: f.FullCode("present"), Sync: f.Text("sync"), Uses: append([]string{}, f.Values["use"]...),
		ReplaceCode: f.Text("replace_code") != "", OpenAlone: f.Text("open_alone") != "", SendKeys: f.Text("send_keys") != ""}

	// A removed slot returns with its own synchronization. The form offered a choice only because it did not know the label yet.
	if c.Member.Slots.Return(c.Request().Context(), n).Sync != nil {
		n.Sync = ""
	}

	n.OrNew = n.Serial != "" && len(c.Review.Nodes) > 0
	if n.Serial == "" && (n.Mode == model.Manual || n.Mode == slots.Kept) {
		n.Code = f.Code("code")
		if err := slots.CheckNewCode(c.Member.State().Slots[n.Label], c.Member.Name(), n.Mode, n.Code); err != nil {
			f.Fail("code", "%s", words.Sentence(err.Error()))
		}
		if n.Mode == model.Manual { // in stored mode, another node confirms the code
			f.Twice("code", "again", "authentication code")
		}
	}

	r := slots.Request{NewSlot: n, For: f.Text("for"), Nodes: c.Review.Nodes}
	if len(r.Nodes) == 0 {
		r.Nodes = []string{c.Member.Name()}
	}
	readProtection(f, &r)

	if r.For != "" {
		checkProposed(c, f, r)
	}
	if !f.OK() {
		return showNewSlot(c, f)
	}

	if err := inspectToken(c, n); err != nil {
		return c.ShowAgain(f, newSlotField(n, err), err, showNewSlot)
	}

	job, err := createOrDetach(c, r)
	if err != nil {
		return c.ShowAgain(f, newSlotField(n, err), err, showNewSlot)
	}
	if job != "" {
		return showJob(c, job, n.Label, "The creation of slot "+n.Label)
	}

	if len(n.Uses) > 0 && !slices.Equal(n.Uses, c.Member.State().Slots[n.Label].Settings.Uses) {
		c.Warn("Slot " + n.Label + " keeps its earlier allowed purposes.")
	}
	return c.Done(afterNewSlot(f.Text("for"), n), newSlotNote(c, n))
}

// inspectToken has the keys of an existing token counted, if a review follows that can show the count.
func inspectToken(c *base.Call, n slots.NewSlot) error {
	firstReview := c.Review.Wanted && c.Review.Seen == ""
	if !firstReview || n.Serial == "" || len(n.Code) == 0 {
		return nil
	}

	c.ExtendDeadline(base.UploadTime)
	token := slots.ExistingToken{Label: n.Label, Module: n.Module, Serial: n.Serial, Code: bytes.Clone(n.Code), OrNew: n.OrNew}
	_, err := c.Member.Slots.Inspect(c.Request().Context(), c.Caller(), token)
	return err
}

// newSlotNote describes the result of creating a slot, and the next step.
func newSlotNote(c *base.Call, n slots.NewSlot) string {
	note := fmt.Sprintf("Slot %s is ready on %s.", n.Label, c.Member.Name())
	if resumed := slots.Resumed(c.Member.State(), n.Label, c.Member.Name()); resumed != "" {
		note += " " + resumed
	}

	if domain := domainNote(c.Member.State(), n.Label, c.Member.Name(), c.Review.Nodes); domain != "" {
		note += " " + domain
	}

	if n.Serial != "" && c.Member.Keys.Look(c.Request().Context(), n.Label) == nil {
		s := c.Member.State()
		if keys := s.Keys[n.Label][c.Member.Name()].List().Len(); keys > 0 && s.Slots[n.Label].Sync.Mode != model.Automatic {
			note += fmt.Sprintf(" It holds %s. Other nodes get these keys only if somebody releases or copies them.", words.Plural(keys, "key"))
		}
	}

	if v, err := c.Member.Slots.One(n.Label); err == nil && v.Waits && v.Custodians {
		note += " It gets no keys until its custodians have taken part under “Slots”, within an hour."
	} else if err == nil && v.Waits {
		note += " No keys are copied to or from this node until a security officer admits it."
	}
	return note
}

// newSlotField returns the field that an error of Create is about, or "" if it is about the module.
func newSlotField(n slots.NewSlot, err error) string {
	switch {
	case n.Serial != "" && (base.IsWrongCode(err) || len(n.Code) == 0):
		return "present"
	case base.IsWrongCode(err):
		return "code"
	case errors.Is(err, model.Invalid), errors.Is(err, model.Conflict), n.Label == "":
		return "label"
	}
	return ""
}

// domainNote says whether the new token of a node is in a key domain. Nodes that were selected together join at once, so none is left to join.
func domainNote(s *state.State, label, node string, selected []string) string {
	slot := s.Slots[label]
	together := len(selected) > 1 || len(selected) == len(s.Nodes)
	switch {
	case !together || slot.Domain.ID == "" || slot.OutsideDomain(node):
		return slots.InDomain(s, label, node, time.Now())
	case !backups.HasAnySpare(slot.Domain):
		return "It has a key domain, for which you should create a spare code under “Domain settings”."
	}
	return "Its key domain has the check value " + slot.Domain.Check() + "."
}
