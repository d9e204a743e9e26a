package fsm

import (
	"cmp"
	"slices"
)

// The mode and the security level belong to a token, and a restore loses tokens. So that these protections (guards) are not lost too,
// each lost token leaves a vacancy in its slot. The new token that fills a vacancy gets its guards. Choosing other guards needs the same
// approvals as changing them.

// A Vacancy is a token that a slot lost in a restore, until a new token takes its place.
type Vacancy struct {
	Node   string `json:"node"`
	Module string `json:"module"`
	Mode   string `json:"mode"`
	Kept   bool   `json:"kept,omitempty"` // the node had stored the code that people know
	Level  int    `json:"level,omitempty"`
}

func (s Seat) vacancy() Vacancy {
	return Vacancy{Node: s.Node, Module: s.Module, Mode: s.Mode, Kept: s.Kept, Level: s.Level}
}

// vacated returns the slot without tokens. The tokens of the nodes for which gone is true leave vacancies, in addition to those from an
// earlier restore. If a vacancy is in shared mode, the newest custodians stay, for the tokens that are to come.
func (s Slot) vacated(gone func(node string) bool) Slot {
	s.Vacant = slices.Clone(s.Vacant)
	for _, name := range sorted(s.Seats) {
		if seat := s.Seats[name]; gone(name) && !seat.Waits { // the guards of a waiting token were never approved
			s.Vacant = append(s.Vacant, seat.vacancy())
		}
	}

	p, split := s.Newest()
	s.Seats = nil
	s.Custody = nil
	if split && s.lacksSharedToken() {
		p.Nodes = []string{}
		s.Custody = []Split{p}
	}
	return s
}

// Guarded reports whether the token needed manual activation after a restart.
func (v Vacancy) Guarded() bool { return v.strictness() > 0 }

// strictness orders tokens by how many people it takes to activate them.
func (v Vacancy) strictness() int {
	if v.Mode == Manual && v.Kept {
		return 0
	}
	return slices.Index([]string{Generated, Manual, Shared}, v.Mode)
}

// Vacancy returns the vacancy that a new token of a node fills: the one that a lost node of the same name has left, or else the one with
// the strictest mode and level. A token that waits for admission has not filled its vacancy yet.
func (s Slot) Vacancy(node string) (Vacancy, bool) {
	if seat, seated := s.Seats[node]; (seated && !seat.Waits) || len(s.Vacant) == 0 {
		return Vacancy{}, false
	}
	if v, own := s.vacancyOf(node); own {
		return v, true
	}
	return slices.MaxFunc(s.Vacant, func(a, b Vacancy) int {
		return cmp.Or(cmp.Compare(a.strictness(), b.strictness()), cmp.Compare(a.Level, b.Level))
	}), true
}

// VacancyAfterLoss returns the place that a node takes once all tokens of the slot are lost.
func (s Slot) VacancyAfterLoss(node string) Vacancy {
	v, _ := s.vacated(func(string) bool { return true }).Vacancy(node)
	return v
}

// vacancyOf returns the place that a lost node has left.
func (s Slot) vacancyOf(node string) (Vacancy, bool) {
	if at := slices.IndexFunc(s.Vacant, func(v Vacancy) bool { return v.Node == node }); at >= 0 {
		return s.Vacant[at], true
	}
	return Vacancy{}, false
}

// standsIn reports whether a lost node is back, and creates the first token of a slot that it did not have before. Such a token fills no
// vacancy, because the nodes that had the slot are still expected.
func (s *State) standsIn(slot Slot, node string) bool {
	_, own := slot.vacancyOf(node)
	if s.replays(noStandIns) {
		return false
	}
	return s.Unfinished() && !own && len(without(slot.Seats, node)) == 0 && slices.Contains(s.Backup.After.Nodes, node)
}

// fillVacancy ends the vacancy that the token of a node takes, if there is one.
func (s *Slot) fillVacancy(node string) {
	v, vacant := s.Vacancy(node)
	if !vacant {
		return
	}
	at := slices.Index(s.Vacant, v)
	s.Vacant = slices.Concat(s.Vacant[:at], s.Vacant[at+1:])
}

// inheritVacancy passes the custodians of a lost token to the new token that fills its vacancy. It also passes the security level, if the
// new token's module has the same name. Only root chooses that name.
func (s *State) inheritVacancy(slot *Slot, seat *Seat) {
	v, vacant := slot.Vacancy(seat.Node)
	if !vacant {
		return
	}
	if seat.Module == v.Module {
		seat.Level = v.Level
	}
	p, split := slot.Newest()
	_, created := s.creatingAct(slot.Label, seat.Node) // without an act, a node could get the custodians' secret and pass no policy
	created = s.endCreation(slot.Label, seat.Node) || created
	if v.Mode == Shared && seat.Mode == Manual && !seat.Kept && split && created && !slices.Contains(p.Nodes, seat.Node) {
		p.Nodes = slices.Sorted(slices.Values(append(slices.Clone(p.Nodes), seat.Node)))
		slot.Custody = append(slices.Clone(slot.Custody[:len(slot.Custody)-1]), p)
	}
}

// beginCreation notes that a node may create a token for the custodians of a lost one. The note outlasts the act, because the node may stop
// before it has reported the token.
func (s *State) beginCreation(c *BeginAct, node string) {
	if s.replays(protectionsLostInRestore) {
		return
	}
	if c.Act != slotCreate || c.Mode != Manual {
		return
	}

	lost := s.lostSlot(c.Slot)
	if v, _ := s.Slots[c.Slot].Vacancy(node); v.Mode == Shared && lost.Label != "" && !slices.Contains(lost.Creating, node) {
		lost.Creating = append(slices.Clip(lost.Creating), node)
		s.putLostSlot(lost)
	}
}

// endCreation drops the note of beginCreation, and reports whether there was one.
func (s *State) endCreation(label, node string) bool {
	lost := s.lostSlot(label)
	at := slices.Index(lost.Creating, node)
	if at < 0 {
		return false
	}

	lost.Creating = slices.Concat(lost.Creating[:at], lost.Creating[at+1:])
	s.putLostSlot(lost)
	return true
}

func (s *State) putLostSlot(lost LostSlot) {
	after := *s.Backup.After
	after.Slots = with(after.Slots, lost.Label, lost)
	s.Backup.After = &after
}

// forgetSplits drops the splits of a slot that no token needs. During a restore, the newest stays while a shared token is still to come.
func (s *State) forgetSplits(slot *Slot) {
	newest, some := slot.Newest()
	slot.forget()

	_, kept := slot.Generation(newest.Generation)
	if s.replays(protectionsLostInRestore) {
		return
	}
	if some && !kept && slot.lacksSharedToken() && s.Unfinished() {
		slot.Custody = append(slot.Custody, newest)
	}
}

func (s Slot) lacksSharedToken() bool {
	return slices.ContainsFunc(s.Vacant, func(v Vacancy) bool { return v.Mode == Shared })
}

// modeChangeActs returns the acts that a change of mode amounts to.
func modeChangeActs() []string { return []string{slotSetMode, slotChangeCode} }

// guardChangeActs returns the acts that a token amounts to because its guards differ from those of the token it replaces.
func (s Slot) guardChangeActs(seat Seat) (acts []string) {
	v, vacant := s.Vacancy(seat.Node)
	if !vacant {
		return nil
	}
	if !s.hasSharedCode(seat) && (seat.Mode != v.Mode || seat.Mode == Shared || (seat.Kept && !v.Kept)) {
		acts = modeChangeActs()
	}
	if lowers(v.Level, seat.Level) || (lowers(v.Level, LevelSoftware) && seat.Software) {
		acts = append(acts, seatLevel)
	}
	return acts
}

// changesMode reports whether mode differs from that of the lost token which a node's new token replaces. Manual mode in place of shared
// mode is no change: a token starts in manual mode, and then waits for its custodians.
func (s Slot) changesMode(node, mode string) bool {
	v, vacant := s.Vacancy(node)
	return vacant && mode != v.Mode && (v.Mode != Shared || mode != Manual)
}

// awaitsCustodians reports whether a token still has to enter the shared mode of the one it replaces.
func (s Slot) awaitsCustodians(seat Seat) bool {
	v, _ := s.Vacancy(seat.Node)
	return v.Mode == Shared && seat.Mode == Manual
}

// mayCreate refuses a mode other than that of the lost token, unless the actor may decide about codes.
func (s *State) mayCreate(c *BeginAct, m Meta) error {
	slot := s.Slots[c.Slot]
	if !slot.changesMode(m.Node, c.Mode) || Authorize(s, m.Actor, m.Node, MayManageCodes, "") == nil {
		return nil
	}
	v, _ := slot.Vacancy(m.Node)
	if v.Mode == Shared {
		return refuse("shared-before-restore", c.Slot)
	}
	return refuse("mode-before-restore", c.Slot, v.Mode)
}
