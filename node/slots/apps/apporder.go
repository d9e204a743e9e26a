package apps

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// inOrder sorts applications after their dependencies, and otherwise by name. The cluster refuses cycles.
func inOrder(apps map[string]model.App, names []string) []string {
	var all []string
	seen := map[string]bool{}
	var visit func(name string)
	visit = func(name string) {
		if seen[name] {
			return
		}
		seen[name] = true
		for _, before := range slices.Sorted(slices.Values(apps[name].After)) {
			visit(before)
		}
		all = append(all, name)
	}
	for _, name := range slices.Sorted(slices.Values(names)) {
		visit(name)
	}
	return slices.DeleteFunc(all, func(name string) bool { return !slices.Contains(names, name) })
}

// waits returns what keeps an application from starting on a node, or "". slot reports whether the node has a token in a
// slot, and whether that is open.
func waits(apps map[string]model.App, name, node string, slot func(label string) (there, open bool)) string {
	app := apps[name]
	here := 0
	for _, label := range app.Slots {
		there, open := slot(label)
		if there {
			here++
		}
		if there && !open {
			return fmt.Sprintf("slot %s, which is not active", label)
		}
	}
	if here == 0 && len(app.Slots) > 0 {
		return fmt.Sprintf("one of its slots, which node %s does not have", node)
	}
	for _, before := range app.After {
		b, ok := apps[before]
		if !ok || !b.On(node) {
			continue
		}
		if why := waits(apps, before, node, slot); why != "" {
			return fmt.Sprintf("application %s, which waits for %s", before, why)
		}
	}
	return ""
}

// AppWaits returns what an application waits for on a node according to the cluster's state, or "".
func AppWaits(s *state.State, name, node string) string {
	return waits(s.Apps, name, node, func(label string) (there, open bool) {
		seat, there := s.Slots[label].Seats[node]
		return there, seat.State == model.Active
	})
}

// Waits returns what an application waits for on a node, or "". For this node it uses local state, which is never behind.
func (a *Apps) Waits(name, node string) string {
	if node == a.h.Name() {
		return a.waits(name)
	}
	return AppWaits(a.h.State(), name, node)
}

// localApps returns the applications of this node.
func (a *Apps) localApps() map[string]model.App {
	if a.h.IsRehearsal() { // they are those of the real cluster
		return nil
	}
	apps := maps.Clone(a.h.State().Apps)
	maps.DeleteFunc(apps, func(_ string, app model.App) bool { return !app.On(a.h.Name()) })
	return apps
}

// waits is Waits for this node, and needs no quorum. A slot whose module is restarting counts as open: it reopens
// automatically, and applications have their own sessions.
func (a *Apps) waits(name string) string {
	return waits(a.h.State().Apps, name, a.h.Name(), a.slots.Opened)
}
