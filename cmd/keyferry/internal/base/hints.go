package base

import (
	"fmt"

	"github.com/spf13/cobra"
)

// Hints has hints for commands whose names suggest the job of another.
var Hints = map[string]string{
	"keyferry alerts":      "An alert needs no acknowledgment: it ends when its cause is gone",
	"keyferry approvals":   `People approve and reject requests in WebConf, under "Approvals"`,
	"keyferry sync export": `To put the keys of a slot into a new package, use "keyferry sync create SLOT --file FILE"`,
	"keyferry sync show":   `For the state of synchronization, see "keyferry sync list" and "keyferry keys list"`,
}

// WithHint adds the command's entry in Hints, if it has one, to an error that may come from confusing it with another command.
func WithHint(c *cobra.Command, err error) error {
	if hint := Hints[c.CommandPath()]; hint != "" {
		return fmt.Errorf("%w\n%s", err, hint)
	}
	return err
}
