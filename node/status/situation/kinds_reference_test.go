package situation

import (
	"cmp"
	"flag"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
)

var update = flag.Bool("update", false, "write the reference of alerts")

//make:docs
func TestAlertReference(t *testing.T) {
	command := regexp.MustCompile(`"(keyferry[^"]*)"`)
	var b strings.Builder
	for _, listed := range Kinds() {
		k := kinds[listed.Code]
		remedy := cmp.Or(explanations[k], expand(k.remedy, "*node*", "*subject*"))
		if remedy == "" {
			t.Errorf("%s needs a remedy, in its declaration or in explanations", k.Code)
		}
		messages := "only the first sentence"
		if k.Plain {
			messages = "the full text"
		}
		fmt.Fprintf(&b, "\n### %s\n**%s** %s\n\nSeverity: %s. Notifications have %s.\n",
			k.Code, k.Sentence("_node_", "_subject_"), command.ReplaceAllString(remedy, "`$1`"), severityNames[k.severity], messages)
	}

	hsmtest.Passage{Path: "../../../docs/reference/alerts.md", By: "make docs, from node/status/situation"}.Check(t, b.String(), *update)
}

var severityNames = map[string]string{Bad: "Urgent", Warn: "Warning", Info: "Note"}
