package guides

import (
	"slices"
	"strings"
)

// topics lists the names of the guides. A test compares it with the table in README.md.
var topics = []struct {
	title string
	names []string
}{
	{"Cluster", []string{"glossary", "which-hsms", "install", "set-up-a-cluster", "console", "cluster-settings", "upgrade", "limits"}},
	{"Nodes", []string{"settings", "reload", "systemd", "console-certificate"}},
	{"On call", []string{"notifications", "notification-recipients", "monitoring"}},
	{"Slots", []string{"slots-and-codes", "m-of-n", "key-domains", "applications", "pkcs11-clients", "pkcs11-programs", "secret-keys", "pkcs11-replicas", "signing-requests", "ejbca"}},
	{"Keys", []string{"keys-and-certificates", "revocation-lists", "import-a-key", "import-a-key-in-the-browser", "import-certificates", "post-quantum",
		"how-keys-travel", "key-coverage", "escrow", "synchronize-keys", "verify-a-package"}},
	{"Automation", []string{"command-line", "api", "api-tokens", "api/README"}},
	{"Backups", []string{"backups", "backup-destinations", "allowed-addresses", "smart-cards"}},
	{"People", []string{"people-and-approvals", "who-can-use-a-key", "isolated-slots", "logging-in", "one-login", "audit"}},
	{"Security", []string{"protect-the-node-key", "trust-in-nodes", "trust", "identity"}},
	{"Problems", []string{"when-something-is-wrong", "after-a-power-cut", "machines", "repair-a-node", "stolen-node", "lost-quorum", "credentials",
		"restore-keys", "restore-a-cluster", "after-a-restore"}},
}

// A Hit is a guide or a section of one.
type Hit struct {
	Title string
	Path  string // in the console
}

// A Topic is a group of guides in the index.
type Topic struct {
	Title  string
	Guides []Hit
}

// Index returns the guides by topic.
func Index() []Topic {
	var index []Topic
	for _, t := range topics {
		topic := Topic{Title: t.title}
		for _, name := range t.names {
			topic.Guides = append(topic.Guides, Hit{outline(name).Title, Root + "/" + name})
		}
		index = append(index, topic)
	}
	return index
}

func outline(name string) Guide { return embedded().pages[name].outline() }

// Search returns the guides of the index whose title contains all words of text, in any case. They are followed by the
// sections of the other guides that contain the words in their heading and their guide's title together.
func Search(text string) []Hit {
	words := strings.Fields(strings.ToLower(text))
	if len(words) == 0 {
		return nil
	}
	matches := func(title string) bool {
		title = strings.ToLower(title)
		return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(title, word) })
	}
	var whole, sections []Hit
	for _, t := range topics {
		for _, name := range t.names {
			g, path := outline(name), Root+"/"+name
			if matches(g.Title) {
				whole = append(whole, Hit{g.Title, path})
				continue
			}
			for _, h := range g.Headings {
				if title := g.Title + ": " + h.Text; matches(title) {
					sections = append(sections, Hit{title, path + "#" + h.Anchor})
				}
			}
		}
	}
	return append(whole, sections...)
}
