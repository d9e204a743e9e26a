package api

import (
	"fmt"
	"io"
	"net/url"
	"reflect"
	"strconv"
	"strings"
)

// A Param is a field of a request that is sent in the path or the query.
type Param struct {
	Name     string
	InPath   bool
	Required bool
	Flag     bool // it is true whenever it is present
	Field    reflect.StructField
}

// readTags finds the fields of the request that are not sent as JSON.
func (o *Operation) readTags() {
	for _, f := range reflect.VisibleFields(o.Request) {
		if name, ok := f.Tag.Lookup("path"); ok {
			o.Params = append(o.Params, Param{Name: name, InPath: true, Required: true, Field: f})
		}
		if tag, ok := f.Tag.Lookup("query"); ok {
			name, option, _ := strings.Cut(tag, ",")
			o.Params = append(o.Params, Param{Name: name, Required: option == "required", Field: f, Flag: option == "flag"})
		}
		if mediaType, ok := f.Tag.Lookup("body"); ok {
			o.Consumes = mediaType
			o.upload = f.Index
		}
	}

	if o.Request.Implements(reflect.TypeFor[form]()) {
		o.Consumes = Multipart
	}
}

// Target returns the path and query of a request, after Prefix.
func (o *Operation) Target(request any) (string, error) {
	v := reflect.ValueOf(request)
	segments := strings.Split(o.Path, "/")
	query := url.Values{}
	for _, p := range o.Params {
		f := v.FieldByIndex(p.Field.Index)
		switch {
		case p.InPath && f.String() == "":
			return "", &Error{Code: Invalid, Message: fmt.Sprintf("the %s must not be empty", strings.ToLower(p.Field.Name))}
		case p.InPath:
			for i, s := range segments {
				if s == ":"+p.Name {
					segments[i] = escapeSegment(f.String())
				}
			}
		case f.Kind() == reflect.Slice:
			query[p.Name] = f.Interface().([]string)
		case !f.IsZero():
			query.Set(p.Name, fmt.Sprint(f.Interface()))
		}
	}

	return strings.TrimSuffix(strings.Join(segments, "/")+"?"+query.Encode(), "?"), nil
}

// escapeSegment also escapes colons, so that a value is never mistaken for a parameter.
func escapeSegment(s string) string { return strings.ReplaceAll(url.PathEscape(s), ":", "%3A") }

// ReadParams sets the fields of *q that are sent in the path and the query. Its errors can be sent to the client.
func (o *Operation) ReadParams(q any, path func(name string) string, query url.Values) error {
	v := reflect.ValueOf(q).Elem()
	for _, p := range o.Params {
		f := v.FieldByIndex(p.Field.Index)
		if p.InPath {
			f.SetString(path(p.Name))
		} else if err := p.read(f, query[p.Name]); err != nil {
			return err
		}
	}
	return nil
}

func (p Param) read(f reflect.Value, values []string) error {
	switch {
	case len(values) == 0:
	case p.Flag:
		f.SetBool(true)
	case f.Kind() == reflect.Slice:
		f.Set(reflect.ValueOf(values))
	case values[0] == "":
	case f.Kind() == reflect.Bool:
		if values[0] != "true" && values[0] != "false" {
			return fmt.Errorf("%s must be true or false", p.Name)
		}
		f.SetBool(values[0] == "true")
	case f.Kind() == reflect.Uint64:
		n, err := strconv.ParseUint(values[0], 10, 63)
		if err != nil {
			return fmt.Errorf("%s is not a number", p.Name)
		}
		f.SetUint(n)
	default:
		f.SetString(values[0])
	}

	return nil
}

// SetUpload sets the field of *q that is sent as the body.
func (o *Operation) SetUpload(q any, body io.Reader) {
	reflect.ValueOf(q).Elem().FieldByIndex(o.upload).Set(reflect.ValueOf(body))
}
