// Each client has two files in the node's directory for codes: the credential for its agent, and the PIN for its program.

package onnodes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/slots/codefiles"
	"github.com/keyferry/keyferry/pkcs11/agent"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// Dir returns the directory of a node's agents, given its directory for codes.
func Dir(codesDir string) agent.NodeDir {
	return agent.NodeDir(filepath.Join(codesDir, codefiles.ClientsDir))
}

func (c *Clients) dir() agent.NodeDir { return Dir(c.deps.CodesDir) }

const pinSuffix = ".pin"

// serve writes the files of a client, and makes sure that its agent runs. A program that has the PIN needs no PIN file, so that comes last.
func (c *Clients) serve(ctx context.Context, s *state.State, client model.Client, credential agent.NodeCredential) error {
	// The version stands for the log index, which would change the file with each command.
	welcome := p11client.Welcome{Client: client.Name, Cluster: s.Cluster.Name, Slot: client.Slot, Token: client.TokenLabel, Until: client.Until,
		Nodes: c.deps.Nodes(s, client.Slot), Index: client.Version, Node: c.h.Name()}
	for _, right := range client.Granted() {
		welcome.Rights = append(welcome.Rights, p11client.Right(right))
	}

	addresses := map[string]string{}
	if c.deps.OwnAddress != "" {
		addresses[c.h.Name()] = c.deps.OwnAddress
	}

	content, err := credential.File(welcome, addresses)
	if err != nil {
		return fmt.Errorf("its credential cannot be encoded: %w", err)
	}
	if err := c.put(agent.CredentialName(client.SlotID), content, ""); err != nil {
		return fmt.Errorf("its credential cannot be written: %w", err)
	}

	if err := c.ensureAgent(ctx, client.SlotID); err != nil {
		return err
	}

	err = c.put(client.Name+pinSuffix, []byte(credential.PIN), client.Owner)
	if err != nil && client.Owner != "" {
		return fmt.Errorf(`its PIN file cannot be written: %w; "keyferry clients change %s --owner USER" names another user`, err, client.Name)
	} else if err != nil {
		return fmt.Errorf("its PIN file cannot be written: %w", err)
	}
	return nil
}

func (c *Clients) put(name string, content []byte, owner string) error {
	readers := model.Delivery{Owner: owner, Mode: model.ModeOwner}
	return c.codes.Put(codefiles.ClientsDir, name, content, readers, func(write func() error) error { return write() })
}

// agentLimit is the time that an agent gets to start.
const agentLimit = 5 * time.Second

// ensureAgent waits until the agent of a slot ID listens. It starts the process of the agents if that is this node's job.
func (c *Clients) ensureAgent(ctx context.Context, slotID int) error {
	if c.dir().Listens(ctx, slotID) {
		return nil
	}

	remedy := `run "systemctl restart keyferry-agent"`
	if c.deps.StartAgent != nil {
		remedy = "see the log of the daemon"
		if err := c.deps.StartAgent(); err != nil {
			return fmt.Errorf("its agent cannot be started: %w", err)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, agentLimit)
	defer cancel()
	for retry.Sleep(ctx, 20*time.Millisecond) == nil {
		if c.dir().Listens(ctx, slotID) {
			return nil
		}
	}
	return errors.New("its agent is not running: " + remedy)
}

// newPINGrace is how long a PIN stays that the state does not name. The command that names it may be on its way.
const newPINGrace = time.Minute

// sweep removes the files and credentials that this node no longer needs.
func (c *Clients) sweep(ctx context.Context) error {
	files, hashes, err := c.leftovers()
	if err != nil || len(files)+len(hashes) == 0 {
		return err
	}

	// A node that replays its log, or is cut off, may not know of a client that programs use. Late removal is harmless, because the
	// nodes refuse a credential that has ended.
	if c.h.Member() == nil && !c.deps.CatchUp(ctx) {
		return nil
	}
	if files, hashes, err = c.leftovers(); err != nil {
		return err
	}

	for _, name := range files {
		err = errors.Join(err, c.codes.RemoveClientFile(name))
	}
	for _, hash := range hashes {
		err = errors.Join(err, c.forget(hash))
	}
	return err
}

// leftovers returns the names of the files, and the hashes of the PINs, that the current state does not need here.
func (c *Clients) leftovers() (files, hashes []string, err error) {
	s := c.h.State()
	var needed []string
	for _, client := range c.here(s) {
		needed = append(needed, agent.CredentialName(client.SlotID), client.Name+pinSuffix)
	}

	if c.deps.CodesDir != "" {
		entries, _ := os.ReadDir(string(c.dir())) // it does not exist before the first client
		for _, entry := range entries {
			ours := strings.HasSuffix(entry.Name(), agent.CredentialSuffix) || strings.HasSuffix(entry.Name(), pinSuffix)
			if ours && !slices.Contains(needed, entry.Name()) {
				files = append(files, entry.Name())
			}
		}
	}

	stored, err := c.stored()
	if len(stored) == 0 {
		return files, nil, err
	}

	named := s.ClientPINs()
	removed := c.h.Member() != nil
	for hash, credential := range stored {
		if removed || (!slices.Contains(named, hash) && time.Since(credential.created).Abs() > newPINGrace) {
			hashes = append(hashes, hash)
		}
	}
	return files, hashes, nil
}
