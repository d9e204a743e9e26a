package demo

import (
	"context"
	"fmt"
	"io"
)

const (
	// NodeCount is the number of nodes.
	NodeCount = 3
	// PortCount is the number of ports from Options.PortBase on: first those of WebConf, then those for connections between nodes.
	PortCount = 2 * NodeCount
	// AdminUser is the name of the administrator's account.
	AdminUser = "admin"
)

// The labels of the slots.
const (
	ManualSlot    = "demo-ca" // has a code that other programs can use
	GeneratedSlot = "demo-auto"
)

// Options are the settings of a demo.
type Options struct {
	Dir       string    // holds all data
	PortBase  int       // the first of PortCount ports on 127.0.0.1
	ReadyFile string    // if not empty, a file that holds a Ready as JSON while the demo is ready
	Sync      string    // how the keys of new slots are synchronized, such as model.Automatic
	Story     bool      // create a CA key on the first node; in a new demo with automatic synchronization, also a small PKI and backups
	Cards     bool      // add software cards, a reader for them and accounts for their holders; they stay in later runs
	Container bool      // WebConf listens on all addresses, where a container's published ports arrive; its URLs stay on 127.0.0.1
	Out       io.Writer // receives the messages for the user
	OnReady   func()    // called when the cluster is ready; may be nil

	// ClientModule is the path of Keyferry's PKCS#11 module. If it is empty, the demo has no PKCS#11 client.
	ClientModule string
}

// Run starts the demo and keeps it running until ctx is done. The daemons are this program, started with "serve".
func Run(ctx context.Context, opts Options) error {
	c, err := NewCluster(opts)
	if err != nil {
		return err
	}
	defer c.Stop()
	defer c.removeReady() // before the daemons stop

	fmt.Fprintf(c.opts.Out, "Starting the demo in %s.\n", c.opts.Dir)
	if err := c.createCards(ctx); ctx.Err() != nil {
		return nil // interrupted by the user
	} else if err != nil {
		return err
	}

	c.announce("Starting the nodes")
	if err := c.startAgents(); err != nil {
		return err
	}
	for _, n := range c.Nodes {
		if err := n.startSelf(ctx); ctx.Err() != nil {
			return nil // interrupted by the user
		} else if err != nil {
			return err
		}
	}

	steps := []func(context.Context) error{
		c.announced("Connecting the nodes", c.JoinNodes),
		c.setUpBackups,
		c.announced("Activating the slots", c.OpenSlots),
		c.createAdmin,
		c.createHolders,
		c.announced("Waiting until the slots are active on all nodes", c.AwaitSlots),
		c.createRootCA,
		c.startClient,
		c.createExamples,
		c.writeAuthority,
	}
	for _, step := range steps {
		if err := c.repeatWhileBusy(ctx, step); err != nil {
			if ctx.Err() != nil {
				return nil // interrupted by the user
			}
			return err
		}
	}

	if err := c.writeShellScript(); err != nil {
		return err
	}
	if err := c.writeReady(); err != nil {
		return err
	}
	if opts.OnReady != nil {
		opts.OnReady()
	}

	c.printWelcome(ctx)
	<-ctx.Done()
	fmt.Fprintln(c.opts.Out, "\nStopping.", c.afterStop())
	return nil
}

// announce says which stage of the start begins. On a busy machine, the start takes minutes.
func (c *Cluster) announce(stage string) { fmt.Fprintf(c.opts.Out, "  %s\n", stage) }

// announced returns a step that announces itself.
func (c *Cluster) announced(stage string, step func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		c.announce(stage)
		return step(ctx)
	}
}
