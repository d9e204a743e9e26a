package access_test

import (
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"time"
)

// A text is one place for text in a value of some type.
type text struct {
	path  []string                   // the fields that lead to it, as "package.Type Field"; the last one is its own
	plant func(string) reflect.Value // returns a value of the type with a text there; nil if the content is unknown
	owner func(string) reflect.Value // likewise for the struct that has the field
	isKey bool                       // of a map
}

func (x text) name() string {
	if x.isKey {
		return x.path[len(x.path)-1] + "[key]"
	}
	return x.path[len(x.path)-1]
}

// textsOf returns all places for text in a type. within lists the types that contain it, to end at a recursive one.
func textsOf(t reflect.Type, within ...reflect.Type) (list []text) {
	if t == reflect.TypeFor[time.Time]() || slices.Contains(within, t) {
		return nil
	}

	inside := func(inner reflect.Type, put func(v, item reflect.Value)) []text {
		texts := textsOf(inner, append(within, t)...)
		for i, x := range texts {
			if x.plant != nil {
				texts[i].plant = func(s string) reflect.Value {
					v := reflect.New(t).Elem()
					put(v, x.plant(s))
					return v
				}
			}
		}
		return texts
	}

	switch kind := t.Kind(); {
	case strings.HasPrefix(t.String(), "model.List["):
		items, _ := t.MethodByName("Items")
		return inside(items.Type.Out(0), setList)
	case kind == reflect.Interface || (marshals(t) && !strings.HasPrefix(t.String(), "api.Either[")): // that one sends one of its fields
		return []text{{}}
	case kind == reflect.String || (kind == reflect.Slice && t.Elem().Kind() == reflect.Uint8):
		return []text{{plant: func(s string) reflect.Value { return reflect.ValueOf(s).Convert(t) }}}
	case kind == reflect.Pointer:
		return inside(t.Elem(), func(v, item reflect.Value) { v.Set(reflect.New(t.Elem())); v.Elem().Set(item) })
	case kind == reflect.Slice:
		return inside(t.Elem(), func(v, item reflect.Value) { v.Set(reflect.Append(v, item)) })
	case kind == reflect.Array:
		return inside(t.Elem(), func(v, item reflect.Value) { v.Index(0).Set(item) })
	case kind == reflect.Map:
		set := func(v, key, item reflect.Value) { v.Set(reflect.MakeMap(t)); v.SetMapIndex(key, item) }
		for _, x := range inside(t.Key(), func(v, key reflect.Value) { set(v, key, reflect.Zero(t.Elem())) }) {
			x.isKey = true
			list = append(list, x)
		}
		return append(list, inside(t.Elem(), func(v, item reflect.Value) { set(v, reflect.Zero(t.Key()), item) })...)
	case kind == reflect.Struct:
		for f := range t.Fields() {
			if !f.IsExported() && !f.Anonymous {
				continue
			}
			set := func(v, item reflect.Value) { // NewAt, because an embedded type may not be exported
				reflect.NewAt(f.Type, v.FieldByIndex(f.Index).Addr().UnsafePointer()).Elem().Set(item)
			}
			for _, x := range inside(f.Type, set) {
				if x.path == nil {
					x.owner = x.plant
				}
				x.path = append([]string{t.String() + " " + f.Name}, x.path...)
				list = append(list, x)
			}
		}
	}

	return list
}

func marshals(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return p.Implements(reflect.TypeFor[json.Marshaler]()) || p.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

func setList(list, items reflect.Value) {
	encoded, err := json.Marshal(items.Interface())
	if err == nil {
		err = json.Unmarshal(encoded, list.Addr().Interface())
	}
	if err != nil {
		panic(err)
	}
}

// contains reports whether a word is anywhere in a value, also in fields that only pages show.
func contains(v reflect.Value, word string) (found bool) {
	switch v.Kind() {
	case reflect.String:
		return strings.Contains(v.String(), word)
	case reflect.Pointer, reflect.Interface:
		return contains(v.Elem(), word)
	case reflect.Struct:
		for _, field := range v.Fields() {
			found = found || contains(field, word)
		}
	case reflect.Slice, reflect.Array, reflect.Map:
		if v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 {
			return strings.Contains(string(v.Bytes()), word)
		}
		for key, item := range v.Seq2() {
			found = found || contains(key, word) || contains(item, word)
		}
	}

	return found
}
