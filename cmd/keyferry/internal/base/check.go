package base

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
)

const checkFlag = "check"

// AddCheckFlag adds --check, which is on by default: --check=false turns the command's findings into warnings. when completes the flag's help.
func AddCheckFlag(c *cobra.Command, when string) *cobra.Command {
	c.Flags().Bool(checkFlag, true, "exit with status 3 if "+when)
	return c
}

// Found returns what a command has found wrong as an error with the status ExitNo. With --check=false, it only warns.
func (a *App) Found(c *cobra.Command, format string, args ...any) error {
	finding := Printable(fmt.Sprintf(format, args...))
	if c.Flags().Changed(checkFlag) && !isSet(c, checkFlag) {
		a.Note("Warning: " + finding + ".")
		return nil
	}
	return WithStatus(ExitNo, errors.New(finding))
}
