// Package modules manages the PKCS#11 modules of a node: their registration, tokens, self-tests and wrapping capabilities.
package modules

import (
	"context"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/slots"
)

// Modules are the PKCS#11 modules of this node.
type Modules struct {
	h    *acts.Host
	deps Deps

	started     time.Time
	registering sync.Mutex // one change of the registered modules at a time
	unfinished  sync.Map   // the names of the results whose last automatic self-test did not end

	Untested chan struct{} // signaled when a token waits for its self-test
}

// Deps holds the dependencies of Modules on the rest of the node.
type Deps struct {
	All      func() []*hsm.Module
	Module   func(name string) (*hsm.Module, error)
	Health   func() map[string]Health
	Version  string // of the program
	Slots    Slots
	Identity Identity

	Configured []Entry // modules of the configuration: name and library
	Registry   *Registry
	Changed    func() // notifies other nodes that the HSMs here have changed

	SelfTest func(library string, test func() ([]hsm.Ability, error)) ([]hsm.Ability, error) // see node.Config; may be nil
}

// Slots are the slots of this node.
type Slots interface {
	Here() []slots.View
	One(slot string) (slots.View, error)
	Token(slot string) (*hsm.Token, error) // of an open slot
	Reattest(module string)                // reports again how its tokens wrap keys
	Know(module string)                    // finds the tokens of slots on a module that was just started
	KeepsCodesOf(module string) bool
	ModuleChanged(module string, e hsm.Event)
	Nudge()
}

// Identity is the admin token.
type Identity interface {
	IsOn(module, serial string) bool
	Refused() error // why it does not take its stored code
}

func New(h *acts.Host, deps Deps) *Modules {
	return &Modules{h: h, deps: deps, started: time.Now(), Untested: make(chan struct{}, 1)}
}

// Health is the running state of a module.
type Health struct {
	Up    bool
	Err   error // why not
	Since time.Time
}

// Reload restarts a module once no call is running in it, which reveals the tokens that other programs have created (PKCS#11 fixes
// the list of slots at C_Initialize). Open slots are reopened.
func (m *Modules) Reload(ctx context.Context, caller callers.Caller, module string) error {
	mod, err := m.deps.Module(module)
	if err != nil {
		return acts.Refusing(&model.Error{Code: model.NotFound, Message: err.Error()})
	}
	act := acts.Act{Caller: caller, Permission: model.MayManageSlots, Name: "module.reload", Object: "module/" + module, Detail: "node " + m.h.Name()}
	return m.h.Acts.DoLocally(ctx, act, func() error { return mod.Restart(ctx) })
}
