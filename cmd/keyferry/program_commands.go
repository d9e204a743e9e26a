package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/spf13/cobra"
)

// A listedProgram is an application or a client.
type listedProgram struct {
	Name  string   `json:"name"`
	Kind  string   `json:"kind"`
	Slots []string `json:"slots"`
	Note  string   `json:"note,omitempty"`
}

const applicationKind = "application"

func (a *app) programsCommand() *cobra.Command {
	var slot string
	c := &cobra.Command{
		Use:   "programs",
		Short: "List all programs that use keys: applications and clients",
		Long: `A program is any software that uses keys. How you connect it depends on where it runs:
  on a node, with the HSM's own module  keyferry applications create
  on another machine                    keyferry clients create`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			list, err := a.listPrograms(c.Context(), slot)
			return a.show(list, err, func(row func(...any)) {
				row("PROGRAM", "KIND", "SLOTS", "")
				for _, p := range list {
					row(p.Name, p.Kind, orDash(strings.Join(p.Slots, ",")), p.Note)
				}
			})
		},
	}
	c.Flags().StringVar(&slot, "slot", "", "only programs of the slot with this `label`")
	addVerb(c, "list [SLOT]", c.Short)
	c.AddCommand(a.programVerb("Show an application or a client", a.appShow(), a.signingShow()),
		a.programVerb("Remove an application or a client", a.appRemove(), a.signingRevoke()))
	return c
}

// listPrograms returns the programs of a slot, or all if slot is empty.
func (a *app) listPrograms(ctx context.Context, slot string) ([]listedProgram, error) {
	apps, errApps := api.ListApplications.Call(ctx, a.client(), api.Page{})
	clients, errClients := api.ListSigningClients.Call(ctx, a.client(), api.Page{})
	list := []listedProgram{}
	for _, app := range apps {
		list = append(list, listedProgram{Name: app.Name, Kind: applicationKind, Slots: app.Slots})
	}
	for _, c := range clients {
		kind := "HTTPS client"
		if c.PKCS11 || c.Replicas {
			kind = "PKCS#11 client"
		}
		list = append(list, listedProgram{c.Name, kind, []string{c.Slot}, clientNote(c)})
	}
	slices.SortStableFunc(list, func(a, b listedProgram) int { return strings.Compare(a.Name, b.Name) })
	return slices.DeleteFunc(list, func(p listedProgram) bool { return slot != "" && !slices.Contains(p.Slots, slot) }), cmp.Or(errApps, errClients)
}

// programVerb returns a command that runs the one for the kind of the named program.
func (a *app) programVerb(short string, ofApplication, ofClient *cobra.Command) *cobra.Command {
	return &cobra.Command{
		Use:   ofClient.Name() + " PROGRAM",
		Short: short,
		Args:  cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			list, err := a.listPrograms(c.Context(), "")
			named := slices.DeleteFunc(list, func(p listedProgram) bool { return p.Name != args[0] })
			switch {
			case err != nil:
				return err
			case len(named) == 0:
				return notListed(c, "program", args[0])
			case len(named) > 1:
				return fmt.Errorf(`an application and a client have this name. Use "keyferry applications %s" or "keyferry clients %[1]s"`, c.Name())
			case named[0].Kind == applicationKind:
				return ofApplication.RunE(c, args)
			}
			return ofClient.RunE(c, args)
		},
	}
}
