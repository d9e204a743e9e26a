package text

import "testing"

func TestText(t *testing.T) {
	abc := []string{"a", "b", "c"}
	for _, c := range []struct{ got, want string }{
		{Plural(0, "key"), "0 keys"},
		{Plural(1, "entry"), "1 entry"},
		{Plural(2, "entry"), "2 entries"},
		{And(nil), ""},
		{And(abc[:1]), "a"},
		{And(abc), "a, b and c"},
		{Some(abc, 3), "a, b, c"},
		{Some(abc, 2), "a, b and 1 more"},
		{ListOrCount(abc, 3, "node"), "a, b, c"},
		{ListOrCount(abc, 2, "node"), "3 nodes"},
		{Clip("größe", 7, "..."), "größe"},
		{Clip("größe", 3, "..."), "gr..."},
		{Sanitize("größe", 7), "größe"},
		{Sanitize("größe", 3), "gr…"},
		{Paragraph("a\nb\x00c"), "a b c"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
