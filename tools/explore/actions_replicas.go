package explore

import (
	"path/filepath"
	"slices"
)

// replicaActions make the server a client for replicas. It then takes part in all actions of clients.
var replicaActions = []action{
	{name: "grant-replicas", weight: 3, takes: aSeat, run: (*world).grantReplicas,
		when: func(w *world, t target) bool { _, exists := w.clients[server]; return !exists }},
	{name: "replace-credential", weight: 8, takes: aNode | aKey, run: (*world).replaceCredential,
		when: func(w *world, t target) bool { // a node that has missed two replacements would not know the file
			c := w.clients[server]
			return w.hasReplicas() && c.inForce() && c.request == "" && c.uses == "ca,other" && c.names(t.k) && clientSees(w, t) &&
				!c.credential.agent.replaced && c.credential.agent.knows(w.members)
		}},
}

func (w *world) hasReplicas() bool {
	c := w.clients[server].credential
	return c != nil && c.agent.file != ""
}

func (w *world) grantReplicas(t target) error {
	return w.grant(t.m, server, terms{slot: t.slot, uses: "ca,other", replicas: true})
}

// replaceCredential: the copy that runs keeps signing, and so does one that starts with the new file.
func (w *world) replaceCredential(t target) error {
	printed, err := w.change(t.m, "", "", "clients", "new-code", server)
	if err != nil {
		return err
	}

	a := w.clients[server].credential.agent
	if _, err := w.redeem(server, secret.FindString(printed), "credential", "replace", a.file); err != nil {
		return err
	}

	a.replaced = true
	a.nodes = slices.Clone(w.members)
	t.client = server
	if err := w.clientSign(t); err != nil {
		return err
	}

	w.note("%s$ keyferry-client agent --credential %s", server, filepath.Base(a.file))
	a.kill()
	if err := w.runAgent(a, filepath.Dir(a.file)+"-next"); err != nil {
		return err
	}
	return w.clientSign(t)
}
