package main

import (
	"strings"
	"testing"
	"testing/fstest"
)

func fileWith(statement string) *fstest.MapFile {
	return &fstest.MapFile{Data: []byte("package p\n\nfunc f() {\n" + statement + "\n}\n")}
}

func TestRules(t *testing.T) {
	for statement, want := range map[string]string{
		"if err := f(); err != nil {}":            "",
		"if r.n, err = f(); err != nil {}":        "",
		"if m[k] = f(); m[k] == nil {}":           "",
		"if n := f(); a {} else if n > 0 {}":      "",
		"switch n := f(); { case n > 0: }":        "",
		"for i, v = range list {}":                "",
		"_ = a || (b && c)":                       "",
		"if m.Close(); err != nil {}":             hiddenStatement,
		"if r.n = 0; other.n > 0 {}":              hiddenStatement,
		"if n := f(); a { g(n) }":                 hiddenStatement,
		"if a {} else if n++; n > 0 {}":           hiddenStatement,
		"switch m.Close(); { case err != nil: }":  hiddenStatement,
		"switch m.Close(); v.(type) { case int:}": hiddenStatement,
		"for _, r.Key = range list {}":            hiddenRange,
		"_ = a && b || c":                         mixedOperators,
	} {
		problems, err := checkTree(fstest.MapFS{"p.go": fileWith(statement)}, "")
		got := strings.Join(problems, "\n")
		if err != nil || (got == "") != (want == "") || !strings.HasSuffix(got, want) {
			t.Errorf("%s: got %q, %v; want %q", statement, got, err, want)
		}
	}
}

func TestExemptions(t *testing.T) {
	tree := fstest.MapFS{"old.go": fileWith("_ = a && b || c"), "fixed.go": fileWith("_ = a"), "testdata/x.go": fileWith("_ = a && b || c")}

	problems, err := checkTree(tree, "# a comment\nold.go\nfixed.go\nmoved.go\n")
	if err != nil || len(problems) != 2 || !strings.HasPrefix(problems[0], "fixed.go: ") || !strings.HasPrefix(problems[1], "moved.go: ") {
		t.Errorf("%q, %v", problems, err)
	}
}
