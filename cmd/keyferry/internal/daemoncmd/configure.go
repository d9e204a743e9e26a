package daemoncmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/daemon"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/daemon/configure"
	"github.com/keyferry/keyferry/node/outbound"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

// ConfigureCommand returns "keyferry configure".
func ConfigureCommand(a *base.App) *cobra.Command {
	var path string
	var choice configure.Choice
	var refuseForwarded bool
	c := &cobra.Command{
		Use:   "configure",
		Short: "Choose the PKCS#11 module of this node, and what the node may reach",
		Long: `List the installed PKCS#11 modules, and write the chosen one into the configuration file. On a
terminal, the command asks for the module if the file has none yet, and then for the addresses
of --allow.

The command also saves the node's name and addresses, which come from the host name unless you give
--name or --host. Comments and other settings stay as they are. SoftHSM gets a token directory that
belongs to the user of the daemon. Once the node has created or joined a cluster, the command
refuses to replace its module or its name. You can still add a module, with --add.

--allow and --refuse-forwarded need root's consent on each node, so they have no --node. A running
daemon applies them at once.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			path, err := filepath.Abs(path)
			if err != nil {
				return err
			}

			if c.Flags().Changed("refuse-forwarded") {
				choice.RefuseForwarded = &refuseForwarded
			}
			if err = applyChoice(a, c, path, choice); errors.Is(err, fs.ErrPermission) && os.Getuid() != 0 {
				return fmt.Errorf("%w. Run this command as root", err)
			}
			return err
		},
	}

	c.Flags().StringVar(&path, "config", config.DefaultPath, "`file` with the configuration")
	c.Flags().StringVar(&choice.Module, "module", "", "`name` of an installed module, or the path of its library")
	c.Flags().BoolVar(&choice.Add, "add", false, "add the module to those in the file, instead of replacing one")
	c.Flags().StringVar(&choice.Name, "name", "", "`name` of this node in the cluster (default: from the host name)")
	c.Flags().StringVar(&choice.Host, "host", "", "DNS name or IP `address` under which other nodes and browsers reach this node (default: the host name)")
	c.Flags().StringSliceVar(&choice.Allow, "allow", nil,
		"add `addresses` that backups and notifications may go to: hosts, host:port, networks or directories, separated by commas")
	c.Flags().BoolVar(&refuseForwarded, "refuse-forwarded", false, "refuse pages and commands that come through another node; =false accepts them again")
	c.Flags().StringVar(&choice.PasskeyDomain, "passkey-domain", "", "common `domain` of all nodes, for passkeys (default: the host without its first label)")
	return c
}

func applyChoice(a *base.App, c *cobra.Command, path string, choice configure.Choice) error {
	if choice.Module == "" {
		draft, err := config.NewDraft(path)
		if err != nil {
			return err
		}

		offers := configure.Offers(draft.File)
		switch open := len(draft.File.Modules) == 0 || choice.Add; {
		case len(offers) == 0 && a.Format != base.FormatJSON:
			return configure.ErrNoneInstalled
		case open && a.Format != base.FormatJSON && a.IsTerminal():
			if choice.Module, err = askModule(a, offers); err != nil {
				return err
			}
			if a.IsWatched() && !choice.Add && len(choice.Allow)+len(draft.File.Allowed) == 0 {
				choice.Allow = askAllowed(a)
			}
		case choice.IsEmpty():
			if err := listModules(a, offers); err != nil || !open || a.Format == base.FormatJSON {
				return err
			}
			_, err := fmt.Fprintln(a.Out, "\nTo choose one, run \"keyferry configure --module NAME\".")
			return err
		case open:
			return errors.New("nothing was changed: name the module with --module. \"keyferry configure\" lists the installed ones")
		}
	}

	r, err := configure.Apply(c.Context(), path, choice)
	if err != nil {
		return err
	}
	if choice.NeedsRestart() && !choice.Reloads() {
		return a.Print(r, func(row func(...any)) { resultTable(r, row) })
	}
	return reloadChoice(a, c, r)
}

// reloadChoice has a daemon that runs apply what was saved.
func reloadChoice(a *base.App, c *cobra.Command, r configure.Result) error {
	client, err := daemonOf(a, c, r.File)
	if err != nil {
		return err
	}

	reloaded, err := api.Reload.Call(c.Context(), client, api.None{})
	if err != nil && api.CodeOf(err) == "" { // no daemon has answered, so the next steps start one
		return a.Print(r, func(row func(...any)) { resultTable(r, row) })
	}
	if err != nil {
		return fmt.Errorf("%s has the settings, but the daemon has not applied them: %w", r.File, err)
	}

	if len(reloaded.Restart) == 0 {
		r.Next = []string{}
	}
	err = a.Print(r, func(row func(...any)) {
		row(savedLine(r))
		for _, note := range r.Notes {
			row(note)
		}
		row(daemon.ReloadSummary(reloaded))
	})
	return cmp.Or(err, unusableFiles(reloaded))
}

func savedLine(r configure.Result) string {
	if r.Changed {
		return "Saved in " + r.File + "."
	}
	return r.File + " already has these settings."
}

func resultTable(r configure.Result, row func(...any)) {
	row("Node", r.Name)
	row("Address for other nodes", r.PeerAddress)
	row("WebConf", r.WebConf)
	for _, m := range r.Modules {
		row("Module "+m.Name, m.Path)
	}
	if len(r.Allowed) > 0 {
		row("May reach", strings.Join(r.Allowed, ", "))
	}

	row("")
	row(savedLine(r))
	for _, note := range r.Notes {
		row(note)
	}

	row("")
	row("Next:")
	for _, command := range r.Next {
		row("  " + command)
	}

	if !r.Member {
		row(`Then run "keyferry init" on the first node and "keyferry join" on all others, or "keyferry setup-code" to use a browser.`)
	}
}

// askAllowed asks now, because root would otherwise have to come back to each node for the first backup destination.
func askAllowed(a *base.App) []string {
	fmt.Fprintln(a.Err, "Backups and notifications go only where root allows, such as /mnt/nas/keyferry, mail.example.com:587.")
	for {
		line, err := a.Ask("Addresses to allow (with commas; empty for none yet): ")
		if err != nil {
			return nil
		}

		addresses := base.SplitList(line)
		if err = outbound.Allowed(addresses).Check(); err == nil {
			return addresses
		}
		fmt.Fprintln(a.Err, words.Sentence(err.Error()))
	}
}

func listModules(a *base.App, offers []configure.Offer) error {
	return a.Print(offers, func(row func(...any)) {
		row("", "MODULE", "LIBRARY", "STATE")
		for i, o := range offers {
			state := "installed"
			if o.Chosen {
				state = "chosen"
			} else if o.Problem != "" {
				state = "cannot be used: " + o.Problem
			}
			row(i+1, o.Name, o.Path, state)
		}
	})
}

// askModule has no default answer: the only module that is installed may not be that of the HSM.
func askModule(a *base.App, offers []configure.Offer) (string, error) {
	if err := listModules(a, offers); err != nil {
		return "", err
	}

	for {
		line, err := a.Ask("\nModule for this node (number, name or path): ")
		if line = strings.TrimSpace(line); err != nil || line == "" {
			return "", errors.New("nothing was changed")
		}
		n, err := strconv.Atoi(line)
		if err != nil {
			return line, nil
		}
		if n >= 1 && n <= len(offers) {
			return offers[n-1].Name, nil
		}
		fmt.Fprintf(a.Err, "There is no module %d.\n", n)
	}
}
