package explore

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// A credential is a secret that Keyferry has issued. Credentials are not part of the record, which a forced recovery rolls back: one that
// has ended must stay ended, even on a node that has missed its end.
type credential struct {
	owner string // a signing client, or the account of an API token
	token string
	agent *agent   // instead of a token
	pin   *nodePIN // instead of both
	ended string   // how it has ended, such as "revoked"; empty while it may work
}

func (c *credential) isAPIToken() bool { return c.owner == staff }

func (c *credential) usesModule() bool { return c.agent != nil || c.pin != nil }

func (c *credential) String() string {
	switch {
	case c.pin != nil:
		return "the PIN of the client " + c.owner
	case c.agent != nil:
		return "the machine of the client " + c.owner
	case c.isAPIToken():
		return "an API token of " + c.owner
	}
	return "the token of the client " + c.owner
}

func (c *credential) end(how string) {
	if c.ended == "" {
		c.ended = how
	}
}

// secret matches access tokens, API tokens and enrollment codes.
var secret = regexp.MustCompile(`kf[sac]_[\w-]+`)

// keep adds the credential that a command has printed to those that try to sign. It uses an enrollment code on a new machine.
func (w *world) keep(issuer *machine, owner, printed string) (c *credential, err error) {
	if owner == local {
		return w.keepPIN(issuer, printed)
	}

	c = &credential{owner: owner, token: secret.FindString(printed)}
	if c.token == "" {
		return nil, fmt.Errorf("no credential for %s is in %q", owner, printed)
	}
	if strings.HasPrefix(c.token, "kfc_") {
		if c.agent, err = w.startAgent(owner, c.token, strings.Contains(printed, "keyferry-client credential")); err != nil {
			return nil, err
		}
	}
	w.credentials = append(w.credentials, c)
	return c, nil
}

// An agent is the machine of a PKCS#11 client.
type agent struct {
	*process
	socket, pin string
	dir         string
	nodes       []*machine // those that it may have heard of
	file        string     // the credential of replicas
	replaced    bool       // the file has its second credential
}

// knows reports whether the agent may have heard of one of some nodes.
func (a *agent) knows(nodes []*machine) bool {
	return a.running() && slices.ContainsFunc(nodes, func(m *machine) bool { return slices.Contains(a.nodes, m) })
}

func (w *world) startAgent(name, code string, replicas bool) (*agent, error) {
	dir, err := os.MkdirTemp(w.dir, name+"-")
	if err != nil {
		return nil, err
	}

	a := &agent{nodes: slices.Clone(w.members)}
	args := []string{"enroll", "--dir", dir}
	if replicas {
		a.file = filepath.Join(dir, "credential.json")
		args = []string{"credential", "create", a.file, "--end-current"}
	}
	if a.pin, err = w.redeem(name, code, args...); err != nil {
		return nil, err
	}
	return a, w.runAgent(a, dir)
}

// redeem gives an enrollment code to a command of keyferry-client, and returns the PIN that it shows.
func (w *world) redeem(name, code string, args ...string) (pin string, err error) {
	w.note("%s$ keyferry-client %s", name, strings.Join(args, " "))
	cmd := exec.Command(w.program.beside("keyferry-client"), append(args, "-o", "json")...)
	cmd.Stdin = strings.NewReader(code + "\n")
	printed, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return "", fmt.Errorf("enrolling %s: %s", name, exit.Stderr)
	}
	var enrolled struct{ PIN string }
	err = errors.Join(err, json.Unmarshal(printed, &enrolled))
	return enrolled.PIN, err
}

// runAgent starts the process of an agent, with its socket and its log beside dir.
func (w *world) runAgent(a *agent, dir string) (err error) {
	source := "--dir=" + dir
	if a.file != "" {
		source = "--credential=" + a.file
	}
	a.dir = dir
	a.socket = dir + ".sock"
	if a.process, err = startProcess(dir+".log", w.program.beside("keyferry-client"), "agent", source, "--socket", a.socket); err != nil {
		return err
	}
	if err = w.eventually(func() error { _, err := os.Stat(a.socket); return err }); err != nil {
		a.kill()
	}
	return err
}

// stopAgents switches off the machines of all clients. They trust only the nodes and the owner that they know.
func (w *world) stopAgents() {
	for _, c := range w.credentials {
		if c.agent != nil {
			c.agent.kill()
		}
	}
}

func (w *world) callAgent(a *agent, limit time.Duration, c call) (answer, error) {
	c.Codes = []string{a.pin}
	answers, err := usePKCS11(limit, w.program.beside("keyferry-pkcs11.so"), "KEYFERRY_CLIENT_SOCKET="+a.socket, c)
	if err != nil {
		return answer{}, err
	}
	return answers[0], nil
}

// attemptLimit ends an attempt to sign. The module would wait 20 seconds for a node that can serve it.
const attemptLimit = 3 * time.Second

// A use is a signature that a credential has got.
type use struct {
	by  *credential
	key *key
	on  *machine // the node that was asked, or that has the program; nil for the machine of a client
}

// attempt tries to sign with each key, and returns what has worked. A signature counts for the key that verifies it.
func (w *world) attempt(c *credential) (uses []use) {
	add := func(on *machine, signature []byte) {
		if k := w.find(func(k *key) bool { return len(signature) > 0 && k.kind != master && verifies(k.public, signature) }); k != nil {
			uses = append(uses, use{c, k, on})
		}
	}

	if c.agent != nil {
		for _, k := range w.attemptWithModule(c.agent) {
			add(nil, k.Signature)
		}
		return uses
	}

	if c.pin != nil {
		for m, keys := range w.attemptOnNodes(c.pin) {
			for _, k := range keys {
				add(m, k.Signature)
			}
		}
		return uses
	}

	for _, m := range w.running() {
		for _, k := range w.keys {
			if len(w.holders(k)) > 0 {
				add(m, m.sign(c.token, k.fingerprint))
				add(m, m.sign(c.token, k.label))
			}
		}
	}

	return uses
}

func (w *world) attemptWithModule(a *agent) []foundKey {
	if !a.knows(w.running()) {
		return nil
	}
	found, _ := w.callAgent(a, attemptLimit, call{}) // only signatures count
	if len(found.Keys) > 0 {
		a.nodes = slices.Clone(w.members)
	}
	return found.Keys
}

// sign requests a signature of the challenge over HTTPS. It returns nil if there is none.
func (m *machine) sign(token, key string) []byte {
	var signed struct{ Signature []byte }
	m.present(token, "/sign", map[string]any{"key": key, "mechanism": "ecdsa-raw", "hash": "sha256", "digest": challenge[:]}, &signed)
	return signed.Signature
}

// present calls the API over HTTPS with a token. Without a request, it reads.
func (m *machine) present(token, path string, request, result any) error {
	method := http.MethodGet
	body := []byte(nil)
	if request != nil {
		method = http.MethodPost
		body, _ = json.Marshal(request) // the explorer has built it
	}

	transport, err := m.transport()
	r, other := http.NewRequest(method, m.console+"/api/v1"+path, bytes.NewReader(body))
	if err := errors.Join(err, other); err != nil {
		return err
	}

	r.Header = http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}}
	response, err := (&http.Client{Timeout: commandLimit, Transport: transport}).Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	if body, err = io.ReadAll(response.Body); err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK && response.StatusCode != http.StatusCreated {
		return refusal(fmt.Sprintf("%s: %.300s", response.Status, body))
	}
	return json.Unmarshal(body, result)
}
