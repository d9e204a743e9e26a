package explore

import (
	"fmt"
	"slices"
)

var (
	offlineNotAlone = kind{"an offline machine has another node or a client", false}
	offlineEnded    = kind{"a restore ends the declaration of an offline machine", false}
)

// hasOfflineRoots reports whether a program has offline machines and carried backups, and restores certificates. Those came with the release
// that closes clients.
func (p program) hasOfflineRoots() bool { return p.closes }

// mayGoOffline leaves out the restore of sealed keys, which are sealed again only with a second node.
func mayGoOffline(w *world, t target) bool {
	return w.program.hasOfflineRoots() && (t.how != "restore" || w.find(func(k *key) bool { return k.sealed }) == nil)
}

// offlineStatus is what the status says of an offline machine. Other clusters have no ceremony.
type offlineStatus struct {
	Nodes    []struct{ Name string }
	Ceremony *struct{}
}

// goOffline: an offline machine has one node and no clients elsewhere, and its restore ends with closed slots. The action ends the
// declaration again, because the other promises are those of a cluster in operation.
func (w *world) goOffline(t target) error {
	var earlier invitation
	if len(w.members) == 1 && w.owner != nil {
		var err error
		if earlier, err = w.invite(spareName); err != nil {
			return err
		}
	}

	if _, err := w.change(t.m, "settings.set", "", "cluster", "settings", "--offline"); err != nil {
		return err
	}

	for _, slot := range slotNames {
		w.closed[slot] = true
	}

	failed := w.useOffline(t, earlier)
	if failed != nil && !refused(failed) {
		return failed
	}

	if _, err := w.change(w.first(), "settings.set", "", "cluster", "settings", "--offline=false"); err != nil {
		return fmt.Errorf("the declaration cannot be ended: %v", err) // no refusal, because the record could not follow
	}
	return failed
}

func (w *world) useOffline(t target, earlier invitation) error {
	if err := w.tryToAddClients(t.m); err != nil {
		return err
	}
	if err := w.tryToJoin(earlier); err != nil {
		return err
	}
	if err := w.checkOffline(); err != nil || t.how != "restore" {
		return err
	}

	if err := w.do(step{action: comparedRestore, fresh: t.fresh, how: "calm"}); err != nil {
		return err
	}
	return w.checkOffline()
}

// tryToAddClients approves the requests for clients that were waiting, and asks for a new one.
func (w *world) tryToAddClients(m *machine) error {
	for _, name := range clientNames {
		if id := w.clients[name].request; id != "" {
			used, err := w.approve(m, id)
			if err != nil && !refused(err) {
				return err
			}
			w.endRequest(name, used)
		}
	}

	if _, err := w.change(m, "", "", "clients", "create", "late", "--slot", slotNames[0]); !refused(err) {
		return err
	}
	return nil
}

// tryToJoin lets a new machine use an invitation from before the declaration, if there is one.
func (w *world) tryToJoin(i invitation) error {
	if i.Invitation == "" {
		return nil
	}

	m, err := w.newMachine(spareName)
	if err != nil {
		return err
	}
	defer m.kill()

	if _, err := w.typed(m, i.Invitation, "join"); !refused(err) {
		return err
	}
	return nil
}

func (w *world) checkOffline() error {
	var clients []listedClient
	var s offlineStatus
	if err := w.first().getAll(query{"/status", &s}, query{"/signing-clients", &clients}); err != nil {
		return err
	}

	clients = slices.DeleteFunc(clients, func(c listedClient) bool { return c.OnNodes })
	switch {
	case s.Ceremony == nil:
		return w.broken(offlineEnded, "its status has no ceremony")
	case len(s.Nodes) != 1 || len(clients) > 0:
		return w.broken(offlineNotAlone, "it has the nodes %v, and %d clients", s.Nodes, len(clients))
	}
	return nil
}
