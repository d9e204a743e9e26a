package base

import (
	"bytes"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/terminaltest"
	"github.com/keyferry/keyferry/internal/access/review"
	"github.com/keyferry/keyferry/internal/api"
)

func TestNoCallAfterAFailedReview(t *testing.T) {
	for code, stops := range map[api.Code]bool{api.Unavailable: true, api.NoLeader: true, api.Internal: true, api.Refused: true, api.Denied: false} {
		a := App{Review: ReviewState{Ask: true}}
		_, err := a.reviewCall(api.RemoveNode.Operation, func([]string) (review.Review, error) { return review.Review{}, &api.Error{Code: code} })
		if (err != nil) != stops {
			t.Errorf("after a dry run with %s: %v", code, err)
		}
	}
}

func TestChangedReviewIsShownAgain(t *testing.T) {
	terminal, person := terminaltest.Open(t)
	if _, err := person.WriteString("y\nn\n"); err != nil {
		t.Fatal(err)
	}

	var out bytes.Buffer
	a := New(terminal, terminal, &out, "test")
	a.Review.Ask = true
	r := review.Review{Action: "account.roles", Consequences: []review.Consequence{{Kind: review.Access, Subject: "bert"}}}
	_, err := a.reviewCall(api.ChangePerson.Operation, func([]string) (review.Review, error) {
		r.Digest += "other"
		return r, nil
	})
	if err == nil || !strings.Contains(out.String(), "The consequences have changed") {
		t.Errorf("%v\n%s", err, &out)
	}
}
