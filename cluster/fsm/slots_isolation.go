package fsm

import (
	"slices"
	"strings"
)

// An isolated slot is seen only by security officers, auditors and accounts whose role names it. A role for all slots does not include an
// isolated slot. This file decides who sees a slot, and refuses the commands of everybody else. view.go removes the slot from what they
// are shown.

const slotIsolate = "slot.isolate"

// SetIsolation isolates a slot, or ends its isolation.
type SetIsolation struct {
	Slot     string `json:"slot"`
	Isolated bool   `json:"isolated"`
}

func (c *SetIsolation) Kind() string    { return slotIsolate }
func (c *SetIsolation) validate() error { return checkLabel(c.Slot) }

func (c *SetIsolation) rules() rules {
	return scriptable(ofSlot(c.Slot), effects{is: []string{slotPartition}}) // it decides which accounts use the slot
}

func (c *SetIsolation) describe() (string, string) {
	if c.Isolated {
		return "slot/" + c.Slot, "isolated"
	}
	return "slot/" + c.Slot, "no longer isolated"
}

func (c *SetIsolation) apply(s *State, _ Meta) error {
	slot, err := s.slot(c.Slot)
	if err != nil {
		return err
	}
	for _, master := range s.Escrow.Masters {
		if c.Isolated && master.Slot == c.Slot {
			return refuse("isolated-escrow", c.Slot)
		}
	}
	slot.Isolated = c.Isolated
	s.Slots = with(s.Slots, c.Slot, slot)
	return nil
}

// isIsolated reports whether the slot with a label is isolated or, if there is none now, a removed or lost one was.
func (s *State) isIsolated(label string) bool {
	if slot, there := s.Slots[label]; there {
		return slot.Isolated
	}
	for _, slot := range s.Removed {
		if slot.Label == label && slot.Isolated {
			return true
		}
	}
	return s.lostSlot(label).Isolated
}

// Reaches reports whether the role applies to a slot.
func (r RoleGrant) Reaches(slot Slot) bool {
	if len(r.Slots) == 0 {
		return !slot.Isolated || !perSlot(r.Role)
	}
	return slices.Contains(r.Slots, slot.Label)
}

// seeIsolated reports whether roles let their holder see an isolated slot.
func seeIsolated(roles []RoleGrant, label string) bool {
	return slices.ContainsFunc(roles, func(r RoleGrant) bool {
		return r.Role == SecurityOfficer || r.Role == Auditor || slices.Contains(r.Slots, label)
	})
}

// Sees reports whether an actor may know of a slot. Only accounts are restricted; an API token needs the role as well as its account.
func (s *State) Sees(a Actor, label string) bool {
	if a.Kind != ByAccount || !s.isIsolated(label) {
		return true
	}
	account := s.Accounts[a.Name]
	t, known := account.APIToken(a.Token)
	return seeIsolated(account.Roles, label) && (a.Token == "" || (known && seeIsolated(account.RolesWith(t), label)))
}

// An Audience says whom the isolation of a slot admits and excludes, whether or not it is isolated now.
type Audience struct {
	Slot     string   `json:"slot"`
	Isolated bool     `json:"isolated"`
	Members  []string `json:"members"`  // the accounts with a role that names the slot
	Excluded []string `json:"excluded"` // the accounts that work with the slot only while it is not isolated: their role is for all slots
}

// AudienceOf returns the audience of a slot.
func (s *State) AudienceOf(label string) Audience {
	v := Audience{Slot: label, Isolated: s.Slots[label].Isolated, Members: []string{}, Excluded: []string{}}
	for _, name := range sorted(s.Accounts) {
		a := s.Accounts[name]
		if a.Disabled {
			continue
		}
		if slices.ContainsFunc(a.Roles, func(r RoleGrant) bool { return slices.Contains(r.Slots, label) }) {
			v.Members = append(v.Members, name)
		} else if slices.ContainsFunc(a.Roles, func(r RoleGrant) bool { return perSlot(r.Role) && len(r.Slots) == 0 }) {
			v.Excluded = append(v.Excluded, name)
		}
	}
	return v
}

// checkIsolation refuses a command about a slot that its actor does not see. Authorize refuses most such commands, but not those whose
// permission is for the whole cluster. checkIsolation also refuses a master escrow key in an isolated slot.
func (s *State) checkIsolation(cmd Command, m Meta) error {
	_, adds := cmd.(*AddMaster)
	if label := slotOf(cmd); (adds || actName(cmd) == escrowCreate) && s.Slots[label].Isolated {
		return refuse("isolated-escrow", label)
	}
	if m.Actor.Kind != ByAccount || len(s.hiddenFrom(m.Actor)) == 0 {
		return nil
	}
	if slices.ContainsFunc(s.slotsIn(cmd), func(label string) bool { return !s.Sees(m.Actor, label) }) {
		return refuse("isolated", m.Actor.Name)
	}
	return nil
}

// slotsIn returns the labels of the slots that a command names, or takes keys from.
func (s *State) slotsIn(cmd Command) []string {
	object, _ := cmd.describe()
	r := cmd.rules()
	return slices.Concat(s.slotsOfObject(object), []string{r.slot}, r.slots, labels(s.originsOf(cmd)))
}

// slotsOfObject returns the labels of the slots to which the object of an audit entry belongs.
func (s *State) slotsOfObject(object string) []string {
	switch noun, name, _ := strings.Cut(object, "/"); noun {
	case "slot":
		return []string{name}
	case "app":
		return slices.Clone(s.Apps[name].Slots)
	case "signing-client":
		return []string{s.SigningClients[name].Slot}
	case "package":
		return []string{s.Packages[name].Slot}
	case "escrow":
		return []string{s.Escrow.Keys[name].Slot}
	}
	return nil
}

// excludes reports whether r is a role for all slots, and the request a is about an isolated slot, which such a role does not reach.
func (s *State) excludes(r RoleGrant, a Approval) bool {
	if len(r.Slots) > 0 || !perSlot(r.Role) || !s.hasOwnRules() {
		return false
	}
	about := append(a.From.Items(), a.Slot)
	if act, begins := a.Asks().(*BeginAct); begins {
		about = append(about, act.Signer)
	}
	return slices.ContainsFunc(about, func(label string) bool { return s.Labeled(label).Isolated })
}
