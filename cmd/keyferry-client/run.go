package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"

	"github.com/keyferry/keyferry/internal/supervise"
	"github.com/keyferry/keyferry/pkcs11/agent"
	"github.com/spf13/cobra"
)

func runCommand() *cobra.Command {
	var o agentOptions
	c := &cobra.Command{
		Use:   "run [--credential FILE] -- COMMAND [ARGUMENT...]",
		Short: "Run one command with an agent of its own, without root or systemd",
		Long: `Starts an agent, runs the command, and stops the agent when the command ends. The
command gets the agent's socket in KEYFERRY_CLIENT_SOCKET, and the path of the
module in KEYFERRY_CLIENT_MODULE. The socket is in a temporary directory. Only this
user can reach it, unless you name others with --allow-user or --allow-group.

Signals are passed on. The exit status is that of the command, 128 plus the signal
that has killed it, 126 or 127 if the command cannot be started, and 1 if the agent
cannot be started.`,
		Example: `  keyferry-client run --credential credential.json -- keyferry-client status
  keyferry-client run --credential credential.json -- ./sign-release`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return errors.New(`name the command to run, as in "keyferry-client run --credential FILE -- COMMAND"`)
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			config, err := o.config(c, slog.LevelWarn)
			if err != nil {
				return err
			}
			status, err := runWithAgent(c.Context(), config, args)
			if status != 0 {
				if err != nil {
					fmt.Fprintln(c.ErrOrStderr(), "keyferry-client:", redact(err.Error()))
				}
				os.Exit(status)
			}
			return err
		},
	}

	c.Flags().SetInterspersed(false) // the command keeps its own options
	o.flags(c)
	return c
}

// runWithAgent returns the exit status of a command, after its agent has stopped.
func runWithAgent(ctx context.Context, config agent.Config, args []string) (status int, err error) {
	signals := supervise.Signals()
	defer signal.Stop(signals)

	dir, err := socketDir(config.Allowed)
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)

	if len(config.Allowed.Users)+len(config.Allowed.Groups) == 0 { // nobody else can enter the directory
		config.Allowed.Users = []uint32{uint32(os.Geteuid())}
	}

	ready := make(chan struct{})
	stopped := make(chan error, 1)
	config.Socket = filepath.Join(dir, "agent.sock")
	config.Ready = func() { close(ready) }
	ctx, stop := context.WithCancel(ctx)
	defer stop()

	go func() { stopped <- agent.Run(ctx, config) }()
	select {
	case err := <-stopped:
		return 0, err
	case <-ready:
	}

	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdin = os.Stdin
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	cmd.Env = append(os.Environ(), "KEYFERRY_CLIENT_SOCKET="+config.Socket, "KEYFERRY_CLIENT_MODULE="+modulePath())
	status, err = supervise.Run(cmd, signals)
	stop()
	return status, errors.Join(err, <-stopped)
}

// socketDir creates a directory for the agent's socket. Other users can enter it only if the agent chooses among them.
func socketDir(allowed agent.Allowed) (string, error) {
	const longest = 107 - len("/agent.sock") // that the module can connect to
	dir, err := os.MkdirTemp("", "keyferry-")
	if err != nil {
		return "", fmt.Errorf("the agent's socket needs a temporary directory: %w; set TMPDIR to one that this user may write to", err)
	}

	whole, err := filepath.Abs(dir)
	if err == nil && len(whole) > longest {
		err = fmt.Errorf("%s is too long for the path of a socket: set TMPDIR to a shorter one", os.TempDir())
	}
	if err == nil && len(allowed.Users)+len(allowed.Groups) > 0 {
		err = os.Chmod(dir, 0o711)
	}
	if err != nil {
		os.Remove(dir)
	}
	return whole, err
}
