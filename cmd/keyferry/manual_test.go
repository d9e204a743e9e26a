package main

import (
	"flag"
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
		t.Error(err)
	}
	if count < 500 {
		t.Errorf("only %d commands were found", count)
	}
}

//make:docs
func TestCommandReference(t *testing.T) {
	t.Setenv("KEYFERRY_SOCKET", "") // it changes a default
	page := hsmtest.Passage{Path: "../../docs/reference/commands.md", By: "make docs, from the help of keyferry"}
	page.Check(t, commanddocs.Reference(newApp(nil, nil, nil).root()), *update)
}
