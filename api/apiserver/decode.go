package apiserver

import (
	"bytes"
	"encoding/json"
	"errors"
	"mime"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/internal/files"
)

// decodeBody sets the fields of q that are sent in the body. The handler of a form reads it itself, part by part.
func decodeBody(c *call, op *api.Operation, body []byte, q any) error {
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

// decodeJSON accepts an empty body, or one value without unknown fields. Its errors quote nothing
// from the body, which may contain codes.
func decodeJSON(c *call, body []byte, v any) error {
	body, err := files.Text(body) // encoding/json would replace what is invalid, also in a password
	if err != nil {
		return httperr.Invalid("the body cannot be read: %v", err)
	}
	defer clear(body)

	if len(bytes.TrimSpace(body)) == 0 {
		return nil
	}

	var copied json.RawMessage
	defer func() { clear(copied) }() // it may hold codes
	if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(body, &copied)); ok {
		return httperr.Invalid("the body is malformed at byte %d: send one JSON object, in UTF-8", syntax.Offset)
	}

	d := json.NewDecoder(bytes.NewReader(body))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return explainDecodeError(err)
	}
	if err := checkMediaType(c, api.JSON); err != nil {
		return err
	}
	if r, ok := v.(api.CodeCarrier); ok && c.actor.Token != "" && slices.ContainsFunc(r.AuthenticationCodes(), isBinary) {
		return httperr.Invalid("a code was not tried, because it is not text: encode it in base64, without a line break at its end")
	}
	return nil
}

// isBinary reports whether a decoded code is unlike anything that users type. Many codes are valid
// base64 when they are sent as plain text, and each wrong attempt brings an HSM closer to locking.
// The socket accepts any bytes, as released.
func isBinary(code []byte) bool {
	return !utf8.Valid(code) || bytes.ContainsFunc(code, unicode.IsControl)
}

func explainDecodeError(err error) error {
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return explainTypeError(wrong)
	}
	if _, ok := errors.AsType[*time.ParseError](err); ok {
		return httperr.Invalid("a time in the JSON body is not like 2026-12-31T12:00:00Z")
	}
	return httperr.Invalid("the JSON body has an unknown field, or a malformed value: compare it with the API reference")
}

func explainTypeError(e *json.UnmarshalTypeError) error {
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
