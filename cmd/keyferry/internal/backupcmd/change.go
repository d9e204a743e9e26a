package backupcmd

import (
	"context"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/slotcmd"
	"github.com/keyferry/keyferry/node/recovery/change"
	"github.com/spf13/cobra"
)

// After the recovery code or the smart cards for backups have changed, each key domain and SO PIN must be "relocked": it is wrapped again, so that
// the new code or cards open it. That takes the previous code, its spare code, or a spare code of that one domain.

func backupChange(a *base.App) *cobra.Command {
	var cards slotcmd.CardFlags
	var reader, spare bool
	finish := &cobra.Command{
		Use:   "finish",
		Short: "Relock all key domains and SO PINs, and create a backup",
		Long: `Relock all key domains and SO PINs for the new recovery code or smart cards, create a backup, and show
what is left. Run the command on the node on which the code or the cards were changed. If a slot needs
them, the command asks once for the current recovery code, and then for the previous one. Smart
cards answer once for each slot. You can repeat the command at any time.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			p, err := finishChange(c.Context(), a, cards, reader, spare)
			return a.Show(p, err, func(row func(...any)) { changeTable(p, row) })
		},
	}

	finish.Flags().BoolVar(&reader, "reader", false, "read the smart cards that open the domains in readers of this machine")
	finish.Flags().BoolVar(&spare, "spare", false, "ask for spare codes, and not for the previous recovery code")
	cards.AddModuleFlag(finish)
	c := &cobra.Command{
		Use:   "change",
		Short: "Show what a change of the recovery code or the smart cards needs, and finish it",
		Long: `Show what is left after "keyferry backup code --replace" or "keyferry backup cards use", and whether
you may destroy the old cards, or the paper with the old code. At other times, list what you would
have to do after such a change, such as which slots to activate and which offline nodes to start.
More in docs/guides/backups.md.`,
		Args: cobra.NoArgs,
		RunE: base.Call(a, api.GetBackupChange, nil, func(p change.Plan, row func(...any)) {
			changeTable(p, row)
			if !p.Open() {
				taskRows("After the next change:", p.Another, row)
			}
		}),
	}

	c.AddCommand(finish)
	base.AddVerb(c, "show", "Show what a change of the recovery code or the smart cards needs")
	return base.Overview(c)
}

func changeTable(p change.Plan, row func(...any)) {
	row(p.Verdict)
	for _, what := range p.Retired {
		row("Replaced: " + base.Printable(what))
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
		row("- " + base.Printable(t.Text))
	}
}

// finishChange asks for the codes that the node needs, and continues the change until no slot waits for smart cards. reader and spare are
// the flags of "backup change finish".
func finishChange(ctx context.Context, a *base.App, cards slotcmd.CardFlags, reader, spare bool) (change.Plan, error) {
	codes := change.Codes{Spares: map[string][]byte{}}
	defer func() { codes.Clear() }()
	client := a.Client()
	p, err := api.GetBackupChange.Call(ctx, client, api.None{})
	if err == nil && p.Code {
		codes.Code, err = a.ReadSecret("Current recovery code")
	}
	if err == nil && p.Previous && !spare {
		codes.Previous, err = a.ReadSecret("Previous recovery code")
	}
	if err == nil && p.Spare && spare {
		codes.Previous, err = a.ReadSecret("Spare code of the previous recovery code")
	}

	for _, slot := range p.Slots {
		if err == nil && spare {
			codes.Spares[slot], err = a.ReadSecret("Spare code of slot " + base.Printable(slot))
		}
	}

	for err == nil {
		if p, err = api.ContinueBackupChange.Call(ctx, client, codes); err != nil || p.Cards == nil {
			break
		}
		_, err = slotcmd.CollectCards(ctx, a, client, api.AnswerBackupCard, *p.Cards, cards, reader)
	}
	return p, err
}

// noteRows returns a function that prints rows to standard error.
func noteRows(a *base.App) func(cells ...any) {
	return func(cells ...any) { fmt.Fprintln(a.Err, cells...) }
}

// afterChange continues a change at a terminal. It reads nothing from a script, and returns no error, because the change has been made.
func afterChange(ctx context.Context, a *base.App) {
	p, err := api.GetBackupChange.Call(ctx, a.Client(), api.None{})
	if err == nil && p.Code && a.IsTerminal() {
		if now, _ := a.Offer("Finish the change now?"); now {
			p, err = finishChange(ctx, a, slotcmd.CardFlags{}, false, false)
		}
	}

	row := noteRows(a)
	if err != nil {
		row("Keep the previous recovery code and cards, because the change is not finished:", base.Printable(err.Error()))
	} else {
		changeTable(p, row)
	}
	row(`To continue, run "keyferry backup change finish" on this node.`)
}
