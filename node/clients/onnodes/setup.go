package onnodes

import (
	"context"
	"os"
	"path/filepath"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/slots/codefiles"
	"github.com/keyferry/keyferry/pkcs11/failover"
)

// A Setup is what a program on this node needs to use its client.
type Setup struct {
	Module  string `json:"module"`           // the path of Keyferry's PKCS#11 module for nodes; empty if it is not installed
	Token   string `json:"token"`            // the label of the token; empty while the client waits for approval
	SlotID  int    `json:"slot_id"`          // the number of the token in the module
	PINFile string `json:"pin_file"`         // the path of the file with the PIN
	URI     string `json:"uri"`              // the token and the PIN file, by RFC 7512
	Socket  string `json:"socket,omitempty"` // the value for KEYFERRY_CLIENT_SOCKET, if the node's codes_dir is not the default
}

// DefaultCodesDir is where the module for nodes looks for its agents. It is in memory on every system with systemd.
const DefaultCodesDir = "/run/keyferry/codes"

// Setup returns what a program on this node needs to use a client on the nodes.
func (c *Clients) Setup(client model.Client) Setup {
	file := client.Name + pinSuffix
	setup := Setup{Module: FindModule(), Token: client.TokenLabel, SlotID: client.SlotID, PINFile: c.codes.Path(codefiles.ClientsDir, file),
		URI: c.codes.URI(codefiles.ClientsDir, file, client.TokenLabel)}
	if filepath.Clean(c.deps.CodesDir) != DefaultCodesDir {
		setup.Socket = c.dir().Socket(0)
	}
	return setup
}

// FindModule returns the module for nodes beside this program, or that of the package. It is empty without either.
func FindModule() string {
	self, _ := os.Executable() // without it, only the package's module is found
	for _, dir := range []string{filepath.Dir(self), "/usr/lib/keyferry"} {
		path := filepath.Join(dir, "keyferry-node-pkcs11.so")
		if _, err := os.Stat(path); err == nil && filepath.IsAbs(path) {
			return path
		}
	}
	return ""
}

// Failures returns the latest requests of a client's programs on this node that have failed, with the reasons that PKCS#11 cannot pass on.
func (c *Clients) Failures(ctx context.Context, client model.Client) []failover.Failure {
	if client.Agents[c.h.Name()].Certificate == "" {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	failures, _ := c.dir().Failures(ctx, client.SlotID) // an agent that does not answer is reported as the client's problem
	return failures
}
