package main

import (
	"cmp"
	"context"
	"io"
	"os"
	"slices"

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
	out, err io.Writer // for people; with -o json, both are standard error
	stdout   io.Writer

	socket string // of the daemon
	remote remoteFlags
	node   *api.Client // chosen by these
	loss   string      // ID of the loss that the user accepts
	review reviewing

	format   string // formatTable or formatJSON
	result   any    // what -o json prints when the command ends
	answered bool   // the command has written its result to stdout itself

	progress *progress
	entered  map[string][]byte // secrets by their prompt, while a command runs on several nodes
	on       string            // the node whose turn it is then

	adjustNode func(*node.Config) // set only by tests: see daemon.Options
}

func newApp(in io.Reader, out, err io.Writer) *app {
	return &app{in: in, out: out, err: err, stdout: out, format: formatTable}
}

func (a *app) run(ctx context.Context, args []string) error {
	if slices.Equal(args, []string{workerCommand().Use}) { // a worker would keep the table of commands in its memory
		return worker.Main()
	}
	root := a.root()
	if slices.Contains(args, cobra.ShellCompRequestCmd) || slices.Contains(args, cobra.ShellCompNoDescRequestCmd) {
		a.addFlagCompletion(root)
	}
	root.SetArgs(nounFirst(root, args))
	return root.ExecuteContext(ctx)
}

func envOr(name, other string) string { return cmp.Or(os.Getenv(name), other) }

// firstScreen lists the commands that "keyferry help" shows, by task.
var firstScreen = []struct {
	title    string
	commands []string
}{
	{"See how the cluster is doing:", []string{"status", "alerts", "audit", "notifications"}},
	{"Work with keys:", []string{"slots", "keys", "sync", "backup"}},
	{"Give access:", []string{"clients", "applications", "people", "api-tokens", "approvals", "policies"}},
	{"Set up and manage nodes:", []string{"configure", "init", "join", "nodes", "hsm", "cluster"}},
}

// root is the command table: every command of the program.
func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "keyferry",
		Short: "Copy keys between the HSMs of a cluster, and show which node has which key",
		Long: `Keyferry copies keys between the HSMs of a cluster, and shows which node has which key.

Commands have the form "keyferry NOUN VERB [NAME]", with the verbs list, show, create and remove.
A key is named by its slot and its label. -o json prints JSON, and --file names a file. Commands
act on this node, or with --url on another one. They ask for codes and passwords.`,
		Example: `  keyferry slots create ca --node all
  keyferry keys create ca root-2026 --type ec-p384
  keyferry keys list -o json`,
		SilenceUsage:      true,
		SilenceErrors:     true,
		PersistentPreRunE: a.chooseNode,
		Version:           version(),
	}
	root.SetIn(a.in)
	root.SetOut(a.out)
	root.SetErr(a.err)
	root.SetFlagErrorFunc(flagError)
	root.PersistentFlags().StringVar(&a.socket, "socket", envOr("KEYFERRY_SOCKET", config.DefaultSocket),
		"`path` of the daemon's Unix socket (or KEYFERRY_SOCKET)")
	a.remote.register(root)
	root.PersistentFlags().StringVar(&a.loss, "accept-loss", "", "accept the loss with this `ID`, for which the command was refused")
	root.AddCommand(
		a.statusCommand(), a.alertsCommand(), a.auditCommand(), a.notificationsCommand(), a.forecastCommand(), a.jobsCommand(),
		a.slotsCommand(), a.keysCommand(), a.coverageCommand(), a.waitCommand(), a.syncCommand(), a.domainsCommand(),
		a.backupCommand(), a.escrowCommand(), a.custodiansCommand(), a.cardCommand(),
		a.programsCommand(), a.signingCommand(), a.appsCommand(), a.peopleCommand(), a.tokensCommand(), a.approvalsCommand(), a.policiesCommand(),
		a.configureCommand(), a.serveCommand(), a.reloadCommand(), a.repairCommand(), a.initCommand(), a.joinCommand(), a.setupCodeCommand(),
		a.nodesCommand(), a.hsmCommand(), a.clusterCommand(), a.identCommand(), a.protectCommand(), a.unsealCommand(),
		a.supportCommand(), a.demoCommand(), a.versionCommand(),
		formerly("custody", a.slotCodes()),
	)
	setHelp(root)
	root.InitDefaultCompletionCmd()
	for _, shell := range subcommand(root, "completion").Commands() {
		plain(shell)
	}
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	a.addReviews(root)
	a.applyRules(root)
	addExamples(root)

	root.AddCommand(a.checkWorkerCommand(), workerCommand(), cardWorkerCommand())
	for _, command := range buildCommands {
		root.AddCommand(command())
	}
	return root
}

// buildCommands are commands that exist under a build tag only.
var buildCommands []func() *cobra.Command

type versionOutput struct {
	Version string `json:"version"`
}

func (a *app) versionCommand() *cobra.Command {
	return &cobra.Command{Use: "version", Short: "Show the version of this program", RunE: func(*cobra.Command, []string) error {
		return a.print(versionOutput{version()}, func(row func(...any)) { row("keyferry version " + version()) })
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
