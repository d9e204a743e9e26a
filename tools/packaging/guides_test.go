package main

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/tools/guiderun"
)

// The guides quote the package's messages in blocks without a kind, because make guides installs no package.
func TestGuidesQuoteTheScripts(t *testing.T) {
	t.Parallel()
	bin := standIns(t)
	running := []string{systemd, "var/lib/keyferry/node.key"}

	for guide, decisions := range map[string][]decision{
		"install.md": {
			{event: installation, files: []string{systemd}},
			{event: installation, files: running},
		},
		"upgrade.md": {
			{event: upgrading, files: running},
			{event: upgrading, files: running, env: "CHECK=3"},
		},
	} {
		page, err := guiderun.ReadPage("docs/guides/" + guide)
		must(t, err)
		quotes := slices.DeleteFunc(page.Others, func(b guiderun.Block) bool { return b.Kind != "" })
		if len(quotes) != len(decisions) {
			t.Fatalf("%s quotes %d messages, want %d", guide, len(quotes), len(decisions))
		}

		for i, d := range decisions {
			said, _ := d.play(t, "packaging/debian", bin, d.event.dpkg)
			if !guiderun.Shows(quotes[i].Text, said) {
				t.Errorf("%s:%d shows:\n%s\nThe package says:\n%s", guide, quotes[i].Line, quotes[i].Text, said)
			}
		}
	}
}
