package model

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/internal/cow"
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

func (s Seat) Vacancy() Vacancy {
	return Vacancy{Node: s.Node, Module: s.Module, Mode: s.Mode, Kept: s.Kept, Level: s.Level}
}

// Vacated returns the slot without tokens. The tokens of the nodes for which gone is true leave vacancies, in addition to those from an
// earlier restore. If a vacancy is in shared mode, the newest custodians stay, for the tokens that are to come.
func (s Slot) Vacated(gone func(node string) bool) Slot {
	s.Vacant = slices.Clone(s.Vacant)
	for _, name := range cow.SortedKeys(s.Seats) {
		if seat := s.Seats[name]; gone(name) && !seat.Waits { // the guards of a waiting token were never approved
			s.Vacant = append(s.Vacant, seat.Vacancy())
		}
	}

	p, split := s.Newest()
	s.Seats = nil
	s.Custody = nil
	if split && s.LacksSharedToken() {
		p.Nodes = []string{}
		s.Custody = []Split{p}
	}
	return s
}

// Guarded reports whether the token needed manual activation after a restart.
func (v Vacancy) Guarded() bool { return v.Strictness() > 0 }

// Strictness orders tokens by how many people it takes to activate them.
func (v Vacancy) Strictness() int {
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
	if v, own := s.VacancyOf(node); own {
		return v, true
	}
	return slices.MaxFunc(s.Vacant, func(a, b Vacancy) int {
		return cmp.Or(cmp.Compare(a.Strictness(), b.Strictness()), cmp.Compare(a.Level, b.Level))
	}), true
}

// VacancyAfterLoss returns the place that a node takes once all tokens of the slot are lost.
func (s Slot) VacancyAfterLoss(node string) Vacancy {
	v, _ := s.Vacated(func(string) bool { return true }).Vacancy(node)
	return v
}

// VacancyOf returns the place that a lost node has left.
func (s Slot) VacancyOf(node string) (Vacancy, bool) {
	if at := slices.IndexFunc(s.Vacant, func(v Vacancy) bool { return v.Node == node }); at >= 0 {
		return s.Vacant[at], true
	}
	return Vacancy{}, false
}

// FillVacancy ends the vacancy that the token of a node takes, if there is one.
func (s *Slot) FillVacancy(node string) {
	v, vacant := s.Vacancy(node)
	if !vacant {
		return
	}
	at := slices.Index(s.Vacant, v)
	s.Vacant = slices.Concat(s.Vacant[:at], s.Vacant[at+1:])
}

func (s Slot) LacksSharedToken() bool {
	return slices.ContainsFunc(s.Vacant, func(v Vacancy) bool { return v.Mode == Shared })
}

// ModeChangeActs returns the acts that a change of mode amounts to.
func ModeChangeActs() []string { return []string{ActSlotSetMode, ActSlotChangeCode} }

// GuardChangeActs returns the acts that a token amounts to because its guards differ from those of the token it replaces.
func (s Slot) GuardChangeActs(seat Seat) (acts []string) {
	v, vacant := s.Vacancy(seat.Node)
	if !vacant {
		return nil
	}
	if !s.HasSharedCode(seat) && (seat.Mode != v.Mode || seat.Mode == Shared || (seat.Kept && !v.Kept)) {
		acts = ModeChangeActs()
	}
	if LowersLevel(v.Level, seat.Level) || (LowersLevel(v.Level, LevelSoftware) && seat.Software) {
		acts = append(acts, ActSeatLevel)
	}
	return acts
}

// ChangesMode reports whether mode differs from that of the lost token which a node's new token replaces. Manual mode in place of shared
// mode is no change: a token starts in manual mode, and then waits for its custodians.
func (s Slot) ChangesMode(node, mode string) bool {
	v, vacant := s.Vacancy(node)
	return vacant && mode != v.Mode && (v.Mode != Shared || mode != Manual)
}

// AwaitsCustodians reports whether a token still has to enter the shared mode of the one it replaces.
func (s Slot) AwaitsCustodians(seat Seat) bool {
	v, _ := s.Vacancy(seat.Node)
	return v.Mode == Shared && seat.Mode == Manual
}
