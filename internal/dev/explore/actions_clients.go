package explore

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// clientActions are what programs do through Keyferry's PKCS#11 module. A slot without a client gets one first.
var clientActions = []action{
	{name: "add-client", weight: 2, takes: aSlot, ops: "AddSigningClient",
		when: func(w *world, t target) bool { return w.agents[t.slot] == nil && w.serves(t.slot) },
		run:  func(w *world, t target) error { return w.enroll(t.slot) }},
	{name: "revoke-client", weight: 1, takes: aSeat, ops: "RevokeSigningClient", run: (*world).revokeClient,
		when: func(w *world, t target) bool { return w.agents[t.slot] != nil && w.serves(t.slot) }},
	{name: "client-sign", weight: 3, takes: aKey, when: clientSees, run: (*world).clientSign},
	{name: "client-create", weight: 3, takes: aSlot | aNumber,
		when: func(w *world, t target) bool { return w.serves(t.slot) && w.fewKeys() },
		run:  func(w *world, t target) error { return w.clientCreate(newKey(t, plain)) }},
	{name: "client-rename", weight: 2, takes: aKey | aNumber, hows: []string{"label"}, when: clientSees, run: (*world).clientRename},
	{name: "client-certify", weight: 2, takes: aKey, hows: lifetimes, run: (*world).clientCertify,
		when: func(w *world, t target) bool { return clientSees(w, t) && t.k.certs == "" }},
	{name: "client-remove-certificate", weight: 3, takes: aKey, run: (*world).clientUncertify,
		when: func(w *world, t target) bool { return clientSees(w, t) && t.k.certs != "" }},
	{name: "client-delete", weight: 4, takes: aKey, when: clientSees, run: (*world).clientDelete},
	{name: "client-rotate", weight: 3, takes: aKey | aNumber, when: clientSees, run: (*world).clientRotate},
}

// An agent is the machine of a client.
type agent struct {
	*process
	socket, pin string
}

func (w *world) serves(slot string) bool {
	return slices.ContainsFunc(w.members, func(m *machine) bool { return m.open(slot) })
}

// clientSees reports whether a client gets the same key from each node that it may ask.
func clientSees(w *world, t target) bool {
	return w.serves(t.slot) && !w.slots[t.slot].limited && w.twin(t.k) == nil &&
		!slices.ContainsFunc(w.members, func(m *machine) bool { return m.open(t.slot) && !w.current(m, t.k) })
}

var enrollmentCode = regexp.MustCompile(`kfc_\w+`)

// enroll gives a slot a client with all rights, unless it has one.
func (w *world) enroll(slot string) error {
	if w.agents[slot] != nil {
		return nil
	}
	dir, err := os.MkdirTemp(w.dir, "client-")
	if err != nil {
		return err
	}
	name := filepath.Base(dir)
	out, err := w.change(w.first(), "signing.add", "", "signing", "add", name, "--slot", slot, "--pkcs11", "--use", "ca,other",
		"--rights", "sign,create-single,certificates,rename,delete")
	if err != nil {
		return err
	}
	w.clients[slot] = name
	w.note("%s$ keyferry-client enroll", name)
	client := w.program.beside("keyferry-client")
	cmd := exec.Command(client, "enroll", "--dir", dir, "--json")
	cmd.Stdin = strings.NewReader(enrollmentCode.FindString(out) + "\n")
	printed, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return fmt.Errorf("enrolling %s: %s", name, exit.Stderr)
	}
	var enrolled struct{ PIN string }
	if err := errors.Join(err, json.Unmarshal(printed, &enrolled)); err != nil {
		return err
	}
	a := &agent{socket: dir + ".sock", pin: enrolled.PIN}
	if a.process, err = startProcess(dir+".log", client, "agent", "--dir", dir, "--socket", a.socket); err != nil {
		return err
	}
	w.agents[slot] = a
	if err := w.eventually(func() error { _, err := os.Stat(a.socket); return err }); err != nil {
		return err
	}
	return w.settle()
}

func (w *world) stopAgents() {
	for _, a := range w.agents {
		a.kill()
	}
	clear(w.agents)
}

// revokeClients ends all clients, when their machines cannot know the nodes any more.
func (w *world) revokeClients() error {
	w.stopAgents()
	for slot, name := range w.clients {
		if _, err := w.change(w.first(), "", "", "signing", "revoke", name); err != nil {
			return err
		}
		delete(w.clients, slot)
	}
	return nil
}

func (w *world) callAgent(slot string, c call) (answer, error) {
	a := w.agents[slot]
	c.Token, c.Codes = slot, []string{a.pin}
	answers, err := usePKCS11(w.program.beside("keyferry-pkcs11.so"), "KEYFERRY_CLIENT_SOCKET="+a.socket, c)
	if err != nil {
		return answer{}, err
	}
	return answers[0], nil
}

// asClient makes a call as the client of a slot. After an error of the device, only new and destroyed keys show what has been done.
func (w *world) asClient(slot, act string, c call) (answer, error) {
	if err := w.enroll(slot); err != nil {
		return answer{}, err
	}
	w.note("%s$ pkcs11-tool --module keyferry-pkcs11.so --login %s", w.clients[slot], c.describe())
	a, err := w.callAgent(slot, c)
	switch {
	case err == nil && act != "":
		w.changes = append(w.changes, act)
	case err != nil:
		w.note("    %v", err)
		w.alarmed = w.alarmed || c.Do == destroy // a policy may forbid it
		if c.Do == create || c.Do == destroy || !strings.Contains(err.Error(), "CKR_DEVICE_ERROR") {
			err = refusal(err.Error())
		}
	}
	return a, err
}

func (w *world) revokeClient(t target) error {
	if _, err := w.change(t.m, "signing.revoke", "", "signing", "revoke", w.clients[t.slot]); err != nil {
		return err
	}
	if err := w.settle(); err != nil {
		return err
	}
	a, _ := w.callAgent(t.slot, call{}) // it should fail
	w.agents[t.slot].kill()
	delete(w.agents, t.slot)
	delete(w.clients, t.slot)
	if slices.ContainsFunc(a.Keys, func(k foundKey) bool { return len(k.Signature) > 0 }) {
		return w.broken(clientWrong, "the revoked client of slot %s still signs", t.slot)
	}
	return nil
}

func (w *world) clientSign(t target) error {
	if err := w.enroll(t.slot); err != nil {
		return err
	}
	w.note("%s$ keyferry-client status --sign %s", w.clients[t.slot], t.k.label)
	return w.eventually(func() error {
		a, err := w.callAgent(t.slot, call{})
		if h, signs := tokenOf(a.Keys)[t.k.fingerprint]; !signs || h.entry != t.k.entry {
			return w.broken(clientWrong, "%s should sign with %s. It signs: %t, with %s (%v)", t.k, t.k.entry, signs, h.entry, err)
		}
		return nil
	})
}

func (w *world) clientCreate(k *key) error {
	a, err := w.asClient(k.slot, "key.create", creation(k))
	if err != nil {
		return err
	}
	return w.addCreated(k, a)
}

func (w *world) clientRename(t target) error {
	e := renamed(t)
	_, err := w.asClient(t.slot, "", renaming(t.k.entry, e))
	if err == nil {
		t.k.entry = e
	}
	return err
}

func (w *world) clientCertify(t target) error {
	der, err := w.issue(t.k, t.k.public, t.how)
	if err != nil {
		return err
	}
	if _, err = w.asClient(t.slot, "certificate.import", call{Do: certify, ID: unhex(t.k.id), Label: t.k.label, Certificate: der}); err == nil {
		t.k.certs = digest(der)
	}
	return err
}

func (w *world) clientUncertify(t target) error {
	if _, err := w.asClient(t.slot, "certificate.change", call{Do: uncertify, ID: unhex(t.k.id)}); err != nil {
		return err
	}
	return w.replaceCertificate(w.members[slices.IndexFunc(w.members, func(m *machine) bool { return m.open(t.slot) })], t.k, "")
}

func (w *world) clientDelete(t target) error {
	_, err := w.asClient(t.slot, "key.destroy", call{Do: destroy, ID: unhex(t.k.id)})
	if err == nil {
		t.k.end, t.k.ordered = byClient, true
	}
	if !refused(err) {
		return err
	}
	before := t.k.mayEnd
	t.k.mayEnd = byClient // the order may be in force although the call has failed
	defer func() { t.k.mayEnd = before }()
	return cmp.Or(w.settle(), err)
}

// clientRotate replaces a key by a new one with the same names.
func (w *world) clientRotate(t target) error {
	if err := w.clientDelete(t); err != nil {
		return err
	}
	k := newKey(t, plain)
	k.stem, k.label, k.id = t.k.stem, t.k.label, t.k.id
	return w.clientCreate(k)
}
