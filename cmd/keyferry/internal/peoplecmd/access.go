package peoplecmd

import (
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/coverage/explain"
	"github.com/spf13/cobra"
)

// KeysAccessCommand returns "keyferry keys access".
func KeysAccessCommand(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "access SLOT KEY",
		Short: "Show who can use or obtain a key",
		Long: `Show who can use or obtain a key: in this slot, in other slots that have it, on removed tokens, from
backups and from escrow. The key may be one that is only in escrow or on removed tokens.`,
		Args: cobra.ExactArgs(2),
		RunE: base.Call(a, api.GetKeyAccess, keyArgs, accessTable),
	}
}

// SlotsAccessCommand returns "keyferry slots access".
func SlotsAccessCommand(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "access SLOT",
		Short: "Show who can use or obtain the keys of a slot",
		Args:  cobra.ExactArgs(1),
		RunE:  base.Call(a, api.GetSlotAccess, base.SlotArg, accessTable),
	}
}

func accessTable(a explain.Answer, row func(...any)) {
	if a.Key == "" {
		row("Who can use the keys of slot " + a.Slot)
	} else {
		row("Who can use the key " + a.Key + " of slot " + a.Slot)
	}

	base.PrintParagraph("", a.Summary, row)

	accessSections(a.Sections, row)
	row("")
	row("What Keyferry cannot know")
	for _, text := range a.Unknown {
		base.PrintParagraph("  ", text, row)
	}
}

func accessSections(sections []explain.Section, row func(...any)) {
	for _, s := range sections {
		row("")
		row(s.Title)
		for _, line := range s.Lines {
			base.PrintParagraph("  ", line.Who, row)
			base.PrintParagraph("      ", line.How, row)
			if line.Before != "" {
				base.PrintParagraph("      ", "Before: "+line.Before, row)
			}
			base.PrintParagraph("      ", strings.Join(line.Names, ", "), row)
		}
		base.PrintParagraph("  ", s.Note, row)
	}
}

func keyArgs(_ *cobra.Command, args []string) (api.KeyRef, error) { return base.KeyRef(args), nil }
