package explore

import (
	"time"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// People close clients, and open them with or without an end. The promise: a closed client signs nothing, whatever else happens, until it
// is opened.

// shortPeriod ends within the step that begins it.
const shortPeriod = 2 * time.Second

func closingActions() []action {
	return []action{
		{name: "close-client", weight: 3, takes: aNode | aClient, ops: "CloseSigningClient", when: world.Switchable, run: closeClient},
		{name: "open-client", weight: 8, takes: aNode | aClient, hows: []string{"endless", "period", "short"}, ops: "OpenSigningClient",
			when: func(w *world.World, t world.Target) bool { return world.Switchable(w, t) && w.Clients[t.Client].Closed }, run: openClient},
	}
}

func closeClient(w *world.World, t world.Target) error {
	if _, err := w.Change(t.M, "signing.close", "", "clients", "close", t.Client); err != nil {
		return err
	}

	c := w.Clients[t.Client]
	c.Closed = true
	c.EverClosed = true
	w.Clients[t.Client] = c
	return nil
}

func openClient(w *world.World, t world.Target) error {
	args := []string{"clients", "open", t.Client}
	switch t.How {
	case "period":
		args = append(args, "--for", "24h")
	case "short":
		args = append(args, "--for", shortPeriod.String())
	}
	if _, err := w.Change(t.M, "signing.open", "", args...); err != nil {
		return err
	}

	if t.How == "short" { // the nodes must close it again
		time.Sleep(shortPeriod)
		return nil
	}
	c := w.Clients[t.Client]
	c.Closed = false
	w.Clients[t.Client] = c
	return nil
}
