package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/hsm/worker"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/cards/cardworker"
	"github.com/keyferry/keyferry/internal/daemon/config"
	"github.com/keyferry/keyferry/node"
	"github.com/spf13/cobra"
)

// An app is the program with the streams it talks to; end-to-end tests make their own.
type app struct {
	in       io.Reader
	out, err io.Writer

	socket string // of the daemon
	remote remoteFlags
	node   *api.Client // chosen by these
	format string      // "table" or "json"

	adjustNode func(*node.Config) // set only by tests: see daemon.Options
}

func newApp(in io.Reader, out, err io.Writer) *app { return &app{in: in, out: out, err: err} }

func (a *app) run(ctx context.Context, args []string) error {
	if slices.Equal(args, []string{workerCommand().Use}) { // a worker would keep the table of commands in its memory
		return worker.Main()
	}
	root := a.root()
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	if m := exclusiveFlags.FindStringSubmatch(fmt.Sprint(err)); m != nil {
		return fmt.Errorf("--%s cannot be used together", strings.ReplaceAll(m[1], " ", " and --"))
	}
	return err
}

// exclusiveFlags matches the error of cobra for flags that exclude each other, which has no type.
var exclusiveFlags = regexp.MustCompile(`^if any flags in the group .*; \[(.+)\] were all set$`)

func envOr(name, other string) string { return cmp.Or(os.Getenv(name), other) }

// root is the command table: every command of the program, in the order of the help text.
func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "keyferry",
		Short: "Copy keys between the HSMs of a cluster, and show which node has which key",
		Long: `Keyferry runs on every node of a cluster of HSMs. It shows which node has which key, and copies
keys from HSM to HSM. No key ever leaves an HSM in plaintext.

Commands talk to the daemon on this node through a Unix socket. Anyone who can open the socket
can use them. From another machine, use --url with an API token. Codes and passwords are entered
on the terminal or read from standard input, one per line.`,
		SilenceUsage:      true,
		SilenceErrors:     true,
		PersistentPreRunE: a.chooseNode,
		Version:           version(),
	}
	root.SetIn(a.in)
	root.SetOut(a.out)
	root.SetErr(a.err)
	root.PersistentFlags().StringVar(&a.socket, "socket", envOr("KEYFERRY_SOCKET", config.DefaultSocket), "`path` of the daemon's Unix socket (or KEYFERRY_SOCKET)")
	a.remote.register(root)
	root.AddGroup(&cobra.Group{ID: "node", Title: "This node:"}, &cobra.Group{ID: "keys", Title: "Slots and keys:"}, &cobra.Group{ID: "people", Title: "People:"},
		&cobra.Group{ID: "more", Title: "More:"})
	group(root, "node",
		a.configureCommand(),
		a.serveCommand(),
		a.reloadCommand(),
		a.repairCommand(),
		a.initCommand(),
		a.joinCommand(),
		a.statusCommand(),
		a.notificationsCommand(),
		a.hsmCommand(),
		a.clusterCommand(),
		a.identCommand(),
		a.firstCodeCommand(),
		a.protectCommand(),
		a.unsealCommand(),
	)
	group(root, "keys",
		listing(a.slotsCommand()),
		a.domainsCommand(),
		a.custodyCommand(),
		a.forecastCommand(),
		listing(a.custodiansCommand()),
		a.coverageCommand(),
		a.keysCommand(),
		a.escrowCommand(),
		a.waitCommand(),
		a.syncCommand(),
		listing(a.appsCommand()),
		listing(a.signingCommand()),
	)
	group(root, "people",
		a.peopleCommand(),
		a.tokensCommand(),
		a.approvalsCommand(),
		a.policiesCommand(),
	)
	group(root, "more",
		listing(a.jobsCommand()),
		a.auditCommand(),
		a.backupCommand(),
		a.cardCommand(),
		a.supportCommand(),
		a.demoCommand(),
		a.versionCommand(),
	)
	root.AddCommand(a.checkWorkerCommand(), workerCommand(), cardWorkerCommand())
	for _, command := range buildCommands {
		root.AddCommand(command())
	}
	checkArgs(root)
	return root
}

// buildCommands are commands that exist under a build tag only.
var buildCommands []func() *cobra.Command

func group(root *cobra.Command, id string, commands ...*cobra.Command) {
	for _, c := range commands {
		c.GroupID = id
		root.AddCommand(c)
	}
}

func (a *app) versionCommand() *cobra.Command {
	return &cobra.Command{Use: "version", Short: "Show the version of this program", RunE: func(*cobra.Command, []string) error {
		_, err := fmt.Fprintln(a.out, "keyferry version", version())
		return err
	}}
}

// workerCommand is the child that holds a PKCS#11 module. Only the daemon starts it.
func workerCommand() *cobra.Command {
	return &cobra.Command{Use: "hsm-worker", Hidden: true, Args: cobra.NoArgs, RunE: func(*cobra.Command, []string) error { return worker.Main() }}
}

// cardWorkerCommand is the child that holds the PKCS#11 module for smart cards.
func cardWorkerCommand() *cobra.Command {
	return &cobra.Command{Use: cardworker.Command, Hidden: true, Args: cobra.NoArgs, RunE: func(*cobra.Command, []string) error { return cardworker.Main() }}
}

// dataFlag gives a command that prints data its -o flag.
func (a *app) dataFlag(c *cobra.Command) *cobra.Command {
	c.Flags().StringVarP(&a.format, "output", "o", "table", "output `format`: table or json")
	return c
}
