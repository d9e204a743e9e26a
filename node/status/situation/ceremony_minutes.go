package situation

import (
	"strings"

	ceremonies "github.com/keyferry/keyferry/node/status/minutes"
	"github.com/keyferry/keyferry/node/status/paths"
)

// presentStep asks for names while there is something to do. Missing names alone do not keep the machine on.
func (v *Situation) presentStep(needed bool) CeremonyStep {
	s := CeremonyStep{Name: "present", Title: "Who is present", State: StepManual}
	line := CeremonyLine{Text: "Record the names for the minutes.", Command: "keyferry audit minutes --present NAME --present NAME",
		Path: paths.Attendance, Action: "Record names"}

	switch names := ceremonies.Present(v.State.Audit, v.Now); {
	case len(names) > 0:
		s.State = StepDone
		line.Text = strings.Join(names, "; ") + "."
		line.Command = ""
	case needed:
		s.State = StepOpen
	}

	s.Lines = []CeremonyLine{line}
	return s
}

// minutesStep is never done, because the machine cannot know what people have signed.
func minutesStep() CeremonyStep {
	return CeremonyStep{Name: "minutes", Title: "Minutes", State: StepManual, Lines: []CeremonyLine{
		{Text: "Print them, and let everybody sign.", Command: "keyferry audit minutes", Path: paths.Minutes, Action: "Show minutes"}}}
}
