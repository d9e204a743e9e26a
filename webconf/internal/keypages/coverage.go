package keypages

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/keylist"
	"github.com/keyferry/keyferry/webconf/internal/listing"
)

// The list of keys by node has a cell for each key and node.

type coverageCell struct {
	Node string
	Mark words.Mark
	Why  string // it is not present, and what to do
	Path string // of the page that settles it; empty where there is none
	For  string // how long it is so, and what becomes of it; empty where neither is known
}

// nodeColumns returns a column for each node or, if short, one for the nodes that lack a key.
func nodeColumns(s *situation.Situation, short bool) (columns []listing.Column[keylist.Key]) {
	titles := s.Names()
	if short {
		titles = []string{"Not on"}
	}
	for _, title := range titles {
		columns = append(columns, listing.Column[keylist.Key]{Title: title, Class: "node"})
	}
	return columns
}

// sameTokenSentences say which nodes see the same token.
func sameTokenSentences(keys []keylist.Key) (sentences []string) {
	for _, k := range keys {
		for _, nodes := range k.Same {
			if text := k.TokenWords(nodes); !slices.Contains(sentences, text) {
				sentences = append(sentences, text)
			}
		}
	}
	return sentences
}

// addNodes adds a cell for each node or, if short, for the first nodes that lack the key: a hundred columns are for programs.
func (r *KeyRow) addNodes(s *situation.Situation, short bool) {
	for _, n := range s.Names() {
		switch {
		case short && r.Nodes[n] == coverage.Present:
		case short && len(r.Cells) == mostLacks:
			r.More++
		default:
			r.Cells = append(r.Cells, newCoverageCell(s, r.KeyCoverage, n))
		}
	}
}

func newCoverageCell(s *situation.Situation, k *coverage.KeyCoverage, name string) coverageCell {
	why := k.Reasons[name]
	if !strings.HasPrefix(why, name) { // names stay as they are
		why = words.Sentence(why)
	}
	cell := coverageCell{Node: name, Mark: keylist.PresenceMark(s, k, name), Why: words.Stopped(why)}
	if other := k.Others[name]; other != "" {
		cell.Path = paths.Conflict(k.Slot, k.Key.Fingerprint, other)
	}
	if a := k.Accepted; a != nil && k.Nodes[name].Gap() {
		cell.Why = fmt.Sprintf("Accepted by %s that it stays on %s: %s", words.ByWord(a.By), words.And(k.Holders), words.Stopped(a.Reason))
	}
	if deleted := k.Deleted[name]; len(deleted) > 0 && k.Nodes[name] == coverage.Present {
		cell.For, cell.Why = words.Plural(len(deleted), "object")+" deleted here", words.Stopped(words.Sentence(k.DeletedWords(name)))
	}
	if d := k.Deletion; d != nil && !d.Undecided() && k.Nodes[name] == coverage.Present && slices.Contains(d.On, name) {
		cell.For, cell.Why = "deleted "+words.Relative(d.Due, s.Now), words.Stopped(words.Sentence(d.String()))
		if d.Certs {
			cell.For = "certificates " + cell.For
		}
	}
	if since := k.Lacking[name]; !since.IsZero() && k.Nodes[name] != coverage.Present {
		cell.For = "for " + words.Span(max(0, s.Now.Sub(since)))
	}
	if way := wayWords[k.Ways[name]]; way != "" {
		cell.For = strings.TrimPrefix(cell.For+", "+way, ", ")
	}
	return cell
}

// wayWords are what becomes of a missing key, in few words; what is not here is in the reason only.
var wayWords = map[coverage.WayState]string{coverage.WayDue: "copied automatically", coverage.WayGoing: "in progress", coverage.WayReleases: "awaiting release"}
