package webconf

import (
	"cmp"
	"errors"
	"maps"
	"net/http"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/paths"
)

// A keyForm holds the common data of the forms that create and import a key. They belong to one slot, or offer all slots.
type keyForm struct {
	Slot, Node string   // Slot is that of the address, if it has one
	Slots      []string // that take the key on this node
	Others     []otherSlot
	Kinds      []choice // what the key can be for
	Escrow     bool     // it can be kept in escrow, too
}

// An otherSlot cannot take the key on this node.
type otherSlot struct {
	Label, Why string
	Path       string // of the form on another node; empty if there is none
}

// errOwnForm excludes a slot from the form for all slots, because its device needs other fields.
var errOwnForm = errors.New("the slot has its own form")

// activeOn returns one of some nodes that is online and has a slot active, this one if possible. It is empty if there is none.
func activeOn(s *situation.Situation, slot string, nodes []string) string {
	if slices.Contains(nodes, s.Node) && slices.Contains(openSlots(s), slot) {
		return s.Node
	}
	for _, node := range nodes {
		if node != s.Node && s.Seen[node].Answers && s.State.Slots[slot].Seats[node].State == cluster.Active {
			return node
		}
	}
	return ""
}

// pathOn returns the address of a page on a node, for a page of the node here.
func pathOn(here, node, path string) string {
	if node == here {
		return path
	}
	return paths.On(node, path)
}

// showKeyForm shows the form with a name. prepare asks the token of each slot of this node for what the form needs.
func (c *call) showKeyForm(name string, f *form, prepare func(slot string) error, draw func(keyForm) page) error {
	s := c.glance()
	k := keyForm{Slot: c.Param("label"), Node: s.Node, Escrow: s.State.Escrow.ActiveMaster() != "" && s.State.Slots[c.Param("label")].Domain.ID == ""}
	elsewhere := func(slot string) string {
		if node := activeOn(s, slot, coverage.TakesPart(s.State.Slots[slot])); !slices.Contains(openSlots(s), slot) {
			return node
		}
		return ""
	}
	if k.Slot != "" {
		if node := elsewhere(k.Slot); node != "" && f.ok() {
			return c.redirect(paths.On(node, paths.Slot(k.Slot)+"/"+name))
		}
		if err := prepare(k.Slot); err != nil {
			return err
		}
		k.Slots = []string{k.Slot}
		return c.show(draw(k))
	}
	if slot := f.Value("slot"); c.Request().Method == http.MethodGet && elsewhere(slot) != "" { // or the form would propose another slot
		return c.redirect(paths.On(elsewhere(slot), paths.Slot(slot)+"/"+name))
	}
	var own []string
	for _, slot := range slices.Sorted(maps.Keys(s.State.Slots)) {
		switch node := elsewhere(slot); {
		case !c.may(cluster.MayManageKeys, slot):
		case node != "":
			k.Others = append(k.Others, otherSlot{slot, "Active on " + node + ".", paths.On(node, paths.Slot(slot)+"/"+name)})
		case !slices.Contains(openSlots(s), slot):
			k.Others = append(k.Others, otherSlot{Label: slot, Why: "Not active on any node that is online."})
		default:
			if err := prepare(slot); err == errOwnForm {
				own = append(own, slot)
			} else if err != nil {
				k.Others = append(k.Others, otherSlot{Label: slot, Why: words.Stopped(words.Sentence(httperr.Classify(err).Message))})
			} else {
				k.Slots = append(k.Slots, slot)
			}
		}
	}
	for _, slot := range own {
		path := paths.Slot(slot) + "/" + name
		if c.Request().Method == http.MethodGet && (slot == f.Value("slot") || len(own) == 1 && len(k.Slots) == 0) {
			return c.redirect(path)
		}
		k.Others = append(k.Others, otherSlot{slot, "Keyferry cannot copy its keys, so it has its own form.", path})
	}
	return c.show(draw(k))
}

// slotOfKey returns the slot that a keyForm was sent for, and records an error in the form if there is none.
func (c *call) slotOfKey(f *form) string {
	slot := cmp.Or(c.Param("label"), f.Value("slot"))
	if slot == "" {
		f.fail("slot", "Choose a slot.")
	}
	return slot
}

// kinds returns the choices that any of the slots has.
func (k keyForm) kinds(s *cluster.State, of func(cluster.Slot) []choice) (list []choice) {
	for _, slot := range k.Slots {
		for _, c := range of(s.Slots[slot]) {
			c.Chosen = c.Chosen && !slices.ContainsFunc(list, func(c choice) bool { return c.Chosen })
			list = addChoice(list, c)
		}
	}
	return list
}

func addChoice(list []choice, c choice) []choice {
	if slices.ContainsFunc(list, func(other choice) bool { return other.Value == c.Value }) {
		return list
	}
	return append(list, c)
}

func (k keyForm) page(name, title string, f *form, data any) page {
	p := page{Name: name, Title: title, Nav: "/keys", Form: f, Data: data}
	if k.Slot != "" {
		p.Nav, p.Guide, p.Crumbs = "/slots", "keys-and-certificates", []crumb{{"Slot " + k.Slot, paths.Slot(k.Slot)}}
	}
	return p
}
