package main

import (
	"strings"

	"github.com/spf13/cobra"
)

// What most commands do: show what the daemon has, or have it do something.

// at is a path of the API in which each %s is an argument of the command.
func at(path string) func(args []string) string {
	return func(args []string) string {
		full := path
		for _, arg := range args {
			full = strings.Replace(full, "%s", segment(arg), 1)
		}
		return full
	}
}

// list shows what the daemon has at a path.
func list[T any](a *app, path func(args []string) string, table func(v T, row func(...any))) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		v, err := get[T](c.Context(), a.client(), path(args))
		return a.show(v, err, func(row func(...any)) { table(v, row) })
	}
}

// A body is what a command sends. It may have to ask for codes first; nil is none.
type body func(c *cobra.Command, args []string) (any, error)

func (b body) of(c *cobra.Command, args []string) (any, error) {
	if b == nil {
		return nil, nil
	}
	return b(c, args)
}

// send has the daemon do something, and shows what it answers.
func send[T any](a *app, path string, b body, table func(v T, row func(...any))) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		q, err := b.of(c, args)
		if err != nil {
			return err
		}
		v, err := post[T](c.Context(), a.client(), at(path)(args), q)
		return a.show(v, err, func(row func(...any)) { table(v, row) })
	}
}

// tell has the daemon do something and shows nothing: that it ended well is enough.
func (a *app) tell(method, path string, b body) func(*cobra.Command, []string) error {
	return func(c *cobra.Command, args []string) error {
		q, err := b.of(c, args)
		if err != nil {
			return err
		}
		return a.client().Do(c.Context(), method, at(path)(args), q, nil)
	}
}
