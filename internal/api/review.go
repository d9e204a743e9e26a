package api

import (
	"cmp"
	"context"
	"errors"

	"github.com/keyferry/keyferry/internal/access/review"
)

const (
	// LossParam is the query parameter with which any operation accepts the loss that an Error names.
	LossParam = "accept_loss"
	// DryRunPrefix comes before the path of an operation to get the review of its consequences instead of its result.
	DryRunPrefix = "/dry-run"
	// AlsoOnParam is the query parameter of a dry run for each further node that gets the same call.
	AlsoOnParam = "also_on"
)

// A Reviewer is called before an operation, and stops it with an error. It returns the ID of a loss that the user accepts.
type Reviewer func(o *Operation, dryRun func(alsoOn []string) (review.Review, error)) (loss string, err error)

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

	loss, err := c.reviewer(o, func(alsoOn []string) (r review.Review, err error) {
		dry := *c
		dry.base = c.base + DryRunPrefix
		dry.alsoOn = alsoOn
		err = dry.call(ctx, o, q, &r)
		return r, err
	})
	if err != nil {
		return err
	}
	return c.Accepting(cmp.Or(loss, c.loss), c.askLoss).callAsking(ctx, o, q, a)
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
