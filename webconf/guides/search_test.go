package guides

import (
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/keyferry/keyferry/webconf/guides/fulltext"
)

// smallManual does not change with the real one, so tests can require an order.
var smallManual = map[string]string{
	"index.md":     "# Contents\n- [Renew a certificate](guides/renew.md)",
	"api/types.md": "# Types\nRenew certificates.",
	"api/keys.md":  "# API: Keys\n## Rotation\nRotate the wrapping key.",
	"guides/renew.md": "# Renew a certificate\nDo it early.\n## Ask the issuer\nSend the request. The issuer\nanswers with a *PKCS#7* [file](files.md). Import it. Done.\n" +
		"## Rotation\nRotate the wrapping key.",
	"guides/nodes.md": "# Nodes\n## Remove a node\nIts certificate is not renewed.\n```sh\nkeyferry nodes remove --dry-run\n```\n" +
		"## After a theft\nRun a dry test. Run it in a dry room.\n## Messages\n| text | cause |\n|---|---|\n| the disk is full | \\[old] `<logs>` |\n" +
		"## Sizes\nA full disk.\n## Codes\nEnter the authentication code.\n## Apps\nUse an authenticator.",
	"reference/commands.md": "# Commands\n<!-- written by make docs -->\n## Rotation\nRotate the wrapping key.\n" +
		"## keyferry nodes remove\nRemove it.\n<!-- end -->\n## Rotation\nRotate the wrapping key.",
}

const smallSubjects = `# A comment.

nodes#apps: hardware requirements; capacity planning; backup
nodes#after-a-theft: hardware loss; legal requirements
nodes#after-a-theft: incident
`

func searchSmallManual() func(query string) fulltext.Result {
	files := fstest.MapFS{}
	for name, text := range smallManual {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	return newManual(files).searchIndex(smallSubjects).Search
}

func namesOf(r fulltext.Result) []string {
	var names []string
	for _, h := range r.Hits {
		names = append(names, strings.TrimPrefix(h.Path, Root+"/"))
	}
	return names
}

func TestSearchRanks(t *testing.T) {
	search := searchSmallManual()
	for _, c := range []struct{ name, query, first string }{
		{"a title before the text", "How do I renew my certificates?", "renew"},
		{"a word of the text", "IMPORTED", "renew#ask-the-issuer"},
		{"a form that the text lacks", "removal", "nodes#remove-a-node"},
		{"an irregular form", "stolen", "nodes#after-a-theft"},
		{"a synonym", "deleting nodes", "nodes#remove-a-node"},
		{"another spelling", "pkcs7", "renew#ask-the-issuer"},
		{"a flag before its words", "--dry-run", "nodes#remove-a-node"},
		{"a phrase of the subject index", "incident", "nodes#after-a-theft"},
		{"one phrase before the words of two", "requirements for hardware", "nodes#apps"},
		{"a compound in two words", "back up", "nodes#apps"},
		{"a command", "keyferry nodes remove node7", "commands#keyferry-nodes-remove"},
		{"a message", `Error: node7: cannot write "/var/x": the disk is full`, "nodes#messages"},
	} {
		if got := namesOf(search(c.query)); len(got) == 0 || got[0] != c.first {
			t.Errorf("%s: %q finds %v, want %s first", c.name, c.query, got, c.first)
		}
	}
}

func TestSearchLists(t *testing.T) {
	search := searchSmallManual()
	for _, c := range []struct{ name, query, want string }{
		{"generated text comes last", "rotate", "renew#rotation commands#rotation-1 commands#rotation api/keys#rotation"},
		{"a synonym of one form", "PIN", "nodes#codes"},
		{"a page has three hits at most", "nodes", "nodes#remove-a-node nodes commands#keyferry-nodes-remove nodes#after-a-theft"},
		{"pages that are left out", "contents types", ""},
		{"only fillers", "What is it?", ""},
		{"no words", " -- _ # <>\x00\xff", ""},
	} {
		if got := strings.Join(namesOf(search(c.query)), " "); got != c.want {
			t.Errorf("%s: %q finds %q, want %q", c.name, c.query, got, c.want)
		}
	}

	if got, want := search("Is Xyzzy renewing --wet-run, Xyzzy?").Unknown, []string{"Xyzzy", "--wet-run"}; !slices.Equal(got, want) {
		t.Errorf("the unknown words are %q, want %q", got, want)
	}
}

func TestSearchExcerpts(t *testing.T) {
	search := searchSmallManual()
	for query, want := range map[string]string{
		"issuer answered": "Renew a certificate: Ask the issuer | The *issuer* *answers* with a PKCS#7 file. Import it.",
		"logs":            "Nodes: Messages | the disk is full – [old] <*logs*> …",
		"--dry-run":       "Nodes: Remove a node | keyferry nodes remove *--dry-run* …",
	} {
		hit := search(query).Hits[0]
		got := hit.Title + " | "
		for _, span := range hit.Excerpt {
			if span.Found {
				span.Text = "*" + span.Text + "*"
			}
			got += span.Text
		}
		if got != want {
			t.Errorf("%q shows %q, want %q", query, got, want)
		}
	}
}

func TestLongSentencesAreCut(t *testing.T) {
	if got := sentences(strings.Repeat("word ", 2*maxPassage+1)); len(got) != 3 || got[2] != "word …" {
		t.Errorf("the passages are %q", got)
	}
}

// TestSearchOfTheManual asks only what holds however the pages are worded.
func TestSearchOfTheManual(t *testing.T) {
	for query, want := range map[string]string{
		"How do I back up my cluster?": "backups",
		"keyferry keys destroy":        "commands#keyferry-keys-destroy",
		"disk_full":                    "alerts#disk_full",
		"undo deleted key":             "restore-from-a-backup#restore-one-key",
		"wipe node before disposal":    "change-nodes#wipe",
		"replace web certificate":      "console-certificate",
		"roll back failed upgrade":     "upgrade#go-back",
		"RBAC":                         "roles-and-policies#roles",
	} {
		got := namesOf(SearchIndex().Search(query))
		if !slices.ContainsFunc(got[:min(len(got), 5)], func(name string) bool { return strings.HasPrefix(name, want) }) {
			t.Errorf("%q finds %v, want %s among the first five", query, got, want)
		}
	}
}

func TestSubjectsNameSections(t *testing.T) {
	phrases := phrasesByPath(subjects)
	for _, s := range SearchIndex().Sections {
		delete(phrases, s.Path)
	}
	for path := range phrases {
		t.Errorf("subjects.txt names %s, which is not a section of the manual", strings.TrimPrefix(path, Root+"/"))
	}
}

// TestWordsOfOtherProducts requires that people find their page by the words that they know.
func TestWordsOfOtherProducts(t *testing.T) {
	words := []string{
		"PrimeKey", "Keyfactor", "ProtectServer", "ctident", "POK", "Luna", "partition", "HA group", "DPoD", "DigiCert", "IoT-HSM",
		"SIEM", "tamper", "backup HSM", "Windows", "CNG", "TDE", "payment", "tokenization",
	}
	for _, word := range words {
		found := slices.ContainsFunc(namesOf(SearchIndex().Search(word)), func(name string) bool { return strings.HasPrefix(name, "other-products") })
		if !found {
			t.Errorf("a search for %q does not find docs/concepts/other-products.md", word)
		}
	}
}

func BenchmarkSearch(b *testing.B) {
	b.Run("first", func(b *testing.B) {
		for b.Loop() {
			embedded().searchIndex(subjects)
		}
	})

	index := SearchIndex()
	for name, query := range map[string]string{
		"question": "How do I restore the keys of a lost node?",
		"longest":  strings.Repeat("key-node slot_x ", 62),
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				index.Search(query)
			}
		})
	}
}
