package world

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

var pinMissing = Kind{"a node of the slot lacks the PIN of its client on the nodes", true}

// A nodeEnrollment is what a node had for the client when the cluster last settled with its daemon running.
type nodeEnrollment struct {
	file  []byte // the credential of its agent
	slot  string // empty if the node is not in it
	nodes []*Machine
}

func (e nodeEnrollment) knows(m *Machine) bool { return slices.Contains(e.nodes, m) }

func (m *Machine) clientFile(name string) string { return m.Path("codes/clients.d/" + name) }

// FollowNodeAgents brings the agents up to date with a step, before the credentials are tried.
func (w *World) FollowNodeAgents() error {
	for _, c := range w.Credentials {
		if c.pin == nil {
			continue
		}

		w.Alarmed = w.Alarmed || c.Ended != "" // the nodes see a wrong PIN
		if err := errors.Join(w.StartNodeAgents(), w.reuseEnrollments(c)); err != nil {
			return err
		}
	}
	return w.Eventually(w.readEnrollments)
}

func (w *World) StartNodeAgents() (err error) {
	for _, m := range w.Running() {
		if m.Agent.Running() {
			continue
		}
		if m.Agent, err = startProcess(m.Path("agent.log"), w.Program.path, "agent", "--config", m.Path("keyferry.toml")); err != nil {
			return err
		}
	}
	return nil
}

// readEnrollments requires the PIN file on each node that must serve the client, and copies the credential that its node would delete.
func (w *World) readEnrollments() error {
	c := w.Clients[Local]
	if c.Slot == "" || c.Suspended || c.Credential.Ended != "" {
		return nil
	}

	for _, m := range w.Running() {
		pin, _ := os.ReadFile(m.clientFile(Local + ".pin")) // a file that is missing has no PIN
		file, err := os.ReadFile(m.clientFile(credentialFile))
		if err == nil && string(pin) == c.Credential.pin.text && m.Seats[c.Slot] != nil {
			c.Credential.pin.nodes[m] = nodeEnrollment{file: file, slot: c.Slot, nodes: w.Seated(c.Slot)}
		} else if w.mustServe(m, c) {
			return w.Broken(pinMissing, "%s has %q in its file (%v)", m.Name, pin, err)
		}
	}
	return nil
}

// reuseEnrollments starts an agent with the last credential of each node that has left the cluster or the slot.
func (w *World) reuseEnrollments(c *Credential) error {
	for m, last := range c.pin.nodes {
		member := slices.Contains(w.Members, m)
		if member && (last.slot == "" || m.Seats[last.slot] != nil) {
			continue
		}

		c.pin.nodes[m] = nodeEnrollment{} // a member keeps the PIN
		if !member {
			delete(c.pin.nodes, m)
		}

		if c.Ended == "" && slices.ContainsFunc(w.Members, last.knows) {
			if err := w.runCopy(m, last, c.pin); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *World) runCopy(m *Machine, last nodeEnrollment, pin *nodePIN) error {
	dir, err := os.MkdirTemp(w.Dir, Local+"-")
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, credentialFile), last.file, 0o600); err != nil {
		return err
	}

	w.Note("%s$ keyferry agent --dir %s # with a copy of its last credential", m.Name, dir)
	a := &Agent{socket: filepath.Join(dir, "agent.sock"), pin: pin.text, Nodes: last.nodes}
	if a.Process, err = startProcess(dir+".log", w.Program.path, "agent", "--dir", dir); err != nil {
		return err
	}

	w.Credentials = append(w.Credentials, &Credential{owner: Local, Agent: a, Ended: fmt.Sprintf("that of %s before it left slot %s", m.Name, last.slot)})
	return w.Eventually(func() error { _, err := os.Stat(a.socket); return err })
}
