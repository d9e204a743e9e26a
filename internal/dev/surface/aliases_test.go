package surface

import (
	"io/fs"
	"strings"
	"testing"
)

// The aliases in cluster are for programs that were written against a release. Our own code names the state machine itself.
func TestOwnCodeUsesNoAliases(t *testing.T) {
	aliases := aliasesInCluster(t)
	if !aliases["State"] {
		t.Fatalf("found %d aliases, without State", len(aliases))
	}

	for _, name := range goFiles(t) {
		file := parse(t, name)
		for used := range ownNamesIn(file) {
			if short, ofCluster := strings.CutPrefix(used, "cluster."); ofCluster && aliases[short] {
				t.Errorf("%s uses %s: use fsm.%s", name, used, short)
			}
		}
	}
}

func aliasesInCluster(t *testing.T) map[string]bool {
	files, err := fs.Glob(repository, "cluster/aliases_*.go")
	if err != nil {
		t.Fatal(err)
	}

	aliases := map[string]bool{}
	for _, name := range files {
		for _, declared := range topLevelNames(parse(t, name)) {
			aliases[declared.Name] = declared.IsExported()
		}
	}
	return aliases
}
