// This file shows what a program needs to use a client on the nodes, and how each node is doing with it.

package clientcmd

import (
	"cmp"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/clients/onnodes"
	"github.com/keyferry/keyferry/node/status/words"
)

const ownerUsage = "the `user` that runs the program on the nodes, and can read its PIN file besides root"

func setupRows(c model.Client, setup *onnodes.Setup, row func(...any)) {
	if setup == nil {
		return
	}

	row("Module", cmp.Or(setup.Module, words.NoNodeModule))
	if setup.Token == "" {
		row("Token", `assigned with the approval: see "keyferry clients show" then`)
	} else {
		row("Token", setup.Token)
		row("Slot ID", setup.SlotID)
	}

	row("PIN file", setup.PINFile+", for "+model.PINReaders(c.Owner))
	if setup.Socket != "" {
		row("Environment", "KEYFERRY_CLIENT_SOCKET="+setup.Socket)
	}
}

func failureRows(c api.GetSigningClientResponse, row func(...any)) {
	for _, f := range c.Failures {
		row("Failed here", fmt.Sprintf("%s, %s by user ID %d: %s", f.Time.Local().Format(time.DateTime), f.Operation, f.User, f.Message))
	}
}
