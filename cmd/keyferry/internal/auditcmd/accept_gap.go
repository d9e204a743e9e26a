package auditcmd

import (
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func auditAcceptGap(a *base.App) *cobra.Command {
	var yes bool
	c := &cobra.Command{
		Use:   "accept-gap",
		Short: "Accept that old entries of the audit log are lost on this node",
		Long: `Accept that the missing entries of the audit log are lost. This ends the alert on this node, and
this node's exports then begin after the gap. The audit log records your decision. No file is
deleted, and "keyferry audit import" can still close the gap.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			cl := a.Client()
			s, err := api.GetAuditStatus.Call(c.Context(), cl, api.None{})
			if err != nil {
				return err
			}

			last := s.Archive.MissingTo
			if last == 0 {
				return errors.New("no entries of the audit log are missing on this node")
			}
			if err := a.Confirm(yes, fmt.Sprintf("On this node, %s. Its exports will begin with entry %d. Continue?", s.Archive.Lacks(), last+1)); err != nil {
				return err
			}
			if _, err := api.AcceptAuditGap.Call(c.Context(), cl, api.AcceptAuditGapRequest{Last: last}); err != nil {
				return err
			}
			fmt.Fprintf(a.Out, "The exports of this node begin with entry %d.\n", last+1)
			return nil
		},
	}

	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return c
}
