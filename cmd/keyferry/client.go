package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/config"
	"github.com/spf13/cobra"
)

func (a *app) client() *api.Client { return a.node }

// socketOf returns the socket for a command that reads the daemon's configuration: the one that was asked for, or else that of cfg.
func (a *app) socketOf(c *cobra.Command, cfg config.File) (string, error) {
	switch {
	case a.remote.url != "":
		return "", errors.New("this command reads the files of a node: run it on the node, without --url and KEYFERRY_URL")
	case c.Flags().Changed("socket") || a.socket != config.DefaultSocket:
		return a.socket, nil
	}
	return cmp.Or(cfg.Socket, a.socket), nil
}

func get[T any](ctx context.Context, c *api.Client, path string) (T, error) {
	var v T
	err := c.Do(ctx, http.MethodGet, path, nil, &v)
	return v, err
}

func post[T any](ctx context.Context, c *api.Client, path string, body any) (T, error) {
	var v T
	err := c.Do(ctx, http.MethodPost, path, body, &v)
	return v, err
}

// segment makes a label a path segment.
func segment(s string) string { return url.PathEscape(s) }

func decode(r io.Reader, out any) error { return json.NewDecoder(r).Decode(out) }
