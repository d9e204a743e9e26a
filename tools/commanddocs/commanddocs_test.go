package commanddocs

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/spf13/cobra"
)

func tree() *cobra.Command {
	root := &cobra.Command{Use: "kf", Long: "Does things."}
	keys := &cobra.Command{Use: "keys", Aliases: []string{"key"}, Short: "Manage keys"}
	create := &cobra.Command{Use: "create SLOT", Short: "Create a key", Long: "One\nline <a>:\n  a   b\n", Example: "  kf keys create ca"}
	root.PersistentFlags().String("url", "", "the `address`")
	create.Flags().StringP("type", "t", "ec", "ec | rsa")
	create.Flags().Bool("yes", false, "do not ask")
	keys.AddCommand(create, &cobra.Command{Use: "old", Hidden: true})
	root.AddCommand(keys)
	return root
}

func TestCheck(t *testing.T) {
	for page, want := range map[string]string{
		"`kf keys create ca --type ec -t=ec --yes --help`":     "1",
		"`kf --url keys keys create`, `kf NOUN VERB` and `kf`": "2",
		"```\nadduser kf tss\nkf keys | jq -r . # --no\n```":   "1",
		"`kf keys craete`":                                      `1 docs/a/b.md:1: "kf keys" has no command "craete"`,
		"`kf keys old`":                                         `1 docs/a/b.md:1: help does not list "kf keys old"`,
		"`kf key create`":                                       `1 docs/a/b.md:1: help does not list "kf key"`,
		`Run "kf kyes".`:                                        `1 docs/a/b.md:1: "kf" has no command "kyes"`,
		"`kf keys create --type --no`":                          `1 docs/a/b.md:1: "kf keys create" has no flag --no`,
		"`kf keys create -x`":                                   `1 docs/a/b.md:1: "kf keys create" has no flag -x`,
		"  ```\n  node1$ kf kyes\n  ```":                        `1 docs/a/b.md:2: "kf" has no command "kyes"`,
		"```\na=$(sudo bin/kf kyes)\n```":                       `1 docs/a/b.md:2: "kf" has no command "kyes"`,
		"```\nssh a kf keys create \"a; b\" \\\n --no\n```":     `1 docs/a/b.md:2: "kf keys create" has no flag --no`,
		"```\nfor a in b; do kf keys; kf keys --yes; done\n```": `2 docs/a/b.md:2: "kf keys" has no flag --yes`,
	} {
		count, problems := Check(fstest.MapFS{"docs/a/b.md": {Data: []byte(page)}, "other/c.md": {Data: []byte("`kf no`")}}, tree())
		if got := strings.TrimSuffix(fmt.Sprintf("%d %v", count, errors.Join(problems...)), " <nil>"); got != want {
			t.Errorf("%s\ngot  %s\nwant %s", page, got, want)
		}
	}
}

func TestCheckMentions(t *testing.T) {
	for _, c := range []struct{ file, content, want string }{
		{"a.go", "package a // \"kf keys old\"\nvar s = `run \"kf keys create\"` + \"keys old\"", "1"},
		{"a.go", "package a\nvar s = \"run \\\"kf keys old ca\\\"\"", `1 a.go:2: help does not list "keys old"`},
		{"a.go", "package a\nvar s = `see \"kf\nkey create\"`", `1 a.go:2: help does not list "key create"`},
		{"a_test.go", "package a\nvar s = `\"kf keys old\"`", "0"},
		{"assets/a.html", "<code>kf keys old</code>", `1 assets/a.html:1: help does not list "keys old"`},
		{"docs/a.md", "`keys old`, `key` and the kf key", `1 docs/a.md:1: help does not list "keys old"`},
	} {
		count, problems := CheckMentions(fstest.MapFS{c.file: {Data: []byte(c.content)}}, tree())
		if got := strings.TrimSuffix(fmt.Sprintf("%d %v", count, errors.Join(problems...)), " <nil>"); got != c.want {
			t.Errorf("%s\ngot  %s\nwant %s", c.content, got, c.want)
		}
	}
}

func TestReference(t *testing.T) {
	got := Reference(tree())
	for _, want := range []string{"| `--url ADDRESS` | the address |", "| [`keys`](#kf-keys) | Manage keys |", "### kf keys\nManage keys.",
		"One line \\<a>:\n\n```\na   b\n```", "| `--type STRING` | ec \\| rsa (default: ec) |", "```\nkf keys create ca\n```"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing", want)
		}
	}
	if strings.Contains(got, "keys old") {
		t.Error("a hidden command is listed")
	}
}
