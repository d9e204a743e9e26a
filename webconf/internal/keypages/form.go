package keypages

import (
	"cmp"
	"errors"
	"maps"
	"net/http"
	"slices"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A KeyForm holds the common data of the forms that create and import a key. Each form exists twice: below the address of one slot, and at an
// address of its own, where it offers all slots.
type KeyForm struct {
	Slot, Node string   // Slot is the slot in the address, or empty in the form for all slots; Node is this node
	Slots      []string // the slots in which this node can store the key
	Others     []OtherSlot
	Kinds      []base.Choice // what the key can be for
	Escrow     bool          // the form offers to keep the key in escrow, too
}

// An OtherSlot cannot take the key on this node.
type OtherSlot struct {
	Label, Why string
	Path       string // of the form on another node; empty if there is none
}

// errOwnForm excludes a slot from the form for all slots, because its device needs other fields.
var errOwnForm = errors.New("the slot has its own form")

// ActiveOn returns one of some nodes that is online and has a slot active, this one if possible. It is empty if there is none.
func ActiveOn(s *situation.Situation, slot string, nodes []string) string {
	if slices.Contains(nodes, s.Node) && slices.Contains(OpenSlots(s), slot) {
		return s.Node
	}
	for _, node := range nodes {
		if node != s.Node && s.Seen[node].Answers && s.State.Slots[slot].Seats[node].State == model.Active {
			return node
		}
	}
	return ""
}

// showKeyForm shows the form that creates or imports a key, or redirects to a node on which the chosen slot is active. name is the last
// segment of the form's path. prepare is called for each slot that is active on this node, and fetches what the form needs from its token.
// draw builds the page.
func showKeyForm(c *base.Call, name string, f *base.Form, prepare func(slot string) error, draw func(KeyForm) base.Page) error {
	s := c.Glance()
	k := KeyForm{Slot: c.Param("label"), Node: s.Node, Escrow: s.State.Escrow.ActiveMaster() != "" && s.State.Slots[c.Param("label")].Domain.ID == ""}
	// elsewhere returns another node on which a slot is active. It returns "" if the slot is active here, or nowhere.
	elsewhere := func(slot string) string {
		node := ActiveOn(s, slot, coverage.TakesPart(s.State.Slots[slot]))
		if !slices.Contains(OpenSlots(s), slot) {
			return node
		}
		return ""
	}

	if k.Slot != "" {
		if node := elsewhere(k.Slot); node != "" && f.OK() {
			return c.SeeOther(paths.On(node, paths.Slot(k.Slot)+"/"+name))
		}
		if err := prepare(k.Slot); err != nil {
			return err
		}
		k.Slots = []string{k.Slot}
		return c.Show(draw(k))
	}

	// The query proposes a slot that is active only on another node. Go there, or this form would propose a different slot.
	if slot := f.Value("slot"); c.Request().Method == http.MethodGet && elsewhere(slot) != "" {
		return c.SeeOther(paths.On(elsewhere(slot), paths.Slot(slot)+"/"+name))
	}

	var own []string // the slots for which prepare has returned errOwnForm
	for _, slot := range slices.Sorted(maps.Keys(s.State.Slots)) {
		switch node := elsewhere(slot); {
		case !c.May(model.MayManageKeys, slot):
		case node != "":
			k.Others = append(k.Others, OtherSlot{slot, "Active on " + node + ".", paths.On(node, paths.Slot(slot)+"/"+name)})
		case !slices.Contains(OpenSlots(s), slot):
			k.Others = append(k.Others, OtherSlot{Label: slot, Why: "Not active on any node that is online."})
		default:
			if err := prepare(slot); err == errOwnForm {
				own = append(own, slot)
			} else if err != nil {
				k.Others = append(k.Others, OtherSlot{Label: slot, Why: words.Stopped(words.Sentence(httperr.Classify(err).Message))})
			} else {
				k.Slots = append(k.Slots, slot)
			}
		}
	}

	for _, slot := range own {
		path := paths.Slot(slot) + "/" + name
		// Go straight to the slot's own form if the user has asked for this slot, or if no other slot can take the key.
		if c.Request().Method == http.MethodGet && (slot == f.Value("slot") || (len(own) == 1 && len(k.Slots) == 0)) {
			return c.SeeOther(path)
		}
		k.Others = append(k.Others, OtherSlot{slot, "Keyferry cannot copy its keys, so it has its own form.", path})
	}
	return c.Show(draw(k))
}

// slotOfKey returns the slot that a KeyForm was sent for, and records an error in the form if there is none.
func slotOfKey(c *base.Call, f *base.Form) string {
	slot := cmp.Or(c.Param("label"), f.Value("slot"))
	if slot == "" {
		f.Fail("slot", "Choose a slot.")
	}
	return slot
}

// kinds merges the purposes that of returns for each slot of the form. At most one of them stays selected.
func (k KeyForm) kinds(s *state.State, of func(model.Slot) []base.Choice) (list []base.Choice) {
	for _, slot := range k.Slots {
		for _, c := range of(s.Slots[slot]) {
			c.Chosen = c.Chosen && !slices.ContainsFunc(list, func(c base.Choice) bool { return c.Chosen })
			list = addChoice(list, c)
		}
	}
	return list
}

// addChoice appends c unless the list has a choice with its value.
func addChoice(list []base.Choice, c base.Choice) []base.Choice {
	if slices.ContainsFunc(list, func(other base.Choice) bool { return other.Value == c.Value }) {
		return list
	}
	return append(list, c)
}

func (k KeyForm) page(name, title string, f *base.Form, data any) base.Page {
	p := base.Page{Name: name, Title: title, Nav: "/keys", Form: f, Data: data}
	if k.Slot != "" {
		p.Nav = "/slots"
		p.Guide = "keys-and-certificates"
		p.Crumbs = []base.Crumb{{Text: "Slot " + k.Slot, Path: paths.Slot(k.Slot)}}
	}
	return p
}

// OpenSlots returns the labels of the slots that are active on this node.
func OpenSlots(v *situation.Situation) []string {
	var labels []string
	for _, s := range v.Slots {
		if s.State == model.Active {
			labels = append(labels, s.Label)
		}
	}
	return labels
}
