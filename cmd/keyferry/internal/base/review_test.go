package base

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/terminaltest"
	"github.com/keyferry/keyferry/node/access/review"
)

func TestNoCallAfterAFailedReview(t *testing.T) {
	for code, stops := range map[api.Code]bool{api.Unavailable: true, api.NoLeader: true, api.Internal: true, api.Refused: true, api.Denied: false} {
		a := App{Review: ReviewState{Ask: true}}
		_, err := a.reviewCall(api.RemoveNode.Operation, func([]string) (review.Review, error) { return review.Review{}, &api.Error{Code: code} }, false)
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
	r := review.Review{Action: "account.roles", Digest: "first", Consequences: []review.Consequence{{Kind: review.Access, Subject: "bert"}}}
	dryRun := func([]string) (review.Review, error) { return r, nil }
	for range 2 { // the second call has the same consequences, and takes no answer
		if consent, err := a.reviewCall(api.ChangePerson.Operation, dryRun, false); err != nil || consent.Digest != "first" {
			t.Fatalf("%+v, %v", consent, err)
		}
	}

	r.Digest = "second"
	_, err := a.reviewCall(api.ChangePerson.Operation, dryRun, true)
	if err == nil || !strings.Contains(out.String(), "The consequences have changed") {
		t.Errorf("%v\n%s", err, &out)
	}
}

func TestRefusalOfAScriptHasTheConsequences(t *testing.T) {
	a := New(strings.NewReader(""), io.Discard, io.Discard, "test")
	a.RequireAnswer(false)
	r := review.Review{Action: "keys.confirm-loss", Consequences: []review.Consequence{{Kind: review.Final, Subject: "Key root", Text: "It is given up."}}}
	_, err := a.reviewCall(api.ConfirmKeyLoss.Operation, func([]string) (review.Review, error) { return r, nil }, false)
	if err == nil || !strings.Contains(err.Error(), "Key root: It is given up.") || !strings.Contains(err.Error(), "--yes") {
		t.Error(err)
	}
}

func TestScriptGetsTheWarningOfEscrow(t *testing.T) {
	for _, c := range []struct{ explicit, yes, refused bool }{{}, {explicit: true, refused: true}, {explicit: true, yes: true}} {
		var remarks bytes.Buffer
		a := New(strings.NewReader(""), io.Discard, &remarks, "test")
		a.Review.yes = c.yes
		a.ReviewInScripts()

		r := review.Review{Warning: "This undoes the protection.", Explicit: c.explicit}
		_, err := a.reviewCall(api.EscrowKey.Operation, func([]string) (review.Review, error) { return r, nil }, false)
		said := remarks.String()
		if err != nil {
			said = err.Error()
		}
		if (err != nil) != c.refused || !strings.Contains(said, r.Warning) {
			t.Errorf("%+v: %v: %s", c, err, said)
		}
	}
}
