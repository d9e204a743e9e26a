package checklist

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
)

func TestFormerMode(t *testing.T) {
	stored := fsm.Vacancy{Mode: fsm.Manual, Kept: true}
	manual := fsm.Vacancy{Mode: fsm.Manual}
	for _, c := range []struct {
		vacant []fsm.Vacancy
		want   string
	}{
		{[]fsm.Vacancy{stored, stored}, "It was in stored mode"},
		{[]fsm.Vacancy{stored, manual}, "It was in manual mode"},
		{nil, "It was in manual mode"},
	} {
		if got := formerMode(fsm.Slot{Vacant: c.vacant}, fsm.Manual); !strings.HasPrefix(got, c.want) {
			t.Errorf("%+v: %s", c.vacant, got)
		}
	}
}
