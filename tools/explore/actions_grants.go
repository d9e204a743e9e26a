package explore

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// The names of signing clients are used again after a revocation. Each slot also has an application with all rights.
const server = "server" // uses the module, and can replace its key

var (
	guests      = []string{"build", "deploy", server, local}
	clientNames = append(slices.Clone(guests), appOf(slotNames[0]), appOf(slotNames[1]))
)

func appOf(slot string) string { return slot + "-app" }

var (
	purposes = []string{"other", "other", "ca", "ca,other"}
	keyNames = []string{"label", "label", "fingerprint"}
)

// grantActions decide what signing clients may use. A grant adds the client, or changes it. A request is a grant that waits for approval.
func grantActions() []action {
	return []action{
		{name: "grant-slot", weight: 6, takes: aSeat | aClient, hows: purposes, ops: "AddSigningClient ChangeSigningClient", when: grantable,
			run: func(w *world, t target) error { return w.grant(t.m, t.client, w.termsOf(t)) }},
		{name: "grant-key", weight: 3, takes: seatOfKey | aClient, hows: keyNames, when: grantable,
			run: func(w *world, t target) error { return w.grant(t.m, t.client, w.termsOf(t)) }},
		{name: "request-slot", weight: 1, takes: aSeat | aClient, hows: purposes, when: requestable, run: (*world).requestGrant},
		{name: "request-key", weight: 4, takes: seatOfKey | aClient, hows: keyNames, when: requestable, run: (*world).requestGrant},
		{name: "approve-grant", weight: 12, takes: aNode | aClient, when: grantWaits, run: (*world).approveGrant},
		{name: "withdraw-grant", weight: 2, takes: aNode | aClient, when: grantWaits, run: (*world).withdrawGrant},
		{name: "revoke-client", weight: 4, takes: aNode | aClient, ops: "RevokeSigningClient",
			when: func(w *world, t target) bool { return w.clients[t.client].slot != "" && !grantWaits(w, t) },
			run:  func(w *world, t target) error { return w.revoke(t.m, t.client) }},
		{name: "resume-client", weight: 8, takes: aNode | aClient, ops: "OpenSigningClient", run: (*world).resume,
			when: func(w *world, t target) bool { // a token that was exposed must stay useless
				c := w.clients[t.client]
				return resumable(w, t) || (c.closed && switchable(w, t)) || (c.suspended && c.credential.ended == exposed)
			}},
		{name: "enroll-again", weight: 2, takes: aNode | aClient, ops: "CreateEnrollmentCode", run: (*world).enrollAgain,
			when: func(w *world, t target) bool { // the node may have missed a revocation, which a person would know of
				c := w.clients[t.client]
				return c.credential != nil && c.credential.usesModule() && c.credential.ended == "" && c.request == "" && (!c.suspended || !c.everClosed)
			}},
	}
}

// A client is a signing client.
type client struct {
	terms      // empty while the request to add it waits
	credential *credential
	suspended  bool // by a restore, a forced recovery or a theft
	closed     bool // on purpose
	everClosed bool // so a backup may have it closed

	request string // waits for approval
	asked   terms
}

func (c client) inForce() bool {
	return c.slot != "" && !c.suspended && !c.closed && c.credential.ended == ""
}

// terms say which keys a client may use.
type terms struct {
	slot, uses string
	name       string // the label or fingerprint of a key; empty for all keys
	key        int    // the key that had the name when the terms were written
	later      []int  // the keys that shared the name then, or have got it since the terms are in force
	replicas   bool   // for a client that is added
}

func (w *world) termsOf(t target) terms {
	switch t.how {
	case "label":
		named := terms{slot: t.slot, uses: "ca,other", name: t.k.label, key: t.key}
		for _, k := range w.keys {
			if k.shares == stems.FindString(t.k.label) {
				named.later = append(named.later, k.number)
			}
		}
		return named
	case "fingerprint":
		return terms{slot: t.slot, uses: "ca,other", name: t.k.fingerprint, key: t.key}
	}
	return terms{slot: t.slot, uses: t.how}
}

func (t terms) String() string {
	if t.slot == "" {
		return "nothing"
	}
	return fmt.Sprintf("%.16s of slot %s for %s", cmp.Or(t.name, "all keys"), t.slot, t.uses)
}

// names reports whether the terms certainly cover a key, if its purpose is right.
func (t terms) names(k *key) bool {
	return t.slot == k.slot && (t.name == "" || t.name == k.fingerprint || (t.name == k.label && t.key == k.number))
}

// reaches reports whether the terms may cover a key. A label passes to the keys that replace the one with it.
func (t terms) reaches(k *key) bool {
	return t.slot == k.slot && (t.name == "" || t.key == k.number || slices.Contains(t.later, k.number) || stems.FindString(t.name) == k.stem)
}

// surelySigns reports whether the terms cover a key pair and its known purpose.
func (t terms) surelySigns(k *key) bool {
	return t.names(k) && k.kind != symmetric && k.use != "" && strings.Contains(t.uses, k.use)
}

func grantable(w *world, t target) bool {
	if t.client == local && !w.program.onNodes {
		return false
	}

	c, exists := w.clients[t.client]
	return slices.Contains(guests, t.client) && (!exists || (c.inForce() && c.request == "")) && (t.k == nil || isCurrent(w, t))
}

// requestable leaves out new PKCS#11 clients, which have no credential to try before they are approved.
func requestable(w *world, t target) bool {
	return grantable(w, t) && (t.client != server || w.clients[server].inForce())
}

func grantWaits(w *world, t target) bool { return w.clients[t.client].request != "" }

// resumable reports whether a suspended client would work again once it is resumed: its credential has not ended and is not lost, and its
// agent, if it has one, still knows a member.
func resumable(w *world, t target) bool {
	c := w.clients[t.client]
	return c.suspended && c.request == "" && w.last.suspends(t.client) && c.credential.ended == "" && !w.lostPIN(c.credential) &&
		(c.credential.agent == nil || (t.client == server && c.credential.agent.knows(w.members)))
}

const appRights = "sign,derive,wrap,create-single,certificates,rename,delete"

// granting returns the act and the command that give a client other terms.
func (w *world) granting(name string, to terms) (act string, args []string) {
	command := "add"
	flags := []string{"--slot", to.slot, "--purpose", to.uses}
	_, exists := w.clients[name]
	switch {
	case exists && to.name == "":
		command = "change"
		flags = append(flags, "--all-keys")
	case exists:
		command = "change"
	case name == local:
		flags = append(flags, "--on-nodes")
	case name == server:
		flags = append(flags, "--pkcs11", "--rights", "sign,create-single,delete")
	case name == appOf(to.slot) && w.program.derives():
		flags = append(flags, "--pkcs11", "--rights", appRights)
	case name == appOf(to.slot) && w.program.hasSecrets():
		flags = append(flags, "--pkcs11", "--rights", "sign,aes,create-single,certificates,rename,delete")
	case name == appOf(to.slot):
		flags = append(flags, "--pkcs11", "--rights", "sign,create-single,certificates,rename,delete")
	default:
		flags = append(flags, "--per-minute", "60000")
	}

	if to.replicas {
		flags = append(flags, "--replicas")
	}
	if to.name != "" {
		flags = append(flags, "--key", to.name)
	}
	return "signing." + command, append([]string{"clients", command, name}, flags...)
}

func (w *world) grant(m *machine, name string, to terms) error {
	if name == local { // the command waits for the agents
		if err := w.startNodeAgents(); err != nil {
			return err
		}
	}

	act, args := w.granting(name, to)
	out, err := w.change(m, act, "", args...)
	if err != nil {
		return err
	}

	c, exists := w.clients[name]
	if !exists {
		if c.credential, err = w.keep(m, name, out); err != nil {
			return err
		}
	}

	c.terms = to
	w.clients[name] = c
	return nil
}

// requestGrant first sets a policy, unless one applies. A change that only takes something away is made at once.
func (w *world) requestGrant(t target) error {
	if !w.guardsClients(t.slot) {
		if err := w.do(step{action: "set-policy", node: t.node, how: "signing.add"}); err != nil {
			return err
		}
	}

	c, exists := w.clients[t.client]
	_, args := w.granting(t.client, w.termsOf(t))
	out, err := w.request(t.m, args...)
	if err == nil {
		c.terms = w.termsOf(t)
	} else if requests, failed := w.newRequests(t.m); failed != nil || len(requests) == 0 {
		return cmp.Or(failed, err)
	} else {
		c.request = requests[0].ID
		c.asked = w.termsOf(t)
	}

	if !exists {
		if c.credential, err = w.keep(t.m, t.client, out); err != nil {
			return err
		}
	}
	w.clients[t.client] = c
	return nil
}

func (w *world) approveGrant(t target) error {
	used, err := w.approve(t.m, w.clients[t.client].request)
	if err == nil && !used {
		return errors.New("an approved grant is not carried out")
	}
	w.endRequest(t.client, used)
	return err
}

func (w *world) withdrawGrant(t target) error {
	id := w.clients[t.client].request
	w.endRequest(t.client, false)
	return w.withdrawID(t.m, id)
}

func (w *world) endRequest(name string, granted bool) {
	c := w.clients[name]
	if granted {
		c.terms = c.asked
	}
	c.request = ""
	c.asked = terms{}
	w.clients[name] = c
	if c.slot == "" {
		c.credential.end("never approved")
		delete(w.clients, name)
	}
}

func (w *world) revoke(m *machine, name string) error {
	_, err := w.change(m, "signing.revoke", "", "clients", "revoke", name)
	if err == nil {
		w.clients[name].credential.end("revoked")
		delete(w.clients, name)
	}
	return err
}

// revokeMachines ends the PKCS#11 clients, when their machines cannot know the nodes any more.
func (w *world) revokeMachines() error {
	for _, name := range clientNames {
		c := w.clients[name]
		if c.credential == nil || c.credential.agent == nil {
			continue
		}
		if c.request != "" {
			if err := w.withdrawGrant(target{step: step{client: name}, m: w.first()}); err != nil {
				return err
			}
		}

		err := w.revoke(w.first(), name)
		if refused(err) && !slices.Contains(w.seatedSlots(), c.slot) { // the client has ended with its slot
			c.credential.end("revoked")
			delete(w.clients, name)
		} else if err != nil {
			return err
		}
	}

	return nil
}

// suspend records a restore or a forced recovery. The cluster may have missed a revocation.
func (w *world) suspend() {
	for name, c := range w.clients {
		c.suspended = c.slot != ""
		w.clients[name] = c
	}
	w.endAPITokens("from before a restore or a forced recovery")
	w.lists = nil
}

const exposed = "exposed to a stolen node"

// expose ends all tokens, since a stolen node may have seen them.
func (w *world) expose() {
	for name, c := range w.clients {
		if !c.credential.usesModule() {
			c.credential.end(exposed)
			c.suspended = c.slot != ""
			w.clients[name] = c
		}
	}
	w.endAPITokens(exposed)
}

func (w *world) resume(t target) error {
	_, err := w.change(t.m, "signing.open", "", "clients", "open", t.client)
	c := w.clients[t.client]
	if err == nil {
		c.suspended = false
		c.closed = false
		w.clients[t.client] = c
	}
	return err
}

func (w *world) enrollAgain(t target) error {
	out, err := w.change(t.m, "", "", "clients", "new-code", t.client)
	if err != nil {
		return err
	}
	c := w.clients[t.client]
	c.credential.end("replaced with a new code")
	if c.credential, err = w.keep(t.m, t.client, out); err != nil {
		return err
	}
	c.suspended = false
	w.clients[t.client] = c
	return nil
}

// clientRemedy returns the action against a client that waits, is suspended, or has lost its PIN.
func (w *world) clientRemedy(name string) string {
	switch c, t := w.clients[name], (target{step: step{client: name}}); {
	case c.request != "":
		return "withdraw-grant"
	case c.slot != "" && w.lostPIN(c.credential):
		return "revoke-client"
	case c.slot == "" || c.inForce():
		return ""
	case resumable(w, t) || (c.closed && switchable(w, t)):
		return "resume-client"
	}
	return "revoke-client"
}
