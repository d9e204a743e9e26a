package review

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

// byComparison stands for the guards of state.Guards, which TestEveryWayHasAGuard and TestEveryListedGainWaits check.
const byComparison = "the comparison"

// accessLines has, for each line of "Who gains access" that a file can write, the act whose policy applies to the action. Give a new
// holder of keys a way in package cluster/access instead. The other lines loosen a rule, or say what only the acting node knows.
var accessLines = map[string][]string{
	"node/access/review/access.go":   {byComparison},
	"node/access/review/actions.go":  {model.ActSlotSettings},
	"node/access/review/policies.go": {model.ActPolicySet, model.ActPolicySet, model.ActPolicySet, model.ActPolicySet},
	"node/access/review/provider.go": {model.ActAccountPut},
	"node/access/review/records.go":  {model.ActSigningAdd, model.ActSigningAdd},
	"node/backups/restore/keys.go":   {model.ActBackupRestore, model.ActKeysRestore},
	"node/domains/requests.go":       {model.ActSlotCreate},
	"node/slots/extend.go":           {model.ActSlotCreate},
	"node/slots/newslot.go":          {model.ActSlotCreate, model.ActSlotCreate, model.ActSlotCreate},
}

func TestEveryLineOfAccessHasAGuard(t *testing.T) {
	tree := os.DirFS("../../..")
	listed := 0
	err := fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && !inProduct(name):
			return fs.SkipDir
		case path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go"):
			return nil
		}

		lines, err := countAccessLines(tree, name)
		if lines != len(accessLines[name]) {
			t.Errorf("%s writes %d lines of \"Who gains access\", and %d have a guard", name, lines, len(accessLines[name]))
		}
		if lines > 0 {
			listed++
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if listed != len(accessLines) {
		t.Errorf("%d files write such lines, and %d are listed", listed, len(accessLines))
	}

	for name, guards := range accessLines {
		for _, act := range guards {
			if act != byComparison && !slices.Contains(model.KeyActs, act) {
				t.Errorf("%s: the set two-person has no policy on %s", name, act)
			}
		}
	}
}

// countAccessLines counts the calls of add and the literals of consequences in a file that have the kind Access.
func countAccessLines(tree fs.FS, name string) (int, error) {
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
		var kind ast.Expr
		switch node := node.(type) {
		case *ast.CallExpr:
			if method, is := node.Fun.(*ast.SelectorExpr); is && method.Sel.Name == "add" && len(node.Args) > 0 {
				kind = node.Args[0]
			}
		case *ast.KeyValueExpr:
			kind = node.Value
		case *ast.CompositeLit:
			if len(node.Elts) == 3 { // a Consequence without the names of its fields
				kind = node.Elts[0]
			}
		}

		if slices.Contains([]string{"review.Access", "local.Access"}, typeName(file, kind)) {
			count++
		}
	}
	return count, nil
}
