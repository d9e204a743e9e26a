package demo

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// onNode is a shell function that runs a command with the sockets and the HSM of one node. Its argument is the demo's directory.
const onNode = `on() {
	KEYFERRY_SOCKET=%[1]s/"$1"/keyferry.sock SOFTHSM2_CONF=%[1]s/"$1"/softhsm2.conf \
		KEYFERRY_CLIENT_SOCKET=$(readlink %[1]s/"$1"/codes)/clients.d/agent.sock sh -c 'shift; exec "$@"' on "$@"
}
`

func (c *Cluster) shellScript() string { return filepath.Join(c.opts.Dir, "env") }

// writeShellScript writes the script that prepares a shell for the commands of the README and the tutorial.
func (c *Cluster) writeShellScript() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}

	// A directory of its own keeps the program's neighbors from hiding other commands.
	bin := filepath.Join(c.opts.Dir, "path")
	link := filepath.Join(bin, "keyferry")
	if err := os.Remove(link); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := errors.Join(os.MkdirAll(bin, 0o700), os.Symlink(self, link)); err != nil {
		return err
	}

	first := c.Nodes[0].Config
	script := fmt.Sprintf("export PATH=%s:\"$PATH\" KEYFERRY_SOCKET=%s\nSOFTHSM=%s\nCODE=%s\n",
		quote(bin), quote(first.Socket), quote(first.Modules[0].Path), quote(c.saved.PIN))
	script += fmt.Sprintf(onNode, quote(c.opts.Dir)) + c.variables()
	return os.WriteFile(c.shellScript(), []byte(script), 0o600)
}

// variables returns assignments for the process IDs of the nodes, and for the PKCS#11 client if there is one.
func (c *Cluster) variables() string {
	var script string
	if c.client != nil {
		script = fmt.Sprintf("export %s=%s\nMODULE=%s\nPIN=%s\n", socketVariable, quote(c.client.socket), quote(c.opts.ClientModule), quote(c.client.pin))
	}
	for _, n := range c.Nodes {
		script += fmt.Sprintf("%s=%d\n", strings.ToUpper(n.Name), n.daemon.Process.Pid)
	}
	return script
}

// quote makes s one word of a shell.
func quote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }
