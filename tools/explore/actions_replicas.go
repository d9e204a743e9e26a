package explore

import (
	"path/filepath"
	"slices"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// replicaActions make the server a client for replicas. It then takes part in all actions of clients.
var replicaActions = []action{
	{name: "grant-replicas", weight: 3, takes: aSeat, run: grantReplicas,
		when: func(w *world.World, t world.Target) bool { _, exists := w.Clients[world.Server]; return !exists }},
	{name: "replace-credential", weight: 8, takes: aNode | aKey, run: replaceCredential,
		when: func(w *world.World, t world.Target) bool { // a node that has missed two replacements would not know the file
			c := w.Clients[world.Server]
			return w.HasReplicas() && c.InForce() && c.Request == "" && c.Uses == "ca,other" && c.Names(t.K) && world.ClientSees(w, t) &&
				!c.Credential.Agent.Replaced && c.Credential.Agent.Knows(w.Members)
		}},
}

func grantReplicas(w *world.World, t world.Target) error {
	return grant(w, t.M, world.Server, world.Terms{Slot: t.Slot, Uses: "ca,other", Replicas: true})
}

// replaceCredential: the copy that runs keeps signing, and so does one that starts with the new file.
func replaceCredential(w *world.World, t world.Target) error {
	printed, err := w.Change(t.M, "", "", "clients", "new-code", world.Server)
	if err != nil {
		return err
	}

	a := w.Clients[world.Server].Credential.Agent
	if _, err := w.Redeem(world.Server, world.Secret.FindString(printed), "credential", "replace", a.File); err != nil {
		return err
	}

	a.Replaced = true
	a.Nodes = slices.Clone(w.Members)
	t.Client = world.Server
	if err := clientSign(w, t); err != nil {
		return err
	}

	w.Note("%s$ keyferry-client agent --credential %s", world.Server, filepath.Base(a.File))
	a.Kill()
	if err := w.RunAgent(a, filepath.Dir(a.File)+"-next"); err != nil {
		return err
	}
	return clientSign(w, t)
}
