package situation

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestKindsAreComplete(t *testing.T) {
	plural := strings.NewReplacer("{nodes}", "", "{subjects}", "", "{count}", "")
	for _, k := range kinds {
		p := k.problem("node1", "ca")
		if !strings.HasSuffix(p.Text, ".") || rank(p.Severity) < 0 {
			t.Errorf("%s needs a sentence and a severity: %+v", k.Code, p)
		}
		if all := p.Text + p.Remedy + plural.Replace(k.plural) + k.pluralRemedy; strings.ContainsAny(all, "{}") {
			t.Errorf("%s has an unknown placeholder: %s", k.Code, all)
		}
	}
}

// Problems come only from declared kinds, and a kind is used in the file that declares it.
func TestKindsAreDeclaredWithTheirDetectors(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}

	declaration := regexp.MustCompile(`(\w+) += define\(Kind\{`)
	literal := regexp.MustCompile(`[^\]\w]Problem\{|\]Problem\{\s*\{`)
	found := 0
	for _, name := range files {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}

		// source.go converts the problems that other nodes report.
		if literal.Match(source) && name != "kinds.go" && name != "source.go" && !strings.HasSuffix(name, "_test.go") {
			t.Errorf("%s has a Problem literal: declare a kind and call its problem method", name)
		}

		for _, m := range declaration.FindAllSubmatch(source, -1) {
			found++
			if len(regexp.MustCompile(`\b`+string(m[1])+`\b`).FindAll(source, 2)) < 2 {
				t.Errorf("%s declares %s, but has no detector for it", name, m[1])
			}
		}
	}

	if found != len(kinds) {
		t.Errorf("%d of %d kinds were found in the source", found, len(kinds))
	}
}

// Receivers store IDs, so the way they are computed must not change.
func TestIDsStay(t *testing.T) {
	if got, want := slotClosed.of("node1", "ca").ID, "slot_closed-7a55a01aa88d"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// Only phrases differ for other nodes. A name that contains the same words stays as it is.
func TestForOthers(t *testing.T) {
	v := &Situation{Node: "node2"}
	p := keysStuck.problem("", "").withText("The key %s is %s.", "this node", v.here()).addRemedy("Wait.").addRemedy("Restart %s.", v.thisNode())
	if got, want := p.Text+" "+p.Remedy, "The key this node is here. Wait. Restart this node."; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	p = p.ForOthers(v.Node)
	if got, want := p.Text+" "+p.Remedy, "The key this node is on node2. Wait. Restart node2."; got != want {
		t.Errorf("for others: %q, want %q", got, want)
	}
}
