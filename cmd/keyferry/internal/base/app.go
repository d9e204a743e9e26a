package base

import (
	"io"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/node"
	"github.com/spf13/cobra"
)

// An App is what the commands of one run share: the streams, the global flags, and the node that they talk to.
type App struct {
	In       io.Reader
	Out, Err io.Writer // for people; with -o json, both are standard error
	Stdout   io.Writer

	Version string // of this program

	Socket string // of the daemon
	remote remoteFlags
	Node   *api.Client // set by ChooseNode; commands call it through Client
	Loss   string      // ID of the loss that the user accepts
	Review ReviewState

	Format   string // FormatTable or FormatJSON
	Result   any    // what -o json prints when the command ends
	Answered bool   // the command has written its result to standard output itself

	Progress *Progress         // nil unless progress is shown
	entered  map[string][]byte // secrets by their prompt, while a command may need them again
	padded   bool              // a secret has begun or ended with a space
	output   *nodeOutput       // of the current node, while a command runs on several
	noted    []string          // see NoteOnce

	AdjustNode func(*node.Config) // set only by tests: see daemon.Options
}

// New returns an App that prints tables, for a program of the given version.
func New(in io.Reader, out, err io.Writer, version string) *App {
	return &App{In: in, Out: out, Err: err, Stdout: out, Format: FormatTable, Version: version}
}

// AddGlobalFlags adds the flags that all commands have.
func (a *App) AddGlobalFlags(root *cobra.Command) {
	root.PersistentFlags().StringVar(&a.Socket, "socket", EnvOr("KEYFERRY_SOCKET", config.DefaultSocket),
		"`path` of the daemon's Unix socket (or KEYFERRY_SOCKET)")
	a.remote.register(root)
	root.PersistentFlags().StringVar(&a.Loss, "accept-loss", "",
		"if the command was refused because of a loss, accept that loss: give the `ID` from the refusal")
}
