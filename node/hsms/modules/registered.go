package modules

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/hsms/libraries"
)

// A registration is the record of a module that was registered in the console, from the libraries that root has installed. Its
// settings cannot be changed: a service at another address would be sent the codes of its tokens.
type registration struct {
	Name     string
	Nickname string
	Library  string // libraries.Library.ID
	Disabled bool
	Settings []byte // sealed
	By       string
	Time     time.Time

	CallBudget int `json:",omitempty"`
}

func (r *registration) sealedName() string { return "settings of module " + r.Name }

// An Entry is one module of this node as administrators see it.
type Entry struct {
	Name       string    `json:"name"`
	Nickname   string    `json:"nickname,omitempty"`
	Library    string    `json:"library"`
	Configured bool      `json:"configured"` // in the configuration file, where root changes it
	Disabled   bool      `json:"disabled"`
	Problem    string    `json:"problem,omitempty"` // why it does not run
	Slots      []string  `json:"slots"`
	By         string    `json:"by,omitempty"`
	Time       time.Time `json:"time,omitzero"`

	CallBudget          int `json:"call_budget,omitempty"`           // the calls a second that are set for background work; left out for the default
	EffectiveCallBudget int `json:"effective_call_budget,omitempty"` // those that apply now; left out if the module has no budget, or does not run
}

// A NewEntry specifies a module to register.
type NewEntry struct {
	Library  string            `json:"library"`            // the ID of a library that is installed on this node
	Nickname string            `json:"nickname"`           // the display name, up to 60 characters; required
	Name     string            `json:"name,omitempty"`     // the name by which slots refer to it; derived from the nickname by default
	Settings map[string]string `json:"settings,omitempty"` // values for the settings that the library lists, by name
}

// maxRegistered bounds the registered modules: each is a process.
const maxRegistered = 20

// A Registry starts the registered modules. It works before the node belongs to a cluster.
type Registry struct {
	Node      string // its name
	Store     *store.Store
	Log       *slog.Logger
	Sealer    Sealer
	Installed func() []libraries.Library

	Running func() []*hsm.Module
	Config  func(name, path string, env map[string]string, initArgs string) hsm.Config // how a module of this node runs
	Start   func(hsm.Config)                                                           // makes it one of the node's
	Drop    func(name string)                                                          // ends it
}

// A Sealer encrypts stored secrets with the node key.
type Sealer interface {
	Seal(name string, plain []byte) ([]byte, error)
	Open(name string, sealed []byte) ([]byte, error)
}

func (g *Registry) library(id string) (libraries.Library, error) {
	list := g.Installed()
	i := slices.IndexFunc(list, func(l libraries.Library) bool { return l.ID == id })
	if at := slices.IndexFunc(list, func(l libraries.Library) bool { return l.Path == id }); i < 0 && at >= 0 {
		return libraries.Library{}, acts.Refuse("the configuration has this library under the name %q: give that instead of its path", list[at].ID)
	}
	if i < 0 {
		return libraries.Library{}, acts.Refuse("%q is not a PKCS#11 library that is installed on node %s: "+
			"install it, or have root add it to the configuration as [[library]]", id, g.Node)
	}
	if list[i].Problem != "" {
		return libraries.Library{}, acts.Refuse("this library cannot be used: %s", list[i].Problem)
	}
	return list[i], nil
}

// StartAll starts the registered modules. They need the node key, so a sealed node starts them later.
func (g *Registry) StartAll() {
	records, err := store.All[registration](g.Store, store.Registered)
	if err != nil {
		g.Log.Error("the registered modules cannot be read", "error", err)
	}
	for _, r := range records {
		if r.Disabled || g.Runs(r.Name) {
			continue
		}
		if err := g.start(r); err != nil {
			g.Log.Error("a registered module does not start", "module", r.Name, "error", err)
		}
	}
}

// Disabled reports whether an administrator has disabled a module.
func (g *Registry) Disabled(name string) bool {
	r, err := store.Get[registration](g.Store, store.Registered, name)
	return err == nil && r.Disabled
}

// Runs reports whether a module was started.
func (g *Registry) Runs(name string) bool { return g.running(name) != nil }

func (g *Registry) start(r registration) error {
	c, err := g.configOf(r)
	if err != nil {
		return err
	}
	g.Start(c)
	return nil
}

// configOf returns the configuration of a registered module.
func (g *Registry) configOf(r registration) (hsm.Config, error) {
	lib, err := g.library(r.Library)
	if err != nil {
		return hsm.Config{}, err
	}

	plain, err := g.Sealer.Open(r.sealedName(), r.Settings)
	if err != nil {
		return hsm.Config{}, err
	}
	defer clear(plain)

	var values map[string]string
	if err := json.Unmarshal(plain, &values); err != nil {
		return hsm.Config{}, err
	}
	if err := lib.Check(values); err != nil { // root may have changed what it asks for
		return hsm.Config{}, err
	}

	c := g.Config(r.Name, lib.Path, maps.Clone(lib.Env), lib.InitArgs)
	c.Secrets, c.Files = lib.Run(values)
	c.CallBudget = r.CallBudget
	return c, nil
}

// Entries lists the modules of this node, those of the configuration first.
func (m *Modules) Entries() []Entry {
	list := []Entry{}
	health := m.deps.Health()
	problem := func(name string) string {
		if h := health[name]; !h.Up && h.Err != nil {
			return h.Err.Error()
		}
		return ""
	}

	for _, c := range m.deps.Configured {
		list = append(list, Entry{Name: c.Name, Library: c.Library, Configured: true, Problem: problem(c.Name), Slots: m.slotsOf(c.Name),
			CallBudget: c.CallBudget, EffectiveCallBudget: m.deps.Registry.effectiveBudget(c.Name)})
	}

	records, err := store.All[registration](m.h.Store, store.Registered)
	if err != nil {
		m.h.Log.Error("the registered modules cannot be read", "error", err)
	}

	for _, r := range records {
		e := Entry{Name: r.Name, Nickname: r.Nickname, Library: r.Library, Disabled: r.Disabled,
			Problem: problem(r.Name), Slots: m.slotsOf(r.Name), By: r.By, Time: r.Time,
			CallBudget: r.CallBudget, EffectiveCallBudget: m.deps.Registry.effectiveBudget(r.Name)}
		if !r.Disabled && !m.deps.Registry.Runs(r.Name) {
			if _, err := m.deps.Registry.configOf(r); err != nil {
				e.Problem = err.Error()
			}
		}
		list = append(list, e)
	}

	return list
}

func (m *Modules) slotsOf(module string) []string {
	labels := []string{}
	for _, s := range m.deps.Slots.Here() {
		if s.Module == module {
			labels = append(labels, s.Label)
		}
	}
	return labels
}

// Register loads a library that root has installed, and keeps it as a module if it works.
func (m *Modules) Register(ctx context.Context, caller callers.Caller, q NewEntry) (Entry, error) {
	m.registering.Lock()
	defer m.registering.Unlock()
	q.Nickname = strings.TrimSpace(q.Nickname)
	r := registration{Name: cmp.Or(q.Name, nameFrom(q.Nickname)), Nickname: q.Nickname, Library: q.Library, By: caller.String(), Time: time.Now().UTC()}
	if err := m.checkRegistration(r); err != nil {
		return Entry{}, err
	}

	lib, err := m.deps.Registry.library(q.Library)
	if err != nil {
		return Entry{}, err
	}
	if err := lib.Check(q.Settings); err != nil {
		return Entry{}, acts.Refusing(err)
	}

	plain, err := json.Marshal(q.Settings)
	if err != nil {
		return Entry{}, err
	}
	defer clear(plain)

	if r.Settings, err = m.deps.Registry.Sealer.Seal(r.sealedName(), plain); err != nil {
		return Entry{}, err
	}

	act := acts.Act{Caller: caller, Permission: model.MayManageSlots, Name: "module.register", Object: "module/" + r.Name,
		Detail: "node " + m.h.Name() + ", library " + lib.Path}
	err = m.h.Acts.Do(ctx, act, func() error {
		if err := m.tryModule(ctx, r); err != nil {
			return err
		}
		if err := m.h.Store.Put(store.Registered, r.Name, r); err != nil {
			return err
		}
		return m.enableModule(r)
	})
	if err != nil {
		return Entry{}, err
	}
	m.awaitProfile(ctx, r.Name)
	return m.entry(r.Name)
}

// startTimeout bounds the wait for a library's first answer.
const startTimeout = 30 * time.Second

// tryModule starts a module once, in a process of its own, to see whether it works.
func (m *Modules) tryModule(ctx context.Context, r registration) error {
	c, err := m.deps.Registry.configOf(r)
	if err != nil {
		return err
	}

	var first error // the cause; later errors only follow from it
	c.Patience = startTimeout
	c.Written = nil
	c.Changed = func(e hsm.Event) { first = cmp.Or(first, e.Err) }
	mod := hsm.Start(c)
	ctx, cancel := context.WithTimeout(ctx, startTimeout+5*time.Second)
	defer cancel()

	_, err = mod.Info(ctx)
	mod.Close() // nothing changes after that
	if err == nil {
		return nil
	}
	if err = cmp.Or(first, err); hsm.CodeOf(err) == hsm.Timeout {
		err = fmt.Errorf("it did not answer within %d seconds", int(startTimeout.Seconds()))
	}
	return acts.Refuse("the library does not work as a PKCS#11 module, so it was not started: %w", err)
}

// enableModule starts a module, whose slots open then.
func (m *Modules) enableModule(r registration) error {
	if err := m.deps.Registry.start(r); err != nil {
		return err
	}
	m.deps.Slots.Know(r.Name)
	m.deps.Slots.Nudge()
	m.deps.Changed()
	return nil
}

// awaitProfile waits for the first answer of a module that was just started. It tells the kind of HSM, and so the default budget of calls.
func (m *Modules) awaitProfile(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if mod := m.deps.Registry.running(name); mod != nil {
		_, _ = mod.Info(ctx) // the module's entry shows a failure
	}
}

// checkRegistration refuses names that would be mistaken for others.
func (m *Modules) checkRegistration(r registration) error {
	if err := checkNickname(r.Nickname); err != nil {
		return err
	}
	if err := model.CheckNodeName(r.Name); err != nil {
		return acts.Refuse("the name of the module: %w", err)
	}

	entries := m.Entries()
	if slices.ContainsFunc(entries, func(e Entry) bool { return e.Name == r.Name }) {
		return acts.Refusing(&model.Error{Code: model.Conflict, Message: fmt.Sprintf("there is a module %q on node %s: choose another name", r.Name, m.h.Name())})
	}
	if len(entries)-len(m.deps.Configured) >= maxRegistered {
		return acts.Refuse("%d modules are registered on node %s, which is the most: remove one first", maxRegistered, m.h.Name())
	}
	if m.deps.Slots.KeepsCodesOf(r.Name) { // another service could be sent these codes
		return acts.Refuse("node %s still has authentication codes of tokens of an earlier module %q: choose another name", m.h.Name(), r.Name)
	}
	return nil
}

const maxNickname = 60 // characters

func checkNickname(s string) error {
	switch {
	case s == "":
		return acts.Refuse("enter a nickname for the module")
	case len([]rune(s)) > maxNickname:
		return acts.Refuse("the nickname has more than %d characters", maxNickname)
	case strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }):
		return acts.Refuse("the nickname has characters that cannot be printed")
	}
	return nil
}

// nameFrom derives a name from a nickname: "Luna, rack 2" becomes luna-rack-2.
func nameFrom(nickname string) string {
	parts := strings.FieldsFunc(strings.ToLower(nickname), func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') })
	name := strings.Join(parts, "-")
	return strings.Trim(name[:min(len(name), 30)], "-")
}

func (m *Modules) entry(name string) (Entry, error) {
	list := m.Entries()
	if i := slices.IndexFunc(list, func(e Entry) bool { return e.Name == name }); i >= 0 {
		return list[i], nil
	}
	return Entry{}, acts.Refusing(&model.Error{Code: model.NotFound, Message: fmt.Sprintf("there is no PKCS#11 module %q on node %s", name, m.h.Name())})
}

// registered returns the record of a registered module. It refuses one from the configuration.
func (m *Modules) registered(name string) (registration, error) {
	r, err := store.Get[registration](m.h.Store, store.Registered, name)
	if !errors.Is(err, store.ErrAbsent) {
		return r, err
	}
	e, err := m.entry(name)
	if err == nil {
		err = acts.Refuse("module %s is set in the configuration file of node %s, so only root can change it there", e.Name, m.h.Name())
	}
	return r, err
}

// A Changes holds changes to a registered module.
type Changes struct {
	Nickname *string `json:"nickname,omitempty"` // the display name, up to 60 characters
	Disabled *bool   `json:"disabled,omitempty"` // whether the module is disabled, which closes its slots; unchanged by default

	CallBudget *int `json:"call_budget,omitempty"` // PKCS#11 calls a second for background work, up to 1000; 0 restores the default
}

var ErrDisabled = errors.New("an administrator has disabled it")

// Change gives a registered module another nickname or budget of calls, disables it, or enables it again.
func (m *Modules) Change(ctx context.Context, caller callers.Caller, name string, q Changes) (Entry, error) {
	m.registering.Lock()
	defer m.registering.Unlock()
	r, err := m.registered(name)
	if err != nil {
		return Entry{}, err
	}

	was := r.Disabled
	detail := []string{"node " + m.h.Name()}
	if q.Nickname != nil {
		r.Nickname = strings.TrimSpace(*q.Nickname)
		if err := checkNickname(r.Nickname); err != nil {
			return Entry{}, err
		}
		detail = append(detail, "nickname "+r.Nickname)
	}

	if q.Disabled != nil {
		r.Disabled = *q.Disabled
		detail = append(detail, map[bool]string{true: "disabled", false: "enabled"}[r.Disabled])
	}

	if q.CallBudget != nil {
		r.CallBudget = *q.CallBudget
		if err := checkCallBudget(r.CallBudget); err != nil {
			return Entry{}, err
		}
		detail = append(detail, describeCallBudget(r.CallBudget))
	}

	act := acts.Act{Caller: caller, Permission: model.MayManageSlots, Name: "module.change", Object: "module/" + name, Detail: strings.Join(detail, ", ")}
	err = m.h.Acts.Do(ctx, act, func() error {
		if !r.Disabled && !m.deps.Registry.Runs(name) {
			if err := m.tryModule(ctx, r); err != nil {
				return err
			}
		}

		if err := m.h.Store.Put(store.Registered, name, r); err != nil {
			return err
		}
		if mod := m.deps.Registry.running(name); mod != nil && q.CallBudget != nil {
			mod.SetCallBudget(r.CallBudget)
		}

		switch {
		case r.Disabled && !was:
			m.deps.Registry.Drop(name)
			m.markSlotsDown(name, ErrDisabled)
		case !r.Disabled && !m.deps.Registry.Runs(name):
			return m.enableModule(r)
		}
		return nil
	})
	if err != nil {
		return Entry{}, err
	}
	if was && !r.Disabled {
		m.awaitProfile(ctx, name)
	}
	return m.entry(name)
}

// markSlotsDown marks the slots of a stopped module as down, with the reason.
func (m *Modules) markSlotsDown(module string, why error) {
	for _, s := range m.deps.Slots.Here() {
		if s.Module == module { // its login is gone
			m.deps.Slots.ModuleChanged(module, hsm.Event{Serial: s.Serial, Err: why})
		}
	}
	m.deps.Slots.ModuleChanged(module, hsm.Event{Err: why})
	m.deps.Changed()
}

// Remove forgets a registered module that no slot uses.
func (m *Modules) Remove(ctx context.Context, caller callers.Caller, name string) error {
	m.registering.Lock()
	defer m.registering.Unlock()
	if _, err := m.registered(name); err != nil {
		return err
	}

	act := acts.Act{Caller: caller, Permission: model.MayManageSlots, Name: "module.remove", Object: "module/" + name, Detail: "node " + m.h.Name()}
	return m.h.Acts.Do(ctx, act, func() error {
		if used := m.slotsOf(name); len(used) > 0 {
			return acts.Refuse("slots on node %s use module %s: %s. Remove them from this node first, or disable the module", m.h.Name(), name, strings.Join(used, ", "))
		}
		if m.deps.Slots.KeepsCodesOf(name) {
			return acts.Refuse("only node %s knows the authentication codes of tokens in module %s whose slots were removed, "+
				"and nobody could use them any more: disable the module instead", m.h.Name(), name)
		}
		if err := m.h.Store.Drop(store.Registered, name); err != nil {
			return err
		}
		m.deps.Registry.Drop(name)
		m.deps.Changed()
		return nil
	})
}
