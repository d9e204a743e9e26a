package demo

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/internal/p11client"
	"github.com/keyferry/keyferry/internal/p11client/agent"
	"github.com/keyferry/keyferry/internal/p11client/cryptoki"
	"github.com/keyferry/keyferry/node/signing"
)

// ClientName is the name of the demo's PKCS#11 client.
const ClientName = "demo-client"

const socketVariable = "KEYFERRY_CLIENT_SOCKET"

// A pkcs11Client is the agent of the demo's client. It runs in the demo's process.
type pkcs11Client struct {
	dir, socket string
	stop        context.CancelFunc
	ended       chan struct{}
	err         error // the result of the agent, once it has ended
}

// FindClientModule returns the PKCS#11 module next to this program, or that of the package keyferry-client. It is empty without either.
func FindClientModule() string {
	const name = "keyferry-pkcs11.so"
	self, _ := os.Executable()
	for _, dir := range []string{filepath.Dir(self), "/usr/lib/keyferry"} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			return filepath.Join(dir, name)
		}
	}
	return ""
}

// startClient enrolls the client on the first start, and runs its agent.
func (c *Cluster) startClient(ctx context.Context) (err error) {
	if c.opts.ClientModule == "" {
		return nil
	}
	if c.opts.ClientModule, err = filepath.Abs(c.opts.ClientModule); err != nil {
		return err
	}

	dir := filepath.Join(c.opts.Dir, "client")
	if c.saved.ClientPIN == "" {
		if err := c.enroll(ctx, dir); errors.Is(err, errNoClient) {
			fmt.Fprintln(c.opts.Out, err)
			return nil
		} else if err != nil {
			return fmt.Errorf("enrolling the PKCS#11 client: %w", err)
		}
	}

	if c.client, err = startAgent(dir); err != nil {
		return fmt.Errorf("starting the PKCS#11 client: %w", err)
	}
	if err := os.WriteFile(filepath.Join(dir, "env"), []byte(c.variables()), 0o600); err != nil {
		return err
	}

	return c.Nodes[0].Await(ctx, "the PKCS#11 client's agent answers", func() (bool, error) {
		select {
		case <-c.client.ended:
			return false, fmt.Errorf("the PKCS#11 client's agent has stopped: %w", c.client.err)
		default:
		}
		report := agent.Status(ctx, dir, c.client.socket, agent.Check{})
		return len(report.Nodes) > 0, nil
	})
}

var errNoClient = errors.New("the demo has no PKCS#11 client")

// enroll adds the client and enrolls it. After an interruption it starts again with a new code.
func (c *Cluster) enroll(ctx context.Context, dir string) error {
	first := c.Nodes[0].api.api
	rights := []string{string(p11client.RightSign), string(p11client.RightDecrypt), string(p11client.RightCreate), string(p11client.RightCertificates),
		string(p11client.RightRename), string(p11client.RightDelete)}
	if c.opts.Sync != fsm.Automatic {
		rights = append(rights, string(p11client.RightSingleCopies))
	}

	clients, err := api.ListSigningClients.Call(ctx, first, api.Page{})
	if err != nil {
		return err
	}

	var added api.AddSigningClientResponse
	if slices.ContainsFunc(clients, func(c signing.Standing) bool { return c.Name == ClientName }) {
		added, err = api.CreateEnrollmentCode.Call(ctx, first, api.SigningClientRef{Name: ClientName})
	} else {
		added, err = api.AddSigningClient.Call(ctx, first,
			signing.NewClient{Name: ClientName, Slot: ManualSlot, Uses: fsm.KeyKinds(), PKCS11: true, Rights: rights})
	}
	if err != nil { // an earlier demo may have policies
		return fmt.Errorf("%w: %w", errNoClient, err)
	}

	code, err := p11client.ParseEnrollmentCode(added.EnrollmentCode)
	if err != nil {
		return err
	}

	return agent.Enrollment{Dir: dir, Replace: true}.Run(ctx, code, func(e agent.Enrolled) error {
		c.saved.ClientPIN = e.PIN
		return c.save()
	})
}

// startAgent serves the client in dir. Its socket is elsewhere, where the workers of a web server can reach it.
func startAgent(dir string) (*pkcs11Client, error) {
	sockets := codesDir(dir)
	if err := os.Mkdir(sockets, 0o755); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	if info, err := os.Lstat(sockets); err != nil || !info.IsDir() || int(info.Sys().(*syscall.Stat_t).Uid) != os.Getuid() {
		return nil, fmt.Errorf("%s belongs to another user: use another --dir", sockets)
	}

	file, err := os.OpenFile(filepath.Join(dir, "agent.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}

	log := slog.New(slog.NewTextHandler(file, nil))
	ctx, stop := context.WithCancel(context.Background())
	p := &pkcs11Client{dir: dir, socket: filepath.Join(sockets, "agent.sock"), stop: stop, ended: make(chan struct{})}
	go func() {
		defer close(p.ended)
		defer file.Close()
		p.err = agent.Run(ctx, agent.Config{Dir: dir, Socket: p.socket, Log: log, Refuse: cryptoki.Refuse,
			Token: func(slot p11client.Slot) agent.Handler { return cryptoki.New(slot, log).Serve }})
		if p.err == nil {
			os.RemoveAll(sockets)
		}
	}()

	return p, nil
}

func (c *Cluster) stopClient() {
	if c.client != nil {
		c.client.stop()
		<-c.client.ended
	}
}

func (c *Cluster) readyClient() *ReadyClient {
	if c.client == nil {
		return nil
	}
	return &ReadyClient{Module: c.opts.ClientModule, PIN: c.saved.ClientPIN, Env: map[string]string{socketVariable: c.client.socket}}
}

func (c *Cluster) printClient() {
	switch {
	case c.opts.ClientModule == "":
		fmt.Fprint(c.opts.Out, "\nTo add a PKCS#11 client to the demo, install the package keyferry-client, or use \"make demo\".\n")
	case c.client != nil:
		fmt.Fprintf(c.opts.Out, `
A PKCS#11 client uses the slot %q on any node that runs. Create a key through it:

    . %s
    pkcs11-tool --module $MODULE --pin $PIN --keypairgen --key-type EC:prime256v1 --label app --id 0a
`, ManualSlot, c.shellScript())
	}
}
