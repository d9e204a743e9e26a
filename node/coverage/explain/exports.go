package explain

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/histories"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
)

// Recipient names the recipient of an export with the whole fingerprint, because only that identifies it.
func Recipient(name, fingerprint string) string {
	return fmt.Sprintf("%q (SHA-256 %s)", name, fingerprint)
}

// describeExport returns the phrase for an open export, or for the record of an export.
func (w keyTraits) describeExport(g access.Grant) (phrase, []string) {
	keys := w.keys
	if keys == manyKeys && len(g.Keys) > 0 {
		keys = text.Plural(len(g.Keys), "key")
	}

	p := phrase{who: "The recipient %s"}
	switch {
	case g.Way == access.Export && g.Until.IsZero(): // it is not open yet
		p.how = "Gets " + keys + " for good, once a crypto officer exports it."
	case g.Way == access.Export:
		p.how = "Gets " + keys + " for good, if a crypto officer carries out the export. It is open until " + g.Until.UTC().Format("2006-01-02 15:04 UTC") + "."
	case g.Unconfirmed:
		p.how = "May have " + keys + ": an export has failed, or its result is not known."
	default:
		p.how = "Has " + keys + " by an export. Anyone with its private key and the exported file can take a copy."
	}
	return p, []string{Recipient(g.Name, g.Recipient)}
}

// exportSummary returns additional sentences on the recipients of a key.
func exportSummary(grants []access.Grant) string {
	var sure, unsure []string
	for _, g := range grants {
		switch {
		case g.Way != access.Exported:
		case g.Unconfirmed:
			unsure = append(unsure, fmt.Sprintf("%q", g.Name))
		default:
			sure = append(sure, fmt.Sprintf("%q", g.Name))
		}
	}

	sentences := ""
	if len(sure) > 0 {
		sentences = " It was exported to " + some(sure, "recipient") + "."
	}
	if len(unsure) > 0 {
		sentences += " It may have been exported to " + some(unsure, "recipient") + "."
	}
	return sentences
}

// unknownExports returns what Keyferry cannot know about exports.
func unknownExports(s *state.State, grants []access.Grant) (list []string) {
	if has(grants, access.Export) || has(grants, access.Exported) {
		list = append(list, "Who has the private key of a recipient, and whom it has given an exported key. A security officer has entered its name.")
	}

	var causes []string
	for _, lost := range histories.Of(s) {
		if name := histories.Name(lost.Cause); !slices.Contains(causes, name) {
			causes = append(causes, name)
		}
	}
	if len(causes) > 0 {
		list = append(list, "Which exports were opened in the changes that were lost with "+text.And(causes)+".")
	}
	return list
}
