package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/internal/unixsock"
	"github.com/spf13/cobra"
)

// The client's image has no other program, so these commands do what a pod would use cp and test for.

func copyModuleCommand() *cobra.Command {
	var musl bool
	c := &cobra.Command{
		Use:   "copy-module DIRECTORY",
		Short: "Copy the PKCS#11 module to a volume that another container shares",
		Long: `Writes keyferry-pkcs11.so into the directory, readable for all users. Programs
that have loaded an earlier copy keep running.`,
		Example: "  keyferry-client copy-module /keyferry\n  keyferry-client copy-module --musl /keyferry",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 || args[0] == "" {
				return errors.New(`name one directory, as in "keyferry-client copy-module /keyferry"`)
			}
			return nil
		},
		RunE: func(_ *cobra.Command, args []string) error { return copyModule(modulePath(), musl, args[0]) },
	}

	c.Flags().BoolVar(&musl, "musl", false, "copy the module for programs with musl, as in Alpine; only the client's image has both")
	return c
}

// copyModule copies a module into dir, or its variant from the directory "musl" beside it.
func copyModule(module string, musl bool, dir string) error {
	from, name := filepath.Split(module)
	if musl {
		module = filepath.Join(from, "musl", name)
	}

	content, err := os.ReadFile(module)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("there is no module %s: run this command in the image keyferry-client", module)
	} else if err != nil {
		return err
	}

	target := filepath.Join(dir, name)
	if err := files.Write(target, content, 0o644); err != nil {
		if cause, ok := errors.AsType[syscall.Errno](err); ok {
			err = cause // without the name of a temporary file
		}
		return fmt.Errorf("cannot write %s: %w; name a directory that exists, and that this user (uid %d) may write to", target, err, os.Geteuid())
	}
	return nil
}

func pingCommand() *cobra.Command {
	var socket string
	c := &cobra.Command{
		Use:   "ping",
		Short: "Check that programs can connect to the agent",
		Long: `The exit status is 0 if the agent's socket accepts a connection, and 1 otherwise.
No node is asked, so this suits the startup probe of a container. Under systemd,
the socket accepts connections even without an agent. To find out whether
programs can sign, use "keyferry-client status".`,
		Example: "  keyferry-client ping --socket /keyferry/agent.sock",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			conn, err := unixsock.Dial(c.Context(), socket)
			if err != nil {
				return fmt.Errorf(`no agent accepts connections: %w; start "keyferry-client agent" with the same socket`, err)
			}
			return conn.Close()
		},
	}

	socketFlag(c, &socket)
	return c
}
