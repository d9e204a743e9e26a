package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/spf13/cobra"
)

type runFunc = func(c *cobra.Command, args []string) error

// A requestFunc builds a command's request. It may ask for codes first.
type requestFunc[Q any] = func(c *cobra.Command, args []string) (Q, error)

// call returns a runFunc that performs one operation and prints its response. With a nil request it
// sends the zero value, and with a nil table it prints only JSON.
func call[Q, A any](a *app, op api.Op[Q, A], request requestFunc[Q], table func(v A, row func(...any))) runFunc {
	return func(c *cobra.Command, args []string) (err error) {
		if err := a.client().Check(op.Operation); err != nil {
			return err
		}
		var q Q
		if request != nil {
			if q, err = request(c, args); err != nil {
				return err
			}
		}
		v, err := op.Call(c.Context(), a.client(), q)
		return a.show(v, err, func(row func(...any)) {
			if table != nil {
				table(v, row)
			}
		})
	}
}

// saying gives a command that has no table a sentence on what it has done. {} stands for its first argument.
func (a *app) saying(sentence string, run runFunc) runFunc {
	return func(c *cobra.Command, args []string) error {
		if err := run(c, args); err != nil {
			return err
		}
		if len(args) > 0 {
			return a.say(nil, strings.ReplaceAll(sentence, "{}", args[0]))
		}
		return a.say(nil, sentence)
	}
}

// say tells people what a command has done, unless there is an error instead.
func (a *app) say(err error, sentence string) error {
	if err == nil {
		fmt.Fprintln(a.out, printable(sentence))
	}
	return err
}

// showOne returns a runFunc that prints the item of a list that the argument names.
func showOne[Q, T any](a *app, op api.Op[Q, []T], noun string, name func(T) string, table func(v T, row func(...any))) runFunc {
	return func(c *cobra.Command, args []string) error {
		list, err := op.Call(c.Context(), a.client(), *new(Q))
		if err != nil {
			return err
		}
		i := slices.IndexFunc(list, func(item T) bool { return name(item) == args[0] })
		if i < 0 {
			return notListed(c, noun, args[0])
		}
		return a.print(list[i], func(row func(...any)) { table(list[i], row) })
	}
}

// notListed is the error of the verb "show" for an unknown name.
func notListed(show *cobra.Command, noun, name string) error {
	return fmt.Errorf("there is no %s %q. See \"%s list\"", noun, name, show.Parent().CommandPath())
}

func fromArgs[Q any](request func(args []string) Q) requestFunc[Q] {
	return func(_ *cobra.Command, args []string) (Q, error) { return request(args), nil }
}

// slotRef returns the slot that the argument SLOT names.
func slotRef(args []string) api.SlotRef { return api.SlotRef{Slot: args[0]} }

// ifChanged returns the value of a flag if it was given, and nil otherwise.
func ifChanged[T any](c *cobra.Command, flag string, value T) *T {
	if !c.Flags().Changed(flag) {
		return nil
	}
	return &value
}

func slotArg(_ *cobra.Command, args []string) (api.SlotRef, error) { return slotRef(args), nil }

func keyArgs(_ *cobra.Command, args []string) (api.KeyRef, error) { return keyRef(args), nil }

// keyRef returns the key that the arguments SLOT KEY name.
func keyRef(args []string) api.KeyRef { return api.KeyRef{Slot: args[0], Key: args[1]} }

// requires returns a check that the caller may use an operation. Commands run it before they prompt for a secret.
func (a *app) requires(op *api.Operation) runFunc {
	return func(*cobra.Command, []string) error { return a.client().Check(op) }
}
