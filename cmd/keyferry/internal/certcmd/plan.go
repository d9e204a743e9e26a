package certcmd

import (
	"fmt"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

func showPlan(a *base.App, p issuing.Plan, err error) error {
	return a.Show(p, err, func(row func(...any)) {
		for _, part := range p.Parts {
			row(part.Name, part)
		}
		row("Valid until", p.Until.Format("2006-01-02 15:04 UTC"))
		for _, text := range p.Warnings {
			row("Warning", text)
		}
		for _, text := range p.Notes {
			row("Note", text)
		}
		row("Digest", p.Digest)
		row("Result", "nothing was signed")
	})
}

func printRemarks(a *base.App, r issuing.Remarks) {
	for _, text := range r.Warnings {
		fmt.Fprintln(a.Err, "Warning:", base.Printable(text))
	}
	for _, text := range r.Notes {
		fmt.Fprintln(a.Err, "Note:", base.Printable(text))
	}
}
