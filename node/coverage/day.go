package coverage

import (
	"time"

	"github.com/keyferry/keyferry/internal/text"
)

func Day(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Format(time.DateOnly)
}

// someNodes names a few nodes, or says how many there are.
func someNodes(nodes []string) string { return text.ListOrCount(nodes, 4, "node") }
