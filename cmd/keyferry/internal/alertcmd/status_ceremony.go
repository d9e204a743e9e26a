package alertcmd

import (
	"fmt"

	"github.com/keyferry/keyferry/node/status/situation"
)

var stepWords = map[string]string{situation.StepOpen: "To do: ", situation.StepDone: "Done: "}

// ceremonyTable prints the steps of an offline machine's ceremony, each task with its command.
func ceremonyTable(c situation.Ceremony, row func(...any)) {
	row("Ceremony", c.Summary)
	for i, step := range c.Steps {
		title := fmt.Sprintf("%d. %s", i+1, step.Title)
		state := stepWords[step.State]
		for _, line := range step.Lines {
			row(title, state+line.Text)
			if line.Command != "" {
				row("", "  "+line.Command)
			}
			title = ""
			state = ""
		}
	}
}
