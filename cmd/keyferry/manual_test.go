package main

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/tools/commanddocs"
)

var update = flag.Bool("update", false, "write the reference of commands")

func TestPrintedCommandsExist(t *testing.T) {
	t.Parallel()
	count, problems := commanddocs.Check(os.DirFS("../.."), newApp(nil, nil, nil).root())
	for _, err := range problems {
		t.Error(err)
	}
	if count == 0 {
		t.Error("no command was found")
	}
}

func TestOnlyListedCommandsAreNamed(t *testing.T) {
	t.Parallel()
	count, problems := commanddocs.CheckMentions(os.DirFS("../.."), newApp(nil, nil, nil).root())
	for _, err := range problems {
		t.Errorf("%v: see commands_merged.go for the name to use", err)
	}
	if count < 500 {
		t.Errorf("only %d commands were found", count)
	}
}

// otherNames returns the table of the hidden commands.
func otherNames() string {
	table := "\n" + commanddocs.OtherNamesTitle + "\nThese commands still work, but help lists another one for their job.\n\n" +
		"| command | listed as |\n|---|---|\n| `cluster` with a verb of `nodes` | `nodes` |\n"
	for _, m := range merges {
		table += fmt.Sprintf("| `%s` | `%s` |\n", m.old, m.listed)
	}
	return table
}

func TestCommandReference(t *testing.T) {
	t.Setenv("KEYFERRY_SOCKET", "") // it changes a default
	page := hsmtest.Passage{Path: "../../docs/reference/commands.md", By: "make docs, from the help of keyferry"}
	page.Check(t, commanddocs.Reference(newApp(nil, nil, nil).root())+otherNames(), *update)
}
