package backupcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/recovery/restoreflow"
	"github.com/keyferry/keyferry/node/status/words"
)

// chooseHistory returns a view whose plan is for one history. If the backups have several, it takes that of --history, or asks at a terminal.
func (r *guidedRestore) chooseHistory(ctx context.Context, v restoreflow.View) (_ restoreflow.View, err error) {
	if r.history != "" {
		if v, err = api.ChooseHistory.Call(ctx, r.Client(), api.ChooseHistoryRequest{History: r.history}); err != nil {
			return v, err
		}
	}

	switch {
	case v.Plan == nil:
		return v, errors.New("somebody else has stopped the restore: run the command again")
	case v.Plan.History != "":
		return v, nil
	}

	if err := r.Print(v, func(row func(...any)) { historyRows(v.Plan, row) }); err != nil {
		return v, err
	}

	unchosen := errors.New("nothing was changed: name the history to restore, such as --history " + v.Plan.Histories[0].ID)
	for r.IsTerminal() {
		id, err := r.Ask("ID of the history to restore: ")
		id = strings.TrimSpace(id)
		if err != nil || id == "" {
			return v, unchosen
		}

		chosen, err := api.ChooseHistory.Call(ctx, r.Client(), api.ChooseHistoryRequest{History: id})
		if err == nil {
			return r.chooseHistory(ctx, chosen)
		}
		if !r.asksAgain(err) {
			return v, err
		}
	}
	return v, unchosen
}

func historyRows(p *restoreflow.Plan, row func(...any)) {
	for _, warning := range p.Warnings {
		row("Warning: " + warning)
	}

	for _, h := range p.Histories {
		row("")
		row(fmt.Sprintf("History %s ends with %s. Its nodes: %s.", h.ID, h.File.Title(), strings.Join(h.Nodes, ", ")))
		if len(h.Keys) > 0 {
			row("  Keys that only it has: " + h.KeyNames())
		}
		if len(h.Destroyed) > 0 {
			row("  Keys that only it has destroyed: " + h.DestroyedNames())
		}
		if h.Changed > 0 {
			row("  Changes that only it has:")
		}
		if h.Earlier() > 0 {
			row("    " + base.Count(h.Earlier(), "earlier change") + ", and then")
		}
		for _, c := range h.Changes {
			row(fmt.Sprintf("    %s  %s: %s, by %s", c.Time.UTC().Format("2006-01-02 15:04 UTC"), words.ActWord(c.Act), words.PlainPolicy(c.Object), c.By))
		}
	}
	row("")
}
