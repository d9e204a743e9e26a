package views

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// A refusal can name what its reader may not see. apply records the same values for everybody, so they are concealed when they are shown,
// by their type. The types belong to the code of a refusal, and so also apply to what earlier versions have recorded.

// A valueType says what a value of a refusal names. The zero value names nothing that belongs to a slot.
type valueType int

const (
	slotValue     valueType = iota + 1 // the label of a slot
	slotsValue                         // labels of slots, from JoinClipped
	slotKeysValue                      // keys as SLOT/NAME, from JoinClipped
	escrowedValue                      // the label of a key in escrow
	escrowedList                       // such labels, from JoinClipped; the first value of the refusal is their number
	clientValue                        // the name of a signing client
	appValue                           // the name of an application
	phraseValue                        // words that refer to slots, such as a role with its slots
)

// DeclaredTypes has the types of values by code and position, from 1. A value that follows the word "slot" in its sentence is a slotValue
// without an entry. A key, client or application needs none if it is the one that the command is about.
var DeclaredTypes = map[string]map[int]valueType{
	"api-token-limited":  {3: phraseValue},
	"api-token-role":     {2: phraseValue},
	"app-starts-after":   {1: appValue},
	"escrow-guarded":     {1: escrowedValue},
	"escrow-needs-it":    {3: escrowedList},
	"loss-of-copies":     {2: slotKeysValue},
	"loss-of-custodians": {2: slotsValue},
	"loss-of-keys":       {2: slotKeysValue},
	"loss-of-shares":     {2: slotsValue},
	"loss-to-carried":    {2: slotKeysValue},
	"origin-guards":      {1: slotsValue},
	"reserved":           {1: phraseValue},
	"signing-credential": {1: clientValue},
}

// placeholders matches a value in the text of a refusal, with the word "slot" before it and its position, if it has them.
var placeholders = regexp.MustCompile(`(\bslot )?%(?:\[(\d)\])?[sq]`)

// valueTypes returns the types of the values of each refusal, in the form of DeclaredTypes.
var valueTypes = sync.OnceValue(func() map[string]map[int]valueType {
	all := map[string]map[int]valueType{}
	for reason, r := range model.Refusals {
		types := map[int]valueType{}
		position := 0
		for _, match := range placeholders.FindAllStringSubmatch(r.Text, -1) {
			position++
			if match[2] != "" {
				position = int(match[2][0] - '0')
			}
			if match[1] != "" {
				types[position] = slotValue
			}
		}

		for position, t := range DeclaredTypes[reason] {
			types[position] = t
		}
		all[reason] = types
	}
	return all
})

// ConcealRefusal returns the refusal of a command without what an actor may not see. It returns other errors unchanged.
func ConcealRefusal(s *state.State, err error, actor model.Actor) error {
	if err == nil {
		return nil
	}

	e := *model.AsError(err)
	values := concealerFor(s, actor).values(e.Reason, e.Values)
	if values == e.Values {
		return err
	}

	e.Values = values
	e.Message = model.Sentence(e.Reason, values)
	e.Recorded = e.Message
	return &e
}

// ResultFor returns the result of a request for approval without what an actor may not see.
func ResultFor(s *state.State, a model.Approval, actor model.Actor) string {
	if a.State != model.ApprovalFailed {
		return a.Result
	}
	return concealerFor(s, actor).request(a).Result
}

// A concealer removes hidden names from the values of refusals. It shows a listed or recorded name only if the state proves that the name
// is visible: lists may be cut off in the middle of a name, and the object may be gone by now.
type concealer struct {
	whole  *state.State
	hidden access.Hidden
}

func concealerFor(s *state.State, actor model.Actor) concealer {
	s = s.Whole()
	labels := s.HiddenFrom(actor)
	if len(labels) == 0 {
		return concealer{whole: s}
	}
	return concealer{s, hiddenWith(s, labels)}
}

// request conceals the refusal with which a request has failed.
func (c concealer) request(a model.Approval) model.Approval {
	if values := c.values(a.Reason, a.Values); values != a.Values {
		a.Values = values
		a.Result = model.ClipTo(model.Sentence(a.Reason, values), model.MaxText)
	}
	return a
}

// reveals reports whether the refusal in an audit entry names something hidden.
func (c concealer) reveals(e model.Entry) bool { return c.values(e.Reason, e.Values) != e.Values }

// values conceals the values of a refusal. They are returned unchanged if they name nothing hidden.
func (c concealer) values(reason, values string) string {
	if reason == "" || !c.hidden.Any() {
		return values
	}

	list := strings.Split(values, model.ValueSeparator)
	if reason == model.RefusedAfterApproval && len(list) > 2 {
		inner := c.values(list[1], strings.Join(list[2:], model.ValueSeparator))
		return strings.Join([]string{list[0], list[1], inner}, model.ValueSeparator)
	}

	types, known := valueTypes()[reason]
	for i, value := range list {
		if known {
			list[i] = c.value(types[i+1], value, list[0])
		} else { // a later version has recorded it, so it may name anything
			list[i] = access.Concealed
		}
	}
	return strings.Join(list, model.ValueSeparator)
}

// value conceals one value. first is the first value of its refusal.
func (c concealer) value(t valueType, value, first string) string {
	switch t {
	case slotValue:
		return nameIf(!c.hidden.Slot(value), value)
	case slotsValue:
		return concealItems(value, c.showsSlot)
	case slotKeysValue:
		return concealItems(value, c.showsSlotKey)
	case escrowedValue:
		return nameIf(slices.ContainsFunc(c.escrowedLabels(), func(label string) bool { return model.Clip(label) == value }), value)
	case escrowedList:
		return c.escrowed(value, first)
	case clientValue:
		return nameIf(c.showsSlot(c.whole.Clients[value].Slot), value)
	case appValue:
		return nameIf(hasObject(c.whole, "app", value) && !c.hidden.Objects["app/"+value], value)
	case phraseValue:
		return c.hidden.RedactWords(value)
	}

	return value
}

func nameIf(shown bool, name string) string {
	if shown {
		return name
	}
	return access.Concealed
}

// listSeparator is that of JoinClipped.
const listSeparator = ", "

func concealItems(list string, shows func(string) bool) string {
	items := strings.Split(list, listSeparator)
	for i, item := range items {
		items[i] = nameIf(shows(item), item)
	}
	return strings.Join(items, listSeparator)
}

func (c concealer) showsSlot(label string) bool {
	return !c.hidden.Slot(label) && len(c.whole.ExistingSlots([]string{label})) > 0
}

// showsSlotKey reports whether SLOT/NAME is a key of a visible slot. Both parts may contain slashes.
func (c concealer) showsSlotKey(item string) bool {
	shown := item == access.Concealed+"/"+access.Concealed // apply has already concealed it
	for i, r := range item {
		if r != '/' {
			continue
		}
		if c.hidden.Slot(item[:i]) {
			return false
		}
		shown = shown || c.showsSlot(item[:i])
	}
	return shown
}

// escrowedLabels returns the labels of the visible keys in escrow.
func (c concealer) escrowedLabels() (labels []string) {
	for _, k := range c.whole.Escrow.Keys {
		if !c.hidden.Slot(k.Slot) {
			labels = append(labels, k.Label)
		}
	}
	return labels
}

// escrowed keeps the visible keys in a list of keys in escrow, and counts the others.
func (c concealer) escrowed(list, count string) string {
	visible := c.escrowedLabels()
	var shown []string
	for label := range strings.SplitSeq(list, listSeparator) {
		if i := slices.Index(visible, label); i >= 0 { // each key counts once, because a hidden one may have the same label
			visible = slices.Delete(visible, i, i+1)
			shown = append(shown, label)
		}
	}

	names := strings.Join(shown, listSeparator)
	if names == list {
		return list
	}

	all, _ := strconv.Atoi(count) // apply has written it
	others := model.Plural(all-len(shown), "key") + " not shown to you"
	if names == "" {
		return others
	}
	return names + ", and " + others
}
