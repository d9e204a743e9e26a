package main

import (
	"strings"

	"github.com/keyferry/keyferry/internal/access/explain"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/spf13/cobra"
)

func (a *app) keysAccess() *cobra.Command {
	return &cobra.Command{
		Use:   "access SLOT KEY",
		Short: "Show who can use or obtain a key",
		Long: `Show who can use or obtain a key: in this slot, in other slots that have it, on removed tokens, from
backups and from escrow. The key may be one that is only in escrow or on removed tokens.`,
		Args: cobra.ExactArgs(2),
		RunE: call(a, api.GetKeyAccess, keyArgs, accessTable),
	}
}

func (a *app) slotAccess() *cobra.Command {
	return &cobra.Command{
		Use:   "access SLOT",
		Short: "Show who can use or obtain the keys of a slot",
		Args:  cobra.ExactArgs(1),
		RunE:  call(a, api.GetSlotAccess, slotArg, accessTable),
	}
}

func accessTable(a explain.Answer, row func(...any)) {
	if a.Key == "" {
		row("Who can use the keys of slot " + a.Slot)
	} else {
		row("Who can use the key " + a.Key + " of slot " + a.Slot)
	}
	printParagraph("", a.Summary, row)
	if a.Warning != "" {
		printParagraph("", "Warning: "+a.Warning, row)
	}
	accessSections(a.Sections, row)
	row("")
	row("What Keyferry cannot know")
	for _, text := range a.Unknown {
		printParagraph("  ", text, row)
	}
}

func accessSections(sections []explain.Section, row func(...any)) {
	for _, s := range sections {
		row("")
		row(s.Title)
		for _, line := range s.Lines {
			printParagraph("  ", line.Who, row)
			printParagraph("      ", line.How, row)
			if line.Before != "" {
				printParagraph("      ", "Before: "+line.Before, row)
			}
			printParagraph("      ", strings.Join(line.Names, ", "), row)
		}
		printParagraph("  ", s.Note, row)
	}
}

// printParagraph writes indented text, wrapped to fit a terminal.
func printParagraph(indent, text string, row func(...any)) {
	const width = 100
	line := ""
	for word := range strings.FieldsSeq(text) {
		if line != "" && len(indent)+len(line)+len(word) > width {
			row(indent + strings.TrimSpace(line))
			line = ""
		}
		line += word + " "
	}
	if line != "" {
		row(indent + strings.TrimSpace(line))
	}
}
