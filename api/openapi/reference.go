package openapi

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/keyferry/keyferry/api"
)

const generatedNote = "<!-- Generated from the OpenAPI document by \"make docs\". Do not edit. -->\n"

// Reference returns the document as Markdown, by file name: an index, a page for each tag, and the types.
func Reference(doc *openapi3.T) map[string]string {
	pages := map[string]string{"types.md": typesPage(doc)}
	var index strings.Builder
	fmt.Fprintf(&index, "%s# API reference\n\n%s\n\n[The guide](../guides/api.md) has examples. Every node serves the OpenAPI document at `%s/openapi.json`.\n",
		generatedNote, doc.Info.Description, api.Prefix)
	described := func(op *api.Operation) *openapi3.Operation { return doc.Paths.Value(Path(op)).GetOperation(op.Method) }
	operations := api.Operations()
	slices.SortStableFunc(operations, func(a, b *api.Operation) int { return cmp.Compare(described(a).Tags[0], described(b).Tags[0]) })

	for _, op := range operations {
		o := described(op)
		title := tagTitle(o.Tags[0])
		file := o.Tags[0] + ".md"
		if pages[file] == "" {
			pages[file] = fmt.Sprintf("%s# API: %s\n\nPaths start with `%s`. [The index](README.md) has the conventions and error codes.\n",
				generatedNote, title, api.Prefix)
			fmt.Fprintf(&index, "\n## %s\n| Operation | Request |\n|---|---|\n", title)
		}
		pages[file] += operationSection(op, o)
		fmt.Fprintf(&index, "| [%s](%s#%s) | `%s %s` |\n", o.Summary, file, strings.ToLower(o.OperationID), op.Method, Path(op))
	}

	errors := doc.Components.Responses["Failure"].Value
	fmt.Fprintf(&index, "\n## Errors\n%s\n%s", *errors.Description, codeBlock(errors.Content[api.JSON].Example))
	pages["README.md"] = index.String()
	return pages
}

// tagTitles has the titles that are more than the tag with a capital letter.
var tagTitles = map[string]string{
	"carried":        "Carried backups",
	"crls":           "CRLs",
	"crls_watched":   "Watched CRLs",
	"custodiancards": "Cards of custodians",
	"hsms":           "HSMs",
	"jobs_nodes":     "Jobs on several nodes",
	"keys_absent":    "Vanished and destroyed keys",
	"openapi":        "OpenAPI",
	"policysets":     "Sets of policies",
	"signingclients": "Clients",
	"tokens":         "API tokens",
	"waiting":        "Waiting keys",
}

func tagTitle(tag string) string {
	return cmp.Or(tagTitles[tag], strings.ToUpper(tag[:1])+tag[1:])
}

func operationSection(op *api.Operation, o *openapi3.Operation) string {
	var rows []string
	for _, p := range o.Parameters {
		rows = append(rows, row(p.Value.Name, typeName(p.Value.Schema, "")+" in the "+p.Value.In, p.Value.Required, p.Value.Description))
	}

	body := ""
	if o.RequestBody != nil {
		content := o.RequestBody.Value.Content[op.Consumes]
		rows = append(rows, propertyRows(content.Schema.Value, "types.md")...)
		body = "The body is `" + op.Consumes + "`.\n"
		if content.Example != nil {
			body = codeBlock(content.Example)
		}
	}

	parts := []string{fmt.Sprintf("\n## %s\n`%s %s`\n\n%s\n", o.OperationID, op.Method, Path(op), o.Description), table(rows), body, responseList(o)}
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), "\n")
}

func responseList(o *openapi3.Operation) string {
	var b strings.Builder
	for _, status := range slices.Sorted(maps.Keys(o.Responses.Map())) {
		r := o.Responses.Value(status)
		if r.Ref != "" {
			continue
		}
		text := *r.Value.Description
		for mediaType, content := range r.Value.Content {
			if mediaType != api.JSON {
				text += " Returns `" + mediaType + "`."
			} else {
				text += " Returns " + typeName(content.Schema, "types.md") + "."
			}
		}
		fmt.Fprintf(&b, "- **%s:** %s\n", status, strings.TrimPrefix(text, "Done. "))
	}

	return b.String()
}

func typesPage(doc *openapi3.T) string {
	var b strings.Builder
	b.WriteString(generatedNote + "# API: Types\n\nIn a response, a field that is not required can be missing. [The index](README.md) lists the operations.\n")
	for _, name := range slices.Sorted(maps.Keys(doc.Components.Schemas)) {
		schema := doc.Components.Schemas[name].Value
		fmt.Fprintf(&b, "\n## %s\n%s\n%s", name, strings.TrimLeft(schema.Description+"\n", "\n"), table(propertyRows(schema, "")))
	}
	return b.String()
}

func propertyRows(object *openapi3.Schema, typesFile string) (rows []string) {
	for _, name := range slices.Sorted(maps.Keys(object.Properties)) {
		p := object.Properties[name]
		description := ""
		if p.Ref == "" {
			description = p.Value.Description
		}
		rows = append(rows, row(name, typeName(p, typesFile), slices.Contains(object.Required, name), description))
	}
	return rows
}

func row(name, typeName string, required bool, description string) string {
	if required {
		typeName += ", required"
	}
	return fmt.Sprintf("| `%s` | %s | %s |\n", name, typeName, strings.NewReplacer("|", `\|`, "<", `\<`).Replace(description))
}

func table(rows []string) string {
	if len(rows) == 0 {
		return ""
	}
	return "| Field | Type | Description |\n|---|---|---|\n" + strings.Join(rows, "")
}

// typeName links components to their description in typesFile.
func typeName(s *openapi3.SchemaRef, typesFile string) string {
	if name, ok := strings.CutPrefix(s.Ref, componentPath); ok {
		return fmt.Sprintf("[%s](%s#%s)", name, typesFile, strings.ToLower(name))
	}

	var names []string
	for _, alternative := range slices.Concat(s.Value.AllOf, s.Value.AnyOf) {
		names = append(names, typeName(alternative, typesFile))
	}

	for _, name := range s.Value.Type.Slice() {
		switch {
		case name == "array":
			name = "array of " + typeName(s.Value.Items, typesFile)
		case name == "object" && s.Value.AdditionalProperties.Schema != nil:
			name = "map of " + typeName(s.Value.AdditionalProperties.Schema, typesFile)
		case name == "string" && s.Value.Format != "":
			name = map[string]string{"byte": "base64", "date-time": "time", "binary": "file"}[s.Value.Format]
		}
		names = append(names, name)
	}

	return cmp.Or(strings.Join(names, " or "), "any")
}

func codeBlock(example any) string {
	b, _ := json.Marshal(example) // it was encoded for the document already
	return "```json\n" + string(b) + "\n```\n"
}
