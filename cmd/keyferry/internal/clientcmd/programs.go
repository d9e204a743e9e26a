package clientcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

// A ListedProgram is an application or a client.
type ListedProgram struct {
	Name  string   `json:"name"`
	Kind  string   `json:"kind"`
	Slots []string `json:"slots"`
	Note  string   `json:"note,omitempty"`
}

const applicationKind = "application"

// ProgramsCommand returns "keyferry programs".
func ProgramsCommand(a *base.App) *cobra.Command {
	var slot string
	c := &cobra.Command{
		Use:   "programs",
		Short: "List all programs that use keys: applications and clients",
		Long: `A program is any software that uses keys. How you connect it depends on where it runs:
  on the nodes                          keyferry clients create --on-nodes
  on another machine                    keyferry clients create --pkcs11
  on a node, with the HSM's own module  keyferry applications create`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			list, err := ListPrograms(c.Context(), a, slot)
			return a.Show(list, err, func(row func(...any)) {
				row("PROGRAM", "KIND", "SLOTS", "", base.IfEmpty("No programs were found."))
				for _, p := range list {
					row(p.Name, p.Kind, base.OrDash(strings.Join(p.Slots, ",")), p.Note)
				}
			})
		},
	}

	c.Flags().StringVar(&slot, "slot", "", "only programs of the slot with this `label`")
	base.AddVerb(c, "list [SLOT]", c.Short)
	c.AddCommand(programVerb(a, "Show an application or a client", appShow(a), signingShow(a)),
		programVerb(a, "Remove an application or a client", appRemove(a), signingRevoke(a)))
	return c
}

// ListPrograms returns the programs of a slot, or all if slot is empty.
func ListPrograms(ctx context.Context, a *base.App, slot string) ([]ListedProgram, error) {
	apps, errApps := api.ListApplications.Call(ctx, a.Client(), api.Page{})
	clients, errClients := api.ListSigningClients.Call(ctx, a.Client(), api.Page{})
	list := []ListedProgram{}
	for _, app := range apps {
		list = append(list, ListedProgram{Name: app.Name, Kind: applicationKind, Slots: app.Slots})
	}

	for _, c := range clients {
		kind := "HTTPS client"
		if c.PKCS11 || c.Replicas {
			kind = "PKCS#11 client"
		}
		list = append(list, ListedProgram{c.Name, kind, []string{c.Slot}, clientNote(c)})
	}

	slices.SortStableFunc(list, func(a, b ListedProgram) int { return strings.Compare(a.Name, b.Name) })
	return slices.DeleteFunc(list, func(p ListedProgram) bool { return slot != "" && !slices.Contains(p.Slots, slot) }), cmp.Or(errApps, errClients)
}

// programVerb returns a command that runs the one for the kind of the named program.
func programVerb(a *base.App, short string, ofApplication, ofClient *cobra.Command) *cobra.Command {
	return &cobra.Command{
		Use:   ofClient.Name() + " PROGRAM",
		Short: short,
		Args:  cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			list, err := ListPrograms(c.Context(), a, "")
			named := slices.DeleteFunc(list, func(p ListedProgram) bool { return p.Name != args[0] })
			switch {
			case err != nil:
				return err
			case len(named) == 0:
				return base.NotListed(c, "program", args[0])
			case len(named) > 1:
				return fmt.Errorf(`an application and a client have this name. Use "keyferry applications %s" or "keyferry clients %[1]s"`, c.Name())
			case named[0].Kind == applicationKind:
				return ofApplication.RunE(c, args)
			}
			return ofClient.RunE(c, args)
		},
	}
}
