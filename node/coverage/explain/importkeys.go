package explain

import (
	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/internal/text"
)

// describeImportKey returns the phrase for an import key that opens keys.
func (w keyTraits) describeImportKey(g access.Grant) (phrase, []string) {
	keys := w.keys
	if keys == manyKeys && len(g.Keys) > 0 {
		keys = text.Plural(len(g.Keys), "key")
	}

	how := "With the authentication code of slot " + g.Slot + " on " + some(g.Members, "node") + ", can take a copy of " + keys + "."
	if len(g.Keys) == 0 {
		how += " Keyferry has no complete record of the files that this import key has opened, so it counts for all keys of the slot."
	}

	switch {
	case g.Removed:
		how += " The token has left the slot. The import key is destroyed if it returns."
	case !g.Until.IsZero():
		how += " The import key is destroyed on " + g.Until.UTC().Format("2006-01-02 15:04 UTC") + ", or when the slot is next active there."
	}
	return phrase{who: "Anyone with a file that was wrapped for the import key %s", how: how}, []string{g.Name}
}

// importSummary returns an additional sentence if an import key opens a key.
func importSummary(grants []access.Grant) string {
	if !has(grants, access.ImportKey) {
		return ""
	}
	return " Until an import key that opens it is destroyed, the wrapped file and the authentication code of that token yield a copy."
}

// nodesWithImportKeys returns the nodes that have the import keys among the grants of a slot.
func nodesWithImportKeys(grants []access.Grant, label string) (nodes []string) {
	for _, g := range grants {
		if g.Way == access.ImportKey && g.Slot == label && !g.Removed {
			nodes = append(nodes, g.Members...)
		}
	}
	return nodes
}
