package webconf

import (
	"encoding/json"
	"errors"
	"io"
	"mime"
	"net/http"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/httperr"
)

// kind checks the type of a request's body.
func (c *call) kind(want string) error {
	got, _, err := mime.ParseMediaType(c.Request().Header.Get("Content-Type"))
	if err != nil || got != want {
		return httperr.New(http.StatusUnsupportedMediaType, api.Invalid, "the body's Content-Type must be %s", want)
	}
	return nil
}

// decode reads a request's body as one JSON value without unknown fields. Without a body, v stays as it
// is. What was sent is in no error: it may contain codes.
func (c *call) decode(v any) error {
	d := json.NewDecoder(c.Request().Body)
	d.DisallowUnknownFields()
	err := d.Decode(v)
	if errors.Is(err, io.EOF) {
		return nil
	}
	if err == nil {
		if err = c.kind("application/json"); err != nil {
			return err
		}
		_, err = d.Token()
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	if kind, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return httperr.Invalid("the field %q of the JSON body is not of the type %s", kind.Field, kind.Type)
	}
	return httperr.Invalid("the JSON body is malformed, or has an unknown field")
}

// whole makes a nil list an empty one, which is what programs expect.
func whole[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}
