// Package openapi generates the OpenAPI document and the API reference from the operations of
// package api and the comments in the source. It is not part of the program, which embeds the
// result: "make docs" writes it, and a test checks that it is current.
package openapi

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/keyferry/keyferry/api"
)

//go:embed introduction.txt
var introduction string

// Generate returns the document. It reads the comments from the module at root, and takes the
// examples of responses from responses, by the name of the operation.
func Generate(root string, responses map[string]json.RawMessage) (*openapi3.T, error) {
	s := &schemas{sources: &sources{root: root, packages: map[string]*source{}}, components: openapi3.Schemas{}, types: map[string]reflect.Type{}}
	doc := &openapi3.T{
		OpenAPI: "3.1.0",
		Info:    &openapi3.Info{Title: "Keyferry API", Version: "1", Description: strings.TrimSpace(introduction)},
		Servers: openapi3.Servers{{URL: api.Prefix}},
		Paths:   openapi3.NewPaths(),
		Components: &openapi3.Components{
			Schemas:         s.components,
			SecuritySchemes: securitySchemes(),
			Responses:       openapi3.ResponseBodies{"Failure": {Value: s.errorResponse()}},
		},
	}

	for _, op := range api.Operations() {
		o := s.operation(op, responses[op.Name])
		o.Responses.Set("default", &openapi3.ResponseRef{Ref: "#/components/responses/Failure", Value: doc.Components.Responses["Failure"].Value})
		doc.AddOperation(Path(op), op.Method, o)
		if doc.Tags.Get(o.Tags[0]) == nil {
			doc.Tags = append(doc.Tags, &openapi3.Tag{Name: o.Tags[0]})
		}
	}

	slices.SortFunc(doc.Tags, func(a, b *openapi3.Tag) int { return strings.Compare(a.Name, b.Name) })
	return doc, s.err
}

var pathParam = regexp.MustCompile(`:(\w+)`)

// Path returns the path of an operation as the document has it.
func Path(op *api.Operation) string { return pathParam.ReplaceAllString(op.Path, "{$1}") }

func (s *schemas) operation(op *api.Operation, response json.RawMessage) *openapi3.Operation {
	source := s.source(apiPackage)
	comment, ok := strings.CutPrefix(source.comments[op.Name], op.Name+" ")
	if !ok {
		s.fail("the operation %s needs a variable of that name, with a comment", op.Name)
	}

	o := &openapi3.Operation{
		OperationID: op.Name, Summary: op.Summary, Tags: []string{source.files[op.Name]},
		Description: s.sentence(op.Request, comment) + "\n\n" + accessText(op),
		Extensions:  accessExtensions(op), Security: security(op),
		RequestBody: s.requestBody(op), Responses: s.responses(op, response),
	}
	for _, p := range op.Params {
		o.AddParameter(s.parameter(op, p))
	}
	return o
}

func (s *schemas) parameter(op *api.Operation, p api.Param) *openapi3.Parameter {
	param := &openapi3.Parameter{Name: p.Name, In: openapi3.ParameterInQuery, Required: p.Required, AllowEmptyValue: p.Flag,
		Schema: s.of(p.Field.Type), Description: s.describeField(op.Request, p.Field)}
	if p.InPath {
		param.In = openapi3.ParameterInPath
	}
	if example := reflect.ValueOf(op.Example).FieldByIndex(p.Field.Index); !example.IsZero() {
		param.Example = example.Interface()
	}
	return param
}

func (s *schemas) requestBody(op *api.Operation) *openapi3.RequestBodyRef {
	content := openapi3.NewMediaType()
	required := true
	switch op.Consumes {
	case "":
		return nil
	case api.JSON:
		schema := s.request(op.Request)
		if len(schema.Properties) == 0 {
			return nil
		}
		content.Schema = schema.NewRef()
		content.Example = op.Example
		required = len(schema.Required) > 0
	case api.Multipart:
		content.Schema = s.form(op.Request).NewRef()
	default:
		content.Schema = typed("string", "binary")
	}

	return &openapi3.RequestBodyRef{Value: &openapi3.RequestBody{Required: required, Content: openapi3.Content{op.Consumes: content}}}
}

func (s *schemas) responses(op *api.Operation, example json.RawMessage) *openapi3.Responses {
	responses := openapi3.NewResponsesWithCapacity(3)
	add := func(status int, description string, content openapi3.Content) *openapi3.Response {
		r := &openapi3.Response{Description: &description, Content: content}
		responses.Set(strconv.Itoa(status), &openapi3.ResponseRef{Value: r})
		return r
	}

	switch {
	case op.Method == http.MethodHead:
		add(http.StatusOK, "The headers of the file.", nil)
		return responses
	case op.Response == reflect.TypeFor[api.None]():
		add(http.StatusNoContent, "Done.", nil)
		return responses
	case op.Response == reflect.TypeFor[api.File]() && op.Produces == api.JSON:
		add(http.StatusOK, "The document.", openapi3.NewContentWithJSONSchemaRef(typed("object", "")))
		return responses
	case op.Response == reflect.TypeFor[api.File]():
		file := openapi3.Content{op.Produces: {Schema: typed("string", "binary")}}
		add(http.StatusOK, "The file.", file)
		if op.Resumable {
			add(http.StatusPartialContent, "The part that the Range header asks for.", file)
			add(http.StatusNotModified, "The file matches If-None-Match.", nil)
		}
		return responses
	}

	content := openapi3.NewContentWithJSONSchemaRef(s.of(op.Response))
	if op.NullIfEmpty {
		content[api.JSON].Schema = s.nullable(op.Response)
	}
	if example != nil {
		content[api.JSON].Example = example
	}
	if op.Response.Kind() == reflect.Pointer {
		add(http.StatusNoContent, "There is nothing to return.", nil)
	}
	if implements[api.JobStarter](op.Response) {
		add(http.StatusAccepted, "The job has started.", content).Headers = header("Location", "The job, to poll on the same node.")
		return responses
	}

	done := add(http.StatusOK, "Done.", content)
	if _, paged := op.Request.FieldByName("Limit"); paged {
		done.Headers = header("Link", `The address of the next page, with rel="next", if there is one.`)
	}
	if implements[api.Approvable](op.Response) {
		add(http.StatusAccepted, "It takes effect once it is approved.", openapi3.NewContentWithJSONSchemaRef(s.of(op.Response))).
			Headers = header("Location", "The request for approval, to poll.")
	}
	return responses
}

func header(name, description string) openapi3.Headers {
	return openapi3.Headers{name: {Value: &openapi3.Header{Parameter: openapi3.Parameter{Description: description, Schema: typed("string", "")}}}}
}

func (s *schemas) errorResponse() *openapi3.Response {
	var b strings.Builder
	b.WriteString("The request has failed. Later versions can add codes.\n\n| Code | Meaning |\n|---|---|\n")
	for _, c := range s.values(reflect.TypeFor[api.Code]()) {
		fmt.Fprintf(&b, "| `%s` | %s |\n", strings.Trim(c.value, `"`), strings.TrimSpace(s.source(apiPackage).comments[c.name]))
	}
	content := openapi3.NewContentWithJSONSchemaRef(s.of(reflect.TypeFor[api.ErrorResponse]()))
	content[api.JSON].Example = api.ErrorResponse{Error: api.Error{Code: api.NotFound, Message: `there is no slot "payments"`}}
	return openapi3.NewResponse().WithDescription(b.String()).WithContent(content)
}
