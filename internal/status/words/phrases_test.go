package words

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/assets"
)

// oddPhrases are turns that no product text needs, with what to write instead.
var oddPhrases = []struct{ odd, better string }{
	{`by (itself|themselves)`, "automatically"},
	{`whoever`, "anyone who"},
	{`anew`, "again, or a verb with re-"},
	{`is none (that|any)`, "there is no, is not a"},
	{`good for nothing`, "cannot be used"},
	{`good (for|until)`, "valid for, valid until"},
	{`in strange hands`, "compromised"},
	{`(what )?(became|becomes|came) of`, "the result"},
	{`present (code|key|password|passphrase|owner|custodians?|one)`, "current"},
	{`(is|are) told`, "sees, is reported"},
	{`meanwhile`, "during this time"},
	{`(stands?|lies) beside`, "is stored with"},
	{`forced? [^ ]* ?to rule`, "continue alone"},
	{`just being`, "being"},
	{`shall`, "should"},
	{`look again`, "refresh"},
	{`mend`, "fix"},
	{`within a blink`, "within milliseconds"},
	{`does not get on`, "makes no progress"},
	{`(keys?|certificates?|it|they|them|cannot|never|may) travels?`, "copy, synchronize"},
	{`(make|made) (a|an|the) (slot|package|invitation|cluster|account|policy)`, "create"},
	{`(the )?ticked`, "selected"},
	{`(slots|codes|keys|accounts|nodes)\.manage`, "the role that is needed"},
}

// typedSentence has to be typed before a node is forced to continue alone. Scripts have it, too.
const typedSentence = "force %s to rule without %s"

// TestPlainWords reads every text of the web console and the command line: pages, scripts, and the sentences in the code.
func TestPlainWords(t *testing.T) {
	texts := map[string]string{}
	for _, dir := range []fs.FS{assets.Templates(), assets.Static()} {
		files, err := fs.ReadDir(dir, ".")
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range files {
			if !strings.HasSuffix(f.Name(), ".html") && !strings.HasSuffix(f.Name(), ".js") || f.Name() == "pkijs.js" { // not our words
				continue
			}
			text, err := fs.ReadFile(dir, f.Name())
			if err != nil {
				t.Fatal(err)
			}
			texts[f.Name()] = shownWords(string(text))
		}
	}
	files := map[string]*ast.File{}
	parts, err := filepath.Glob("../../../node/*")
	parts = append(parts, "../../keys/domains", "../datadir")
	pages, err2 := filepath.Glob("../../../webconf/*")
	if err := errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	for _, dir := range append(append(parts, pages...), ".", "../situation", "../../../webconf", "../../../cmd/keyferry", "../../../identity", "../../daemon", "../../daemon/demo", "../../access/explain", "../../../node") {
		if info, err := os.Stat(dir); err != nil || !info.IsDir() {
			continue
		}
		names, _ := filepath.Glob(filepath.Join(dir, "*.go"))
		for _, name := range names {
			if strings.HasSuffix(name, "_test.go") || name == "details.go" { // which quotes the audit log
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
			if err != nil {
				t.Fatal(err)
			}
			files[name] = file
		}
	}
	for name, file := range files {
		var said []string
		ast.Inspect(file, func(n ast.Node) bool {
			if kv, ok := n.(*ast.KeyValueExpr); ok {
				if key, ok := kv.Key.(*ast.Ident); ok && key.Name == "legacy" { // older versions rely on these texts
					return false
				}
			}
			if e, ok := n.(ast.Expr); ok {
				if text, ok := literal(e); ok && strings.Contains(text, " ") && text != typedSentence {
					said = append(said, text)
				}
			}
			return true
		})
		texts[name] = strings.Join(said, "\n")
	}
	if len(texts) < 100 || !strings.Contains(texts["slots.html"], "Create a slot") || !strings.Contains(texts["../situation/problems_keys.go"], "missing on some nodes") || !strings.Contains(texts["../../../cmd/keyferry/slot_create.go"], "Create a slot") {
		t.Fatalf("only %d files were read, or not their words", len(texts))
	}
	for _, p := range oddPhrases {
		odd := regexp.MustCompile(`(?i)\b` + p.odd + `\b`)
		for name, text := range texts {
			for _, at := range odd.FindAllStringIndex(text, -1) {
				t.Errorf("%s says %q: better %s", name, text[max(0, at[0]-40):min(len(text), at[1]+20)], p.better)
			}
		}
	}
}

var (
	actions  = regexp.MustCompile(`(?s)\{\{.*?\}\}`)
	sayings  = regexp.MustCompile(`"[^"]* [^"]*"`) // the strings in an action that are texts: others are names
	notShown = regexp.MustCompile(`(?m)//.*$|\b(id|name|value|class|href|action|formaction|for|type)="[^"]*"`)
)

// shownWords returns the visible text of a page or a script.
func shownWords(page string) string {
	page = actions.ReplaceAllStringFunc(page, func(action string) string {
		if strings.HasPrefix(action, "{{/*") {
			return ""
		}
		return strings.Join(sayings.FindAllString(action, -1), " ")
	})
	return notShown.ReplaceAllString(page, " ")
}
