package auditcmd

import (
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/spf13/cobra"
)

func auditStatus(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:     "status",
		Aliases: []string{"show"},
		Short:   "Show how far the audit log is checked and signed",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			s, err := api.GetAuditStatus.Call(c.Context(), a.Client(), api.None{})
			if err != nil {
				return err
			}
			if err := a.Print(s, func(row func(...any)) { auditStatusTable(s, row) }); err != nil {
				return err
			}
			if s.Damage != "" {
				return errors.New(s.Damage)
			}
			if s.Archive.MissingTo > 0 {
				return errors.New(s.Archive.Lacks() + " on this node")
			}
			if s.Archive.Error != "" {
				return errors.New(s.Archive.Error)
			}
			return nil
		},
	}
}

func auditStatusTable(s audit.AuditStatus, row func(...any)) {
	row("Entries in the cluster", fmt.Sprintf("%d, from %d to %d", s.Entries, s.First, s.Last))
	row("Checked by this node", fmt.Sprintf("from %d to %d", s.CheckedFrom, s.CheckedTo))
	row("Alerts in 24 hours", s.Alerts)
	for _, n := range s.Signed {
		switch {
		case n.Seq == 0:
			row("Signed by "+n.Node, "not yet")
		case n.Error != "":
			row("Signed by "+n.Node, "not valid: "+n.Error)
		default:
			row("Signed by "+n.Node, fmt.Sprintf("up to %d, %s", n.Seq, base.Ago(n.Time)))
		}
	}
	if s.Archive.Directory != "" {
		auditFilesTable(s.Archive, row)
	}
	if y := s.Syslog; y.Address != "" {
		row("Syslog", fmt.Sprintf("%s: %d sent since the start, %d waiting", y.Address, y.Sent, y.Waiting))
		if y.Error != "" {
			row("Syslog error", y.Error)
		}
	}
	if s.SignError != "" {
		row("This node cannot sign", s.SignError)
	}
}
