package modules

import "github.com/keyferry/keyferry/node/base/store"

// LibrariesChanged starts the registered modules that could not run with the earlier configuration. Those that run are not disturbed.
func (m *Modules) LibrariesChanged() {
	m.registering.Lock()
	defer m.registering.Unlock()
	records, err := store.All[registration](m.h.Store, store.Registered)
	if err != nil {
		m.h.Log.Error("the registered modules cannot be read", "error", err)
	}

	for _, r := range records {
		if r.Disabled || m.deps.Registry.Runs(r.Name) {
			continue
		}
		if err := m.enableModule(r); err != nil {
			m.h.Log.Error("a registered module does not start", "module", r.Name, "error", err)
		}
	}
}
