package slotpages

import (
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/slots/custody"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// The form on the page of slots activates slots of all nodes at once, after a power cut say.

type activateView struct {
	Node      string
	Manual    []closedSlot
	Shared    []closedSlot
	Others    []closedSeat // closed, and nothing that people enter opens them
	Requests  []askedFor
	Silent    []string
	Custodian bool   // the person has a custodian passphrase
	Card      bool   // and whether they have a smart card
	Running   string // a job that is opening slots now
}

// A closedSlot is a slot that somebody can open, with the nodes where it is closed.
type closedSlot struct {
	Label string
	Seats []closedSeat
	Apps  []string // and clients
	Named string   // hsm.Maker.Named, where this node has a token in the slot
}

// Field is the name of the field for a code: labels may contain anything.
func (s closedSlot) Field(node string) string { return CodeField(s.Label, node) }

// Many tells whether the nodes may have codes that differ.
func (s closedSlot) Many() bool { return len(s.Seats) > 1 }

// Names are the nodes that answer, where the code goes to.
func (s closedSlot) Names() situation.SomeNodes {
	var names []string
	for _, seat := range s.Seats {
		if seat.Answers {
			names = append(names, seat.Node)
		}
	}
	return names
}

// Mark returns the state of the slot on the nodes that answer. It warns unless the slot is closed on purpose on all of them.
func (s closedSlot) Mark() words.Mark {
	for _, seat := range s.Seats {
		if seat.Answers && !seat.Meant {
			return seat.Mark
		}
	}
	return words.RestingMark()
}

// programs returns the applications on the nodes where the slot is closed, and its clients.
func (s closedSlot) programs(state *state.State) (names []string) {
	for _, seat := range s.Seats {
		names = append(names, slots.AppsOf(state, s.Label, seat.Node)...)
	}
	for name, client := range state.Clients {
		if client.Slot == s.Label {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

type closedSeat struct {
	Label   string
	Node    string
	Mark    words.Mark
	Reason  string
	Path    string // of its page
	Answers bool
	Need    acts.ShareNeed // of a shared slot, where the node says what it waits for
	Cards   bool           // its custodians need smart cards
	Meant   bool           // it is closed on purpose
}

// An askedFor is a change that custodians are asked to agree to.
type askedFor struct {
	Node string
	acts.ShareNeed
}

// CodePrefix begins the names of the fields for codes.
const CodePrefix = "code."

// CodeField returns the name of the field for the code of a slot on a node.
func CodeField(label, node string) string {
	return CodePrefix + base64.RawURLEncoding.EncodeToString([]byte(label)) + "." + node
}

// fieldCode is the way back from CodeField.
func fieldCode(field string) (label, node string, ok bool) {
	rest, ok := strings.CutPrefix(field, CodePrefix)
	name, node, found := strings.Cut(rest, ".")
	b, err := base64.RawURLEncoding.DecodeString(name)
	return string(b), node, ok && found && err == nil
}

// NewActivateView returns the closed slots, and what an account can do to activate them.
func NewActivateView(v *situation.Situation, account string) activateView {
	a := activateView{Node: v.Node, Silent: v.Silent()}
	a.Custodian, a.Card = v.State.Custodians[account].HasPassphrase(), len(v.State.Custodians[account].Cards) > 0
	for _, label := range slices.Sorted(maps.Keys(v.State.Slots)) {
		manual, shared := closedSlot{Label: label}, closedSlot{Label: label}
		for _, name := range slices.Sorted(maps.Keys(v.State.Slots[label].Seats)) {
			seat := seatIn(v, label, name)
			if seat.State == model.Active {
				continue
			}
			c := closedSeat{Label: label, Node: name, Mark: words.SeatMark(seat.State, seat.Mode), Reason: seat.Reason, Path: v.PageOn(name, paths.SlotToken(label)),
				Answers: v.Seen[name].Answers || name == v.Node}
			c.Need, c.Cards = needOf(v, name, label, acts.ForOpening), v.State.Slots[label].RequiresCards(seat)
			c.Meant = v.MeantClosed(label, seat.Mode, seat.State, seat.CodeFacts)
			if c.Meant {
				c.Mark = words.RestingMark()
			}

			switch {
			case seat.State == model.Broken || seat.Mode == model.Generated:
				a.Others = append(a.Others, c)
			case seat.Mode == model.Shared || c.Need.Slot != "":
				shared.Seats = append(shared.Seats, c)
			}
			if seat.State != model.Broken && seat.Mode == model.Manual {
				manual.Seats = append(manual.Seats, c)
			}
		}
		for _, found := range []struct {
			slot closedSlot
			to   *[]closedSlot
		}{{manual, &a.Manual}, {shared, &a.Shared}} {
			if len(found.slot.Seats) > 0 {
				found.slot.Apps, found.slot.Named = found.slot.programs(v.State), namedSlot(v, label)
				*found.to = append(*found.to, found.slot)
			}
		}
	}
	for _, name := range v.Names() {
		for _, n := range v.NeedsOf(name) {
			if n.Purpose != acts.ForOpening {
				a.Requests = append(a.Requests, askedFor{name, n})
			}
		}
	}
	return a
}

// namedSlot is how the code of a slot begins, as far as this node knows: HSMs of one slot are mostly alike.
func namedSlot(v *situation.Situation, label string) string {
	for _, here := range v.Slots {
		if here.Label == label {
			return here.Named
		}
	}
	return ""
}

// Offline are the nodes on which it was closed when they last answered.
func (s closedSlot) Offline() (names situation.SomeNodes) {
	for _, seat := range s.Seats {
		if !seat.Answers {
			names = append(names, seat.Node)
		}
	}
	return names
}

// Codes tells whether there is anything to enter.
func (a activateView) Codes() bool { return len(a.Manual)+len(a.Shared)+len(a.Requests) > 0 }

// waits reports whether something waits for people. A slot that is closed on purpose does so only once a custodian has taken part.
// Otherwise an offline root would keep the form on the page, and a page with a field for a code does not update itself.
func (a activateView) waits() bool {
	for _, slot := range slices.Concat(a.Manual, a.Shared) {
		if slices.ContainsFunc(slot.Seats, func(s closedSeat) bool { return s.Answers && (!s.Meant || s.Need.Have > 0) }) {
			return true
		}
	}
	return len(a.Requests) > 0
}

// Ticks tells whether any change waits for custodians to agree to it one by one.
func (r askedFor) Ticks() bool {
	return r.Purpose == acts.ForReplacing || r.Purpose == acts.ForLeaving
}

// seatIn is what is known of a node's token. Of its own this node knows better than the cluster.
func seatIn(v *situation.Situation, label, name string) model.Seat {
	seat := v.State.Slots[label].Seats[name]
	if name != v.Node {
		return seat
	}
	for _, here := range v.Slots {
		if here.Label == label {
			seat.State, seat.Mode, seat.Reason = here.State, here.Mode, here.Reason
			seat.CodeFacts = here.CodeFacts
		}
	}
	return seat
}

func needOf(v *situation.Situation, name, label, purpose string) acts.ShareNeed {
	for _, n := range v.NeedsOf(name) {
		if n.Slot == label && n.Purpose == purpose {
			return n
		}
	}
	return acts.ShareNeed{}
}

func showActivate(c *base.Call, f *base.Form) error { return showSlots(c, openActivation, f) }

// runningActivation returns the ID of a job that is activating slots now, or "".
func runningActivation(c *base.Call) (string, error) {
	jobs, err := c.Member.Jobs.List()
	if err != nil {
		return "", err
	}
	for _, j := range base.Shown(c, jobs) {
		if j.Kind == "activate" && j.State == acts.JobRunning {
			return j.ID, nil
		}
	}
	return "", nil
}

// activateAll gives the codes and shares that somebody entered to the nodes that need them.
func activateAll(c *base.Call) error {
	f := c.ReadForm("open", "passphrase", CodePrefix+"*")
	a := custody.Activation{Requests: f.Values["request"]}
	if c.Actor.Kind == model.ByAccount {
		a.Passphrase = f.Code("passphrase")
	}
	for _, field := range f.SecretFields() {
		if label, name, ok := fieldCode(field); ok && f.Secret(field) != "" {
			a.Codes = append(a.Codes, custody.CodeFor{Slot: label, Node: name, Code: f.FullCode(field)})
		}
	}
	if !f.OK() {
		return showActivate(c, f)
	}
	job, err := c.Member.Custody.Activate(c.Request().Context(), c.Caller(), a)
	if err != nil {
		field := ""
		if len(f.Secret("passphrase")) > 0 {
			field = "passphrase"
		}
		return c.ShowAgain(f, field, err, showActivate)
	}

	c.StartedJob(paths.Job(job.ID), job.Finished())
	return c.SeeOther(paths.Job(job.ID))
}

// purposeWord is what shares are for, in words for a table.
func purposeWord(purpose string) string {
	switch purpose {
	case acts.ForSwitching:
		return "Set the shared authentication code on the token"
	case acts.ForReplacing:
		return "Change custodians"
	case acts.ForLeaving:
		return "Change the authentication mode"
	}
	return "Activate"
}

// shareWord is how far the custodians of a slot are.
func shareWord(n acts.ShareNeed) string {
	if n.Threshold == 0 {
		return "not known"
	}
	return fmt.Sprintf("%d of %d", n.Have, n.Threshold)
}
