package alertpages

import (
	"testing"

	"github.com/keyferry/keyferry/node/status/situation"
)

// TestSentencesKeepTheirSeverity: a warning with an urgent effect stays a warning, as in "keyferry status".
func TestSentencesKeepTheirSeverity(t *testing.T) {
	cause := situation.Problem{Severity: situation.Warn, Text: "A key was removed."}
	effect := situation.Problem{Severity: situation.Bad, Text: "A key is missing."}
	a := situation.Alert{Severity: situation.Bad, Causes: []situation.Problem{cause}, Effects: []situation.Problem{effect}}

	lines := headlines([]situation.Alert{a})
	if len(lines) != 2 {
		t.Fatalf("the overview has %+v", lines)
	}
	for i, p := range a.Problems() {
		if lines[i].Text() != p.Text || lines[i].Severity != p.Severity {
			t.Errorf("the overview has %+v for %+v", lines[i], p)
		}
	}

	if view := NewAlertView(a); view.Severity != situation.Warn || len(view.Worse.First) != 1 || len(view.Effects.First) != 0 {
		t.Errorf("the page of alerts has %+v", view)
	}
}
