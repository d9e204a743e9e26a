package keycmd

import (
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

// keysList is "keyferry coverage" under the name that people try first.
func keysList(a *base.App) *cobra.Command {
	c := CoverageCommand(a)
	c.Use = "list [SLOT]"
	c.Short = "List keys and the nodes that hold them, or the vanished or destroyed keys"
	return c
}
