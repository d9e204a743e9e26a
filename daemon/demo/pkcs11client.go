package demo

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/clients/onnodes"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/pkcs11/agent"
)

// ClientName is the name of the demo's client on the nodes.
const ClientName = "demo-client"

const socketVariable = "KEYFERRY_CLIENT_SOCKET"

// A pkcs11Client is what a program on the first node needs to use the demo's client.
type pkcs11Client struct{ socket, pin string }

// startAgents runs the agents of all nodes in the demo's process, so that they end with the demo, and not with a node.
func (c *Cluster) startAgents() error {
	file, err := os.OpenFile(filepath.Join(c.opts.Dir, "agents.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("opening the log of the agents: %w", err)
	}

	var agents sync.WaitGroup
	ctx, stop := context.WithCancel(context.Background())
	for _, n := range c.Nodes {
		log := slog.New(slog.NewTextHandler(file, nil)).With("node", n.Name)
		agents.Go(func() {
			if err := onnodes.Dir(n.Config.CodesDir).Watch(ctx, agent.NodeConfig(log)); err != nil {
				log.Error("the agents have stopped", "error", err)
			}
		})
	}

	c.stopAgents = func() {
		stop()
		agents.Wait()
		file.Close()
	}
	return nil
}

// removeClientFiles removes the PINs and credentials, which are outside the demo's directory. The nodes write them again at their start.
func (c *Cluster) removeClientFiles() {
	for _, n := range c.Nodes {
		os.RemoveAll(string(onnodes.Dir(n.Config.CodesDir)))
	}
}

// startClient adds the client on the first start, and waits until programs on the first node can use it.
func (c *Cluster) startClient(ctx context.Context) (err error) {
	if c.opts.ClientModule == "" {
		return nil
	}
	if c.opts.ClientModule, err = filepath.Abs(c.opts.ClientModule); err != nil {
		return err
	}

	first := c.Nodes[0]
	if err := c.addClient(ctx); isPassing(err) {
		return err
	} else if err != nil { // an earlier demo may have policies
		fmt.Fprintln(c.opts.Out, "The demo has no PKCS#11 client:", err)
		return nil
	}

	return first.Await(ctx, "programs can use the PKCS#11 client", func() (bool, error) {
		client, err := api.GetSigningClient.Call(ctx, first.api.api, api.SigningClientRef{Name: ClientName})
		if err != nil {
			return false, fmt.Errorf("reading the PKCS#11 client: %w", err)
		}

		hasSlot := slices.ContainsFunc(client.Nodes, func(n signing.NodeContact) bool { return n.Node == first.Name && n.HasSlot })
		if client.InDoubt() || !hasSlot { // the user has changed the demo
			return true, nil
		}
		if !onnodes.Dir(first.Config.CodesDir).Listens(ctx, client.SlotID) {
			return false, nil
		}

		pin, err := os.ReadFile(client.Setup.PINFile)
		if err != nil {
			return client.Agents[first.Name].Problem != "", nil
		}
		c.client = &pkcs11Client{socket: client.Setup.Socket, pin: string(pin)}
		return true, nil
	})
}

// addClient adds the client, unless it exists. Unlike the default, it may also destroy keys.
func (c *Cluster) addClient(ctx context.Context) error {
	first := c.Nodes[0].api.api
	clients, err := api.ListSigningClients.Call(ctx, first, api.Page{})
	if err != nil || slices.ContainsFunc(clients, func(c signing.ClientStatus) bool { return c.Name == ClientName && c.OnNodes }) {
		return err
	}

	rights := []string{model.RightSign, model.RightDecrypt, model.RightCreate, model.RightCertificates, model.RightRename, model.RightDelete}
	if c.opts.Sync != model.Automatic {
		rights = append(rights, model.RightSingleCopies)
	}

	added, err := api.AddSigningClient.Call(ctx, first, signing.NewClient{Name: ClientName, Slot: ManualSlot, AllKeys: true, OnNodes: true, Rights: rights})
	if err == nil && added.Waits != "" {
		return errors.New(added.Waits)
	}
	return err
}

func (c *Cluster) readyClient() *ReadyClient {
	if c.client == nil {
		return nil
	}
	return &ReadyClient{Module: c.opts.ClientModule, PIN: c.client.pin, Env: map[string]string{socketVariable: c.client.socket}}
}

func (c *Cluster) printMissingModule() {
	if c.opts.ClientModule == "" {
		fmt.Fprint(c.opts.Out, "\nThe demo has no PKCS#11 client, because keyferry-node-pkcs11.so is not installed. Install the package, or use \"make demo\".\n")
	}
}
