package words

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// TestEveryActHasAWord holds actWords against what can stand in the audit trail: what apply writes by itself,
// what policies are about, and the acts that package node begins.
func TestEveryActHasAWord(t *testing.T) {
	acts := commands.TrailActs()
	for _, p := range model.PolicyActs() {
		acts = append(acts, p.Act)
	}
	begun := nodeActs(t)
	if len(begun) < 15 {
		t.Errorf("only %d acts were found in package node: %v", len(begun), begun)
	}
	known := map[string]bool{}
	for _, a := range append(acts, begun...) {
		known[a] = true
		if actWords[a] == "" {
			t.Errorf("the act %q has no word", a)
		}
	}
	for a := range actWords {
		if !known[a] {
			t.Errorf("there is a word for %q, which nothing does", a)
		}
	}
}

// nodeActs finds the names in the values of type acts.Act in package node and its parts, which is the only way to begin one.
func nodeActs(t *testing.T) (names []string) {
	t.Helper()
	files, err := filepath.Glob("../../*.go")
	parts, err2 := filepath.Glob("../../*/*.go")
	deeper, err3 := filepath.Glob("../../*/*/*.go")
	if err := errors.Join(err, err2, err3); err != nil {
		t.Fatal(err)
	}
	parts = append(parts, deeper...)
	texts := map[string]string{"ActSignCRL": model.ActSignCRL, "ActImportCRL": model.ActImportCRL, // constants
		"ActLeave": model.ActLeave, "ActRejoin": model.ActRejoin}
	var given []ast.Expr
	look := func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.ValueSpec:
			for i, v := range n.Values {
				if text, ok := literal(v); ok {
					texts[n.Names[i].Name] = text
				}
			}
		case *ast.CompositeLit:
			if kind, ok := n.Type.(*ast.SelectorExpr); ok && kind.Sel.Name == "Act" && len(n.Elts) > 0 {
				given = append(given, actName(n))
			}
		}
		return true
	}
	for _, path := range append(files, parts...) {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, look)
	}
	for _, e := range given {
		text, ok := literal(e)
		if other, qualified := e.(*ast.SelectorExpr); qualified {
			e = other.Sel
		}
		if name, isName := e.(*ast.Ident); isName {
			text, ok = texts[name.Name]
		}
		if !ok {
			t.Errorf("the name of an act is neither a text nor a constant: %v", e)
			continue
		}
		names = append(names, text)
	}
	return names
}

// actName is the value of the field Name.
func actName(n *ast.CompositeLit) ast.Expr {
	for _, e := range n.Elts {
		if pair, ok := e.(*ast.KeyValueExpr); ok && pair.Key.(*ast.Ident).Name == "Name" {
			return pair.Value
		}
	}
	return nil
}

func literal(e ast.Expr) (string, bool) {
	l, ok := e.(*ast.BasicLit)
	if !ok || l.Kind != token.STRING {
		return "", false
	}
	text, err := strconv.Unquote(l.Value)
	return text, err == nil
}
