package fsm

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/earlier"
)

// lastOf returns the last protocol that has an earlier rule.
func lastOf(r earlier.Rule) int { return int(r) - 1 }

// An earlier rule is named in replay.go. Other files may only compare with the protocols since MinProtocol, by name.
func TestEarlierRulesAreInOneFile(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil || len(files) == 0 {
		t.Fatalf("source files: %v, %v", files, err)
	}

	numbered := regexp.MustCompile(`\b[pP]rotocol\w*(\(\))? *([<>=!]=?|:=) *[1-7]\b|\b[1-7] *[<>=!]=? *[\w.]*[pP]rotocol|since:"[1-7]"|earlierRule *[=(]`)
	for _, file := range files {
		if file == "replay.go" || strings.HasSuffix(file, "_test.go") {
			continue
		}

		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range numbered.FindAll(source, -1) {
			t.Errorf("%s has %q: name the earlier rule in replay.go", file, found)
		}
	}
}
