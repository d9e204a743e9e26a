package base

import (
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/spf13/cobra"
)

// RunFunc is the type of the RunE of a command.
type RunFunc = func(c *cobra.Command, args []string) error

// A RequestFunc builds a command's request. It may ask for codes first.
type RequestFunc[Q any] = func(c *cobra.Command, args []string) (Q, error)

// Call returns a RunFunc that performs one operation and prints its response. With a nil request it
// sends the zero value, and with a nil table it prints only JSON.
func Call[Q, A any](a *App, op api.Op[Q, A], request RequestFunc[Q], table func(v A, row func(...any))) RunFunc {
	return func(c *cobra.Command, args []string) (err error) {
		if err := a.Client().Check(op.Operation); err != nil {
			return err
		}

		var q Q
		if request != nil {
			if q, err = request(c, args); err != nil {
				return err
			}
		}

		v, err := op.Call(c.Context(), a.Client(), q)
		return a.Show(v, err, func(row func(...any)) {
			if table != nil {
				table(v, row)
			}
		})
	}
}

// Saying gives a command that has no table a sentence on what it has done. {} stands for its first argument.
func (a *App) Saying(sentence string, run RunFunc) RunFunc {
	return func(c *cobra.Command, args []string) error {
		if err := run(c, args); err != nil {
			return err
		}
		if len(args) > 0 {
			return a.Say(nil, strings.ReplaceAll(sentence, "{}", args[0]))
		}
		return a.Say(nil, sentence)
	}
}

// Say tells people what a command has done, unless there is an error instead.
func (a *App) Say(err error, sentence string) error {
	if err == nil {
		fmt.Fprintln(a.Out, Printable(sentence))
	}
	return err
}

// NotListed is the error of the verb "show" for an unknown name.
func NotListed(show *cobra.Command, noun, name string) error {
	return fmt.Errorf("there is no %s %q. See \"%s list\"", noun, name, show.Parent().CommandPath())
}

// FromArgs returns a RequestFunc for a request that needs only the arguments.
func FromArgs[Q any](request func(args []string) Q) RequestFunc[Q] {
	return func(_ *cobra.Command, args []string) (Q, error) { return request(args), nil }
}

// Requires returns a check that the caller may use an operation. Commands run it before they prompt for a secret.
func (a *App) Requires(op *api.Operation) RunFunc {
	return func(*cobra.Command, []string) error { return a.Client().Check(op) }
}
