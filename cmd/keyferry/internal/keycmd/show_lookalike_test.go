package keycmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/api"
)

func TestOnlyCopyOnTokensThatLookAlike(t *testing.T) {
	nodes := []string{"node1", "node2"}
	for want, same := range map[string][][]string{"have the same serial number": nil, "lost with the token that node1 and node2 see": {nodes}} {
		var d api.GetKeyResponse
		d.Alone = true
		d.Holders = nodes
		d.Same = same

		var out strings.Builder
		keyRiskRows(d, func(cells ...any) { fmt.Fprintln(&out, cells...) })
		if first, _, _ := strings.Cut(out.String(), "\n"); !strings.Contains(first, want) {
			t.Errorf("%q does not say %q", first, want)
		}
	}
}
