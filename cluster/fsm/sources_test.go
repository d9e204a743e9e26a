package fsm

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// sourceFiles returns the files of all layers of the state machine, without their tests.
func sourceFiles(t *testing.T) (files []string) {
	t.Helper()
	for _, layer := range []string{"earlier", "model", "commands", "state", "callers", "rules", "views", "histories", "fsm", "fsm/internal/*"} {
		found, err := filepath.Glob("../" + layer + "/*.go")
		if err != nil || len(found) == 0 {
			t.Fatalf("%s has no source files: %v", layer, err)
		}
		files = append(files, found...)
	}
	return slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") })
}
