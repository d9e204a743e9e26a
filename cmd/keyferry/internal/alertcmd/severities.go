package alertcmd

import (
	"cmp"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
)

// severityNames has the names of the severities, by their values in the API.
var severityNames = map[string]string{"bad": "urgent", "warn": "warning", "info": "note"}

func severityName(value string) string { return cmp.Or(severityNames[value], value) }

// severityValue returns the value in the API for --severity, which takes both.
func severityValue(name string) (string, error) {
	for value, known := range severityNames {
		if name == known || name == value {
			return value, nil
		}
	}
	return "", base.UsageError("--severity must be urgent, warning or note")
}
