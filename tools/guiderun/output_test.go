package guiderun

import (
	"strings"
	"testing"
)

func TestUpdated(t *testing.T) {
	for _, test := range []struct{ name, shown, out, want string }{
		{"an empty block", "", "a\nb\n", "a\nb\n"},
		{"other values", "At  2027-01-02 10:00:00 5f3a9c01\n", "At 2028-03-04 11:12:13 00ab12cd\n", "At  2027-01-02 10:00:00 5f3a9c01\n"},
		{"another count", "3 keys\n", "2 keys\n", "2 keys\n"},
		{"a further line", "a\n", "a\nb\n", "a\nb\n"},
		{"gaps that fit", "a…\n…\nd\n", "ab\nb\nc\nd\n", "a…\n…\nd\n"},
		{"a change beside a gap", "a\nb\n…\ne\n", "a\nB\nc\nd\ne\n", "a\nB\n…\ne\n"},
		{"a change between gaps", "a\n…\nc\nd\n…\n", "a\nb\nc\nD\ne\nf\n", "a\n…\nc\nD\n…\n"},
		{"a change of all between gaps", "…\nb\n…\n", "a\nB\nc\n", "a\nB\nc\n"},
		{"a cut code in a wider table", "a  kfn_AB…\n", "a    kfn_CD…\nbcd  e\n", "a    kfn_CD…\nbcd  e\n"},
		{"other ages", "just now\n", "18 s ago\n", "just now\n"},
	} {
		c := newComparison(nil)
		got := c.updated(test.shown, test.out)
		if got != test.want || !c.fits(got, test.out) || c.fits(test.shown, test.out) != (test.shown == test.want) {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}

func TestShows(t *testing.T) {
	if !Shows("b  c\nd…\n", "a\nb c\nx\nde\nf\n") || !Shows("", "a\n") || Shows("d\nb\n", "b\nd\n") {
		t.Error("the lines of a page must be among those of the output, in their order")
	}
}

func TestCodesAreDisguised(t *testing.T) {
	const out = "Setup code  abcd-efgh\nPaste  kfn_Zm9vYmFyYmF6\nAB12-CD34-EF56-GH78\n"
	got := disguise(out, nil)
	if strings.Contains(got, "abcd") || strings.Contains(got, "Zm9v") || strings.Contains(got, "CD34") || !newComparison(nil).fits(got, out) {
		t.Errorf("got:\n%s", got)
	}
}

func TestFits(t *testing.T) {
	const text = "1. Run:\n   ```sh\n   keyferry status\n   ```\n   ```text\n   old\n   ```\n"
	p, err := parsePage("a.md", text)
	if err != nil {
		t.Fatal(err)
	}

	b := *p.Listings[0].Output
	b.Text = "new\n"
	if got := p.with([]Block{b}); got != strings.Replace(text, "old", "new", 1) {
		t.Errorf("the page became:\n%s", got)
	}
	if err := (Scenario{Steps: []Step{{Block: "status"}}}).Fits(p); err != nil {
		t.Error(err)
	}
	for _, steps := range [][]Step{nil, {{Block: "keys"}}, {{Block: "status", Skip: "no"}}, {{Block: "status"}, {Block: "status"}}} {
		if (Scenario{Steps: steps}).Fits(p) == nil {
			t.Errorf("these steps should not fit: %+v", steps)
		}
	}
}
