package wording

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"regexp"
	"testing"
)

// readsText names the functions that may examine or edit a message, and why they have nothing better.
var readsText = map[string]string{
	// Libraries and servers that offer only text.
	"backup/compressed.go":             "compress/bzip2",
	"cluster/link.refusesProtocol":     "crypto/tls",
	"pkcs11/p11client.Dial":            "crypto/tls",
	"cmd/keyferry.explainArguments":    "cobra",
	"cmd/keyferry-client.agentCommand": "pflag",
	"hsm/worker/p11.NameOf":            "miekg/pkcs11",
	"daemon/config.explainDecodeError": "go-toml",
	"daemon/config.decodeHint":         "go-toml",
	"node/backups.connect":             "x/crypto/ssh",
	"node/backups.describeS3Error":     "S3 servers",
	"node/backups.refusesCondition":    "S3 servers",

	// Stored data.
	"node/status/words.RestartReason": "the stored reason, which webhooks get",
	"node/hsms/rehearsal.record":      "the results of self-tests have no field for the failed call",

	// Layout and escaping, which work for any wording.
	"cmd/keyferry/internal/daemoncmd.checkTable":   "indents lines",
	"node/notify/send.failed":                      "removes a password",
	"node/notify/send.paragraph":                   "escapes markup",
	"webconf/internal/certpages.newCertificateRow": "does not capitalize a node's name",
	"webconf/internal/keypages.newCoverageCell":    "does not capitalize a node's name",

	// Not messages, despite their names.
	"hsm.Unsupported":               "a format",
	"node/status/query.Parse":       "a query",
	"cluster/reconcile.Removed":     "JSON",
	"cluster/reconcile.LostIssuers": "JSON",
}

var (
	examines = regexp.MustCompile(`^strings\.(Contains|Has|Cut|Replace|TrimPrefix|TrimSuffix|Index|LastIndex|Split)|\.(MatchString|FindString\w*|Replace)$`)
	message  = regexp.MustCompile(`(?i)(^|\.)(error|message|problem|reason|why|remedy|advice|note)$|\.Text$`)
	wording  = regexp.MustCompile(`(\.Error|Words|Sentence)$`)
	phrase   = regexp.MustCompile(`^".*\w \w.*"$`)
)

// textUses returns where a declaration examines or edits a message. It recognizes messages by their names, and follows assignments.
func textUses(decl ast.Node) (found []ast.Expr) {
	assigned := map[string]bool{}
	var isMessage func(ast.Expr) bool
	isMessage = func(e ast.Expr) bool {
		switch e := e.(type) {
		case *ast.Ident, *ast.SelectorExpr:
			return assigned[types.ExprString(e)] || message.MatchString(types.ExprString(e))
		case *ast.CallExpr:
			name := types.ExprString(e.Fun)
			return wording.MatchString(name) || ((name == "strings.ToLower" || name == "acts.Line") && isMessage(e.Args[0]))
		}
		return false
	}

	ast.Inspect(decl, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.AssignStmt:
			for i, value := range n.Rhs {
				assigned[types.ExprString(n.Lhs[i])] = isMessage(value)
			}
		case *ast.CallExpr:
			if examines.MatchString(types.ExprString(n.Fun)) && len(n.Args) > 0 && isMessage(n.Args[0]) {
				found = append(found, n)
			}
		case *ast.BinaryExpr:
			other := types.ExprString(n.Y)
			if (n.Op == token.EQL || n.Op == token.NEQ) && isMessage(n.X) && (phrase.MatchString(other) || path.Ext(other) == ".Error()") {
				found = append(found, n)
			}
		}

		return true
	})

	return found
}

// Rewording a message must not change what the program does.
func TestCodesDecide(t *testing.T) {
	texts, err := allTexts()
	if err != nil {
		t.Fatal(err)
	}

	seen := map[string]bool{}
	for _, text := range texts {
		if seen[text.file] || path.Ext(text.file) != ".go" {
			continue
		}

		seen[text.file] = true
		file, err := parser.ParseFile(token.NewFileSet(), "../../"+text.file, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}

		for _, decl := range file.Decls {
			name := text.file
			if f, ok := decl.(*ast.FuncDecl); ok {
				name = path.Dir(text.file) + "." + f.Name.Name
			}
			for _, use := range textUses(decl) {
				seen["use "+name] = true
				if readsText[name] == "" {
					t.Errorf("%s: %s: decide by a code or a type, and build a sentence from its parts", name, types.ExprString(use))
				}
			}
		}
	}

	for name := range readsText {
		if !seen["use "+name] {
			t.Errorf("%s no longer needs its exception", name)
		}
	}
}

func TestTextUses(t *testing.T) {
	for source, want := range map[string]int{
		`strings.Contains(err.Error(), "closed")`:                                       1,
		`func() { s := strings.ToLower(e.Message); strings.TrimPrefix(s, "not done") }`: 1,
		`a.Error() == b.Error() || e.Problem != "it is closed"`:                         2,
		`e.Reason == "slot-closed" || strings.HasPrefix(name, ".")`:                     0,
	} {
		if e, err := parser.ParseExpr(source); err != nil || len(textUses(e)) != want {
			t.Errorf("%s: want %d uses (%v)", source, want, err)
		}
	}
}
