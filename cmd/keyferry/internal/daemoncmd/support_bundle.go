package daemoncmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/daemon/support"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/pelletier/go-toml/v2"
	"github.com/spf13/cobra"
)

type bundleOptions struct {
	file, config, log string
	socket            string
	moduleOutput      bool
}

// SupportBundleCommand returns "keyferry support-bundle".
func SupportBundleCommand(a *base.App) *cobra.Command {
	var o bundleOptions
	c := &cobra.Command{
		Use:   "support-bundle",
		Short: "Collect versions, configuration, status and logs for a bug report",
		Long: `Collect versions, the configuration, the status and recent logs of this node into a tar.gz file for
a bug report. It also works if the daemon is not running. Run it as root, so that it can read
the journal.

The file contains no keys, codes, passwords or other secrets, unless you add --module-output. It
does contain the names of nodes, slots, keys and people, so read it before you send it. Nothing is
sent anywhere.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			cfg, _ := config.Read(o.config) // the bundle reports errors in the file
			socket, err := a.SocketOf(c, cfg)
			if err != nil {
				return err
			}
			o.socket = socket
			return writeBundle(c.Context(), a, o)
		},
	}

	f := c.Flags()
	f.StringVar(&o.file, "file", "", "write the bundle to this `file`, which must not exist (default keyferry-support-TIME.tar.gz)")
	f.StringVar(&o.config, "config", config.DefaultPath, "`file` with the configuration")
	f.StringVar(&o.log, "log", "", "also include the end of this log `file`, for a daemon that does not run under systemd")
	f.BoolVar(&o.moduleOutput, "module-output", false, "include what PKCS#11 modules have printed, which can contain secrets")
	return c
}

func writeBundle(ctx context.Context, a *base.App, o bundleOptions) error {
	b := &support.Bundle{Time: time.Now(), Filter: &support.Filter{ModuleOutput: o.moduleOutput}}
	path := cmp.Or(o.file, "keyferry-support-"+support.Stamp(b.Time)+".tar.gz")
	out := a.Output(path)
	out.MustBeNew = true
	err := files.Save(out, func(f *os.File) error {
		collectBundle(ctx, b, o, a.Version)
		return cmp.Or(ctx.Err(), b.Write(f))
	})
	switch {
	case errors.Is(err, fs.ErrExist):
		return fmt.Errorf("%s exists already: name another file with --file", path)
	case errors.Is(err, fs.ErrPermission), errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%w: name another file with --file", err)
	case err != nil:
		return err
	}

	for _, gap := range b.Gaps() {
		fmt.Fprintln(a.Err, "Not collected, or incomplete:", gap)
	}

	a.Result = base.SavedFile{File: path}
	fmt.Fprintf(a.Out, "Created %s. It contains the names of nodes, slots, keys and people: read it before you send it.\n", path)
	return nil
}

func collectBundle(ctx context.Context, b *support.Bundle, o bundleOptions, version string) {
	cfg, redacted, err := redactedConfig(o.config, b.Filter)
	daemon := api.NewSocketClient(o.socket)
	b.Add("versions.txt", "the program, the system and the libraries of modules",
		func() (string, error) { return support.Versions(ctx, version, cfg.Modules), nil })
	b.Add("configuration.toml", "the configuration file with its defaults, without secrets", func() (string, error) { return redacted, err })
	b.Add("status.json", "state and problems, as keyferry status shows them", func() (string, error) { return callJSON(ctx, daemon, api.GetStatus.Operation) })
	b.Add("modules.json", "versions, tokens and self-tests of the running modules",
		func() (string, error) { return callJSON(ctx, daemon, api.ListLocalHSMs.Operation) })
	b.Add("unit.txt", "the systemd unit and its drop-ins, without secrets", func() (string, error) { return support.UnitFiles(b.Filter) })
	b.Add("unit-state.txt", "the state of the unit", func() (string, error) { return support.UnitState(ctx) })

	b.Add("daemon.log", "the last lines of the log of the running daemon, from its memory", func() (string, error) {
		log, err := callWithTimeout(ctx, daemon, api.GetLog)
		if err == nil && log.Text == "" {
			err = errors.New("the daemon has logged nothing at its log_level")
		}
		return log.Text, err
	})

	b.Add("journal.log", "the last entries of the unit in the journal", func() (string, error) { return support.Journal(ctx, o.moduleOutput) })
	if o.log != "" {
		b.Add("file.log", "the end of "+o.log, func() (string, error) { return support.Tail(o.log) })
	}

	b.Add("check.txt", "the output of keyferry serve --check", func() (string, error) {
		self, err := os.Executable()
		if err != nil {
			return "", err
		}
		out, err := support.Run(ctx, self, "serve", "--check", "--config", o.config)
		if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() { // findings are a result, not a failure
			return out + err.Error(), nil
		}
		return out, err
	})
}

// redactedConfig reads the configuration, and adds its secrets to the filter. In a malformed file, every value counts as a secret.
func redactedConfig(path string, filter *support.Filter) (cfg config.File, redacted string, err error) {
	cfg, err = config.Read(path)
	if err != nil {
		if b, unread := os.ReadFile(path); unread == nil {
			text, _ := files.Text(b) // if that fails, no error quotes the file
			filter.HideValues(string(text), support.Unit)
		}
		return config.File{}, "", fmt.Errorf("the file is left out, because its secrets cannot be told from the rest: %w", err)
	}

	whole, err := toml.Marshal(cfg)
	if err != nil {
		return cfg, "", err
	}

	shown, err := toml.Marshal(cfg.Redacted())
	filter.HideValues(string(whole), string(shown))
	return cfg, string(shown), err
}

// callWithTimeout calls an operation with a short timeout, because the daemon may hang.
func callWithTimeout[T any](ctx context.Context, c *api.Client, op api.Op[api.None, T]) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	return op.Call(ctx, c, api.None{})
}

// callJSON returns a response with all its fields, including those that only the daemon's version has.
func callJSON(ctx context.Context, c *api.Client, op *api.Operation) (string, error) {
	raw, err := callWithTimeout(ctx, c, api.Op[api.None, json.RawMessage]{Operation: op})
	if err != nil {
		return "", err
	}
	var b bytes.Buffer
	err = json.Indent(&b, raw, "", "  ")
	return b.String() + "\n", err
}
