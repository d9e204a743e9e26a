package webconf

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/labstack/echo/v4"
)

func TestSmallFormWithFile(t *testing.T) {
	t.Parallel()
	const part, end = "--b\r\nContent-Disposition: form-data; ", "--b--\r\n"
	const text = part + "name=text\r\n\r\npasted\r\n"
	file := func(name, content string) string {
		return part + `name=file; filename="` + name + "\"\r\n\r\n" + content + "\r\n"
	}
	for name, test := range map[string]struct{ body, want string }{
		"file":        {text + file("a", "chosen") + end, "chosen"},
		"two files":   {file("a", "first") + file("b", "second") + end, "first"},
		"empty file":  {text + file("a", "") + end, ""},
		"not chosen":  {file("", "") + text + end, "pasted"},
		"cut off":     {file("a", "chosen"), "the form data is malformed"},
		"no parts":    {"text=pasted", "the form data is malformed"},
		"too large":   {file("a", strings.Repeat("x", maxKeyList)) + end, "the request is too large: the limit is 512 KiB"},
		"many fields": {strings.Repeat(text, httpserve.MaxParts+1) + end, "The form has more than 1000 fields: select fewer items."},
	} {
		r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(test.body))
		r.Header.Set("Content-Type", "multipart/form-data; boundary=b")
		c := &call{Context: echo.New().NewContext(r, httptest.NewRecorder())}
		httpserve.LimitBody(c, maxKeyList)
		err := c.parseForm()
		got := string(c.fileOrText(c.readForm("import"), "text"))
		if err != nil {
			got = httperr.Classify(err).Message
		}
		if got != test.want {
			t.Errorf("%s: got %.80q, want %q", name, got, test.want)
		}
	}
}
