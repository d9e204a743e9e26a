package config

import (
	"strings"
	"testing"
)

func TestMistakesNameTheWayOut(t *testing.T) {
	for text, says := range map[string]string{
		restOfConfig + `log_level = "debug"`:                "module.log_level (move it above the first [section])",
		`restart_units = "a.service"` + "\n" + restOfConfig: "the value has the wrong type\nThis setting is a list",
	} {
		if _, err := decode("keyferry.toml", []byte(text)); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%v; want %q", err, says)
		}
	}
}
