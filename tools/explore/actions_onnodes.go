package explore

import (
	"fmt"
	"regexp"
	"slices"
	"sync"
)

// The client on the nodes takes part in the actions about grants and closing. This file has its PINs, and node_agents.go its agents.

const local = "local" // the client on the nodes

var onNodesActions = []action{
	{name: "grant-on-nodes", weight: 6, takes: aSeat,
		when: func(w *world, _ target) bool { _, exists := w.clients[local]; return !exists && w.program.onNodes },
		run:  func(w *world, t target) error { return w.grant(t.m, local, terms{slot: t.slot, uses: "ca,other"}) }},
}

// A nodePIN is the credential of the client on the nodes.
type nodePIN struct {
	text  string
	nodes map[*machine]nodeEnrollment // the members that have issued it, or have had it in their PIN file
}

var printedPIN = regexp.MustCompile(`\b[A-Z2-7]{26}\b`)

// keepPIN adds the PIN that a command has printed to the credentials that try to sign.
func (w *world) keepPIN(issuer *machine, printed string) (*credential, error) {
	pin := &nodePIN{text: printedPIN.FindString(printed), nodes: map[*machine]nodeEnrollment{issuer: {}}}
	if pin.text == "" {
		return nil, fmt.Errorf("no PIN is in %q", printed)
	}

	c := &credential{owner: local, pin: pin}
	w.credentials = append(w.credentials, c)
	return c, nil
}

// lostPIN reports whether a credential is a PIN that no member may have any more, as after a restore.
func (w *world) lostPIN(c *credential) bool {
	return c.pin != nil && !slices.ContainsFunc(w.members, c.pin.isOn)
}

func (p *nodePIN) isOn(m *machine) bool {
	_, has := p.nodes[m]
	return has
}

// attemptOnNodes tries a PIN on each member, also on those whose daemon is not running. It returns the keys that each one lists.
func (w *world) attemptOnNodes(pin *nodePIN) map[*machine][]foundKey {
	answers := make([][]answer, len(w.members))
	var programs sync.WaitGroup // they may have to wait
	for i, m := range w.members {
		programs.Go(func() { // only signatures count, so an error does not
			answers[i], _ = usePKCS11(attemptLimit, w.program.beside("keyferry-node-pkcs11.so"), "KEYFERRY_CLIENT_SOCKET="+m.clientFile("agent.sock"),
				call{Codes: []string{pin.text}})
		})
	}
	programs.Wait()

	found := map[*machine][]foundKey{}
	for i, m := range w.members {
		if len(answers[i]) > 0 {
			found[m] = answers[i][0].Keys
		}
	}
	return found
}

// checkServedOnNodes: the client signs on each node of its slot, with the keys that it was granted and that each open token has.
func (w *world) checkServedOnNodes(uses []use) error {
	c := w.clients[local]
	if !c.inForce() {
		return nil
	}

	for _, k := range w.keys {
		if !c.surelySigns(k) || !clientSees(w, target{step: step{slot: k.slot}, k: k}) {
			continue
		}

		for _, m := range w.members {
			if w.mustServe(m, c) && !slices.Contains(uses, use{c.credential, k, m}) {
				return w.broken(clientWrong, "%s cannot sign on %s with %s. Its daemon is running: %t", local, m.name, k, m.running())
			}
		}
	}
	return nil
}

// mustServe reports whether programs on a member can certainly use the client.
func (w *world) mustServe(m *machine, c client) bool {
	pin := c.credential.pin
	if !m.running() { // its agent knows only what the daemon has written
		last := pin.nodes[m]
		return last.slot == c.slot && slices.ContainsFunc(w.servers(c.slot), last.knows)
	}

	// A token that went back may wait for admission, and the PIN has to come from a node that is running.
	s := m.seats[c.slot]
	return s != nil && !s.wentBack && slices.ContainsFunc(w.running(), pin.isOn)
}
