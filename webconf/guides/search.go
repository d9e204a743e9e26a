package guides

import (
	_ "embed"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/keyferry/keyferry/webconf/guides/fulltext"
)

//go:embed synonyms.txt
var synonyms string

// SearchIndex returns the index of the manual's text. The first call builds it.
func SearchIndex() *fulltext.Index { return searchIndex() }

var searchIndex = sync.OnceValue(func() *fulltext.Index { return embedded().searchIndex() })

// unsearched are the table of contents, and the tables of the API's types. Both have nearly every word, and answer nothing.
var unsearched = []string{"index", "api/types"}

func (m *manual) searchIndex() *fulltext.Index {
	var sections []fulltext.Section
	for _, name := range slices.Sorted(maps.Keys(m.pages)) {
		if !slices.Contains(unsearched, name) {
			sections = append(sections, m.parse(m.pages[name].file).sections()...)
		}
	}

	var lists [][]string
	for line := range strings.Lines(synonyms) {
		if words := strings.Fields(line); len(words) > 0 && words[0] != "#" {
			lists = append(lists, words)
		}
	}
	return fulltext.New(sections, lists)
}
