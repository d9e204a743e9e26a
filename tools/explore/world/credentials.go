package world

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

	"github.com/keyferry/keyferry/tools/explore/p11child"
)

// A Credential is a secret that Keyferry has issued. Credentials are not part of the record, which a forced recovery rolls back: one that
// has ended must stay ended, even on a node that has missed its end.
type Credential struct {
	owner string // a signing client, or the account of an API token
	Token string
	Agent *Agent   // instead of a token
	pin   *nodePIN // instead of both
	Ended string   // how it has ended, such as "revoked"; empty while it may work
}

func (c *Credential) IsAPIToken() bool { return c.owner == Staff }

func (c *Credential) UsesModule() bool { return c.Agent != nil || c.pin != nil }

func (c *Credential) String() string {
	switch {
	case c.pin != nil:
		return "the PIN of the client " + c.owner
	case c.Agent != nil:
		return "the machine of the client " + c.owner
	case c.IsAPIToken():
		return "an API token of " + c.owner
	}
	return "the token of the client " + c.owner
}

func (c *Credential) End(how string) {
	if c.Ended == "" {
		c.Ended = how
	}
}

// Secret matches access tokens, API tokens and enrollment codes.
var Secret = regexp.MustCompile(`kf[sac]_[\w-]+`)

// Keep adds the credential that a command has printed to those that try to sign. It uses an enrollment code on a new machine.
func (w *World) Keep(issuer *Machine, owner, printed string) (c *Credential, err error) {
	if owner == Local {
		return w.keepPIN(issuer, printed)
	}

	c = &Credential{owner: owner, Token: Secret.FindString(printed)}
	if c.Token == "" {
		return nil, fmt.Errorf("no credential for %s is in %q", owner, printed)
	}
	if strings.HasPrefix(c.Token, "kfc_") {
		if c.Agent, err = w.startAgent(owner, c.Token, strings.Contains(printed, "keyferry-client credential")); err != nil {
			return nil, err
		}
	}
	w.Credentials = append(w.Credentials, c)
	return c, nil
}

// An Agent is the machine of a PKCS#11 client.
type Agent struct {
	*Process
	socket, pin string
	dir         string
	Nodes       []*Machine // those that it may have heard of
	File        string     // the credential of replicas
	Replaced    bool       // the file has its second credential
}

// Knows reports whether the agent may have heard of one of some nodes.
func (a *Agent) Knows(nodes []*Machine) bool {
	return a.Running() && slices.ContainsFunc(nodes, func(m *Machine) bool { return slices.Contains(a.Nodes, m) })
}

func (w *World) startAgent(name, code string, replicas bool) (*Agent, error) {
	dir, err := os.MkdirTemp(w.Dir, name+"-")
	if err != nil {
		return nil, err
	}

	a := &Agent{Nodes: slices.Clone(w.Members)}
	args := []string{"enroll", "--dir", dir}
	if replicas {
		a.File = filepath.Join(dir, "credential.json")
		args = []string{"credential", "create", a.File, "--end-current"}
	}
	if a.pin, err = w.Redeem(name, code, args...); err != nil {
		return nil, err
	}
	return a, w.RunAgent(a, dir)
}

// Redeem gives an enrollment code to a command of keyferry-client, and returns the PIN that it shows.
func (w *World) Redeem(name, code string, args ...string) (pin string, err error) {
	w.Note("%s$ keyferry-client %s", name, strings.Join(args, " "))
	cmd := exec.Command(w.Program.beside("keyferry-client"), append(args, "-o", "json")...)
	cmd.Stdin = strings.NewReader(code + "\n")
	printed, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return "", fmt.Errorf("enrolling %s: %s", name, exit.Stderr)
	}
	var enrolled struct{ PIN string }
	err = errors.Join(err, json.Unmarshal(printed, &enrolled))
	return enrolled.PIN, err
}

// RunAgent starts the process of an agent, with its socket and its log beside dir.
func (w *World) RunAgent(a *Agent, dir string) (err error) {
	source := "--dir=" + dir
	if a.File != "" {
		source = "--credential=" + a.File
	}
	a.dir = dir
	a.socket = dir + ".sock"
	if a.Process, err = startProcess(dir+".log", w.Program.beside("keyferry-client"), "agent", source, "--socket", a.socket); err != nil {
		return err
	}
	if err = w.Eventually(func() error { _, err := os.Stat(a.socket); return err }); err != nil {
		a.Kill()
	}
	return err
}

// StopAgents switches off the machines of all clients. They trust only the nodes and the owner that they know.
func (w *World) StopAgents() {
	for _, c := range w.Credentials {
		if c.Agent != nil {
			c.Agent.Kill()
		}
	}
}

func (w *World) CallAgent(a *Agent, limit time.Duration, c p11child.Call) (p11child.Answer, error) {
	c.Codes = []string{a.pin}
	answers, err := UsePKCS11(limit, w.Program.beside("keyferry-pkcs11.so"), "KEYFERRY_CLIENT_SOCKET="+a.socket, c)
	if err != nil {
		return p11child.Answer{}, err
	}
	return answers[0], nil
}

// attemptLimit ends an attempt to sign. The module would wait 20 seconds for a node that can serve it.
const attemptLimit = 3 * time.Second

// A use is a signature that a credential has got.
type use struct {
	by  *Credential
	key *Key
	on  *Machine // the node that was asked, or that has the program; nil for the machine of a client
}

// attempt tries to sign with each key, and returns what has worked. A signature counts for the key that verifies it.
func (w *World) attempt(c *Credential) (uses []use) {
	add := func(on *Machine, signature []byte) {
		if k := w.Find(func(k *Key) bool {
			return len(signature) > 0 && k.Kind != p11child.Master && verifies(k.Public, signature)
		}); k != nil {
			uses = append(uses, use{c, k, on})
		}
	}

	if c.Agent != nil {
		for _, k := range w.attemptWithModule(c.Agent) {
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

	for _, m := range w.Running() {
		for _, k := range w.Keys {
			if len(w.Holders(k)) > 0 {
				add(m, m.Sign(c.Token, k.Fingerprint))
				add(m, m.Sign(c.Token, k.Label))
			}
		}
	}

	return uses
}

func (w *World) attemptWithModule(a *Agent) []p11child.FoundKey {
	if !a.Knows(w.Running()) {
		return nil
	}
	found, _ := w.CallAgent(a, attemptLimit, p11child.Call{}) // only signatures count
	if len(found.Keys) > 0 {
		a.Nodes = slices.Clone(w.Members)
	}
	return found.Keys
}

// Sign requests a signature of the challenge over HTTPS. It returns nil if there is none.
func (m *Machine) Sign(token, key string) []byte {
	var signed struct{ Signature []byte }
	m.Present(token, "/sign", map[string]any{"key": key, "mechanism": "ecdsa-raw", "hash": "sha256", "digest": p11child.Challenge[:]}, &signed)
	return signed.Signature
}

// Present calls the API over HTTPS with a token. Without a request, it reads.
func (m *Machine) Present(token, path string, request, result any) error {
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
	response, err := (&http.Client{Timeout: CommandLimit, Transport: transport}).Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	if body, err = io.ReadAll(response.Body); err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK && response.StatusCode != http.StatusCreated {
		return Refusal(fmt.Sprintf("%s: %.300s", response.Status, body))
	}
	return json.Unmarshal(body, result)
}
