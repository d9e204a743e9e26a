package api

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
)

// Do calls an operation that is not declared yet.
func (c *Client) Do(ctx context.Context, method, path string, in, out any) error {
	var body io.Reader
	if in != nil {
		b, err := json.Marshal(in)
		if err != nil {
			return err
		}
		defer clear(b)
		body = bytes.NewReader(b)
	}
	return c.Send(ctx, method, path, JSON, body, func(r io.Reader) error {
		if out == nil {
			return nil
		}
		return json.NewDecoder(r).Decode(out)
	})
}

// Send is Do for bodies that are not JSON.
func (c *Client) Send(ctx context.Context, method, path, mediaType string, body io.Reader, read func(io.Reader) error) error {
	resp, err := c.send(ctx, method, path, mediaType, body)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return read(resp.Body)
}
