package review

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

// newCallers lists the files that make a Caller instead of passing one on, each with its number of places. Such a caller has no
// Reviewer, so its commands run even in a dry run. Add a place only if no request can reach it before its first command.
var newCallers = map[string]int{
	// The conversion itself, and the start of a request.
	"cluster/callers/callers.go": 1,
	"api/apiserver/server.go":    1,

	// What a node does in its own name.
	"cluster/log_lost.go":        1,
	"cluster/suffrage.go":        1,
	"node/base/acts/host.go":     1,
	"node/member.go":             1,
	"node/seal_protect.go":       1,
	"node/slots/apps/runner.go":  1,
	"node/status/source/host.go": 1,

	"node/status/readiness/lapse.go": 1,

	// Callers that have no review: a signal, the first start, a PKCS#11 client, and another node.
	"daemon/listen.go":                1,
	"node/access/people/accounts.go":  1,
	"node/access/people/company.go":   1, // a login that binds
	"node/access/people/signing.go":   1, // a login
	"node/again.go":                   1,
	"node/entrance.go":                2,
	"node/owners_install.go":          1,
	"node/clients/objects/change.go":  2,
	"node/clients/objects/destroy.go": 1,
	"node/slots/custody/serving.go":   2,

	// Jobs, and the background work of a guided restore.
	"node/backups/restore/drill.go":              1,
	"node/keys/keysync/build.go":                 2,
	"node/keys/keysync/import.go":                1,
	"node/slots/apps/apps.go":                    1,
	"node/slots/custody/opening.go":              2,
	"node/recovery/restoreflow/cards_opening.go": 1,
	"node/recovery/restoreflow/imports.go":       2,
	"node/recovery/restoreflow/release.go":       1,
	"node/recovery/restoreflow/steps.go":         5,
	"node/recovery/restoreflow/survivors.go":     1,

	// The rest of an action whose request has passed its review: it waits for cards or custodians, or follows the creation of a token.
	"node/domains/officers.go":        1,
	"node/domains/officers_relock.go": 1,
	"node/domains/requests.go":        1,
	"node/slots/carry.go":             1,
	"node/slots/custody/changes.go":   2,
	"node/slots/slots.go":             2,
}

// A step that makes its own caller escapes the review, and so would turn a dry run into an act.
func TestUnreviewedCallers(t *testing.T) {
	tree := os.DirFS("../../..")
	found := map[string]int{}
	err := fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && !inProduct(name):
			return fs.SkipDir
		case path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go"):
			return nil
		}

		found[name], err = countNewCallers(tree, name)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	for name, n := range found {
		if n != newCallers[name] {
			t.Errorf("%s makes %d callers, and %d are listed: a step of a request must pass on the caller that it got", name, n, newCallers[name])
		}
	}
	for name := range newCallers {
		if _, exists := found[name]; !exists {
			t.Errorf("%s is listed, but does not exist", name)
		}
	}
}

// inProduct reports whether a directory may have code that is shipped.
func inProduct(dir string) bool {
	name := path.Base(dir)
	hidden := dir != "." && strings.HasPrefix(name, ".")
	return !hidden && !slices.Contains([]string{"bin", "tools", "testdata", "nodetest", "p11clienttest"}, name)
}

// countNewCallers counts the calls of callers.Unreviewed in a file, and its literals of the type callers.Caller.
func countNewCallers(tree fs.FS, name string) (int, error) {
	source, err := fs.ReadFile(tree, name)
	if err != nil {
		return 0, err
	}

	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
	if err != nil {
		return 0, err
	}

	count := 0
	for node := range ast.Preorder(file) {
		switch node := node.(type) {
		case *ast.CallExpr:
			if typeName(file, node.Fun) == "callers.Unreviewed" {
				count++
			}
		case *ast.CompositeLit:
			if typeName(file, node.Type) == "callers.Caller" {
				count++
			}
		}
	}
	return count, nil
}

// typeName returns the name of a type or function in a file, with that of its package.
func typeName(file *ast.File, e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return file.Name.Name + "." + e.Name
	case *ast.SelectorExpr:
		return types.ExprString(e)
	}
	return ""
}
