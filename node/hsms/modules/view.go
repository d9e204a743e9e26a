package modules

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/slots"
)

// View is one PKCS#11 module of this node, with what does not work and what to do about it.
type View struct {
	Name      string        `json:"name"`
	Path      string        `json:"path"`
	Up        bool          `json:"up"`
	Problem   string        `json:"problem,omitempty"`
	Since     time.Time     `json:"since"`
	PID       int           `json:"worker_pid,omitempty"`
	Info      hsm.Info      `json:"info"`
	Tokens    []TokenView   `json:"tokens"`
	Abilities []hsm.Ability `json:"abilities"`
	Tested    time.Time     `json:"tested,omitzero"`
}

// TokenView is one token, and what it is used for.
type TokenView struct {
	hsm.TokenInfo
	Use     string `json:"use"` // UseAdmin, UseSlot, UseNone or UseFree
	Slot    string `json:"slot,omitempty"`
	Problem string `json:"problem,omitempty"`

	Same model.List[string] `json:"same_token,omitzero"` // other nodes that see it, too
}

// Conceal is for access.Filter. It removes the tokens of hidden slots, and those that have left one and still have its label.
func (v View) Conceal(h access.Hidden) (View, bool) {
	v.Tokens = slices.DeleteFunc(slices.Clone(v.Tokens), func(t TokenView) bool { return h.Slot(cmp.Or(t.Slot, t.Label)) })
	v.Info.Tokens = slices.DeleteFunc(slices.Clone(v.Info.Tokens), func(raw hsm.TokenInfo) bool {
		return !slices.ContainsFunc(v.Tokens, func(t TokenView) bool { return t.Serial == raw.Serial && t.Label == raw.Label })
	})
	v.Problem, v.Tokens, v.Abilities = h.Redact(v.Problem), access.Shown(h, v.Tokens), access.Shown(h, v.Abilities)
	return v, true
}

// Uses of a token.
const (
	UseAdmin = "admin"      // holds the node's identity
	UseSlot  = "slot"       // belongs to a slot
	UseNone  = "unassigned" // created by another program; a slot can adopt it
	UseFree  = "free"       // not initialized
)

// Overview describes the modules of this node.
func (m *Modules) Overview(ctx context.Context) []View { return m.List(ctx, true) }

// List is Overview. With now, it includes tokens that modules do not show yet, which costs a process.
func (m *Modules) List(ctx context.Context, now bool) []View {
	health := m.deps.Health()
	slots := m.deps.Slots.Here()
	var views []View
	for _, mod := range m.deps.All() {
		h := health[mod.Name()]
		v := View{Name: mod.Name(), Path: mod.Path(), Up: h.Up, Since: h.Since, PID: mod.PID(), Tokens: []TokenView{}, Abilities: []hsm.Ability{}}
		describe := mod.RecentInfo
		if now {
			describe = mod.Info
		}

		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		info, err := describe(ctx)
		tokens := info.Tokens
		if err == nil && now {
			tokens = append(tokens[:len(tokens):len(tokens)], newTokens(ctx, mod, tokens)...)
		}

		cancel()
		switch {
		case err == nil:
			v.Info = info
			for _, t := range tokens {
				v.Tokens = append(v.Tokens, m.tokenView(mod.Name(), t, slots))
			}
		case h.Err != nil:
			v.Problem = h.Err.Error()
		default:
			v.Problem = err.Error()
		}

		if t, err := m.stored(mod.Name()); err == nil {
			v.Abilities = t.Abilities
			v.Tested = t.Time
		}
		views = append(views, v)
	}

	return views
}

// newTokens returns the tokens that other programs have created since a module started. It restarts when a slot adopts one.
func newTokens(ctx context.Context, mod *hsm.Module, known []hsm.TokenInfo) []hsm.TokenInfo {
	now, err := mod.Fresh(ctx)
	if err != nil {
		return nil // still show the known tokens
	}
	return slices.DeleteFunc(slices.Clone(now.Tokens), func(t hsm.TokenInfo) bool {
		return !t.Initialized || slices.ContainsFunc(known, func(k hsm.TokenInfo) bool { return k.Number == t.Number && k.Label == t.Label })
	})
}

func (m *Modules) tokenView(module string, t hsm.TokenInfo, here []slots.View) TokenView {
	v := TokenView{TokenInfo: t, Use: UseNone}
	admin := m.deps.Identity.IsOn(module, t.Serial)
	i := slices.IndexFunc(here, func(s slots.View) bool { return s.Module == module && s.Serial == t.Serial })
	switch {
	case admin:
		v.Use = UseAdmin
		if err := m.deps.Identity.Refused(); err != nil {
			v.Problem = "it refuses the stored code, so this node cannot sign: " + err.Error()
		}
	case i >= 0:
		v.Use = UseSlot
		v.Slot = here[i].Label
		v.Same = here[i].Same
		if here[i].State != model.Active {
			v.Problem = here[i].Reason
		}
	case !t.Initialized:
		v.Use = UseFree
	}

	switch {
	case t.ErrorState:
		v.Problem = "it reports an error state, as after tampering or a failed self-test: read the log of the HSM with its own tool"
	case t.Twin:
		v.Problem = "another token has the same serial number and label, so no authentication code is tried on either: " +
			"remove one of them, or change its label, with the HSM's own tool"
	case t.CodeLocked:
		v.Problem = "it is locked after too many wrong authentication codes: unlock it with the SO PIN"
	case t.CodeFinalTry:
		v.Problem = "one more wrong authentication code locks it"
	case t.CodeCountLow && v.Problem == "":
		v.Problem = "a wrong authentication code was tried since the last login"
	}

	return v
}
