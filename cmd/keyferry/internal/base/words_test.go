package base

import (
	"testing"

	"github.com/keyferry/keyferry/api"
)

func TestClockWords(t *testing.T) {
	for want, c := range map[string]api.NodeClock{
		"clock in sync":                           {},
		"clock 0.3 s ahead":                       {Ahead: 0.3, Within: 0.001},
		"clock 0.3 s behind":                      {Ahead: -0.3, Within: 0.001},
		"clock 45 s behind, which is too far off": {Ahead: -45, Within: 0.5, Past: true},
	} {
		if got := clockText(c); got != want {
			t.Errorf("%+v: %q, want %q", c, got, want)
		}
	}
	for _, c := range []api.NodeClock{{Ahead: -0.04}, {Ahead: -1e-9}, {Ahead: 0.05}, {Ahead: -1.5, Within: 2}} {
		if got := clockText(c); got != "clock in sync" {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
