package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// A recording holds facts by the name of their step. A fact is one line about an answer, such as its
// status, a header, or the type or value of a JSON field. An answer matches if it has all recorded facts.
type recording map[string][]string

func readRecording(t *testing.T, path string) recording {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	r := recording{}
	step := ""
	for line := range strings.Lines(string(text)) {
		if fact, ok := strings.CutPrefix(strings.TrimSuffix(line, "\n"), "\t"); ok {
			r[step] = append(r[step], fact)
		} else {
			step = fact
			r[step] = nil
		}
	}

	return r
}

// write saves the recording without the types that follow from a value or from a nested field.
func (r recording) write(t *testing.T, path string) {
	t.Helper()
	var b strings.Builder
	for _, step := range slices.Sorted(maps.Keys(r)) {
		fmt.Fprintln(&b, step)
		for _, fact := range r[step] {
			if !implied(fact, r[step]) {
				fmt.Fprintf(&b, "\t%s\n", fact)
			}
		}
	}
	if err := os.WriteFile(path, []byte(b.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}

func implied(fact string, all []string) bool {
	field, kind, _ := strings.Cut(fact, " ")
	next, ok := map[string]string{"object": ".", "array": "[]", "string": ` = "`, "number": " = ", "boolean": " = "}[kind]
	return ok && slices.ContainsFunc(all, func(other string) bool { return strings.HasPrefix(other, field+next) })
}

// without returns the facts that are not among others.
func without(facts, others []string) []string {
	return slices.DeleteFunc(slices.Clone(facts), func(fact string) bool { return slices.Contains(others, fact) })
}

var (
	// randomName matches fingerprints and IDs, and times in the names of files.
	randomName = regexp.MustCompile(`[0-9]{8}(T[0-9]{6}Z|-[0-9]{6})|[0-9a-f]{8,}`)

	// stableText matches the strings whose value is recorded: names and codes, but no sentences, paths or addresses.
	stableText = regexp.MustCompile(`^([\w.@-]+([/:][\w.-]+)?)?$`)

	// variableValue matches fields whose value depends on timing, on the machine or on the version. Only their type is recorded.
	variableValue = anyOf(
		`(?i)\.(version|program|index|term|seq|size|before|took|uptime_seconds|ahead|within|worker_pid|leader|address)$`,
		`^\$\.(role|first|last|entries|checked_\w+|approvals|acts)$`,
		`^\$\.(left\[\]\.kind|steps\[\]\.state)$`,                                   // backups and restores continue in the background
		`\.(actor|asker|holder|by|for)\.name$|\.hosts\[\]`,                          // of the user and the machine
		`(?i)\.(firmware|hardware|cryptoki|slotid|overlooks|loggedin)$|\.abilities`, // of SoftHSM
		`\.problems\[\]|\.backed_up|^\$\.coverage\.|^\$\.overview\..*tone$`,         // change with work in the background
	)

	// variableField matches fields that are not always there. They are not recorded.
	variableField = anyOf(
		`\.listed$|\.signed(\[\]|\.)|\.problems\[\]\.\w+\W|\.notices\[\]`,
		`^\$\[\]\.held\[\]\.key\.(stored_since|certs_since|entry)$`, // a listing can see a new key before it is complete
		`\.targets\[\]\.(codes|guards|opens)$`,
		`^\$\.(left\[\]\.slot|steps\[\]\.action)$`,
		`\.(contacts|last_use)$|\.nodes\[\]\.(recent|seen|used)$`,          // nodes report their clients periodically
		`\[\]\.not_extractable$`,                                           // depends on the version of SoftHSM
		`\.backed_up(\[\])?\.(backup|cause|leaving)$|^\$\.coverage\.\w+\W`, // nodes start backups automatically
	)

	// failedKinds matches the texts that list the kinds of keys that a token cannot copy, which depend on the version of SoftHSM.
	failedKinds = regexp.MustCompile(`\.not_(sent|received|backed_up)$`)

	// jobProgress matches what changes while a job runs. It is recorded when the job has ended.
	jobProgress = regexp.MustCompile(`^\$(\[\])?\.((state|done|total) =|log|ended|result|report|openings)`)

	// errorFrame matches what all errors have. The first fact of an answer covers it.
	errorFrame = regexp.MustCompile(`^\$(\.error(\.code|\.message)?)? `)
)

func anyOf(patterns ...string) *regexp.Regexp {
	return regexp.MustCompile("(" + strings.Join(patterns, ")|(") + ")")
}

// documentRoute returns the OpenAPI document. Its content has tests of its own.
const documentRoute = "/openapi.json"

// facts describes the response.
func (e exchange) facts() []string {
	status := fmt.Sprintf("%d %s", e.Status, e.Header.Get("Content-Type"))
	if e.Status >= http.StatusBadRequest && e.get("error.message") != "" {
		status = fmt.Sprintf("%d %s", e.Status, e.get("error.code"))
	}

	facts := []string{strings.TrimSpace(status)}
	for _, name := range []string{"Accept-Ranges", "Allow", "Content-Disposition", "Location", "Www-Authenticate"} {
		if value := e.Header.Get(name); value != "" {
			facts = append(facts, name+": "+randomName.ReplaceAllString(value, "*"))
		}
	}

	for _, name := range []string{"Content-Range", "Etag", "Last-Modified", "Repr-Digest", "Retry-After"} {
		if e.Header.Get(name) != "" {
			facts = append(facts, name+": *")
		}
	}

	if e.Header.Get("Content-Type") != "application/json" || len(e.Body) == 0 || e.Route == documentRoute {
		if len(e.Body) > 0 {
			facts = append(facts, "has a body")
		}
		return facts
	}

	body := jsonFacts(e.Body)
	var list []json.RawMessage
	switch {
	case e.Status >= http.StatusBadRequest:
		body = slices.DeleteFunc(body, errorFrame.MatchString)
	case e.Method != http.MethodGet && (e.get("began") != "" || e.get("0.began") != ""):
		body = slices.DeleteFunc(body, jobProgress.MatchString)
	case e.Route == "/alerts": // which ones there are depends on timing and on SoftHSM
		body = slices.DeleteFunc(body, func(fact string) bool { return strings.Contains(fact, " = ") || strings.HasPrefix(fact, "$[].node ") })
	case strings.Contains(e.URL, "?") && json.Unmarshal(e.Body, &list) == nil: // shows that a filter works
		facts = append(facts, fmt.Sprint("$ has length ", len(list)))
	}

	return append(facts, body...)
}

// jsonFacts lists the type of each field, and its value if that is stable. The elements of an array share one path.
func jsonFacts(text []byte) []string {
	var document any
	if err := json.Unmarshal(text, &document); err != nil {
		return []string{"is not JSON"}
	}

	var facts []string
	var walk func(path string, v any)
	walk = func(path string, v any) {
		if variableField.MatchString(path) {
			return
		}

		kind := "null"
		stable := false
		switch v := v.(type) {
		case map[string]any:
			kind = "object"
			for name, field := range v {
				walk(path+"."+randomName.ReplaceAllString(name, "*"), field)
			}
		case []any:
			kind = "array"
			for _, element := range v {
				walk(path+"[]", element)
			}
		case string:
			if failedKinds.MatchString(path) {
				return
			}
			kind = "string"
			stable = stableText.MatchString(v) && !randomName.MatchString(v) && !strings.HasPrefix(v, "console/")
			if _, err := time.Parse(time.RFC3339, v); err == nil {
				kind = "time"
			}
		case float64:
			kind = "number"
			stable = true
		case bool:
			kind = "boolean"
			stable = true
		}

		facts = append(facts, path+" "+kind)
		if stable && !variableValue.MatchString(path) {
			facts = append(facts, fmt.Sprintf("%s = %#v", path, v))
		}
	}

	walk("$", document)
	slices.Sort(facts)
	return slices.Compact(facts)
}

// Each kind of change that breaks a client must lose a fact, and additions must not.
func TestRecordedFacts(t *testing.T) {
	recorded := jsonFacts([]byte(`{"label":"payments","nodes":[],"keys":[{"bits":256}],"since":"2026-01-02T03:04:05Z"}`))
	for _, c := range []struct{ answer, lost string }{
		{`{"label":"payments","nodes":[],"keys":[{"bits":256,"new":1}],"since":"2027-01-02T03:04:05Z"}`, ""},
		{`{"label":"payments","nodes":null,"keys":[{"bits":256}],"since":"2026-01-02T03:04:05Z"}`, "$.nodes array"},
		{`{"label":"other","nodes":[],"keys":[{"bits":256}],"since":"2026-01-02T03:04:05Z"}`, `$.label = "payments"`},
		{`{"label":"payments","nodes":[],"keys":[{"bits":"256"}],"since":"2026-01-02T03:04:05Z"}`, "$.keys[].bits = 256, $.keys[].bits number"},
		{`{"label":"payments","nodes":[],"keys":[{"bits":256}],"since":"yesterday"}`, "$.since time"},
		{`{"label":"payments","nodes":[],"keys":[{"bits":256}]}`, "$.since time"},
	} {
		if lost := strings.Join(without(recorded, jsonFacts([]byte(c.answer))), ", "); lost != c.lost {
			t.Errorf("%s loses %q, want %q", c.answer, lost, c.lost)
		}
	}
}
