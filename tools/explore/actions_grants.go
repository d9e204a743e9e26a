package explore

import (
	"cmp"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/tools/explore/world"
)

var (
	purposes = []string{"other", "other", "ca", "ca,other"}
	keyNames = []string{"label", "label", "fingerprint"}
)

// grantActions decide what signing clients may use. A grant adds the client, or changes it. A request is a grant that waits for approval.
func grantActions() []action {
	return []action{
		{name: "grant-slot", weight: 6, takes: aSeat | aClient, hows: purposes, ops: "AddSigningClient ChangeSigningClient", when: grantable,
			run: func(w *world.World, t world.Target) error { return grant(w, t.M, t.Client, termsOf(w, t)) }},
		{name: "grant-key", weight: 3, takes: seatOfKey | aClient, hows: keyNames, when: grantable,
			run: func(w *world.World, t world.Target) error { return grant(w, t.M, t.Client, termsOf(w, t)) }},
		{name: "request-slot", weight: 1, takes: aSeat | aClient, hows: purposes, when: requestable, run: requestGrant},
		{name: "request-key", weight: 4, takes: seatOfKey | aClient, hows: keyNames, when: requestable, run: requestGrant},
		{name: "approve-grant", weight: 12, takes: aNode | aClient, when: grantWaits, run: approveGrant},
		{name: "withdraw-grant", weight: 2, takes: aNode | aClient, when: grantWaits, run: withdrawGrant},
		{name: "revoke-client", weight: 4, takes: aNode | aClient, ops: "RevokeSigningClient",
			when: func(w *world.World, t world.Target) bool { return w.Clients[t.Client].Slot != "" && !grantWaits(w, t) },
			run:  func(w *world.World, t world.Target) error { return revoke(w, t.M, t.Client) }},
		{name: "resume-client", weight: 8, takes: aNode | aClient, ops: "OpenSigningClient", run: resume,
			when: func(w *world.World, t world.Target) bool { // a token that was exposed must stay useless
				c := w.Clients[t.Client]
				return world.Resumable(w, t) || (c.Closed && world.Switchable(w, t)) || (c.Suspended && c.Credential.Ended == exposed)
			}},
		{name: "enroll-again", weight: 2, takes: aNode | aClient, ops: "CreateEnrollmentCode", run: enrollAgain,
			when: func(w *world.World, t world.Target) bool { // the node may have missed a revocation, which a person would know of
				c := w.Clients[t.Client]
				return c.Credential != nil && c.Credential.UsesModule() && c.Credential.Ended == "" && c.Request == "" && (!c.Suspended || !c.EverClosed)
			}},
	}
}

func termsOf(w *world.World, t world.Target) world.Terms {
	switch t.How {
	case "label":
		named := world.Terms{Slot: t.Slot, Uses: "ca,other", Name: t.K.Label, Key: t.Key}
		for _, k := range w.Keys {
			if k.Shares == world.Stems.FindString(t.K.Label) {
				named.Later = append(named.Later, k.Number)
			}
		}
		return named
	case "fingerprint":
		return world.Terms{Slot: t.Slot, Uses: "ca,other", Name: t.K.Fingerprint, Key: t.Key}
	}
	return world.Terms{Slot: t.Slot, Uses: t.How}
}

func grantable(w *world.World, t world.Target) bool {
	c, exists := w.Clients[t.Client]
	return slices.Contains(world.Guests, t.Client) && (!exists || (c.InForce() && c.Request == "")) && (t.K == nil || isCurrent(w, t))
}

// requestable leaves out new PKCS#11 clients, which have no credential to try before they are approved.
func requestable(w *world.World, t world.Target) bool {
	return grantable(w, t) && (t.Client != world.Server || w.Clients[world.Server].InForce())
}

func grantWaits(w *world.World, t world.Target) bool { return w.Clients[t.Client].Request != "" }

const appRights = "sign,derive,wrap,create-single,certificates,rename,delete"

// granting returns the act and the command that give a client other terms.
func granting(w *world.World, name string, to world.Terms) (act string, args []string) {
	command := "add"
	flags := []string{"--slot", to.Slot, "--purpose", to.Uses}
	_, exists := w.Clients[name]
	switch {
	case exists:
		command = "change"
	case name == world.Local:
		flags = append(flags, "--on-nodes")
	case name == world.Server:
		flags = append(flags, "--pkcs11", "--rights", "sign,create-single,delete")
	case name == world.AppOf(to.Slot):
		flags = append(flags, "--pkcs11", "--rights", appRights)
	default:
		flags = append(flags, "--per-minute", "60000")
	}

	if to.Replicas {
		flags = append(flags, "--replicas")
	}
	if to.Name != "" {
		flags = append(flags, "--key", to.Name)
	} else {
		flags = append(flags, "--all-keys")
	}
	return "signing." + command, append([]string{"clients", command, name}, flags...)
}

func grant(w *world.World, m *world.Machine, name string, to world.Terms) error {
	if name == world.Local { // the command waits for the agents
		if err := w.StartNodeAgents(); err != nil {
			return err
		}
	}

	act, args := granting(w, name, to)
	out, err := w.Change(m, act, "", args...)
	if err != nil {
		return err
	}

	c, exists := w.Clients[name]
	if !exists {
		if c.Credential, err = w.Keep(m, name, out); err != nil {
			return err
		}
	}

	c.Terms = to
	w.Clients[name] = c
	return nil
}

// requestGrant first sets a policy, unless one applies. A change that only takes something away is made at once.
func requestGrant(w *world.World, t world.Target) error {
	if !w.GuardsClients(t.Slot) {
		if err := do(w, world.Step{Action: "set-policy", Node: t.Node, How: "signing.add"}); err != nil {
			return err
		}
	}

	c, exists := w.Clients[t.Client]
	_, args := granting(w, t.Client, termsOf(w, t))
	out, err := w.Request(t.M, args...)
	if err == nil {
		c.Terms = termsOf(w, t)
	} else if requests, failed := w.NewRequests(t.M); failed != nil || len(requests) == 0 {
		return cmp.Or(failed, err)
	} else {
		c.Request = requests[0].ID
		c.Asked = termsOf(w, t)
	}

	if !exists {
		if c.Credential, err = w.Keep(t.M, t.Client, out); err != nil {
			return err
		}
	}
	w.Clients[t.Client] = c
	return nil
}

func approveGrant(w *world.World, t world.Target) error {
	used, err := w.Approve(t.M, w.Clients[t.Client].Request)
	if err == nil && !used {
		return errors.New("an approved grant is not carried out")
	}
	endRequest(w, t.Client, used)
	return err
}

func withdrawGrant(w *world.World, t world.Target) error {
	id := w.Clients[t.Client].Request
	endRequest(w, t.Client, false)
	return w.WithdrawID(t.M, id)
}

func endRequest(w *world.World, name string, granted bool) {
	c := w.Clients[name]
	if granted {
		c.Terms = c.Asked
	}
	c.Request = ""
	c.Asked = world.Terms{}
	w.Clients[name] = c
	if c.Slot == "" {
		c.Credential.End("never approved")
		delete(w.Clients, name)
	}
}

func revoke(w *world.World, m *world.Machine, name string) error {
	_, err := w.Change(m, "signing.revoke", "", "clients", "revoke", name)
	if err == nil {
		w.Clients[name].Credential.End("revoked")
		delete(w.Clients, name)
	}
	return err
}

// revokeMachines ends the PKCS#11 clients, when their machines cannot know the nodes any more.
func revokeMachines(w *world.World) error {
	for _, name := range world.ClientNames {
		c := w.Clients[name]
		if c.Credential == nil || c.Credential.Agent == nil {
			continue
		}
		if c.Request != "" {
			if err := withdrawGrant(w, world.Target{Step: world.Step{Client: name}, M: w.First()}); err != nil {
				return err
			}
		}

		err := revoke(w, w.First(), name)
		if world.Refused(err) && !slices.Contains(w.SeatedSlots(), c.Slot) { // the client has ended with its slot
			c.Credential.End("revoked")
			delete(w.Clients, name)
		} else if err != nil {
			return err
		}
	}

	return nil
}

// suspend records a restore or a forced recovery. The cluster may have missed a revocation.
func suspend(w *world.World) {
	for name, c := range w.Clients {
		c.Suspended = c.Slot != ""
		w.Clients[name] = c
	}
	endAPITokens(w, "from before a restore or a forced recovery")
	w.Lists = nil
}

const exposed = "exposed to a stolen node"

// expose ends all tokens, since a stolen node may have seen them.
func expose(w *world.World) {
	for name, c := range w.Clients {
		if !c.Credential.UsesModule() {
			c.Credential.End(exposed)
			c.Suspended = c.Slot != ""
			w.Clients[name] = c
		}
	}
	endAPITokens(w, exposed)
}

func resume(w *world.World, t world.Target) error {
	_, err := w.Change(t.M, "signing.open", "", "clients", "open", t.Client)
	c := w.Clients[t.Client]
	if err == nil {
		c.Suspended = false
		c.Closed = false
		w.Clients[t.Client] = c
	}
	return err
}

func enrollAgain(w *world.World, t world.Target) error {
	out, err := w.Change(t.M, "", "", "clients", "new-code", t.Client)
	if err != nil {
		return err
	}
	c := w.Clients[t.Client]
	c.Credential.End("replaced with a new code")
	if c.Credential, err = w.Keep(t.M, t.Client, out); err != nil {
		return err
	}
	c.Suspended = false
	w.Clients[t.Client] = c
	return nil
}
