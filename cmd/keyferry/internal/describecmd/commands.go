package describecmd

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/description"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/spf13/cobra"
)

// DescriptionCommand is "description".
func DescriptionCommand(a *base.App) *cobra.Command {
	c := &cobra.Command{Use: "description", Short: "Export the cluster as a file; compare it with such a file, and apply that"}
	c.AddCommand(exportCommand(a), diffCommand(a), applyCommand(a))
	return c
}

func exportCommand(a *base.App) *cobra.Command {
	var file string
	c := &cobra.Command{
		Use:   "export",
		Short: "Write the settings, slots, keys, programs, people and policies to a file",
		Long: `Write the description of the cluster as a TOML file: its settings, slots, keys, people, clients,
applications, destinations, recipients and policies. The file has no secret and no name of a node,
so it can be kept in git, and applied to another cluster.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if a.Format == base.FormatJSON && files.IsStdout(file) {
				return base.UsageError("a description is always TOML: leave out -o json, or write it to a file with --file")
			}

			cluster, err := readCluster(c.Context(), a)
			if err != nil {
				return err
			}

			d, notes := cluster.Export()
			for _, note := range notes {
				a.Note(base.Printable(note))
			}
			return save(a, file, d)
		},
	}
	c.Flags().StringVar(&file, "file", "-", base.FileUsage)
	return c
}

func save(a *base.App, file string, d description.Description) error {
	text, err := d.Marshal()
	if err != nil {
		return err
	}

	output := a.Output(file)
	output.Mode = 0o644
	a.Result = base.SavedFile{File: file}
	return files.Save(output, func(f *os.File) error {
		_, err := f.Write(text)
		return err
	})
}

const pruneUsage = "also remove the people, programs, destinations, recipients and policies that the file lacks"

func diffCommand(a *base.App) *cobra.Command {
	r := &run{app: a}
	c := &cobra.Command{
		Use:   "diff FILE",
		Short: "Show how the cluster differs from a file",
		Long: `Show each change that "keyferry description apply" would make, with its consequences. The command
changes nothing, and exits with status 3 if there is a change, or with 1 if the node would refuse one.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := r.start(c, args[0]); err != nil {
				return err
			}

			report := r.preview(c.Context())
			r.print(report)
			refused := slices.DeleteFunc(slices.Clone(report.Changes), func(c Change) bool { return c.State != stateRefused })
			if len(refused) > 0 {
				return fmt.Errorf("the node would refuse %s of the file", base.Count(len(refused), "change"))
			}
			if len(report.Changes) > 0 {
				return a.Found(c, "the cluster differs from the file in %s", base.Count(len(report.Changes), "change"))
			}
			return a.Say(nil, matches)
		},
	}
	c.Flags().BoolVar(&r.prune, "prune", false, pruneUsage)
	return c
}

func applyCommand(a *base.App) *cobra.Command {
	r := &run{app: a}
	c := &cobra.Command{
		Use:   "apply FILE",
		Short: "Change the cluster until it is as a file describes",
		Long: `Change the cluster until it is as the file describes. The command never destroys a key or removes a
slot, and prints no secret. At a terminal, it shows the changes first, and asks.

A change that needs approval is requested once. For one that needs a person, the command prints what
to run. It then exits with status 1: run it again afterwards, as also after an interruption. Policies
are changed only when all else is done.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := r.start(c, args[0]); err != nil {
				return err
			}
			return r.apply(c.Context())
		},
	}
	c.Flags().BoolVar(&r.prune, "prune", false, pruneUsage)
	c.Flags().BoolVar(&r.askAgain, "ask-again", false, "request approval also for changes whose last request was rejected")
	c.Flags().BoolVar(&r.yes, "yes", false, "do not ask for confirmation")
	return c
}

// start reads the file, and makes the first plan.
func (r *run) start(c *cobra.Command, path string) error {
	file, err := files.Read(path, description.MaxSize, "a description")
	if err != nil {
		return err
	}

	r.want, err = description.Parse(file)
	if err == nil && r.prune && r.want.End == nil {
		err = errors.New("its last line is not [end], so it may be cut off: for --prune, add that line at the end of the file, or move it there")
	}
	if err != nil {
		return errors.New(base.Printable(fmt.Sprintf("%s: %v", path, err)))
	}

	r.attempts = map[string]attempt{}
	r.shown = map[string]bool{}
	return r.replan(c.Context())
}
