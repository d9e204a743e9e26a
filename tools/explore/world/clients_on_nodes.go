package world

import (
	"fmt"
	"regexp"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/tools/explore/p11child"
)

const Local = "local" // the client on the nodes

// A nodePIN is the credential of the client on the nodes.
type nodePIN struct {
	text  string
	nodes map[*Machine]nodeEnrollment // the members that have issued it, or have had it in their PIN file
}

var printedPIN = regexp.MustCompile(`\b[A-Z2-7]{26}\b`)

// keepPIN adds the PIN that a command has printed to the credentials that try to sign.
func (w *World) keepPIN(issuer *Machine, printed string) (*Credential, error) {
	pin := &nodePIN{text: printedPIN.FindString(printed), nodes: map[*Machine]nodeEnrollment{issuer: {}}}
	if pin.text == "" {
		return nil, fmt.Errorf("no PIN is in %q", printed)
	}

	c := &Credential{owner: Local, pin: pin}
	w.Credentials = append(w.Credentials, c)
	return c, nil
}

// lostPIN reports whether a credential is a PIN that no member may have any more, as after a restore.
func (w *World) lostPIN(c *Credential) bool {
	return c.pin != nil && !slices.ContainsFunc(w.Members, c.pin.isOn)
}

func (p *nodePIN) isOn(m *Machine) bool {
	_, has := p.nodes[m]
	return has
}

// attemptOnNodes tries a PIN on each member, also on those whose daemon is not running. It returns the keys that each one lists.
func (w *World) attemptOnNodes(pin *nodePIN) map[*Machine][]p11child.FoundKey {
	answers := make([][]p11child.Answer, len(w.Members))
	var programs sync.WaitGroup // they may have to wait
	for i, m := range w.Members {
		programs.Go(func() { // only signatures count, so an error does not
			answers[i], _ = UsePKCS11(attemptLimit, w.Program.beside("keyferry-node-pkcs11.so"), "KEYFERRY_CLIENT_SOCKET="+m.clientFile("agent.sock"),
				p11child.Call{Codes: []string{pin.text}})
		})
	}
	programs.Wait()

	found := map[*Machine][]p11child.FoundKey{}
	for i, m := range w.Members {
		if len(answers[i]) > 0 {
			found[m] = answers[i][0].Keys
		}
	}
	return found
}

// checkServedOnNodes: the client signs on each node of its slot, with the keys that it was granted and that each open token has.
func (w *World) checkServedOnNodes(uses []use) error {
	c := w.Clients[Local]
	if !c.InForce() {
		return nil
	}

	for _, k := range w.Keys {
		if !c.surelySigns(k) || !ClientSees(w, Target{Step: Step{Slot: k.Slot}, K: k}) {
			continue
		}

		for _, m := range w.Members {
			if w.mustServe(m, c) && !slices.Contains(uses, use{c.Credential, k, m}) {
				return w.Broken(ClientWrong, "%s cannot sign on %s with %s. Its daemon is running: %t", Local, m.Name, k, m.Running())
			}
		}
	}
	return nil
}

// mustServe reports whether programs on a member can certainly use the client.
func (w *World) mustServe(m *Machine, c Client) bool {
	pin := c.Credential.pin
	if !m.Running() { // its agent knows only what the daemon has written
		last := pin.nodes[m]
		return last.slot == c.Slot && slices.ContainsFunc(w.Servers(c.Slot), last.knows)
	}

	// A token that went back may wait for admission, and the PIN has to come from a node that is running.
	s := m.Seats[c.Slot]
	return s != nil && !s.WentBack && slices.ContainsFunc(w.Running(), pin.isOn)
}
