package explore

import (
	"maps"
	"os"
	"slices"
)

var agentStale = kind{"an agent that keeps running lists other keys or certificates than a new one", true}

// checkAgents starts a second agent for each machine of a client. Replicas are left out, because each would report itself.
func (w *world) checkAgents() error {
	for name, c := range w.clients {
		if !c.inForce() || !w.serves(c.slot) {
			continue
		}
		if a := c.credential.agent; a != nil && a.file == "" && a.knows(w.running()) {
			if err := w.eventually(func() error { return w.compareAgent(name, c.slot, a) }); err != nil {
				return err
			}
		}
	}
	return nil
}

// compareAgent: both agents list the same. While a token cannot be asked, the older one may remember more.
func (w *world) compareAgent(name, slot string, old *agent) error {
	dir := old.dir + "-new"
	defer os.RemoveAll(dir)
	defer os.Remove(dir + ".sock")

	if err := os.Symlink(old.dir, dir); err != nil {
		return err
	}

	fresh := &agent{pin: old.pin}
	if err := w.runAgent(fresh, dir); err != nil {
		return err
	}
	defer fresh.kill()

	want, err := w.callAgent(fresh, attemptLimit, call{Do: survey})
	if err != nil {
		return nil // there is nothing to compare; client-sign checks that a client is served
	}

	got, err := w.callAgent(old, commandLimit, call{Do: survey})
	has := entriesOf(got)
	should := entriesOf(want)
	same := maps.Equal(has, should)
	// While a token of the slot is closed or down, the older agent only has to list each key pair that the new one lists.
	if slices.ContainsFunc(w.members, func(m *machine) bool { return m.seats[slot] != nil && !slices.Contains(w.servers(slot), m) }) {
		same = !slices.ContainsFunc(want.Keys, func(k foundKey) bool { return k.Public != nil && has[digest(k.Public)] == entry{} })
	}
	if !same {
		return w.broken(agentStale, "the agent of %s lists %v (%v), and a new one %v", name, has, err, should)
	}
	return nil
}

// entriesOf returns the result of a survey: key pairs by fingerprint, and secret keys by label.
func entriesOf(a answer) map[string]entry {
	entries := map[string]entry{}
	for _, k := range a.Keys {
		for name, h := range tokenOf([]foundKey{k}) {
			if k.Public != nil {
				name = digest(k.Public)
			}
			entries[name] = h.entry
		}
	}
	return entries
}
