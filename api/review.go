package api

import (
	"cmp"
	"context"
	"errors"

	"github.com/keyferry/keyferry/node/access/review"
)

const (
	// LossParam is the query parameter with which any operation accepts the loss that an Error names.
	LossParam = "accept_loss"
	// DryRunPrefix comes before the path of an operation to get the review of its consequences instead of its result.
	DryRunPrefix = "/dry-run"
	// AlsoOnParam is the query parameter of a dry run, and of a call with ReviewedParam, for each further node that gets the same call.
	AlsoOnParam = "also_on"
	// ReviewedParam is the query parameter with the digest of a review. The call is then refused if it has other consequences.
	ReviewedParam = "reviewed"
)

// A Consent is what a user has agreed to before a call.
type Consent struct {
	Digest string   // of the review; empty if the call has none
	Loss   string   // the ID of the loss that it has shown
	AlsoOn []string // the nodes that it covers
}

// A DryRun returns the review of a call, which further nodes may get too.
type DryRun func(alsoOn []string) (review.Review, error)

// A Reviewer is called before an operation, and stops it with an error. If the consequences change before the node acts, it is called
// again, with changed set.
type Reviewer func(o *Operation, dryRun DryRun, changed bool) (Consent, error)

// Reviewing returns a client that calls r before each operation.
func (c *Client) Reviewing(r Reviewer) *Client {
	other := *c
	other.reviewer = r
	return &other
}

// Accepting returns a client whose calls accept the loss with an ID. If the node names another one, ask decides: the call is repeated
// unless it returns an error.
func (c *Client) Accepting(id string, ask func(*Error) error) *Client {
	other := *c
	other.loss = id
	other.askLoss = ask
	return &other
}

// callReviewed is callAsking after the client's Reviewer.
func (c *Client) callReviewed(ctx context.Context, o *Operation, q, a any) error {
	if c.reviewer == nil {
		return c.callAsking(ctx, o, q, a)
	}

	dryRun := func(alsoOn []string) (r review.Review, err error) {
		dry := *c
		dry.base = c.base + DryRunPrefix
		dry.alsoOn = alsoOn
		dry.collect = nil
		err = dry.call(ctx, o, q, &r)
		return r, err
	}

	for refused := ""; ; {
		consent, err := c.reviewer(o, dryRun, refused != "")
		if err != nil {
			return err
		}

		agreed := c.Accepting(cmp.Or(consent.Loss, c.loss), c.askLoss)
		agreed.reviewed = consent.Digest
		agreed.alsoOn = consent.AlsoOn
		err = agreed.callAsking(ctx, o, q, a)
		if CodeOf(err) != Unreviewed || consent.Digest == refused { // the same review would be refused again
			return err
		}
		refused = consent.Digest
	}
}

// callAsking is call, repeated for each loss that the user accepts.
func (c *Client) callAsking(ctx context.Context, o *Operation, q, a any) error {
	err := c.call(ctx, o, q, a)
	refused, ok := errors.AsType[*Error](err)
	if !ok || refused.Loss == "" || c.askLoss == nil {
		return err
	}
	if err := c.askLoss(refused); err != nil {
		return err
	}
	return c.Accepting(refused.Loss, c.askLoss).callAsking(ctx, o, q, a)
}
