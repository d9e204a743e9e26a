package explore

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// The explorer runs the agents of the nodes, as systemd would. One that a daemon starts itself could outlive the history.

const externalAgent = "KEYFERRY_EXTERNAL_AGENT=1"

// credentialFile is that of slot ID 0, which the only client on the nodes gets.
const credentialFile = "0.json"

var pinMissing = kind{"a node of the slot lacks the PIN of its client on the nodes", true}

// A nodeEnrollment is what a node had for the client when the cluster last settled with its daemon running.
type nodeEnrollment struct {
	file  []byte // the credential of its agent
	slot  string // empty if the node is not in it
	nodes []*machine
}

func (e nodeEnrollment) knows(m *machine) bool { return slices.Contains(e.nodes, m) }

func (m *machine) clientFile(name string) string { return m.path("codes/clients.d/" + name) }

// followNodeAgents brings the agents up to date with a step, before the credentials are tried.
func (w *world) followNodeAgents() error {
	for _, c := range w.credentials {
		if c.pin == nil {
			continue
		}

		w.alarmed = w.alarmed || c.ended != "" // the nodes see a wrong PIN
		if err := errors.Join(w.startNodeAgents(), w.reuseEnrollments(c)); err != nil {
			return err
		}
	}
	return w.eventually(w.readEnrollments)
}

func (w *world) startNodeAgents() (err error) {
	for _, m := range w.running() {
		if m.agent.running() {
			continue
		}
		if m.agent, err = startProcess(m.path("agent.log"), w.program.path, "agent", "--config", m.path("keyferry.toml")); err != nil {
			return err
		}
	}
	return nil
}

// readEnrollments requires the PIN file on each node that must serve the client, and copies the credential that its node would delete.
func (w *world) readEnrollments() error {
	c := w.clients[local]
	if c.slot == "" || c.suspended || c.credential.ended != "" {
		return nil
	}

	for _, m := range w.running() {
		pin, _ := os.ReadFile(m.clientFile(local + ".pin")) // a file that is missing has no PIN
		file, err := os.ReadFile(m.clientFile(credentialFile))
		if err == nil && string(pin) == c.credential.pin.text && m.seats[c.slot] != nil {
			c.credential.pin.nodes[m] = nodeEnrollment{file: file, slot: c.slot, nodes: w.seated(c.slot)}
		} else if w.mustServe(m, c) {
			return w.broken(pinMissing, "%s has %q in its file (%v)", m.name, pin, err)
		}
	}
	return nil
}

// reuseEnrollments starts an agent with the last credential of each node that has left the cluster or the slot.
func (w *world) reuseEnrollments(c *credential) error {
	for m, last := range c.pin.nodes {
		member := slices.Contains(w.members, m)
		if member && (last.slot == "" || m.seats[last.slot] != nil) {
			continue
		}

		c.pin.nodes[m] = nodeEnrollment{} // a member keeps the PIN
		if !member {
			delete(c.pin.nodes, m)
		}

		if c.ended == "" && slices.ContainsFunc(w.members, last.knows) {
			if err := w.runCopy(m, last, c.pin); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *world) runCopy(m *machine, last nodeEnrollment, pin *nodePIN) error {
	dir, err := os.MkdirTemp(w.dir, local+"-")
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, credentialFile), last.file, 0o600); err != nil {
		return err
	}

	w.note("%s$ keyferry agent --dir %s # with a copy of its last credential", m.name, dir)
	a := &agent{socket: filepath.Join(dir, "agent.sock"), pin: pin.text, nodes: last.nodes}
	if a.process, err = startProcess(dir+".log", w.program.path, "agent", "--dir", dir); err != nil {
		return err
	}

	w.credentials = append(w.credentials, &credential{owner: local, agent: a, ended: fmt.Sprintf("that of %s before it left slot %s", m.name, last.slot)})
	return w.eventually(func() error { _, err := os.Stat(a.socket); return err })
}
