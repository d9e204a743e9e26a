package apiserver

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/httperr"
	"github.com/keyferry/keyferry/internal/httpserve"
)

// decodeBody sets the fields of q that are sent in the body. The handler of a form reads it itself, part by part.
func decodeBody[Q, A any](c *call, op api.Op[Q, A], body []byte, q *Q) error {
	switch op.Consumes {
	case "":
		return nil
	case api.Multipart:
		return checkMediaType(c, api.Multipart)
	case api.JSON:
		if op.Lenient && json.Valid(body) {
			return nil
		}
		return decodeJSON(c, body, q)
	}
	if err := checkMediaType(c, op.Consumes); err != nil {
		return err
	}
	c.extendDeadline(httpserve.TransferTimeout)
	op.SetUpload(q, c.http.Request().Body)
	return nil
}

func checkMediaType(c *call, want string) error {
	if got, _, err := mime.ParseMediaType(c.http.Request().Header.Get("Content-Type")); err != nil || got != want {
		return httperr.New(http.StatusUnsupportedMediaType, api.Invalid, "the body's Content-Type must be %s", want)
	}
	return nil
}

var errMalformed = httperr.Invalid("the JSON body is malformed, or has an unknown field")

// decodeJSON accepts an empty body, or one value without unknown fields. Its errors quote nothing
// from the body, which may contain codes.
func decodeJSON(c *call, body []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(body))
	d.DisallowUnknownFields()
	err := d.Decode(v)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return wrongType(wrong)
	}
	switch {
	case errors.Is(err, io.EOF):
		return nil
	case err != nil:
		return errMalformed
	}
	if err := checkMediaType(c, api.JSON); err != nil {
		return err
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return errMalformed
	}
	return nil
}

func wrongType(e *json.UnmarshalTypeError) error {
	// The path also names embedded structs, which begin with a capital letter and are not in the JSON.
	path := slices.DeleteFunc(strings.Split(e.Field, "."), func(name string) bool { return name == "" || unicode.IsUpper(rune(name[0])) })
	if len(path) == 0 {
		return httperr.Invalid("the JSON body must be an object")
	}
	return httperr.Invalid("the field %q of the JSON body must be %s", strings.Join(path, "."), jsonType(e.Type))
}

func jsonType(t reflect.Type) string {
	switch t.Kind() {
	case reflect.String:
		return "a string"
	case reflect.Bool:
		return "true or false"
	case reflect.Struct, reflect.Map:
		return "an object"
	case reflect.Float32, reflect.Float64:
		return "a number"
	case reflect.Slice, reflect.Array:
		if t.Elem().Kind() == reflect.Uint8 {
			return "a string in base64"
		}
		return "an array"
	}
	return "an integer in its range"
}
