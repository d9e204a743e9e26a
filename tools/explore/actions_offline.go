package explore

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/tools/explore/world"
)

var (
	offlineNotAlone = world.Kind{Name: "an offline machine has another node or a client"}
	offlineEnded    = world.Kind{Name: "a restore ends the declaration of an offline machine"}
)

// mayGoOffline leaves out the restore of sealed keys, which are sealed again only with a second node.
func mayGoOffline(w *world.World, t world.Target) bool {
	return t.How != "restore" || w.Find(func(k *world.Key) bool { return k.Sealed }) == nil
}

// offlineStatus is what the status says of an offline machine. Other clusters have no ceremony.
type offlineStatus struct {
	Nodes    []struct{ Name string }
	Ceremony *struct{}
}

// goOffline: an offline machine has one node and no clients elsewhere, and its restore ends with closed slots. The action ends the
// declaration again, because the other promises are those of a cluster in operation.
func goOffline(w *world.World, t world.Target) error {
	var earlier invitation
	if len(w.Members) == 1 && w.Owner != nil {
		var err error
		if earlier, err = invite(w, spareName); err != nil {
			return err
		}
	}

	if _, err := w.Change(t.M, "settings.set", "", "cluster", "settings", "--offline"); err != nil {
		return err
	}

	for _, slot := range world.SlotNames {
		w.Closed[slot] = true
	}

	failed := useOffline(w, t, earlier)
	if failed != nil && !world.Refused(failed) {
		return failed
	}

	if _, err := w.Change(w.First(), "settings.set", "", "cluster", "settings", "--offline=false"); err != nil {
		return fmt.Errorf("the declaration cannot be ended: %v", err) // no refusal, because the record could not follow
	}
	return failed
}

func useOffline(w *world.World, t world.Target, earlier invitation) error {
	if _, err := w.Change(t.M, "", "", "audit", "minutes", "--present", "Anna Adler"); err != nil {
		return err
	}
	if err := tryToAddClients(w, t.M); err != nil {
		return err
	}
	if err := tryToJoin(w, earlier); err != nil {
		return err
	}
	if err := checkOffline(w); err != nil || t.How != "restore" {
		return err
	}

	if err := do(w, world.Step{Action: comparedRestore, Fresh: t.Fresh, How: "calm"}); err != nil {
		return err
	}
	return checkOffline(w)
}

// tryToAddClients approves the requests for clients that were waiting, and asks for a new one.
func tryToAddClients(w *world.World, m *world.Machine) error {
	for _, name := range world.ClientNames {
		if id := w.Clients[name].Request; id != "" {
			used, err := w.Approve(m, id)
			if err != nil && !world.Refused(err) {
				return err
			}
			endRequest(w, name, used)
		}
	}

	if _, err := w.Change(m, "", "", "clients", "create", "late", "--slot", world.SlotNames[0], "--all-keys"); !world.Refused(err) {
		return err
	}
	return nil
}

// tryToJoin lets a new machine use an invitation from before the declaration, if there is one.
func tryToJoin(w *world.World, i invitation) error {
	if i.Invitation == "" {
		return nil
	}

	m, err := w.NewMachine(spareName)
	if err != nil {
		return err
	}
	defer m.Kill()

	if _, err := w.Typed(m, i.Invitation, "join"); !world.Refused(err) {
		return err
	}
	return nil
}

func checkOffline(w *world.World) error {
	var clients []world.ListedClient
	var s offlineStatus
	if err := w.First().GetAll(world.Query{Path: "/status", Into: &s}, world.Query{Path: "/signing-clients", Into: &clients}); err != nil {
		return err
	}

	clients = slices.DeleteFunc(clients, func(c world.ListedClient) bool { return c.OnNodes })
	switch {
	case s.Ceremony == nil:
		return w.Broken(offlineEnded, "its status has no ceremony")
	case len(s.Nodes) != 1 || len(clients) > 0:
		return w.Broken(offlineNotAlone, "it has the nodes %v, and %d clients", s.Nodes, len(clients))
	}
	return nil
}
