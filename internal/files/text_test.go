package files

import (
	"errors"
	"strings"
	"testing"
)

func TestText(t *testing.T) {
	for file, want := range map[string]string{
		"":                                 "",
		"ü\n":                              "ü\n",
		"\ufeffü\r\n":                      "ü\n",
		"a\rb\r":                           "a\nb\n",
		"\ufffd":                           "\ufffd",
		"\ufeff\ufffd":                     "\ufffd",
		"\xff\xfe\xfc\x00\r\x00\n\x00":     "ü\n",
		"\xfe\xff\x00\xfc\xd8\x3d\xdd\x11": "ü\U0001F511",
	} {
		if got, err := Text([]byte(file)); string(got) != want || err != nil {
			t.Errorf("%q gives %q, want %q: %v", file, got, want, err)
		}
	}
}

func TestInvalidText(t *testing.T) {
	for name, c := range map[string]struct{ file, line string }{
		"Windows-1252":          {"a\ngr\xfcn\n", "line 2:"},
		"that after a mark":     {"\ufeffgr\xfcn", "line 1:"},
		"UTF-16 without a mark": {"a\x00\n\x00", "line 1:"},
		"UTF-16 that is cut":    {"\xff\xfea\x00\n\x00b", "line 2:"},
		"half a surrogate pair": {"\xff\xfe\x3d\xd8a\x00", "line 1:"},
		"UTF-32":                {"\xff\xfe\x00\x00a\x00\x00\x00", "line 1:"},
	} {
		if got, err := Text([]byte(c.file)); got != nil || !errors.Is(err, ErrNotText) || !strings.HasPrefix(err.Error(), c.line) {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}
