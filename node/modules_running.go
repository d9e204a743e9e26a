package node

import (
	"path/filepath"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/hsms/libraries"
	"github.com/keyferry/keyferry/node/hsms/modules"
)

// newRegistry returns the registry of the modules that administrators have added.
func newRegistry(n *Node) *modules.Registry {
	return &modules.Registry{Node: n.cfg.Name, Store: n.store, Log: n.log, Sealer: n.sealer, Installed: n.Libraries,
		Running: n.runningModules, Start: n.startModule, Drop: n.dropModule,
		Config: func(name, path string, env map[string]string, initArgs string) hsm.Config {
			return n.moduleConfig(ModuleConfig{Name: name, Path: path, Env: env, InitArgs: initArgs})
		}}
}

// Libraries returns the libraries that can be registered as modules on this node.
func (n *Node) Libraries() []libraries.Library {
	return libraries.Find(n.currentConfig().Libraries, n.cfg.LibraryOwner)
}

func (n *Node) moduleConfig(m ModuleConfig) hsm.Config {
	return hsm.Config{
		Name: m.Name, Path: m.Path, Env: m.Env, InitArgs: m.InitArgs, CallBudget: m.CallBudget, Command: n.cfg.Command,
		Lock: filepath.Join(n.cfg.Dir, "module-"+m.Name+".lock"), Log: n.log,
		Changed: func(e hsm.Event) { n.moduleChanged(m.Name, e) },
		Written: func(serial string) { n.moduleWritten(m.Name, serial) },
		Fault:   func(op string, call func() error) error { return n.cfg.Write("token: "+op, call) },
	}
}

// runningModules returns the node's modules: the configured ones in their order, then the registered ones.
func (n *Node) runningModules() []*hsm.Module {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.modules
}

// ModuleCalls returns how many PKCS#11 calls each module has had since it was started.
func (n *Node) ModuleCalls() map[string]uint64 {
	calls := map[string]uint64{}
	for _, m := range n.runningModules() {
		calls[m.Name()] = m.Calls()
	}
	return calls
}

// startModule starts a module and adds it to the node.
func (n *Node) startModule(c hsm.Config) {
	n.mu.Lock()
	n.healths[c.Name] = modules.Health{Since: time.Now()}
	n.mu.Unlock()
	m := hsm.Start(c)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.modules = append(slices.Clip(n.modules), m) // readers of the list keep the old one
}

// dropModule stops a registered module and removes it from the node.
func (n *Node) dropModule(name string) {
	n.mu.Lock()
	i := slices.IndexFunc(n.modules, func(m *hsm.Module) bool { return m.Name() == name })
	var mod *hsm.Module
	if i >= 0 {
		mod = n.modules[i]
		n.modules = slices.Delete(slices.Clone(n.modules), i, i+1)
	}
	n.mu.Unlock()

	if mod != nil {
		mod.Close()
	}

	n.mu.Lock()
	delete(n.healths, name)
	n.mu.Unlock()
}
