package nodecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node"
	"github.com/spf13/cobra"
)

func nodeInvite(a *base.App) *cobra.Command {
	var hours int
	c := &cobra.Command{
		Use:     "invite [NODE...]",
		Aliases: []string{"create"},
		Short:   "Create an invitation for each new node",
		Args:    cobra.ArbitraryArgs,
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) > 1 {
				return inviteSeveral(c.Context(), a, args, hours)
			}

			q := api.InviteNodeRequest{Hours: float64(hours)}
			if len(args) == 1 {
				q.Node = args[0]
			}
			invitation, err := api.InviteNode.Call(c.Context(), a.Client(), q)
			return showInvitation(a, invitation, err)
		},
	}
	c.Flags().IntVar(&hours, "hours", 1, "how many `hours` the invitation is valid")
	return a.IfNotExists(c, func(c *cobra.Command, args []string) (*base.Existing, error) {
		return existingMember(c.Context(), a, args)
	})
}

// inviteSeveral also shows the invitations that were created before an error, because nobody can see them later.
func inviteSeveral(ctx context.Context, a *base.App, names []string, hours int) error {
	if err := node.CheckInvited(names); err != nil {
		return base.UsageError("%v", err)
	}

	made := []api.Invitation{}
	var failures []error
	for _, name := range names {
		i, err := api.InviteNode.Call(ctx, a.Client(), api.InviteNodeRequest{Node: name, Hours: float64(hours)})
		if err != nil {
			failures = append(failures, fmt.Errorf("%s was not invited: %w", name, err))
			continue
		}

		made = append(made, i)
		if i.Waits != "" {
			failures = append(failures, fmt.Errorf("%s: %s", name, i.Waits))
		}
	}

	err := a.Print(made, func(row func(...any)) {
		for n, i := range made {
			if n > 0 {
				row("")
			}
			invitationTable(i, row)
		}
	})
	return errors.Join(append(failures, err)...)
}

func showInvitation(a *base.App, i api.Invitation, err error) error {
	if err != nil {
		return err
	}
	err = a.Print(i, func(row func(...any)) { invitationTable(i, row) })
	if err == nil && i.Waits != "" { // not done yet, so no success
		return errors.New(i.Waits)
	}
	return err
}

func invitationTable(i api.Invitation, row func(...any)) {
	row("Invitation to paste", i.Text())
	switch {
	case i.OwnerGone:
		row("First", "run \"keyferry identity replace-owner\" and invite the node again, because the owner key was on a removed node")
	case i.Certified:
		row("First", "run \"keyferry identity gen-csr --file FILE\" on it, because no node with the owner key is online")
		row("Then", "on the offline machine, run \"keyferry identity sign --requests FILE --file answer.pem --cluster NAME\"")
	}

	until := "until " + i.Expires.UTC().Format(time.RFC3339)
	if i.Waits != "" {
		until = fmt.Sprintf("for %s once it is approved", time.Duration(i.Seconds)*time.Second)
	}
	row("Valid for", cmp.Or(i.Node, "any name")+", "+until)
	row("Or run on the new node", i.Command())
	row("Invitation code", i.Code)
}
