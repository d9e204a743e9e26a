package fulltext

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	maxQuery   = 1000 // characters, enough for an error message or a PKCS#11 URI as p11tool prints it
	candidates = 60   // the sections whose passages are read
	maxHits    = 20
	hitsOfPage = 3
)

// A Result has the best sections for a query. They need not have all of its words.
type Result struct {
	Hits    []Hit
	Unknown []string // the words of the query that occur nowhere
}

// A Hit is a section that was found.
type Hit struct {
	Title, Path string
	Excerpt     []Span
}

// A Span is a piece of an excerpt.
type Span struct {
	Text  string
	Found bool // it is a word of the query
}

type match struct {
	section int
	score   int
	passage int // the best one
}

// CheckQuery refuses a query that is too long for Search.
func CheckQuery(query string) error {
	if n := utf8.RuneCountInString(query); n > maxQuery {
		return fmt.Errorf("the search text has %d characters, and at most %d are allowed", n, maxQuery)
	}
	return nil
}

// Search returns the best sections for words, a question, a command or a message.
func (x *Index) Search(query string) Result {
	terms := x.terms(query)
	matches := x.candidates(terms)
	for i := range matches {
		x.read(&matches[i], terms)
	}
	x.sort(matches)

	r := Result{Unknown: x.unknown(query)}
	ofPage := map[string]int{}
	for _, m := range matches {
		s := x.Sections[m.section]
		ofPage[s.Page]++
		if ofPage[s.Page] <= x.HitsOfPage && len(r.Hits) < x.MaxHits {
			r.Hits = append(r.Hits, Hit{s.Title(), s.Path, x.excerpt(m, terms)})
		}
	}
	return r
}

// candidates returns the sections with the highest sums of scores.
func (x *Index) candidates(terms []int32) []match {
	scores := make([]int, len(x.Sections))
	for _, t := range slices.Compact(slices.Sorted(slices.Values(terms))) {
		for i, section := range x.Terms[t].Sections {
			scores[section] += int(x.Terms[t].Scores[i])
		}
	}

	var matches []match
	for section, score := range scores {
		if score > 0 {
			matches = append(matches, match{section: section, score: score})
		}
	}
	x.sort(matches)
	return matches[:min(len(matches), x.Candidates)]
}

func (x *Index) sort(matches []match) {
	weighted := func(m match) int { return m.score * x.Sections[m.section].Weight }
	slices.SortFunc(matches, func(a, b match) int { return cmp.Or(weighted(b)-weighted(a), a.section-b.section) })
}

// read raises the score for the passage that fits the query best, and for the heading or phrase that does.
func (x *Index) read(m *match, terms []int32) {
	s := x.Sections[m.section]
	best := 0
	for i, passage := range s.Passages {
		if c := x.fit(passage, terms); c > best {
			best = c
			m.passage = i
		}
	}

	heading := 0
	named := 1
	for _, text := range append([]string{s.subject()}, s.Phrases...) {
		heading = max(heading, x.fit(text, terms))

		// A query may begin with a whole heading, as a command does with that of its help. A longer heading is surer.
		if own := x.terms(text); slices.Equal(own, terms[:min(len(terms), len(own))]) {
			named = max(named, len(own))
		}
	}
	m.score = (m.score + 2*(best+heading)) * named
}

// closeness adds the rarity of each term of the query that a text has. A term counts twice if it follows the same term
// as in the query, which favors commands and quoted messages.
func (x *Index) closeness(text string, query []int32) int {
	counts := map[int32]int{}
	previous := int32(noTerm)
	for _, t := range x.terms(text) {
		switch at := slices.Index(query, t); {
		case at > 0 && query[at-1] == previous:
			counts[t] = 2
		case at >= 0:
			counts[t] = max(counts[t], 1)
		}
		previous = t
	}

	sum := 0
	for t, n := range counts {
		sum += n * int(x.Terms[t].Rarity)
	}
	return sum
}

// fit is the closeness of a text, and up to twice that if the query has all of its terms.
func (x *Index) fit(text string, query []int32) int {
	var all, asked int
	for _, t := range x.terms(text) {
		all += int(x.Terms[t].Rarity)
		if slices.Contains(query, t) {
			asked += int(x.Terms[t].Rarity)
		}
	}
	return x.closeness(text, query) * (all + asked) / max(all, 1)
}

// excerpt returns the best passage and the next one.
func (x *Index) excerpt(m match, query []int32) []Span {
	passages := x.Sections[m.section].Passages[m.passage:]
	rest := strings.Join(passages[:min(len(passages), 2)], " ")
	inQuery := func(t int32) bool { return slices.Contains(query, t) }

	var spans []Span
	at := 0
	for token := range tokens(rest) {
		at += strings.Index(rest[at:], token) + len(token)
		if slices.ContainsFunc(x.terms(token), inQuery) {
			spans = append(spans, Span{Text: rest[:at-len(token)]}, Span{Text: token, Found: true})
			rest = rest[at:]
			at = 0
		}
	}
	return append(spans, Span{Text: rest})
}

// unknown returns the tokens of a query that the index lacks as a whole.
func (x *Index) unknown(query string) []string {
	var list []string
	for token := range tokens(query) {
		parts := words(token)
		if len(parts) == 0 || slices.Contains(list, token) {
			continue
		}
		if _, known := x.term(parts[len(parts)-1]); !known {
			list = append(list, token)
		}
	}
	return list
}
