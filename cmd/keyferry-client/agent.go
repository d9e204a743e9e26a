package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/keyferry/keyferry/pkcs11/agent"
	"github.com/keyferry/keyferry/pkcs11/cryptoki"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/spf13/cobra"
)

func agentCommand() *cobra.Command {
	var o agentOptions
	c := &cobra.Command{
		Use:   "agent",
		Short: "Run the service that the PKCS#11 module talks to",
		Long: `The installed package runs the agent as keyferry-client.service, with the options in
/etc/default/keyferry-client.

All users of this machine can list the token's certificates and public keys. Private
keys need the PIN. To serve only some users, name them with --allow-user or
--allow-group. For a web server, name the user of its workers.

With --credential, the agent is one of the replicas of a client. It only reads
that file, and switches to a new credential when the file changes.

SIGTERM and SIGINT stop the agent. It ignores SIGHUP.`,
		Example: "  keyferry-client agent --allow-user www-data",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return fmt.Errorf("%q is not an option: separate several users or groups with commas, and give a comment in %s its own line", args[0], optionsFile)
			}
			return nil
		},
		RunE: func(c *cobra.Command, _ []string) error {
			config, err := o.config(c, slog.LevelInfo)
			if err != nil {
				return err
			}

			signal.Ignore(syscall.SIGHUP) // scripts send it to reload a service, and the agent notices new credentials without it
			ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			context.AfterFunc(ctx, stop) // a second signal does not wait for calls
			return agent.Run(ctx, config)
		},
	}

	c.SetFlagErrorFunc(func(_ *cobra.Command, err error) error {
		if strings.Contains(err.Error(), "\u00a0") {
			return fmt.Errorf("%w: it has a no-break space, as text from a web page can; type the spaces again", err)
		}
		return err
	})

	o.flags(c)
	socketFlag(c, &o.Socket)
	agentSlotFlag(c, &o.Dir, &o.Socket)
	return c
}

// agentOptions are the options of the commands that run an agent.
type agentOptions struct {
	agent.Config
	users, groups []string
	debug         bool
}

func (o *agentOptions) flags(c *cobra.Command) {
	dirFlag(c, &o.Dir)
	c.Flags().StringVar(&o.Credential, "credential", "", "the `file` of a client for replicas, instead of --dir")
	c.Flags().StringSliceVar(&o.users, "allow-user", nil, "serve only these `users`, those of --allow-group, and root")
	c.Flags().StringSliceVar(&o.groups, "allow-group", nil, "serve only the members of these `groups`, those of --allow-user, and root")
	c.Flags().StringToStringVar(&o.Addresses, "address", nil, "reach a node at another address than it advertises: `NODE=HOST:PORT`")
	c.Flags().BoolVar(&o.debug, "debug", false, "log more")
}

// config returns the configuration of an agent that logs from a level on.
func (o *agentOptions) config(c *cobra.Command, level slog.Level) (config agent.Config, err error) {
	config = o.Config
	if c.Flags().Changed("credential") && config.Credential == "" {
		return config, errors.New("--credential is empty: name the file of a client for replicas")
	}
	if c.Flags().Changed("credential") && c.Flags().Changed("dir") {
		return config, errors.New("give either --dir, for an enrolled machine, or --credential, for one of several replicas")
	}
	if config.Allowed, err = agent.ParseAllowed(o.users, o.groups); err != nil {
		return config, err
	}

	for name, address := range config.Addresses {
		if _, _, err := net.SplitHostPort(address); err != nil {
			return config, fmt.Errorf("--address %s: %q is not an address like hsm1.example.com:443", name, address)
		}
	}

	if o.debug {
		level = slog.LevelDebug
	}

	config.Log = slog.New(slog.NewTextHandler(c.ErrOrStderr(), &slog.HandlerOptions{Level: level}))
	config.Token = func(slot p11client.Slot) agent.Handler { return cryptoki.New(slot, config.Log).Serve }
	config.Refuse = cryptoki.Refuse
	return config, nil
}
