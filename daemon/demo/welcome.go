package demo

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node"
)

// printWelcome tells the user how to reach the demo and what to try.
func (c *Cluster) printWelcome(ctx context.Context) {
	n := c.Nodes
	fmt.Fprintf(c.opts.Out, `
Three nodes with SoftHSM2 are running. One login manages all of them:

    %s    (node2: %s, node3: %s)
    user      %s
    password  %s

The browser does not know the certificate. Import %s
as an authority, or compare the fingerprint in the browser with the one that "keyferry status" prints.
`, n[0].Config.WebConf.URL, n[1].Config.WebConf.URL, n[2].Config.WebConf.URL, AdminUser, c.saved.Password, c.authorityFile())
	if c.opts.Container {
		c.printContainer()
	}

	switch {
	case c.codeChanged:
		fmt.Fprintf(c.opts.Out, "\nThe slot %q has another authentication mode now, so its original authentication code is no longer valid.\n", ManualSlot)
		if c.saved.RecoveryCode != "" {
			fmt.Fprintf(c.opts.Out, "The recovery code is %s.\n", c.saved.RecoveryCode)
		}
	case c.saved.Examples:
		c.printHealth(ctx)
		c.printSuggestions()
	default:
		c.printRootCA()
		fmt.Fprintf(c.opts.Out, "\nThe authentication code of the slot %q is %s. Create a key there, on node1:\n\n%s\n", ManualSlot, c.saved.PIN, c.keyCommand())
	}

	c.printMissingModule()
	c.printCards()
	fmt.Fprintf(c.opts.Out, `
Use the command line on node1, or on another node:

    . %s
    keyferry keys list
    on node2 keyferry status

Press Ctrl-C to stop the demo. %s
`, c.shellScript(), c.afterStop())
}

func (c *Cluster) authorityFile() string { return filepath.Join(c.opts.Dir, node.AuthorityFile) }

// writeAuthority saves the certificate that a browser needs for the nodes.
func (c *Cluster) writeAuthority(ctx context.Context) error {
	authority, err := api.GetBrowserAuthority.Call(ctx, c.Nodes[0].api.api, api.None{})
	if err != nil {
		return fmt.Errorf("getting the authority for browsers: %w", err)
	}
	return files.SaveBytes(files.Output{Path: c.authorityFile(), Mode: 0o644}, []byte(authority.Certificate))
}

// afterStop says how to continue a demo that was stopped.
func (c *Cluster) afterStop() string {
	if c.opts.Container {
		return fmt.Sprintf("Its data is removed with the container, unless %s is a volume.", c.opts.Dir)
	}
	return "Run the same command to continue."
}

// printContainer tells a user outside the container how to reach its ports and files.
func (c *Cluster) printContainer() {
	id, err := os.Hostname() // Docker and Podman set it to the container's ID
	if err != nil {
		id = "CONTAINER"
	}
	fmt.Fprintf(c.opts.Out, `
WebConf listens on all addresses. Outside a container, other machines can reach it: leave out --container there.
Start the container with "-p 127.0.0.1:%[1]d-%[2]d:%[1]d-%[2]d", so that only this machine can.
The demo's files and commands are in the container. Copy the certificate, or open a shell there:

    docker cp %[3]s:%[4]s .
    docker exec -it %[3]s sh
`, c.opts.PortBase, c.opts.PortBase+NodeCount-1, id, c.authorityFile())
}

// printRootCA describes a demo that has at most the key RootLabel.
func (c *Cluster) printRootCA() {
	switch {
	case !c.opts.Story:
	case c.opts.Sync == model.Automatic:
		fmt.Fprintf(c.opts.Out, "\nThis continues an earlier demo. For one with example keys and backups, remove %s first.\n", c.opts.Dir)
	default:
		fmt.Fprintf(c.opts.Out, `
Another program has created the key %q on node1. "Keys" shows that node2 and node3 lack it.
Copy it to them under "Keys", "Synchronization".
`, RootLabel)
	}
}

// printHealth prints the alerts of the first node, if it still has any once the nodes have had a moment to report.
func (c *Cluster) printHealth(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	first := c.Nodes[0]
	alerts := ""
	err := first.Await(ctx, "there is no alert", func() (bool, error) {
		status, err := first.api.status(ctx)
		if err != nil {
			return false, err
		}
		alerts = ""
		for _, p := range status.Problems {
			alerts += "    " + p.Text + "\n"
		}
		return alerts == "", nil
	})

	switch {
	case alerts != "":
		fmt.Fprintf(c.opts.Out, "\nThe cluster has alerts:\n\n%s", alerts)
	case err != nil:
		fmt.Fprintf(c.opts.Out, "\nThe state of the cluster is not known: %v\n", err)
	default:
		fmt.Fprint(c.opts.Out, "\nThe cluster has no alerts.\n")
	}
}

func (c *Cluster) printSuggestions() {
	fmt.Fprintf(c.opts.Out, `
Three things to try:

1. Open "Keys", create a key on node1 with a PKCS#11 program, and watch it reach the other nodes:

%[1]s

2. Open "Overview", pause node3, and see what WebConf says. Then let it continue:

    kill -STOP %[2]d
    kill -CONT %[2]d

3. Destroy the key %[3]q on its page. Then select "Restore" in the list of destroyed keys:

    recovery code  %[4]s

Backups go to an SFTP server in the demo, which stands in for another machine and is configured as one.
Its files are in %[5]s. The authentication code of the slot %[6]q is %[7]s.
`, c.keyCommand(), c.Nodes[NodeCount-1].daemon.Process.Pid, SigningLabel, c.saved.RecoveryCode, filepath.Join(c.opts.Dir, backupDir), ManualSlot, c.saved.PIN)
}

// keyCommand returns an indented command that creates a key on the first node: through Keyferry's module, or else the HSM's own.
func (c *Cluster) keyCommand() string {
	if c.client != nil {
		return fmt.Sprintf(`    . %s
    pkcs11-tool --module $MODULE --pin $PIN --keypairgen --key-type EC:prime256v1 --label my-key --id 02`, c.shellScript())
	}

	m := c.Nodes[0].Config.Modules[0]
	return fmt.Sprintf(`    SOFTHSM2_CONF=%s \
    pkcs11-tool --module %s --token-label %s --login --pin %s \
        --keypairgen --key-type EC:prime256v1 --extractable --label my-key --id 02`, m.Env["SOFTHSM2_CONF"], m.Path, ManualSlot, c.saved.PIN)
}
