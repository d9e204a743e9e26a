package openapi

import (
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/keyferry/keyferry/api"
)

var update = flag.Bool("update", false, "write the OpenAPI document and the reference")

const root = "../.."

//make:docs
func TestDocumentIsCurrent(t *testing.T) {
	var examples map[string]json.RawMessage
	if b, err := os.ReadFile("examples.json"); err != nil || json.Unmarshal(b, &examples) != nil {
		t.Fatalf("examples.json cannot be read: %v", err)
	}

	doc, err := Generate(root, examples)
	if err != nil {
		t.Fatal(err)
	}

	encoded, err := json.MarshalIndent(doc, "", " ")
	if err != nil {
		t.Fatal(err)
	}

	want := map[string]string{filepath.Join(root, "api/openapi.json"): string(encoded) + "\n"}
	for name, page := range Reference(doc) {
		want[filepath.Join(root, "docs/api", name)] = page
	}

	present, _ := filepath.Glob(filepath.Join(root, "docs/api/*")) // the pattern is valid
	for _, path := range present {
		if want[path] == "" && (!*update || os.Remove(path) != nil) {
			t.Errorf(`%s is left over: run "make docs"`, path)
		}
	}

	for path, content := range want {
		if *update {
			if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
				t.Fatal(err)
			}
		} else if got, _ := os.ReadFile(path); string(got) != content {
			t.Errorf(`%s is not current: run "make docs"`, path)
		}
	}
}

// Generated clients name their types after the schemas, and those names derive from Go packages and types.
func TestReleasedSchemasRemain(t *testing.T) {
	released, err := os.ReadFile("testdata/schemas.txt")
	if err != nil {
		t.Fatal(err)
	}
	doc, err := openapi3.NewLoader().LoadFromData([]byte(api.OpenAPI))
	if err != nil {
		t.Fatal(err)
	}
	for name := range strings.FieldsSeq(string(released)) {
		if doc.Components.Schemas[name] == nil {
			t.Errorf("the released schema %s is gone: keep the name of its type, and add a renamed package to prefixes", name)
		}
	}
}

// kin-openapi also checks each example against its schema.
func TestDocumentIsValid(t *testing.T) {
	doc, err := openapi3.NewLoader().LoadFromData([]byte(api.OpenAPI))
	if err != nil {
		t.Fatal(err)
	}
	if err := doc.Validate(t.Context(), openapi3.EnableSchemaFormatValidation(), openapi3.EnableMultiError()); err != nil {
		t.Error(err)
	}

	for path, item := range doc.Paths.Map() {
		for method, o := range item.Operations() {
			for _, p := range o.Parameters {
				if p.Value.Description == "" {
					t.Errorf("%s %s: the parameter %s has no description", method, path, p.Value.Name)
				}
			}

			if o.RequestBody == nil {
				continue
			}

			for _, content := range o.RequestBody.Value.Content {
				for name, p := range content.Schema.Value.Properties {
					if p.Value.Description == "" {
						t.Errorf("%s %s: the field %s has no description", method, path, name)
					}
				}
			}
		}
	}
}

// Descriptions come from Go comments, and their readers do not have the source.
func TestDescriptionsHaveNoGoNames(t *testing.T) {
	goName := regexp.MustCompile(`\b(nil|\w+\.go|[a-z]+\.[A-Z]\w+|[A-Z]\w+\.[A-Z]\w+|[A-Z]+[a-z]+[A-Z]\w*)\b`)
	standardNames := []string{"WebAuthn", "SubjectPublicKeyInfo", "SerializePublicKey", "OpenAPI", "KiB", "YubiKey", "WebConf", "CycloneDX", "OpenBao", "OpenID"}
	for _, line := range regexp.MustCompile(`"description": ".*`).FindAllString(api.OpenAPI, -1) {
		for _, name := range goName.FindAllString(line, -1) {
			if !isOperation(name) && !slices.Contains(standardNames, name) {
				t.Errorf("%s is in a description: %s", name, line)
			}
		}
	}
}
