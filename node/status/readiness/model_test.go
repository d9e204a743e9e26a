package readiness

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// setupSteps are the items that close no weakness.
var setupSteps = []string{"slot", "key"}

// withoutItem has what attackers can do and no item closes, by the reason. Each is given by its first words.
var withoutItem = map[string][]string{
	"it is what the credential or role is for": {
		"read the cluster's state, and the codes", "restore the cluster", "get the SO PINs", "use and destroy the slot's keys",
		"Can work with the keys", "Can use the client's keys", "Can do what its account can", "Can act as both officers",
	},
	"no setting prevents it": {
		"Can read the slot's label", "Can delete backups", "read the cluster's state and audit log", "guess passwords",
		"get the keys in escrow", "get a key from a file", "export private keys", "get keys that are older",
		"when the recovery code is created", "from any node of the slot",
	},
	"root on a node is trusted with it": {
		"use the keys of its active slots", "export the extractable ones", "read each key", "read all keys in escrow", "learn the passwords",
		"get the keys in backups with such", "learn the shared code", "use a smart card", "register its own cards", "[continue alone]",
		"have a few keys deleted", "Requests are not signed", "It can use the codes", "It can have a passkey", "It can become the leader",
	},
	"the identity provider is trusted with it": {
		"log in as each [company account]", "try authentication codes, and so", "keep those people out", "take an account, if they read",
	},
	"an alert reports it": {"read a code from unencrypted"},
}

var (
	itemNames = regexp.MustCompile("\\(`[a-z-]+`(, `[a-z-]+`)*\\)")
	itemName  = regexp.MustCompile("[a-z-]+")

	// Weaknesses are the lists after these lines, and the paragraphs that begin with "Can".
	weaknessList = regexp.MustCompile(`(?m)^(?:Can:|Root can also .*:|These ways remain:|## Loss without an attacker)\n((?:- .*\n)+)`)
	weaknessText = regexp.MustCompile(`(?m)^Can .*`)
)

func readDoc(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("../../../docs/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestSecurityModel checks that neither the security model nor the items have a weakness that the other lacks.
func TestSecurityModel(t *testing.T) {
	_, text, _ := strings.Cut(readDoc(t, "concepts/security-model.md"), "## What is protected")

	named := slices.Concat(setupSteps, itemName.FindAllString(strings.Join(itemNames.FindAllString(text, -1), ""), -1))
	slices.Sort(named)
	if want := slices.Sorted(slices.Values(IDs())); !slices.Equal(slices.Compact(named), want) {
		t.Errorf("the security model names the items\n%q\nbut they are\n%q", slices.Compact(named), want)
	}

	unclosed := slices.DeleteFunc(weaknesses(text), itemNames.MatchString)
	for _, beginnings := range withoutItem {
		for _, beginning := range beginnings {
			before := len(unclosed)
			unclosed = slices.DeleteFunc(unclosed, func(w string) bool { return strings.HasPrefix(w, beginning) })
			if len(unclosed) == before {
				t.Errorf("the security model has no weakness without an item that begins with %q", beginning)
			}
		}
	}

	for _, w := range unclosed {
		t.Errorf("name the item that closes this weakness, or list it in withoutItem: %s", w)
	}
}

func weaknesses(text string) []string {
	list := weaknessText.FindAllString(text, -1)
	for _, match := range weaknessList.FindAllStringSubmatch(text, -1) {
		for line := range strings.Lines(match[1]) {
			list = append(list, strings.TrimPrefix(line, "- "))
		}
	}
	return list
}

func TestReference(t *testing.T) {
	rows := regexp.MustCompile("(?m)^\\| `([a-z-]+)` \\|.*\\| (.*) \\|$").FindAllStringSubmatch(readDoc(t, "guides/production.md"), -1)
	if len(rows) != len(kinds) {
		t.Fatalf("the reference has %d items instead of %d", len(rows), len(kinds))
	}

	for i, k := range kinds {
		if id, offline := rows[i][1], rows[i][2]; id != k.id || (offline == "no") != k.online {
			t.Errorf("the row for %s is %s", k.id, rows[i][0])
		}
	}
}
