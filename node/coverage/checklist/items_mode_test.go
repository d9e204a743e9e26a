package checklist

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestFormerMode(t *testing.T) {
	stored := model.Vacancy{Mode: model.Manual, Kept: true}
	manual := model.Vacancy{Mode: model.Manual}
	for _, c := range []struct {
		vacant []model.Vacancy
		want   string
	}{
		{[]model.Vacancy{stored, stored}, "It was in stored mode"},
		{[]model.Vacancy{stored, manual}, "It was in manual mode"},
		{nil, "It was in manual mode"},
	} {
		if got := formerMode(model.Slot{Vacant: c.vacant}, model.Manual); !strings.HasPrefix(got, c.want) {
			t.Errorf("%+v: %s", c.vacant, got)
		}
	}
}
