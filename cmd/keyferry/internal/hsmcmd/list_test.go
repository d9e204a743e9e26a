package hsmcmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/node/hsms"
)

func TestTokenWithoutASlotHasItsLabel(t *testing.T) {
	var out strings.Builder
	o := hsms.Overview{HSMs: []hsms.HSM{{Up: true, Tokens: []hsms.Token{{Serial: "17", Label: "old CA", Connected: true}}}}}
	hsmTable(o, func(cells ...any) { fmt.Fprintln(&out, cells...) })
	if got := out.String(); !strings.Contains(got, "17 (old CA)") || strings.Contains(got, "0 of 0") {
		t.Error(got)
	}
}
