package node

import (
	"errors"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/audit/hsmevents"
	"github.com/keyferry/keyferry/node/slots"
)

// newWatcher returns the watcher of this node's HSMs, which also tells the slots of missing tokens.
func (m *Member) newWatcher() *hsmevents.Watcher {
	w := hsmevents.New(m.host, m.watchedModules, m.watchedTokens)
	w.Missing = func(t hsmevents.Token, missing bool) { m.Slots.SetMissing(t.Slot, t.Serial, missing) }
	return w
}

// watchedModules returns the modules whose failures are logged.
func (m *Member) watchedModules() (list []hsmevents.Module) {
	for _, mod := range m.node.runningModules() {
		list = append(list, mod)
	}
	return list
}

// watchedTokens returns the tokens whose events are logged: the admin token, and those of the slots.
func (m *Member) watchedTokens() []hsmevents.Token {
	id := m.Identity
	id.mu.Lock()
	admin := hsmevents.Token{Module: id.rec.Module, Serial: id.rec.Serial, Expected: true}
	id.mu.Unlock()
	admin.Absent = errors.Is(id.Trouble(), hsm.NoToken)
	admin.Refuses = id.Refused() != nil

	list := []hsmevents.Token{admin}
	state := m.State()
	for _, v := range m.Slots.Here() {
		inv := state.Keys[v.Label][m.Name()]
		list = append(list, hsmevents.Token{Slot: v.Label, Module: v.Module, Serial: v.Serial, Expected: m.expectsToken(v), Absent: v.NoToken,
			Refuses: v.CodeRefused && !v.SharedCode, Emptied: inv.List().Len() == 0 && len(inv.Unlogged)+len(inv.Lost) > 0})
	}
	return list
}

// expectsToken reports whether the token of a slot should be connected. People may take it away once they have deactivated the slot, and
// a card or a small device whenever its slot waits for a code.
func (m *Member) expectsToken(v slots.View) bool {
	mod, err := m.node.module(v.Module)
	if err != nil {
		return false
	}

	token := mod.Token(v.Serial)
	if token.StaysOpen() || v.Mode == model.Generated || v.Kept {
		return true
	}
	portable := token.Profile().OnCard() || token.Profile().Family != ""
	return v.ClosedBy == "" && !portable
}
