package listing

import (
	"net/url"
	"strings"
	"testing"
)

func TestNew(t *testing.T) {
	rows := []string{"b1", "a1", "c1", "a2", "b2"}
	letter := Column[string]{Title: "Letter", Key: "letter", Compare: func(a, b string) int { return strings.Compare(a[:1], b[:1]) }}
	for _, c := range []struct{ query, rows, previous, next, link, order string }{
		{"", "b1 a1", "", "/x?page=2", "/x?sort=letter", ""},
		{"sort=letter", "a1 a2", "", "/x?page=2&sort=letter", "/x?sort=-letter", "ascending"},
		{"sort=-letter&page=2&text=a%26b", "b2 a1", "/x?sort=-letter&text=a%26b", "/x?page=3&sort=-letter&text=a%26b", "/x?sort=letter&text=a%26b", "descending"},
		{"page=18446744073709551615", "b2", "/x?page=2", "", "/x?sort=letter", ""},
		{"page=2", "c1 a2", "/x", "/x?page=3", "/x?sort=letter", ""},
	} {
		query, _ := url.ParseQuery(c.query)
		r, err := Parse("/x", query)
		if err != nil {
			t.Fatal(err)
		}
		l := New(r, rows, 2, letter, Column[string]{Title: "Other"})
		if h := l.Headings[0]; strings.Join(l.Rows, " ") != c.rows || l.Previous != c.previous || l.Next != c.next ||
			h.Link != c.link || h.Order != c.order || l.Headings[1].Link != "" {
			t.Errorf("%s: %+v", c.query, l)
		}
	}

	if rows[0] != "b1" {
		t.Errorf("the rows were changed: %v", rows)
	}
	if l := New[string](Request{}, nil, 2); len(l.Rows) != 0 || l.Pages != 1 {
		t.Errorf("no rows: %+v", l)
	}
	if _, err := Parse("/x", url.Values{"page": {"-1"}}); err == nil {
		t.Error("page -1 is accepted")
	}
}
