package slotcmd

import (
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/slots/custody"
	"github.com/spf13/cobra"
)

func slotCodes(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "codes",
		Short: "Show who has each authentication code, how old it is, and when the slot was last activated",
		Args:  cobra.NoArgs,
		RunE: base.Call(a, api.ListHeldCodes, nil, func(list []custody.HeldCode, row func(...any)) {
			row("SLOT", "NODE", "MODE", "HELD BY", "CODE SET", "REPLACED", "LAST ACTIVATED", "", base.IfEmpty("No slots were found."))
			for _, s := range list {
				row(s.Slot, s.Node, base.ModeWord(s.Mode), heldBy(s), base.Ago(s.CodeSince), rotates(s), base.Ago(s.Opened)+" "+s.OpenedBy,
					map[bool]string{true: "the token refuses the stored authentication code"}[s.CodeRefused])
			}
		}),
	}
}

func heldBy(s custody.HeldCode) string {
	switch {
	case s.Mode == model.Generated:
		return "the node, protected by " + base.OrDash(s.Protector)
	case s.Threshold > 0:
		who := fmt.Sprintf("%d of %s", s.Threshold, strings.Join(s.Holders, ","))
		if s.Cards {
			who += ", with smart cards only"
		}
		if len(s.Unable) > 0 {
			who += "; " + strings.Join(s.Unable, ",") + " cannot take part"
		}
		return who
	}
	return "people"
}

func rotates(s custody.HeldCode) string {
	switch {
	case !s.Due.IsZero():
	case s.Mode == model.Generated:
		return "on demand"
	default:
		return "by people"
	}
	return fmt.Sprintf("every %d days, next %s", s.Rotate, s.Due.UTC().Format("2006-01-02"))
}
