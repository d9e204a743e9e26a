package apiserver

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/access"
)

// A route is an operation with its handler.
type route struct {
	op    *api.Operation
	serve func(*call) error
}

// handle binds an operation to its handler.
func handle[Q, A any](op api.Op[Q, A], handler func(*call, Q) (A, error)) route {
	return bind(op.Operation, findNothing, func(c *call, _, q any) (any, error) { return handler(c, *q.(*Q)) })
}

func findNothing(*call, any) (any, error) { return nil, nil }

// handleObject binds an operation on an object that must exist. The function find gets the request
// before its body is decoded, so that a missing object is reported before a wrong body.
func handleObject[Q, A, T any](op api.Op[Q, A], find func(*call, Q) (T, error), handler func(*call, T, Q) (A, error)) route {
	return bind(op.Operation, func(c *call, q any) (any, error) { return find(c, *q.(*Q)) },
		func(c *call, object, q any) (any, error) { return handler(c, object.(T), *q.(*Q)) })
}

// bind is not generic, so that it is compiled once. The request q is a pointer.
//
//go:noinline
func bind(op *api.Operation, find func(c *call, q any) (any, error), handler func(c *call, object, q any) (any, error)) route {
	return route{op, func(c *call) error {
		q, body, err := readRequest(c, op)
		if err != nil {
			return err
		}
		defer clear(body) // it may contain codes

		object, err := find(c, q)
		if err != nil {
			return err
		}
		if err := decodeBody(c, op, body, q); err != nil {
			return err
		}
		if err := httpserve.CheckSlots(c.http, namedSlots(q)...); err != nil {
			return err
		}

		before := httpserve.Hidden(c.http)
		a, err := handler(c, object, q)
		if c.dryRun {
			a, err = dryRunResult(err)
		}
		if err != nil {
			if op.Consumes != api.JSON {
				httpserve.DrainBody(c.http)
			}
			return err
		}

		if op.Method == http.MethodGet && c.actor.Token != "" { // it may have waited, and the token may have ended meanwhile
			if err := c.m.State().CheckAPIToken(c.actor, time.Now()); err != nil {
				return unauthenticated(c, err)
			}
		}

		if a, err = httpserve.FilterSince(c.http, before, a); err != nil {
			return err
		}
		return respond(c, a)
	}}
}

// handleFile binds a download to a handler that writes the response.
func handleFile[Q any](op api.Op[Q, api.File], handler func(*call, Q) error) route {
	return handle(op, func(c *call, q Q) (api.File, error) {
		if err := httpserve.CheckDownload(c.cfg.Node, op.Operation); err != nil {
			return api.File{}, err
		}
		return api.File{}, handler(c, q)
	})
}

// readRequest returns the request with its parameters, and its JSON body.
func readRequest(c *call, op *api.Operation) (q any, body []byte, err error) {
	q = reflect.New(op.Request).Interface()
	if op.Consumes == api.JSON && !c.fromPage {
		if body, err = httpserve.BufferBody(c.http); err != nil {
			return q, nil, err
		}
	}
	if err := op.ReadParams(q, c.http.Param, c.http.QueryParams()); err != nil {
		clear(body)
		return q, nil, httperr.Invalid("%w", err)
	}
	return q, body, nil
}

func respond(c *call, response any) error {
	if v := reflect.ValueOf(response); v.Kind() == reflect.Pointer && v.IsNil() {
		response = api.None{}
	}

	status := http.StatusOK
	switch r := response.(type) {
	case api.File: // sent by the handler
		return nil
	case api.None:
		return c.http.NoContent(http.StatusNoContent)
	case api.JobStarter:
		status = http.StatusAccepted
		if id := r.StartedJobID(); id != "" { // a drill can wait for smart cards first
			setLocation(c.http, "/jobs/"+id)
		}
	case api.Approvable:
		if id := r.PendingApproval(); id != "" {
			status = http.StatusAccepted
			setLocation(c.http, "/approvals/"+id)
		}
	}

	return c.http.JSON(status, response)
}

// paginate returns the part of a list that p asks for, and links to the next part. The list must have
// a stable order, and key must be unique in it.
//
// The cursor names the last item that was sent. An offset would skip an item whenever an earlier
// one is removed between two requests.
func paginate[T any](c *call, p api.Page, list []T, key func(T) string) ([]T, error) {
	list = access.Shown(httpserve.Hidden(c.http), list)
	if p.After != "" {
		i := slices.IndexFunc(list, func(item T) bool { return cursor(key(item)) == p.After })
		if i < 0 {
			return nil, httperr.New(http.StatusConflict, api.Changed, "the list has changed since the previous page: start again with the first page")
		}
		list = list[i+1:]
	}
	if limit := int(min(p.Limit, api.MaxPage)); limit > 0 && len(list) > limit {
		list = list[:limit]
		linkNext(c, "after", cursor(key(list[limit-1])))
	}
	return orEmpty(list), nil
}

func cursor(key string) string {
	sum := sha256.Sum256([]byte(key))
	return base64.RawURLEncoding.EncodeToString(sum[:12])
}

// linkNext announces the next page: the same request with one parameter changed (RFC 8288).
func linkNext(c *call, param, value string) {
	u := c.http.Request().URL
	query := u.Query()
	query.Set(param, value)
	c.http.Response().Header().Set("Link", fmt.Sprintf(`<%s?%s>; rel="next"`, u.EscapedPath(), query.Encode()))
}
