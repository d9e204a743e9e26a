package main

import (
	"github.com/keyferry/keyferry/internal/api"
	"github.com/spf13/cobra"
)

type runFunc = func(c *cobra.Command, args []string) error

// A requestFunc builds a command's request. It may ask for codes first.
type requestFunc[Q any] = func(c *cobra.Command, args []string) (Q, error)

// call returns a runFunc that performs one operation and prints its response. With a nil request it
// sends the zero value, and with a nil table it prints nothing.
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
		if err != nil || table == nil {
			return err
		}
		return a.print(v, func(row func(...any)) { table(v, row) })
	}
}

func fromArgs[Q any](request func(args []string) Q) requestFunc[Q] {
	return func(_ *cobra.Command, args []string) (Q, error) { return request(args), nil }
}

// slotRef returns the slot that the argument LABEL names.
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
