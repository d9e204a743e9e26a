package situation

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The compiler demands the identity in a literal without field names. This test demands it in the others.
func TestEveryProblemHasAnIdentity(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	isProblem := func(e ast.Expr) bool { name, ok := e.(*ast.Ident); return ok && name.Name == "Problem" }
	positions, found := token.NewFileSet(), 0
	check := func(literal *ast.CompositeLit) {
		found++
		if !slices.ContainsFunc(literal.Elts, func(e ast.Expr) bool {
			field, named := e.(*ast.KeyValueExpr)
			return !named || field.Key.(*ast.Ident).Name == "Identity"
		}) {
			t.Errorf("%s: the problem has no Identity", positions.Position(literal.Pos()))
		}
	}
	for _, name := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		file, err := parser.ParseFile(positions, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			literal, ok := n.(*ast.CompositeLit)
			if !ok {
				return true
			}
			if list, ok := literal.Type.(*ast.ArrayType); ok && isProblem(list.Elt) {
				for _, e := range literal.Elts {
					if inner, ok := e.(*ast.CompositeLit); ok {
						check(inner)
					}
				}
			} else if isProblem(literal.Type) {
				check(literal)
			}
			return true
		})
	}
	if found < len(kinds)/2 {
		t.Errorf("only %d problems were found in the source", found)
	}
}

// Receivers keep IDs, so the way they are computed must not change.
func TestIDsStay(t *testing.T) {
	if got, want := slotClosed.of("node1", "ca").ID, "slot_closed-7a55a01aa88d"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
