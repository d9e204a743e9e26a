package main

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers/legacy"
	"github.com/keyferry/keyferry/api"
)

const examplesFile = "../../api/openapi/examples.json"

// tolerated are the requests that the server accepts as released, and that the document does not offer.
var tolerated = []string{"POST /slots/:label/rotation: other case", "POST /slots/:label/rotation: null", "POST /restore/rehearsal: not a member"}

// checkOpenAPI validates each response of the scenario against the document, and each request that has succeeded.
// With KEYFERRY_EXAMPLES set, it also saves responses as the examples of operations that have none.
func (s *scenario) checkOpenAPI(t *testing.T) {
	doc, err := openapi3.NewLoader().LoadFromData([]byte(api.OpenAPI))
	if err != nil {
		t.Fatal(err)
	}

	router, err := legacy.NewRouter(doc, openapi3.DisableExamplesValidation())
	if err != nil {
		t.Fatal(err)
	}

	examples := map[string]json.RawMessage{}
	for _, e := range s.exchanges {
		if e.Route == "" || e.Route == documentRoute {
			continue
		}

		r := httptest.NewRequest(e.Method, e.URL, bytes.NewReader(e.RequestBody))
		r.Header = e.RequestHeader
		route, params, err := router.FindRoute(r)
		if err != nil {
			t.Errorf("%s: %v", e.name(), err)
			continue
		}

		request := &openapi3filter.RequestValidationInput{Request: r, PathParams: params, Route: route, Options: &openapi3filter.Options{
			AuthenticationFunc: openapi3filter.NoopAuthenticationFunc, IncludeResponseStatus: true,
			ExcludeRequestBody: !isJSON(e.RequestHeader) || route.Operation.RequestBody == nil, ExcludeResponseBody: !isJSON(e.Header),
		}}

		if e.Status < http.StatusMultipleChoices {
			if err := openapi3filter.ValidateRequest(t.Context(), request); err != nil && !slices.Contains(tolerated, e.name()) {
				t.Errorf("%s: %.600v", e.name(), err)
			}
			if route.Operation.Responses.Status(e.Status) == nil {
				t.Errorf("%s: the status %d is not documented", e.name(), e.Status)
			}
			// The richest response shows the most fields.
			if id := route.Operation.OperationID; isJSON(e.Header) && len(asExample(t, e.Body)) > len(examples[id]) {
				examples[id] = asExample(t, e.Body)
			}
		}

		response := &openapi3filter.ResponseValidationInput{RequestValidationInput: request, Options: request.Options,
			Status: e.Status, Header: e.Header, Body: io.NopCloser(bytes.NewReader(e.Body))}
		if err := openapi3filter.ValidateResponse(t.Context(), response); err != nil {
			t.Errorf("%s: %.600v", e.name(), err)
		}
	}

	if os.Getenv("KEYFERRY_EXAMPLES") != "" {
		saveExamples(t, examples)
	}
}

func isJSON(h http.Header) bool {
	mediaType, _, _ := strings.Cut(h.Get("Content-Type"), ";")
	return mediaType == api.JSON
}

// saveExamples keeps the examples that are there, so that the document does not change with each random ID.
func saveExamples(t *testing.T, examples map[string]json.RawMessage) {
	saved, err := os.ReadFile(examplesFile)
	if err == nil {
		err = json.Unmarshal(saved, &examples)
	}
	if err == nil {
		saved, err = json.MarshalIndent(examples, "", " ")
	}
	if err == nil {
		err = os.WriteFile(examplesFile, append(saved, '\n'), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}

var (
	longBase64   = regexp.MustCompile(`"([A-Za-z0-9+/]{24})[A-Za-z0-9+/]{44,}=*"`)
	pemBody      = regexp.MustCompile(`(-----\\n[A-Za-z0-9+/]{24})[A-Za-z0-9+/=\\]+`)
	jws          = regexp.MustCompile(`"(eyJ[\w-]{21})[\w.-]+"`)
	testPath     = regexp.MustCompile(`(/tmp|/dev/shm)/[^/" ]+(/\d+)?`)
	localAddress = regexp.MustCompile(`127\.0\.0\.1:\d+`)
	secretValue  = regexp.MustCompile(`"(code|enrollment_code|temporary_password|secret|access_token)":"[^"]+"`)
)

// asExample shortens a response, and removes its secrets and what belongs to the machine of the test.
func asExample(t *testing.T, body []byte) json.RawMessage {
	var v any
	if err := json.Unmarshal(body, &v); err != nil {
		t.Fatal(err)
	}

	b, err := json.Marshal(firstItems(v))
	if err != nil {
		t.Fatal(err)
	}

	b = longBase64.ReplaceAll(b, []byte(`"$1"`))
	b = pemBody.ReplaceAll(b, []byte(`$1...\n`))
	b = jws.ReplaceAll(b, []byte(`"$1..."`))
	b = testPath.ReplaceAll(b, []byte("/srv"))
	b = localAddress.ReplaceAll(b, []byte("node.example:443"))
	return secretValue.ReplaceAll(b, []byte(`"$1":"example-secret"`))
}

// firstItems keeps one item of each list of objects.
func firstItems(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for name, field := range v {
			v[name] = firstItems(field)
		}
	case []any:
		if slices.ContainsFunc(v, func(item any) bool { _, ok := item.(map[string]any); return ok }) {
			return []any{firstItems(v[0])}
		}
	}
	return v
}
