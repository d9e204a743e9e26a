package openapi

import (
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"io"
	"path"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/reconcile"
)

var apiPackage = reflect.TypeFor[api.None]().PkgPath()

// schemas describes Go types as encoding/json encodes them. Named structs become components.
type schemas struct {
	*sources
	components openapi3.Schemas
	types      map[string]reflect.Type // of the components
}

func (s *schemas) fail(format string, args ...any) {
	s.err = cmp.Or(s.err, fmt.Errorf(format, args...))
}

func typed(name, format string) *openapi3.SchemaRef {
	return (&openapi3.Schema{Type: &openapi3.Types{name}, Format: format}).NewRef()
}

func indirect(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

func implements[I any](t reflect.Type) bool { return t.Implements(reflect.TypeFor[I]()) }

// of returns the schema of the values of t that are not nil.
func (s *schemas) of(t reflect.Type) *openapi3.SchemaRef {
	t = indirect(t)
	switch {
	case t == reflect.TypeFor[time.Time]():
		return typed("string", "date-time")
	case t == reflect.TypeFor[json.RawMessage]():
		return openapi3.NewSchema().NewRef()
	case t == reflect.TypeFor[io.Reader]():
		return typed("string", "binary")
	case t.PkgPath() == apiPackage && strings.HasPrefix(t.Name(), "Either["):
		return (&openapi3.Schema{AnyOf: openapi3.SchemaRefs{s.of(t.Field(0).Type), s.of(t.Field(1).Type)}}).NewRef()
	case implements[json.Marshaler](t):
		return s.custom(t)
	case implements[encoding.TextMarshaler](t):
		return typed("string", "")
	}

	return s.byKind(t)
}

func (s *schemas) byKind(t reflect.Type) *openapi3.SchemaRef {
	switch kind := t.Kind(); {
	case kind == reflect.String:
		return typed("string", "")
	case kind == reflect.Bool:
		return typed("boolean", "")
	case kind == reflect.Int64 || kind == reflect.Uint64:
		return typed("integer", "int64")
	case kind >= reflect.Int && kind < reflect.Uint64:
		return typed("integer", "")
	case kind == reflect.Float64:
		return typed("number", "double")
	case kind == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		bytes := typed("string", "byte")
		bytes.Value.ContentEncoding = "base64"
		return bytes
	case kind == reflect.Slice || kind == reflect.Array:
		return s.array(t.Elem())
	case kind == reflect.Map:
		object := typed("object", "")
		object.Value.AdditionalProperties.Schema = s.nullable(t.Elem())
		return object
	case kind == reflect.Struct && t.Name() == "":
		return s.object(t).NewRef()
	case kind == reflect.Struct:
		return s.component(t)
	}

	s.fail("type %s has no schema", t)
	return typed("null", "")
}

func (s *schemas) array(element reflect.Type) *openapi3.SchemaRef {
	array := typed("array", "")
	array.Value.Items = s.of(element)
	return array
}

// custom describes the types that encode themselves.
func (s *schemas) custom(t reflect.Type) *openapi3.SchemaRef {
	if all, ok := t.MethodByName("Items"); ok && strings.HasPrefix(t.Name(), "List[") { // model.List
		return s.array(all.Type.Out(0).Elem())
	}
	if t == reflect.TypeFor[reconcile.Encoded]() {
		return s.of(reflect.TypeFor[reconcile.Entry]())
	}
	s.fail("type %s has its own MarshalJSON: describe it in schemas.custom", t)
	return typed("null", "")
}

// nullable is of, with null if a value of t can be nil.
func (s *schemas) nullable(t reflect.Type) *openapi3.SchemaRef {
	schema := s.of(t)
	zero, _ := json.Marshal(reflect.Zero(t).Interface()) // an error is not null
	switch {
	case string(zero) != "null":
	case schema.Ref != "":
		return (&openapi3.Schema{AnyOf: openapi3.SchemaRefs{schema, typed("null", "")}}).NewRef()
	case schema.Value.Type != nil:
		*schema.Value.Type = append(*schema.Value.Type, "null")
	}
	return schema
}

func (s *schemas) component(t reflect.Type) *openapi3.SchemaRef {
	name := componentName(t)
	if other, known := s.types[name]; !known {
		schema := new(openapi3.Schema)
		// first, because it may refer to itself
		s.types[name] = t
		s.components[name] = schema.NewRef()
		*schema = *s.object(t)
		schema.Description = s.describeType(t)
	} else if other != t {
		s.fail("types %s and %s would both be called %s", t, other, name)
	}
	return openapi3.NewSchemaRef(componentPath+name, s.components[name].Value)
}

const componentPath = "#/components/schemas/"

// prefixes has the released prefix of schemas for packages whose name may differ from it. Other packages use their name.
var prefixes = map[string]string{
	module + "node/coverage/catalog": "backedup",
	module + "node/coverage/explain": "whocan",
	module + "cluster/commands":      "cluster",
	module + "cluster/fsm":           "cluster",
	module + "cluster/model":         "cluster",
	module + "cluster/state":         "cluster",
}

// pinned has the released names of schemas whose Go type has another name. Generated clients depend on them.
var pinned = map[string]string{
	"api.NewRecoveryCode":     "RecoveryCode",
	"explain.ApprovalPreview": "WhocanOutlook",
	"issuing.CertificateSpec": "IssuingWanted",
	"model.Client":            "ClusterSigningClient",
	"model.RemovedKey":        "ClusterFormerKey",
	"model.RemovedParts":      "ClusterFormer",
	"model.RemovedToken":      "ClusterFormerToken",
	"model.SlotSettings":      "ClusterPartition",
	"notify.NodeRecipient":    "NotifyOutlet",
	"signing.ClientStatus":    "SigningStanding",
	"slots.RemovalPreview":    "SlotsLeaving",
}

// componentName always includes the package, so that a new type never renames another. It avoids the
// suffix Response, which client generators add to the names of operations.
func componentName(t reflect.Type) string {
	if name, found := pinned[t.String()]; found {
		return name
	}

	name := strings.ToUpper(t.Name()[:1]) + t.Name()[1:]
	pkg := cmp.Or(prefixes[t.PkgPath()], path.Base(t.PkgPath()))
	if t.PkgPath() != apiPackage && !strings.HasPrefix(strings.ToLower(name), strings.TrimSuffix(pkg, "s")) {
		name = strings.ToUpper(pkg[:1]) + pkg[1:] + name
	}
	if stem, ok := strings.CutSuffix(name, "Response"); ok {
		return stem + "Result"
	}
	return name
}

// object describes a struct of a response: a field is required if it is never omitted.
func (s *schemas) object(t reflect.Type) *openapi3.Schema {
	object := openapi3.NewObjectSchema()
	for _, f := range jsonFields(t) {
		name := jsonName(f)
		schema := s.of(f.Type)
		if !omitted(t, f) {
			schema = s.nullable(f.Type)
			object.Required = append(object.Required, name)
		}
		object.Properties[name] = s.described(schema, t, f)
	}
	return object
}

// request describes a JSON body. The tags of types outside package api say nothing about what the
// server requires, so their fields are optional.
func (s *schemas) request(t reflect.Type) *openapi3.Schema {
	object := openapi3.NewObjectSchema().WithoutAdditionalProperties()
	for _, f := range jsonFields(t) {
		name := jsonName(f)
		schema := s.nullable(f.Type)
		if owner(t, f).PkgPath() == apiPackage && !omitted(t, f) {
			schema = s.of(f.Type)
			object.Required = append(object.Required, name)
		}
		object.Properties[name] = s.described(schema, t, f)
	}
	return object
}

// form describes a multipart body.
func (s *schemas) form(t reflect.Type) *openapi3.Schema {
	object := openapi3.NewObjectSchema()
	for _, f := range reflect.VisibleFields(t) {
		if name, ok := f.Tag.Lookup("form"); ok {
			schema := s.of(f.Type)
			if f.Type == reflect.TypeFor[[]byte]() {
				schema = typed("string", "")
			}
			object.Properties[name] = s.described(schema, t, f)
		}
	}
	return object
}

// described adds the comment of a field to its schema.
func (s *schemas) described(schema *openapi3.SchemaRef, t reflect.Type, f reflect.StructField) *openapi3.SchemaRef {
	text := s.describeField(t, f)
	if text == "" {
		return schema
	}
	if schema.Ref != "" {
		schema = (&openapi3.Schema{AllOf: openapi3.SchemaRefs{schema}}).NewRef()
	}
	schema.Value.Description = text
	return schema
}

// jsonFields returns the fields that encoding/json encodes. Of several with one name, the least nested wins.
func jsonFields(t reflect.Type) (fields []reflect.StructField) {
	for f := range t.Fields() {
		if !f.Anonymous || f.Tag.Get("json") != "" || indirect(f.Type).Kind() != reflect.Struct {
			if jsonName(f) != "" {
				fields = append(fields, f)
			}
			continue
		}
		for _, inner := range jsonFields(indirect(f.Type)) {
			inner.Index = slices.Concat(f.Index, inner.Index)
			fields = append(fields, inner)
		}
	}

	return slices.DeleteFunc(slices.Clone(fields), func(f reflect.StructField) bool {
		return slices.ContainsFunc(fields, func(o reflect.StructField) bool { return jsonName(o) == jsonName(f) && len(o.Index) < len(f.Index) })
	})
}

// jsonName returns "" for a field that is not encoded.
func jsonName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	if name == "-" || !f.IsExported() {
		return ""
	}
	return cmp.Or(name, f.Name)
}

// owner returns the struct that declares a field of t.
func owner(t reflect.Type, f reflect.StructField) reflect.Type {
	if len(f.Index) == 1 {
		return t
	}
	return indirect(t.FieldByIndex(f.Index[:len(f.Index)-1]).Type)
}

// omitted reports whether a field of t can be missing from the JSON.
func omitted(t reflect.Type, f reflect.StructField) bool {
	for depth := 1; depth < len(f.Index); depth++ {
		if t.FieldByIndex(f.Index[:depth]).Type.Kind() == reflect.Pointer {
			return true
		}
	}
	return strings.Contains(f.Tag.Get("json"), ",omit")
}
