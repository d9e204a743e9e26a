package access_test

import (
	"fmt"
	"maps"
	"net"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/review"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/hsms"
)

const secret = "zyx" // begins all hidden names

var hidden = access.Hidden{Labels: []string{"zyxslot"}, Objects: map[string]bool{"slot/zyxslot": true, "app/zyxapp": true, "notice/zyxid": true}}

// A class says what the filter does with a field. The head of testdata/fields.txt describes them.
type class struct {
	samples []string // texts that the filter must remove; none if it leaves the field alone
	drops   bool     // together with the struct that has the field
}

var classes = map[string]class{
	"slot":    {[]string{"zyxslot"}, true},
	"object":  {[]string{"slot/zyxslot", "app/zyxapp"}, true},
	"slots":   {[]string{"zyxslot"}, false},
	"message": {[]string{"it needs token zyxslot.", "it waits for application zyxapp."}, false},
	"conceal": {[]string{"zyxslot", "slot zyxslot", "zyxapp", "zyxid"}, false}, // one of them, in any way
	"view":    {}, "own": {}, "harmless": {}, "socket": {}, "opaque": {}, "exempt": {},
}

// A response is a type that callers get.
type response struct {
	reflect.Type
	filtered bool // its callers can be people from whom slots are hidden
}

// onlyInPages lists what pages take from the parts of a node, and no operation returns.
var onlyInPages = []response{{reflect.TypeFor[hsms.Report](), true}, {reflect.TypeFor[acts.Seen](), true}, {reflect.TypeFor[backup.LeftOut](), true}}

// TestResponseFields makes isolation fail closed: each text in a response has a class, and the filter does what that class says.
func TestResponseFields(t *testing.T) {
	responses := append(slices.Clone(onlyInPages), response{reflect.TypeFor[review.Review](), true}) // of dry runs
	for _, op := range api.Operations() {
		responses = append(responses, response{op.Response, op.Reach == api.Network || op.Reach == api.Public})
	}
	if faults := checkFields(read(t, "testdata/fields.txt"), responses...); len(faults) > 0 {
		t.Errorf("cluster/access/testdata/fields.txt does not match the responses. Its head explains each class.\n%s", strings.Join(faults, "\n"))
	}

	union := regexp.MustCompile(`type classified interface \{([^}]+)\}`).FindStringSubmatch(read(t, "../../webconf/internal/base/isolation.go"))
	if union == nil {
		t.Fatal("webconf/internal/base/isolation.go does not declare the constraint classified")
	}
	for name := range strings.SplitSeq(union[1], "|") {
		name = strings.Trim(name, "[]* \t\n")
		if !slices.ContainsFunc(responses, func(r response) bool { return r.filtered && strings.TrimLeft(r.String(), "[]*") == name }) {
			t.Errorf("pages show %s, which no operation returns: add it to onlyInPages", name)
		}
	}
}

func read(t *testing.T, path string) string {
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// parseTable returns the class of each field.
func parseTable(table string) (classOf map[string]string, faults []string) {
	classOf = map[string]string{}
	for line := range strings.Lines(table) {
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(line)
		class := ""
		for _, word := range words[min(1, len(words)):] {
			_, known := classes[class]
			switch field := words[0] + " " + word; {
			case strings.HasSuffix(word, ":"):
				class = strings.TrimSuffix(word, ":")
			case !known:
				faults = append(faults, fmt.Sprintf("%s: there is no class %q", field, class))
			case classOf[field] != "":
				faults = append(faults, field+": it is listed twice")
			default:
				classOf[field] = class
			}
		}
	}

	return classOf, faults
}

// checkFields compares a table with the types of responses, and with what the filter does.
func checkFields(table string, responses ...response) []string {
	classOf, faults := parseTable(table)
	stale := maps.Clone(classOf)
	for _, r := range responses {
		for _, x := range textsOf(r.Type) {
			if x.path == nil {
				faults = append(faults, r.String()+": it has text outside a field: respond with a struct")
				continue
			}

			delete(stale, x.name())
			fault := checkText(x, classOf[x.name()], r.filtered)
			if fault == "" && r.filtered && leaks(x, classOf[x.name()]) {
				if i := slices.IndexFunc(x.path, func(field string) bool { return classOf[field] == "exempt" }); i >= 0 {
					delete(stale, x.path[i])
					continue
				}
				fault = "it is shown in " + strings.Join(x.path, " > ") + ": filter it in a method Conceal on that path"
			}

			if fault != "" {
				faults = append(faults, x.name()+": "+fault)
			}
		}
	}

	for field := range stale {
		faults = append(faults, field+": no response needs this entry: remove it, or rename it with its field")
	}
	slices.Sort(faults)
	return slices.Compact(faults)
}

// checkText returns why a class is wrong for a field in its own struct, or "".
func checkText(x text, name string, filtered bool) string {
	switch {
	case name == "" || name == "exempt":
		return "it has no class: read the code that sets it, and add it to the line of its type, after the first class that fits"
	case name == "socket" && filtered:
		return "it is now sent to people from whom slots are hidden: choose another class"
	case (name == "opaque") != (x.plant == nil):
		return "the class opaque is required for interfaces and types that marshal themselves, and only for those"
	case name == "opaque" || name == "conceal":
		return ""
	}

	class := classes[name]
	for _, sample := range class.samples {
		if out, shown := access.Filter(hidden, x.owner(sample).Interface()); shown == class.drops || contains(reflect.ValueOf(out), secret) {
			return "the filter does not treat it as " + name + ": give it the name or the tag of that class"
		}
	}

	if !survives(x.owner("open"), "open") || (class.samples == nil && !survives(x.owner("zyxslot"), secret)) {
		return "the filter removes more than the class " + name + " says: change its class or its name"
	}
	return ""
}

// leaks reports whether a text that should be removed stays in the whole response. A method Conceal replaces the rules for all that is
// below it, and the filter does not look into arrays and model.List.
func leaks(x text, name string) bool {
	samples := classes[name].samples
	left := slices.DeleteFunc(slices.Clone(samples), func(sample string) bool { return !survives(x.plant(sample), secret) })
	return len(left) > 0 && (name != "conceal" || len(left) == len(samples))
}

func survives(v reflect.Value, word string) bool {
	return contains(reflect.ValueOf(access.Shown(hidden, v.Interface())), word)
}

type (
	part     struct{ Slot string }
	careless struct{ Part part }
	sample   struct {
		part
		Label  *string
		ByName map[string][]string
		List   model.List[string]
		Why    string `isolation:"message"`
		Any    any
		IP     net.IP
		Inner  []careless
	}
)

func (c careless) Conceal(access.Hidden) (careless, bool) { return c, true }

func TestWrongClassesAreFound(t *testing.T) {
	const table = `access_test.part slot: Slot
		access_test.careless exempt: Part
		access_test.sample own: Label harmless: ByName[key] ByName List message: Why opaque: Any IP`
	r := response{reflect.TypeFor[sample](), true}
	if faults := checkFields(table, r); len(faults) > 0 {
		t.Fatal(faults)
	}

	for _, c := range []struct{ old, new, want string }{
		{" Label", "", "Label: it has no class"},
		{" ByName[key]", "", "ByName[key]: it has no class"},
		{" ByName ", " ", "ByName: it has no class"},
		{" List", "", "List: it has no class"},
		{" Any", "", "Any: it has no class"},
		{" IP", " harmless: IP", "IP: the class opaque"},
		{" List", " List Gone", "Gone: no response needs"},
		{" List", " List Label", "Label: it is listed twice"},
		{"own:", "fine:", "Label: there is no class"},
		{"own:", "slot:", "Label: the filter does not"},
		{"own:", "message:", "Label: the filter does not"},
		{"own:", "conceal:", "Label: it is shown"},
		{"own:", "socket:", "Label: it is now sent"},
		{"message:", "slot:", "Why: the filter does not"},
		{"message:", "harmless:", "Why: the filter removes more"},
		{"exempt: Part", "", "Slot: it is shown in access_test.sample Inner"},
	} {
		if got := strings.Join(checkFields(strings.Replace(table, c.old, c.new, 1), r), "\n"); !strings.Contains(got, c.want) {
			t.Errorf("with %q for %q: got %q, want %q", c.new, c.old, got, c.want)
		}
	}
}
