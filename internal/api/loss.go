package api

import (
	"context"
	"errors"
)

// LossParam is the query parameter with which any operation accepts the loss that an Error names.
const LossParam = "accept_loss"

// Accepting returns a client whose calls accept the loss with an ID. If the node names another one, ask decides: the call is repeated
// unless it returns an error.
func (c *Client) Accepting(id string, ask func(*Error) error) *Client {
	other := *c
	other.loss, other.askLoss = id, ask
	return &other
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
