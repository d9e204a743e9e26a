package wording

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func readAll(t *testing.T) []text {
	t.Helper()
	all, err := allTexts()
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// identifier matches what is typed rather than read: flags, paths, addresses, and settings with their sections.
var identifier = regexp.MustCompile(`--[\w-]+|[\w-]*[_/.][\w/.#-]*\w[\w-]*|\[\w+\]`)

// A matcher finds the words of rules in a text.
type matcher struct {
	rules []rule
	each  []*regexp.Regexp
}

func newMatcher(rules []rule) matcher {
	m := matcher{rules: rules}
	for _, r := range rules {
		m.each = append(m.each, regexp.MustCompile(`^(?:`+strings.ToLower(r.avoid)+`)(?:[^\w-]|$)`))
	}
	return m
}

// A finding is the use of words to avoid.
type finding struct{ said, write string }

func (m matcher) find(words string) (list []finding) {
	words = identifier.ReplaceAllString(strings.ReplaceAll(words, "’", "'"), "…")
	words = strings.ToLower(strings.Join(strings.Fields(words), " "))
	for at := range len(words) {
		if !isLetter(words[at]) || (at > 0 && (isLetter(words[at-1]) || words[at-1] == '-')) {
			continue
		}
		for i, re := range m.each {
			if said := re.FindString(words[at:]); said != "" {
				list = append(list, finding{strings.TrimRightFunc(said, func(r rune) bool { return r > 'z' || !isLetter(byte(r)) }), m.rules[i].write})
			}
		}
	}
	return list
}

func isLetter(c byte) bool { return 'a' <= c && c <= 'z' }

func (e exception) allows(x text, said string) bool {
	if !strings.HasPrefix(x.file, e.path) {
		return false
	}
	phrase := strings.ToLower(e.phrase)
	return (strings.Contains(phrase, said) || strings.Contains(said, phrase)) && strings.Contains(strings.ToLower(x.words), phrase)
}

func TestWords(t *testing.T) {
	t.Parallel()
	terms := newMatcher(retired)
	phrases := newMatcher(oddPhrases)
	used := map[exception]bool{}
	for _, x := range readAll(t) {
		found := terms.find(x.words)
		if plainSpoken.MatchString(x.file) {
			found = append(found, phrases.find(x.words)...)
		}
		for _, f := range found {
			if i := slices.IndexFunc(exceptions, func(e exception) bool { return e.allows(x, f.said) }); i >= 0 {
				used[exceptions[i]] = true
			} else if strings.HasPrefix(x.file, "docs/api/") {
				t.Errorf("%s:%d says %q: write %s in the comment that this line comes from, and run make docs", x.file, x.line, f.said, f.write)
			} else {
				t.Errorf("%s:%d says %q: write %s", x.file, x.line, f.said, f.write)
			}
		}
	}

	for _, e := range exceptions {
		if !used[e] {
			t.Errorf("the exception for %q in %q is no longer needed", e.phrase, e.path)
		}
	}
}

var (
	aside       = regexp.MustCompile(`"[^"]*"|\([^)]*\)`)
	sentenceEnd = regexp.MustCompile(`[.?!] +`)
	joint       = regexp.MustCompile(`[;:] +\pL`)
)

// tooLong says why a message is too long, or returns "". Quoted commands and remarks in parentheses count as one word.
func tooLong(message string) string {
	sentences := sentenceEnd.Split(strings.TrimSpace(aside.ReplaceAllString(message, "x")), -1)
	if len(sentences) > 3 {
		return "has more than three sentences"
	}
	for _, s := range sentences {
		switch words := len(strings.Fields(s)); {
		case words > 40:
			return "has a sentence of more than 40 words"
		case words > 22 && len(joint.FindAllString(s, -1)) > 1:
			return "chains clauses with colons or semicolons"
		}
	}
	return ""
}

// TestMessagesAreShort checks each string of one line: errors, remedies and notices. Longer help has line breaks.
func TestMessagesAreShort(t *testing.T) {
	t.Parallel()
	for _, x := range readAll(t) {
		if path.Ext(x.file) != ".go" || strings.Contains(x.words, "\n") || x.file == "cluster/earlier/sentences.go" {
			continue
		}
		if why := tooLong(x.words); why != "" {
			t.Errorf("%s:%d %s: say what happened and what to do, and leave the rest to the guides", x.file, x.line, why)
		}
	}
}

// TestChecker makes sure that the other tests do not pass because they see nothing.
func TestChecker(t *testing.T) {
	t.Parallel()
	for _, dir := range []string{
		"README.md", "assets/static/", "assets/templates/", "cluster/", "cmd/", "docs/api/", "docs/guides/", "cluster/fsm/", "node/", "packaging/",
	} {
		if !slices.ContainsFunc(readAll(t), func(x text) bool { return strings.HasPrefix(x.file, dir) && len(x.words) > 40 }) {
			t.Errorf("no sentence of %s was read", dir)
		}
	}

	terms := newMatcher(retired)
	for _, c := range []struct{ file, content, want string }{
		{"a.go", "package a // a seat\nvar seat = f(\"seat\", \"add a signing \" +\n\"client\" + g(\"Guards\"))", "guards, signing client"},
		{"a.go", "package a\ntype T struct{ A int `json:\"seat\" comment:\"for the console\"` }", "console"},
		{"a.go", "package a\nvar s = `use --seal, seat.level or /a#console on a sealed node`", ""},
		{"assets/templates/a.html", `{{/* a seat */}}<p id="console">{{.Seat}} {{f "seat" "Allowed uses"}} Open the slot’s page. The slot is open.`,
			"allowed uses, open the slot, slot is open"},
		{"assets/static/a.js", `console.log("the keys are sealed") // a seat`, "keys are sealed"},
		{"docs/guides/a.md", "[The console](console.md) `seat`\n```\nseat\n```\nPOK", "console, pok"},
	} {
		texts, err := readerFor(c.file)(c.file, c.content)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, x := range texts {
			for _, f := range terms.find(x.words) {
				got = append(got, f.said)
			}
		}
		if got := strings.Join(got, ", "); got != c.want {
			t.Errorf("found %q in %q, want %q", got, c.content, c.want)
		}
	}

	for message, long := range map[string]bool{
		`It failed. Run "a. b. c". Then wait.`: false,
		"It failed. Stop. Wait. Start.":        true,
		"it cannot be reached: this is not the port for other nodes: use the address from the invitation; check that it runs, and try again": true,
	} {
		if why := tooLong(message); (why != "") != long {
			t.Errorf("tooLong(%q) = %q", message, why)
		}
	}
}
