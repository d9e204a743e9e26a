package alertcmd

import "cmp"

// severityNames has the names of the severities, by their values in the API.
var severityNames = map[string]string{"bad": "urgent", "warn": "warning", "info": "note"}

func severityName(value string) string { return cmp.Or(severityNames[value], value) }

// severityValue returns the value in the API for --severity, which takes both.
func severityValue(name string) string {
	for value, known := range severityNames {
		if name == known {
			return value
		}
	}
	return name
}
