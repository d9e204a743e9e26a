package access

import (
	"reflect"
	"slices"
	"sync"
)

// Filter returns v without what h hides, and false if v as a whole is hidden. It does not change v; the result shares what is the same.
//
// It follows exported fields, and goes by their names:
//   - A struct is hidden if its field Slot or Object names something hidden, or if one of its fields is hidden as a whole.
//   - Slices and maps lose their hidden elements, and a field Slots its hidden labels.
//   - Messages are redacted: messageFields, and strings with the tag `isolation:"message"`.
//
// A type T for which that is wrong has a method "Conceal(Hidden) (T, bool)", which is called instead.
// TestResponseFields fails for each text field of a response that testdata/fields.txt does not classify.
func Filter[T any](h Hidden, v T) (T, bool) {
	if !h.Any() {
		return v, true
	}
	switch out, result := h.filter(reflect.ValueOf(&v).Elem()); result {
	case dropped:
		return *new(T), false
	case changed:
		reflect.ValueOf(&v).Elem().Set(out)
	}
	return v, true
}

// Shown is Filter for a value that is never hidden as a whole, such as a list.
func Shown[T any](h Hidden, v T) T {
	v, _ = Filter(h, v)
	return v
}

// messageFields are the names of fields with free text, which may name any slot.
var messageFields = []string{"Error", "Problem", "Note", "Summary", "Warning"}

// An outcome says what filtering has done to a value. Only with changed is there a new one.
type outcome int

const (
	unchanged outcome = iota
	changed
	dropped
)

func (h Hidden) filter(v reflect.Value) (reflect.Value, outcome) {
	plan := planOf(v.Type())
	switch {
	case !plan.matters || v.IsZero():
		return v, unchanged
	case plan.conceal.IsValid():
		out := plan.conceal.Call([]reflect.Value{v, reflect.ValueOf(h)})
		if !out[1].Bool() {
			return v, dropped
		}
		return out[0], changed
	}

	switch v.Kind() {
	case reflect.Struct:
		return h.filterStruct(v, plan.fields)
	case reflect.Slice:
		return h.filterSlice(v)
	case reflect.Map:
		return h.filterMap(v)
	}

	out, result := h.filter(v.Elem())
	if result == changed && v.Kind() == reflect.Pointer {
		p := reflect.New(v.Type().Elem())
		p.Elem().Set(out)
		out = p
	}
	return out, result
}

func (h Hidden) filterStruct(v reflect.Value, fields []reflect.StructField) (reflect.Value, outcome) {
	out := v
	result := unchanged
	for _, f := range fields {
		value, what := h.filterField(f, v.FieldByIndex(f.Index))
		if what == dropped {
			return v, dropped
		}
		if what == changed {
			if result == unchanged {
				out = reflect.New(v.Type()).Elem()
				result = changed
				out.Set(v)
			}
			out.FieldByIndex(f.Index).Set(value)
		}
	}

	return out, result
}

func (h Hidden) filterField(f reflect.StructField, v reflect.Value) (reflect.Value, outcome) {
	switch {
	case !hasRule(f):
		return h.filter(v)
	case f.Name == "Slots":
		if labels := v.Interface().([]string); slices.ContainsFunc(labels, h.Slot) {
			return reflect.ValueOf(slices.DeleteFunc(slices.Clone(labels), h.Slot)), changed
		}
	case f.Name == "Slot" || f.Name == "Object":
		if (f.Name == "Slot" && h.Slot(v.String())) || (f.Name == "Object" && h.Objects[v.String()]) {
			return v, dropped
		}
	default:
		if text := h.Redact(v.String()); text != v.String() {
			return reflect.ValueOf(text), changed
		}
	}

	return v, unchanged
}

// hasRule reports whether the name or the tag of a field says how to filter it.
func hasRule(f reflect.StructField) bool {
	if f.Type == reflect.TypeFor[string]() {
		return f.Name == "Slot" || f.Name == "Object" || slices.Contains(messageFields, f.Name) || f.Tag.Get("isolation") == "message"
	}
	return f.Name == "Slots" && f.Type == reflect.TypeFor[[]string]()
}

func (h Hidden) filterSlice(v reflect.Value) (reflect.Value, outcome) {
	out := v
	result := unchanged
	for i := range v.Len() {
		item, what := h.filter(v.Index(i))
		if what != unchanged && result == unchanged {
			out = reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v.Slice(0, i))
			result = changed
		}
		switch {
		case what == changed:
			out = reflect.Append(out, item)
		case what == unchanged && result == changed:
			out = reflect.Append(out, v.Index(i))
		}
	}

	return out, result
}

func (h Hidden) filterMap(v reflect.Value) (reflect.Value, outcome) {
	out := reflect.MakeMap(v.Type())
	result := unchanged
	for key, old := range v.Seq2() {
		switch item, what := h.filter(old); what {
		case unchanged:
			out.SetMapIndex(key, old)
		case changed:
			out.SetMapIndex(key, item)
			result = changed
		case dropped:
			result = changed
		}
	}

	return out, result
}

// A plan holds what Filter needs to know of a type.
type plan struct {
	matters bool                  // its values can contain something hidden
	conceal reflect.Value         // its own method, if it has one
	fields  []reflect.StructField // of a struct: those that matter
}

var plans sync.Map // by reflect.Type

func planOf(t reflect.Type) *plan {
	if p, ok := plans.Load(t); ok {
		return p.(*plan)
	}
	p := newPlan(t, nil)
	plans.Store(t, p)
	return p
}

// newPlan examines a type. within lists the types that contain it, to end at a recursive one.
func newPlan(t reflect.Type, within []reflect.Type) *plan {
	if m, ok := t.MethodByName("Conceal"); ok && t.Kind() != reflect.Interface && m.Type.Out(0) == t { // not that of an embedded type
		return &plan{matters: true, conceal: m.Func}
	}
	if slices.Contains(within, t) {
		return &plan{matters: true}
	}

	p := &plan{matters: t.Kind() == reflect.Interface}
	within = append(within, t)
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		p.matters = newPlan(t.Elem(), within).matters
	case reflect.Struct:
		for _, f := range exportedFields(t, nil) {
			if hasRule(f) || newPlan(f.Type, within).matters {
				p.matters = true
				p.fields = append(p.fields, f)
			}
		}
	}

	return p
}

// exportedFields includes the fields of embedded structs whose type is not exported. path leads to t.
func exportedFields(t reflect.Type, path []int) (fields []reflect.StructField) {
	for f := range t.Fields() {
		f.Index = slices.Concat(path, f.Index)
		if f.IsExported() {
			fields = append(fields, f)
		} else if f.Anonymous && f.Type.Kind() == reflect.Struct {
			fields = append(fields, exportedFields(f.Type, f.Index)...)
		}
	}
	return fields
}
