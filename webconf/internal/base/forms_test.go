package base

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/labstack/echo/v4"
)

func TestForm(t *testing.T) {
	f := NewForm("code", map[string]string{"label": "a"})
	in, err := newInput(f, "code", "label", "Label", "hint", "h", "optional", true, "min", 3)
	if err != nil || in.Value != "a" || in.ID != "code-label" || in.Hint != "h" || !in.Optional || in.Min != 3 {
		t.Errorf("%+v, %v", in, err)
	}
	if other, err := newInput(f, "mode", "label", "Label"); err != nil || other.Value != "" {
		t.Errorf("the field of another form: %+v, %v", other, err)
	}

	for _, options := range [][]any{{"hint", 3}, {"colour", "red"}, {"min", "3"}} {
		if _, err := newInput(f, "code", "label", "Label", options...); err == nil {
			t.Errorf("%v is accepted", options)
		}
	}

	if err := f.Blame("label", errors.New("private")); err == nil || !f.OK() {
		t.Error("an internal error is blamed on a field")
	}
	if err := f.Blame("label", &model.Error{Code: model.NoLeader, Message: "no leader answers"}); err != nil ||
		f.Error("") != "No leader answers." || f.Status != 503 {
		t.Errorf("%v, %q, %d", err, f.Error(""), f.Status)
	}
}

func TestNoMajorityBlamesNoField(t *testing.T) {
	f := NewForm("rename", nil)
	err := f.Blame("label", fmt.Errorf("nothing was done: %w", &model.Error{Code: model.NoLeader, Message: "no leader answers"}))
	if want := (FieldError{"", "Nothing was done: no leader answers."}); err != nil || len(f.Errors) != 1 || f.Errors[0] != want {
		t.Errorf("%+v, %v", f.Errors, err)
	}
}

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
		"too large":   {file("a", strings.Repeat("x", MaxKeyList)) + end, "the request is too large: the limit is 512 KiB"},
		"many fields": {strings.Repeat(text, httpserve.MaxParts+1) + end, "The form has more than 1000 fields: select fewer items."},
	} {
		r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(test.body))
		r.Header.Set("Content-Type", "multipart/form-data; boundary=b")
		c := &Call{Context: echo.New().NewContext(r, httptest.NewRecorder())}
		httpserve.LimitBody(c, MaxKeyList)
		err := c.parseForm()
		got := string(c.FileOrText(c.ReadForm("import"), "text"))
		if err != nil {
			got = httperr.Classify(err).Message
		}
		if got != test.want {
			t.Errorf("%s: got %.80q, want %q", name, got, test.want)
		}
	}
}
