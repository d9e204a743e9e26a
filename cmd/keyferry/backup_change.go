package main

import (
	"context"
	"fmt"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/backups/change"
	"github.com/spf13/cobra"
)

func (a *app) backupChange() *cobra.Command {
	var cards cardFlags
	var reader, spare bool
	finish := &cobra.Command{
		Use:   "finish",
		Short: "Relock all key domains, and create a backup",
		Long: `Relock all key domains, create a backup, and show what is left. Run it on the node on which the recovery
code or the cards were changed. If a domain needs them, it asks once for the recovery code, and then for the
previous one. Smart cards answer once for each domain. You can repeat it at any time.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			p, err := a.finishChange(c.Context(), cards, reader, spare)
			return a.show(p, err, func(row func(...any)) { changeTable(p, row) })
		},
	}
	finish.Flags().BoolVar(&reader, "reader", false, "read the smart cards that open the domains in readers of this machine")
	finish.Flags().BoolVar(&spare, "spare", false, "ask for the spare code of each domain that has one, and not for the previous recovery code")
	cards.library(finish)
	c := &cobra.Command{
		Use:   "change",
		Short: "Show what a change of the recovery code or the smart cards needs, and finish it",
		Long: `Show what is left after "keyferry backup code --replace" or "keyferry backup cards use", and whether you may
destroy the old paper or cards. Before a change, show what it will need.
More in docs/guides/backups.md.`,
		Args: cobra.NoArgs,
		RunE: call(a, api.GetBackupChange, nil, func(p change.Plan, row func(...any)) {
			if changeTable(p, row); !p.Open() {
				taskRows("After the next change:", p.Another, row)
			}
		}),
	}
	c.AddCommand(finish)
	addVerb(c, "show", "Show what a change of the recovery code or the smart cards needs")
	return c
}

func changeTable(p change.Plan, row func(...any)) {
	row(p.Verdict)
	for _, what := range p.Retired {
		row("Replaced: " + printable(what))
	}
	taskRows("What is left:", p.Left, row)
	if p.Finished {
		row(`Print a new recovery sheet with "keyferry backup sheet".`)
	}
}

func taskRows(title string, tasks []change.Task, row func(...any)) {
	if len(tasks) > 0 {
		row(title)
	}
	for _, t := range tasks {
		row("- " + printable(t.Text))
	}
}

func (a *app) finishChange(ctx context.Context, cards cardFlags, reader, spare bool) (change.Plan, error) {
	codes := change.Codes{Spares: map[string][]byte{}}
	defer func() { codes.Clear() }()
	client := a.client()
	p, err := api.GetBackupChange.Call(ctx, client, api.None{})
	if err == nil && p.Code {
		codes.Code, err = a.readSecret("Current recovery code")
	}
	if err == nil && p.Previous && !spare {
		codes.Previous, err = a.readSecret("Previous recovery code")
	}
	for _, slot := range p.Slots {
		if err == nil && spare {
			codes.Spares[slot], err = a.readSecret("Spare code of slot " + printable(slot))
		}
	}
	for err == nil {
		if p, err = api.ContinueBackupChange.Call(ctx, client, codes); err != nil || p.Cards == nil {
			break
		}
		_, err = a.collectCards(ctx, client, api.AnswerBackupCard, *p.Cards, cards, reader)
	}
	return p, err
}

func (a *app) noteRow(cells ...any) { fmt.Fprintln(a.err, cells...) }

// beforeChange tells a person what a change will need. Scripts expect the new code in the first line.
func (a *app) beforeChange(ctx context.Context) {
	if !a.isTerminal() {
		return
	}
	if p, err := api.GetBackupChange.Call(ctx, a.client(), api.None{}); err == nil { // an older daemon has no plan
		taskRows("After this change:", p.Another, a.noteRow)
	}
}

// afterChange continues a change at a terminal. It reads nothing from a script, and returns no error, because the change has been made.
func (a *app) afterChange(ctx context.Context) {
	p, err := api.GetBackupChange.Call(ctx, a.client(), api.None{})
	if err == nil && p.Code && a.isTerminal() {
		if now, _ := a.offer("Relock the key domains now?"); now {
			p, err = a.finishChange(ctx, cardFlags{}, false, false)
		}
	}
	if err != nil {
		a.noteRow("Keep the previous recovery code and cards, because the change is not finished:", printable(err.Error()))
	} else {
		changeTable(p, a.noteRow)
	}
	a.noteRow(`To continue, run "keyferry backup change finish" on this node.`)
}
