// Keyferry-client lets PKCS#11 programs on this machine use a slot of a Keyferry cluster. It enrolls the machine, runs the agent that
// the module keyferry-pkcs11.so talks to, and diagnoses problems.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"runtime/debug"
	"strings"

	"github.com/keyferry/keyferry/internal/flaghelp"
	"github.com/keyferry/keyferry/internal/proc"
	"github.com/keyferry/keyferry/pkcs11/agent"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func main() {
	status := exitFailed
	err := proc.ProtectMemory()
	if err == nil {
		status, err = execute(context.Background(), newRoot())
	}
	if err != nil && !errors.Is(err, errReported) {
		fmt.Fprintln(os.Stderr, "keyferry-client:", redact(err.Error()))
	}
	os.Exit(status)
}

const (
	exitFailed = 1
	exitUsage  = 2
)

// execute runs a command, and returns its exit status.
func execute(ctx context.Context, root *cobra.Command) (int, error) {
	started := false // cobra has accepted the command, its flags and its arguments
	root.PersistentPreRun = func(*cobra.Command, []string) { started = true }
	c, err := root.ExecuteContextC(ctx)
	switch {
	case err == nil:
		return 0, nil
	case started:
		return exitFailed, err
	}

	err = fmt.Errorf("%s\nThis is wrong usage, and nothing was done. See \"%s --help\"", strings.TrimSpace(err.Error()), c.CommandPath())
	if c.Name() == "status" { // its 1 is an answer: that programs cannot sign
		return exitUsage, err
	}
	return exitFailed, err // as released
}

// errReported ends a command that has already printed its problems.
var errReported = errors.New("there are problems")

var codePattern = regexp.MustCompile(`(?i)kfc_[a-z2-7]+`)

// redact removes enrollment codes from an error, which may repeat an argument.
func redact(text string) string { return codePattern.ReplaceAllString(text, "kfc_...") }

// buildCommands is empty except in the programs that the build runs.
var buildCommands []func() *cobra.Command

func init() { cobra.AddTemplateFunc("usages", flaghelp.Usages) }

func newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:   "keyferry-client",
		Short: "Use a slot of a Keyferry cluster from PKCS#11 programs on this machine",
		Long: `Programs load the module keyferry-pkcs11.so, which talks to the agent on this
machine. The agent sends each request to a node that works.

To set it up, add a PKCS#11 client in WebConf, run "keyferry-client enroll"
with its enrollment code, and give the module and the PIN to the program.

The exit status is 0 for success, and 1 for a failure or wrong usage. The commands
"status" and "run" describe their own.`,
		Version:       version(),
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.SetUsageTemplate(strings.ReplaceAll(root.UsageTemplate(), ".FlagUsages", " | usages"))
	root.SetFlagErrorFunc(flagError)
	root.AddCommand(enrollCommand(), credentialCommand(), agentCommand(), runCommand(), statusCommand(), copyModuleCommand(), pingCommand(), versionCommand())
	for _, command := range buildCommands {
		root.AddCommand(command())
	}
	return root
}

// flagError names the way to JSON for those who try --json.
func flagError(c *cobra.Command, err error) error {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if ok && unknown.GetSpecifiedName() == "json" && c.Flag("output") != nil {
		return fmt.Errorf("%w. For JSON, use -o json", err)
	}
	return err
}

func dirFlag(c *cobra.Command, dir *string) {
	c.Flags().StringVar(dir, "dir", agent.DefaultDir, "the `directory` with the credentials of this client")
}

func socketFlag(c *cobra.Command, socket *string) {
	c.Flags().StringVar(socket, "socket", cmp.Or(os.Getenv("KEYFERRY_CLIENT_SOCKET"), agent.DefaultSocket),
		"the `path` of the agent's socket; KEYFERRY_CLIENT_SOCKET sets it for the module too")
}

// formatFlag adds -o.
func formatFlag(c *cobra.Command, asJSON *bool) {
	c.Flags().FuncP("output", "o", "output `format`: table (default) or json", func(format string) error {
		if *asJSON = format == "json"; !*asJSON && format != "table" {
			return errors.New("use table or json")
		}
		return nil
	})
}

func printJSON[T any](w io.Writer, v T) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

// built is set by the Makefile, from packaging/version.
var built string

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Show the version of this program", Example: "  keyferry-client version", Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			_, err := fmt.Fprintln(c.OutOrStdout(), "keyferry-client version", version())
			return err
		},
	}
}

func version() string {
	if info, ok := debug.ReadBuildInfo(); ok && built == "" && info.Main.Version != "(devel)" {
		return cmp.Or(info.Main.Version, "devel")
	}
	return cmp.Or(built, "devel")
}
