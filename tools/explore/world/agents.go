package world

import (
	"maps"
	"os"
	"slices"

	"github.com/keyferry/keyferry/tools/explore/p11child"
)

var agentStale = Kind{"an agent that keeps running lists other keys or certificates than a new one", true}

// checkAgents starts a second agent for each machine of a client. Replicas are left out, because each would report itself.
func (w *World) checkAgents() error {
	for name, c := range w.Clients {
		if !c.InForce() || !w.Serves(c.Slot) {
			continue
		}
		if a := c.Credential.Agent; a != nil && a.File == "" && a.Knows(w.Running()) {
			if err := w.Eventually(func() error { return w.compareAgent(name, c.Slot, a) }); err != nil {
				return err
			}
		}
	}
	return nil
}

// compareAgent: both agents list the same. While a token cannot be asked, the older one may remember more.
func (w *World) compareAgent(name, slot string, old *Agent) error {
	dir := old.dir + "-new"
	defer os.RemoveAll(dir)
	defer os.Remove(dir + ".sock")

	if err := os.Symlink(old.dir, dir); err != nil {
		return err
	}

	fresh := &Agent{pin: old.pin}
	if err := w.RunAgent(fresh, dir); err != nil {
		return err
	}
	defer fresh.Kill()

	want, err := w.CallAgent(fresh, attemptLimit, p11child.Call{Do: p11child.Survey})
	if err != nil {
		return nil // there is nothing to compare; client-sign checks that a client is served
	}

	got, err := w.CallAgent(old, CommandLimit, p11child.Call{Do: p11child.Survey})
	has := entriesOf(got)
	should := entriesOf(want)
	same := maps.Equal(has, should)
	// While a token of the slot is closed or down, the older agent only has to list each key pair that the new one lists.
	if slices.ContainsFunc(w.Members, func(m *Machine) bool { return m.Seats[slot] != nil && !slices.Contains(w.Servers(slot), m) }) {
		same = !slices.ContainsFunc(want.Keys, func(k p11child.FoundKey) bool { return k.Public != nil && has[Digest(k.Public)] == Entry{} })
	}
	if !same {
		return w.Broken(agentStale, "the agent of %s lists %v (%v), and a new one %v", name, has, err, should)
	}
	return nil
}

// entriesOf returns the result of a survey: key pairs by fingerprint, and secret keys by label.
func entriesOf(a p11child.Answer) map[string]Entry {
	entries := map[string]Entry{}
	for _, k := range a.Keys {
		for name, h := range TokenOf([]p11child.FoundKey{k}) {
			if k.Public != nil {
				name = Digest(k.Public)
			}
			entries[name] = h.Entry
		}
	}
	return entries
}
