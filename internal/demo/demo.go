package demo

import (
	"context"
	"fmt"
	"io"

	"github.com/keyferry/keyferry/cluster"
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
	Sync      string    // how the keys of new slots are synchronized, such as cluster.Automatic
	Story     bool      // create a CA key and its certificate on the first node
	Out       io.Writer // receives the messages for the user
}

// Run starts the demo and keeps it running until ctx is done. The daemons are this program, started with "serve".
func Run(ctx context.Context, opts Options) error {
	c, err := NewCluster(opts)
	if err != nil {
		return err
	}
	defer c.Stop()
	defer c.removeReady() // before the daemons stop
	for _, n := range c.Nodes {
		if err := n.startSelf(ctx); err != nil {
			return err
		}
	}
	for _, step := range []func(context.Context) error{c.JoinNodes, c.OpenSlots, c.createAdmin, c.AwaitSlots, c.runStory} {
		if err := step(ctx); err != nil {
			if ctx.Err() != nil {
				return nil // interrupted by the user
			}
			return err
		}
	}
	if err := c.writeReady(); err != nil {
		return err
	}
	c.printWelcome()
	<-ctx.Done()
	fmt.Fprintln(c.opts.Out, "\nStopping. Run the same command to continue.")
	return nil
}

// printWelcome tells the user how to reach the demo and what to try.
func (c *Cluster) printWelcome() {
	n, m := c.Nodes, c.Nodes[0].Config.Modules[0]
	fmt.Fprintf(c.opts.Out, `
Three nodes with SoftHSM2 are running. Open WebConf on node1 in a browser:

    %s          (node2: %s, node3: %s)
    user      %s
    password  %s

The browser does not know the certificate. Import %s
as an authority, or compare the fingerprint in the browser with the one that "keyferry status" prints.
`, n[0].Config.WebConf.URL, n[1].Config.WebConf.URL, n[2].Config.WebConf.URL, AdminUser, c.secrets.Password, c.caFile())
	switch {
	case c.syncTime > 0:
		fmt.Fprintf(c.opts.Out, `
Another program has created the key %q on node1. Keyferry copied it to node2 and node3 in %.1f s, and
verified each copy with a test signature. See "Key coverage", and the receipts under "Key synchronization".
`, StoryLabel, c.syncTime.Seconds())
	case c.opts.Story && c.opts.Sync != cluster.Automatic:
		fmt.Fprintf(c.opts.Out, `
Another program has created the key %q on node1. "Key coverage" shows that node2 and node3 lack it.
Create a package under "Key synchronization" and download it. Then open WebConf on node2, upload the
package, check the preview, and import it.
`, StoryLabel)
	}
	fmt.Fprintf(c.opts.Out, `
Create another key on node1, in the slot %[1]q with the code %[2]s:

    SOFTHSM2_CONF=%[3]s \
    pkcs11-tool --module %[4]s --token-label %[1]s --login --pin %[2]s \
        --keypairgen --key-type EC:prime256v1 --extractable --label my-key --id 02

Use the command line on node1:

    export KEYFERRY_SOCKET=%[5]s
    bin/keyferry coverage

Press Ctrl-C to stop the demo. Run the same command to continue.
`, ManualSlot, c.secrets.PIN, m.Env["SOFTHSM2_CONF"], m.Path, n[0].Config.Socket)
}
