package base

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/labstack/echo/v4"
)

func TestRepeatedFormIsRecognized(t *testing.T) {
	answer := &keptAnswer{}
	for name, c := range map[string]struct {
		first   lastForm
		running bool
		after   time.Duration
		want    bool
	}{
		"the first is running":    {lastForm{}, true, time.Minute, true},
		"other values":            {lastForm{digest: "other"}, true, 0, false},
		"a double click":          {lastForm{answer: answer, pages: 1}, false, doubleClick / 2, true},
		"the answer was not seen": {lastForm{answer: answer, givenUp: true}, false, 2 * doubleClick, true},
		"the answer was seen":     {lastForm{answer: answer, pages: 1}, false, 2 * doubleClick, false},
		"the page is shown again": {lastForm{answer: answer, pages: 2}, false, 0, false},
		"a download":              {lastForm{givenUp: true}, false, 0, false},
	} {
		c.first.ended = make(chan struct{})
		if !c.running {
			close(c.first.ended)
		}
		if got := c.first.isRepeatedBy(&lastForm{began: c.first.began.Add(c.after)}); got != c.want {
			t.Errorf("%s: repeated is %t", name, got)
		}
	}
}

func TestAnswerToFormThatWasGivenUpIsKept(t *testing.T) {
	call := func(ctx context.Context, w http.ResponseWriter) *Call {
		request := httptest.NewRequestWithContext(ctx, http.MethodPost, "/new-person", nil)
		return &Call{Context: echo.New().NewContext(request, w), Console: &Console{Running: t.Context()}}
	}

	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	first := call(ctx, httptest.NewRecorder())
	form := &lastForm{}
	first.carryOut(form, func() error {
		giveUp()
		first.Response().Header().Set("Content-Security-Policy", "default-src 'none'")
		return first.String(http.StatusCreated, fmt.Sprint("error: ", first.Request().Context().Err()))
	})
	if form.answer == nil || !form.givenUp {
		t.Fatalf("the form is remembered as %+v", form)
	}

	second := httptest.NewRecorder()
	if err := form.answer.send(call(t.Context(), second)); err != nil {
		t.Fatal(err)
	}
	if second.Code != http.StatusCreated || second.Body.String() != "error: <nil>" || second.Header().Get("Content-Security-Policy") == "" {
		t.Errorf("the repetition gets %d, %v and %q", second.Code, second.Header(), second.Body)
	}
}
