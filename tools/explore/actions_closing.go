package explore

import (
	"slices"
	"time"
)

// People close clients, and open them with or without an end. The promise: a closed client signs nothing, whatever else happens, until it
// is opened.

var closedSigns = kind{"a client signs although it was closed, or its period has ended", true}

// shortPeriod ends within the step that begins it.
const shortPeriod = 2 * time.Second

func closingActions() []action {
	return []action{
		{name: "close-client", weight: 3, takes: aNode | aClient, ops: "CloseSigningClient", when: switchable, run: (*world).closeClient},
		{name: "open-client", weight: 8, takes: aNode | aClient, hows: []string{"endless", "period", "short"}, ops: "OpenSigningClient",
			when: func(w *world, t target) bool { return switchable(w, t) && w.clients[t.client].closed }, run: (*world).openClient},
	}
}

func switchable(w *world, t target) bool {
	c := w.clients[t.client]
	return slices.Contains(guests, t.client) && c.slot != "" && !c.suspended && c.credential.ended == "" && c.request == "" && w.program.closes
}

func (w *world) closeClient(t target) error {
	if _, err := w.change(t.m, "signing.close", "", "clients", "close", t.client); err != nil {
		return err
	}

	c := w.clients[t.client]
	c.closed = true
	c.everClosed = true
	w.clients[t.client] = c
	return nil
}

func (w *world) openClient(t target) error {
	args := []string{"clients", "open", t.client}
	switch t.how {
	case "period":
		args = append(args, "--for", "24h")
	case "short":
		args = append(args, "--for", shortPeriod.String())
	}
	if _, err := w.change(t.m, "signing.open", "", args...); err != nil {
		return err
	}

	if t.how == "short" { // the nodes must close it again
		time.Sleep(shortPeriod)
		return nil
	}
	c := w.clients[t.client]
	c.closed = false
	w.clients[t.client] = c
	return nil
}
