package base

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
)

const checkFlag = "check"

// AddCheckFlag adds --check to a command that does its job, but can find something wrong meanwhile. when completes the flag's help.
func AddCheckFlag(c *cobra.Command, when string) *cobra.Command {
	c.Flags().Bool(checkFlag, false, "exit with status 3 if "+when)
	return c
}

// Checks reports whether --check was given.
func Checks(c *cobra.Command) bool { return isSet(c, checkFlag) }

// Found reports what a command has found wrong: as an error with the status ExitNo if --check was given, and otherwise as a warning.
func (a *App) Found(c *cobra.Command, format string, args ...any) error {
	finding := Printable(fmt.Sprintf(format, args...))
	if Checks(c) {
		return WithStatus(ExitNo, errors.New(finding))
	}
	a.Note("Warning: " + finding + ".")
	return nil
}
