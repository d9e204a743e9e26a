// A node keeps a credential for each PIN that it knows, sealed with the node key. Nodes fetch the PINs that they lack from each other.

package onnodes

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/link"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/pkcs11/agent"
)

// A Sealer encrypts with the node key.
type Sealer interface {
	Seal(name string, plain []byte) ([]byte, error)
	Open(name string, sealed []byte) ([]byte, error)
}

// A record is the form of a credential in the store.
type record struct {
	Hash    string    `json:"hash"` // of the PIN
	Created time.Time `json:"created"`
	Sealed  []byte    `json:"sealed"`
}

type storedCredential struct {
	agent.NodeCredential
	created time.Time
}

func sealedName(hash string) string { return "client/" + hash }

// hashOf needs no salt, because a PIN has 130 random bits.
func hashOf(pin string) string { return acts.DigestHex([]byte(pin)) }

// NewPIN creates a PIN and stores it on this node. The replicated state gets its hash.
func (c *Clients) NewPIN() (pin, hash string, err error) {
	pin = rand.Text() // 26 letters and digits, which need no quoting in a PKCS#11 URI
	_, err = c.keep(pin)
	return pin, hashOf(pin), err
}

// stored returns a copy of this node's credentials, by the hashes of their PINs.
func (c *Clients) stored() (map[string]storedCredential, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.load()
	return maps.Clone(c.credentials), err
}

// load reads the credentials at the first call. The caller holds c.mu.
func (c *Clients) load() error {
	if c.credentials != nil {
		return nil
	}

	records, err := store.All[record](c.h.Store, store.Clients)
	if err != nil {
		return fmt.Errorf("reading the credentials of clients: %w", err)
	}

	c.credentials = map[string]storedCredential{}
	for _, r := range records {
		credential := storedCredential{created: r.Created}
		plain, err := c.deps.Sealer.Open(sealedName(r.Hash), r.Sealed)
		if err == nil {
			err = json.Unmarshal(plain, &credential.NodeCredential)
		}
		if err != nil { // another node can send the PIN again
			c.h.Log.Error("the stored credential of a client cannot be opened", "error", err)
			continue
		}
		c.credentials[r.Hash] = credential
	}
	return nil
}

// keep creates and stores this node's credential for a PIN.
func (c *Clients) keep(pin string) (agent.NodeCredential, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.load(); err != nil {
		return agent.NodeCredential{}, err
	}

	credential, err := agent.NewNodeCredential(pin, c.h.Now())
	if err != nil {
		return credential, err
	}
	plain, err := json.Marshal(credential)
	if err != nil {
		return credential, fmt.Errorf("encoding the credential of a client: %w", err)
	}

	r := record{Hash: hashOf(pin), Created: time.Now()}
	if r.Sealed, err = c.deps.Sealer.Seal(sealedName(r.Hash), plain); err != nil {
		return credential, fmt.Errorf("encrypting the credential of a client: %w", err)
	}
	if err := c.h.Store.Put(store.Clients, r.Hash, r); err != nil {
		return credential, fmt.Errorf("storing the credential of a client: %w", err)
	}

	c.credentials[r.Hash] = storedCredential{credential, r.Created}
	return credential, nil
}

func (c *Clients) forget(hash string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.h.Store.Drop(store.Clients, hash); err != nil {
		return fmt.Errorf("deleting the credential of a client: %w", err)
	}
	delete(c.credentials, hash)
	return nil
}

// Path is the route on which nodes ask each other for a PIN. Its hash follows.
const Path = "/node/v1/client-pins/"

const fetchTimeout = 2 * time.Second

var errNoPIN = errors.New(`no node that answers has its PIN: start one that has, or run "keyferry clients new-code"`)

// credentialFor returns this node's credential for a client. If it has none, it asks the other nodes for the PIN.
func (c *Clients) credentialFor(ctx context.Context, s *state.State, client model.Client) (agent.NodeCredential, error) {
	stored, err := c.stored()
	if credential, found := stored[client.Code.Hash]; found || err != nil {
		return credential.NodeCredential, err
	}

	// Those that are known to answer come first. The others are asked too, because a node that has just started knows of none.
	var answering, silent []string
	for _, node := range slices.Sorted(maps.Keys(s.Nodes)) {
		switch {
		case node == c.h.Name():
		case c.deps.Answers(node):
			answering = append(answering, node)
		default:
			silent = append(silent, node)
		}
	}

	for _, node := range append(answering, silent...) {
		pin, err := c.fetch(ctx, node, client.Code.Hash)
		if err == nil && hashOf(pin) == client.Code.Hash {
			return c.keep(pin)
		}
		c.h.Log.Debug("a node has not sent the PIN of a client", "node", node, "client", client.Name, "error", err)
	}
	return agent.NodeCredential{}, errNoPIN
}

func (c *Clients) fetch(ctx context.Context, node, hash string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()

	var pin []byte
	err := c.deps.Get(ctx, node, Path+hash, func(r io.Reader) (err error) {
		pin, err = io.ReadAll(io.LimitReader(r, agent.MaxPIN))
		return err
	})
	return string(pin), err
}

// Serve sends a PIN to another node, if its client runs there.
func (c *Clients) Serve(w http.ResponseWriter, r *http.Request) {
	hash := r.PathValue("hash")
	runsThere := func(s *state.State) bool {
		return slices.ContainsFunc(slices.Collect(maps.Values(s.Clients)), func(client model.Client) bool {
			return client.Code.Hash == hash && s.RunsOn(client, link.PeerOf(r))
		})
	}

	stored, _ := c.stored() // without them, the other node asks elsewhere
	credential, found := stored[hash]
	if !found || !runsThere(acts.AwaitState(r.Context(), c.h.Cluster, fetchTimeout/2, runsThere)) { // this node may be behind
		http.NotFound(w, r)
		return
	}
	io.WriteString(w, credential.PIN)
}
