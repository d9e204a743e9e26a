package situation

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
)

// A KeyFilter selects keys.
type KeyFilter struct {
	Slot string // label; empty: all
	Show string // one of the words of KeyChoices; empty: all keys
	Node string // the node to which Show applies; empty: any. Without Show, it selects the keys that the node holds
	Text string // in label, ID or fingerprint
}

// NewKeyFilter returns a filter, or an error if show is not one of KeyChoices.
func NewKeyFilter(slot, show, node, text string) (KeyFilter, error) {
	var known []string
	for _, choice := range KeyChoices {
		if choice.Word == show {
			return KeyFilter{Slot: slot, Show: show, Node: node, Text: strings.TrimSpace(text)}, nil
		}
		if choice.Word != "" {
			known = append(known, choice.Word)
		}
	}
	return KeyFilter{}, &cluster.Error{Code: cluster.Invalid, Message: fmt.Sprintf("coverage cannot show %q; there are %s", show, words.And(known))}
}

// Values of KeyFilter.Show that are not a single presence.
const (
	ShowGaps     = "gaps"     // keys that are not everywhere, or not on the node, without those of showAccepted
	ShowAlone    = "alone"    // keys that only one node holds, or only the given node
	showStuck    = "stuck"    // keys that cannot be copied to nodes that lack them
	showAccepted = "accepted" // keys that stay where they are on purpose
	showCerts    = "certificates-differ"
)

// A KeyChoice holds a value of KeyFilter.Show and its label.
type KeyChoice struct {
	Word     string
	Text     string
	presence coverage.Presence
}

// KeyChoices lists the choices in the order of the form.
var KeyChoices = []KeyChoice{
	{"", "All keys", ""},
	{ShowGaps, "Missing or incomplete on some nodes", ""}, {ShowAlone, "On one node only", ""},
	{showStuck, "Cannot be copied, not accepted", ""}, {showAccepted, "Cannot be copied, accepted", ""},
	{showCerts, "Certificates differ", ""}, {"missing", "Missing", coverage.Missing},
	{"incomplete", "Incomplete", coverage.Incomplete}, {"differs", "Differs", coverage.Differs},
	{"not-extractable", "Cannot be copied", coverage.NotExtractable}, {"slot-down", "Slot closed", coverage.SlotDown},
	{"removed", "Removed here", coverage.Removed}, {"left-out", "Left out", coverage.LeftOut},
	{"unknown", "Unknown", coverage.Unknown}, {"present", "Present", coverage.Present},
}

// Selects reports whether a key matches the filter, ignoring its Text.
func (f KeyFilter) Selects(k *coverage.KeyCoverage) bool {
	return (f.Slot == "" || k.Slot == f.Slot) && f.shows(k)
}

// shows reports whether a key matches Show and Node.
func (f KeyFilter) shows(k *coverage.KeyCoverage) bool {
	switch f.Show {
	case "":
		return f.Node == "" || slices.Contains(k.Holders, f.Node)
	case ShowGaps:
		p := k.Nodes[f.Node]
		return (k.Accepted == nil || k.Incomplete()) && (f.Node == "" && !k.Complete() || f.Node != "" && p != coverage.Present && p != coverage.LeftOut)
	case ShowAlone:
		return k.Single() && (f.Node == "" || slices.Contains(k.Holders, f.Node))
	case showStuck:
		return k.Stuck() && (f.Node == "" || slices.Contains(k.Holders, f.Node))
	case showAccepted:
		return k.Accepted != nil && (f.Node == "" || slices.Contains(k.Holders, f.Node))
	case showCerts:
		return k.Differ && (f.Node == "" || slices.Contains(k.Holders, f.Node))
	}
	i := slices.IndexFunc(KeyChoices, func(c KeyChoice) bool { return c.Word == f.Show })
	if f.Node == "" {
		return k.Has(KeyChoices[i].presence)
	}
	return k.Nodes[f.Node] == KeyChoices[i].presence
}

// KeyMatches reports whether a text is in a key's label or ID, or begins its fingerprint. An empty text matches every key.
func KeyMatches(k coverage.KeyName, text string) bool {
	text = strings.ToLower(text)
	return strings.Contains(strings.ToLower(k.Label), text) || strings.Contains(k.ID, text) ||
		strings.HasPrefix(k.Fingerprint, strings.ReplaceAll(text, " ", ""))
}

// Of returns the keys that match the filter.
func (f KeyFilter) Of(list []coverage.KeyCoverage) []coverage.KeyCoverage {
	matches := []coverage.KeyCoverage{}
	for i := range list {
		if k := &list[i]; f.Selects(k) && KeyMatches(k.Key, f.Text) {
			matches = append(matches, *k)
		}
	}
	return matches
}

// Query returns the filter as URL parameters.
func (f KeyFilter) Query() url.Values {
	q := url.Values{}
	for name, value := range map[string]string{"slot": f.Slot, "show": f.Show, "node": f.Node, "text": f.Text} {
		if value != "" {
			q.Set(name, value)
		}
	}
	return q
}

// Path returns the address of a page or a file with the filter.
func (f KeyFilter) Path(page string) string {
	if q := f.Query().Encode(); q != "" {
		return page + "?" + q
	}
	return page
}
