package guides

import (
	_ "embed"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/keyferry/keyferry/webconf/guides/fulltext"
)

var (
	//go:embed synonyms.txt
	synonyms string
	//go:embed subjects.txt
	subjects string
)

// SearchIndex returns the index of the manual's text. The first call builds it.
func SearchIndex() *fulltext.Index { return searchIndex() }

var searchIndex = sync.OnceValue(func() *fulltext.Index { return embedded().searchIndex(subjects) })

// unsearched are the table of contents, and the tables of the API's types. Both have nearly every word, and answer nothing.
var unsearched = []string{"index", "api/types"}

func (m *manual) searchIndex(subjects string) *fulltext.Index {
	var sections []fulltext.Section
	for _, name := range slices.Sorted(maps.Keys(m.pages)) {
		if !slices.Contains(unsearched, name) {
			sections = append(sections, m.parse(m.pages[name].file).sections()...)
		}
	}

	phrases := phrasesByPath(subjects)
	for i, s := range sections {
		if list, ok := phrases[s.Path]; ok {
			sections[i].Phrases = list
			sections[i].Weight += subjectBonus
		}
	}

	var lists [][]string
	for _, line := range entries(synonyms) {
		lists = append(lists, strings.Fields(line))
	}
	return fulltext.New(sections, lists)
}

// phrasesByPath reads a subject index, whose lines are "page#anchor: phrase; phrase".
func phrasesByPath(subjects string) map[string][]string {
	phrases := map[string][]string{}
	for _, line := range entries(subjects) {
		section, list, _ := strings.Cut(line, ": ")
		path := Root + "/" + section
		phrases[path] = append(phrases[path], strings.Split(list, "; ")...)
	}
	return phrases
}

// entries returns the lines of a text that are neither empty nor comments.
func entries(text string) []string {
	return slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return line == "" || line[0] == '#' })
}
