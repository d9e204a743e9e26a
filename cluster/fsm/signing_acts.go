package fsm

import "slices"

// A PKCS#11 client changes its slot as an actor of its own. It can send only the commands whose rules name a right that it has, and it
// cannot ask for approval.

// Actor returns the client as the author of its changes.
func (c SigningClient) Actor() Actor { return Actor{Kind: ByClient, Name: c.Name} }

// authorizeClient is Authorize for clients. State.authorize also checks what the command does: see clientMay.
func (s *State) authorizeClient(a Actor, p Permission, slot string) error {
	c, there := s.SigningClients[a.Name]
	switch {
	case p == MayEndAct:
		return nil
	case !there || !c.PKCS11:
		return refuse("client-gone", a.Name)
	case c.Suspended:
		return refuse("signing-suspended", a.Name)
	case p != MayManageKeys || slot != c.Slot || !slices.ContainsFunc(c.Rights, ChangesSlot):
		return refuse("not-permitted", a, p)
	}
	return nil
}

// clientMay refuses a client's command if the client lacks the right for it, or may not use its keys.
func (s *State) clientMay(cmd Command, m Meta) error {
	r := cmd.rules()
	var kinds []string
	if act, begins := cmd.(*BeginAct); begins {
		kinds = act.Kinds.Items()
	} else if r.right == "" {
		return refuse("client-no-right", m.Actor.Name, cmd.Kind())
	}

	c := s.SigningClients[m.Actor.Name]
	if !m.Time.Before(c.Until) {
		return c.expired()
	}
	if c.At(m.Time).Suspended {
		return refuse("signing-suspended", c.Name)
	}
	if !c.May(r.right) {
		return refuse("client-no-right", c.Name, actName(cmd))
	}

	for _, kind := range kinds {
		if !slices.Contains(c.Uses, kind) {
			return refuse("client-no-use", c.Name, kind)
		}
	}

	slot := s.Slots[c.Slot]
	for _, fp := range r.keys {
		if s.knowsKey(c.Slot, fp) && !s.keyFacts(slot, fp).signsFor(c, slot) { // a key that was just created is not listed yet
			return refuse("client-no-key", c.Name, fp)
		}
	}
	return nil
}

// GuardsDestruction reports whether destroying a key needs approval, so that no client can do it.
func (s *State) GuardsDestruction() bool { return s.GuardsDestructionIn("") }

// GuardsDestructionIn is GuardsDestruction with the policies of a slot.
func (s *State) GuardsDestructionIn(slot string) bool {
	return s.Covers(slot, keyDestroy) || s.Covers(slot, keyRemoveHere)
}
