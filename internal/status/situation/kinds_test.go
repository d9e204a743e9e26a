package situation

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the table of kinds in the guide")

// The guide ends with the table of all kinds.
func TestGuideHasAllKinds(t *testing.T) {
	const path, head = "../../../docs/guides/notifications.md", "| kind | sentence | text |\n|---|---|---|\n"
	guide, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	want, _, _ := strings.Cut(string(guide), head)
	want += head
	for _, k := range Kinds() {
		want += fmt.Sprintf("| `%s` | %s | %s |\n", k.Code, k.Sentence("*node*", "*subject*"), map[bool]string{true: "full", false: "short"}[k.Plain])
	}
	if *update {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(guide) != want {
		t.Error(`the table of kinds in docs/guides/notifications.md is out of date: run "make docs"`)
	}
}
