package fsm

import (
	"os"
	"regexp"
	"testing"

	"github.com/keyferry/keyferry/cluster/earlier"
)

// lastOf returns the last protocol that has an earlier rule.
func lastOf(r earlier.Rule) int { return int(r) - 1 }

// An earlier rule is named in package earlier. Other files may only compare with the protocols since MinProtocol, by name.
func TestEarlierRulesAreInOneFile(t *testing.T) {
	numbered := regexp.MustCompile(`\b[pP]rotocol\w*(\(\))? *([<>=!]=?|:=) *[1-7]\b|\b[1-7] *[<>=!]=? *[\w.]*[pP]rotocol|since:"[1-7]"|earlier\.Rule *[=(]`)
	for _, file := range sourceFiles(t) {
		if file == "../earlier/replay.go" {
			continue
		}

		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range numbered.FindAll(source, -1) {
			t.Errorf("%s has %q: name the earlier rule in package earlier", file, found)
		}
	}
}
