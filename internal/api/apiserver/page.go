package apiserver

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/web/httperr"
)

// paginate returns the part of a list that p asks for, and links to the next part. The list must have
// a stable order, and key must be unique in it.
//
// The cursor names the last item that was sent. An offset would skip an item whenever an earlier
// one is removed between two requests.
func paginate[T any](c *call, p api.Page, list []T, key func(T) string) ([]T, error) {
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
