package webconf

import (
	"strings"
	"testing"
)

// Strangers choose the path of a request, and not how long a line of the log is.
func longPathInLog(t *testing.T, a *appliance) {
	a.browser(t).post("/" + strings.Repeat("x", 5000))
	found := false
	for line := range strings.Lines(a.log.String()) {
		if strings.Contains(line, "xxxx") {
			found = true
			if len(line) > 500 {
				t.Errorf("a line of %d bytes: %.300s", len(line), line)
			}
		}
	}
	if !found {
		t.Error("the request is not in the log")
	}
}
