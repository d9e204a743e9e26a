package hsmtest

import (
	"os"
	"strings"
	"testing"
)

// A Passage is a part of a guide that a test generates, between "<!-- written by By -->" and "<!-- end -->".
type Passage struct{ Path, By string }

func (p Passage) split(t testing.TB) (before, text, after string) {
	t.Helper()
	all, err := os.ReadFile(p.Path)
	if err != nil {
		t.Fatal(err)
	}
	begin := "<!-- written by " + p.By + " -->\n"
	end := "<!-- end -->\n"
	before, rest, found := strings.Cut(string(all), begin)
	text, after, ended := strings.Cut(rest, end)
	if !found || !ended {
		t.Fatalf("%s has no passage that is written by %s", p.Path, p.By)
	}
	return before + begin, text, end + after
}

// Text returns the current text of the passage.
func (p Passage) Text(t testing.TB) string {
	t.Helper()
	_, text, _ := p.split(t)
	return text
}

// Check fails the test if the passage differs from text. With update, it writes text instead.
func (p Passage) Check(t testing.TB, text string, update bool) {
	t.Helper()
	switch before, old, after := p.split(t); {
	case old == text:
	case update:
		if err := os.WriteFile(p.Path, []byte(before+text+after), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		t.Errorf("%s is out of date; it is written by %s. The test has found:\n%s", p.Path, p.By, text)
	}
}
