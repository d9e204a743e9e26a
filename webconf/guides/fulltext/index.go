// Package fulltext finds sections of English text by their words.
//
// New does nearly all of the work: it joins the forms of a word with the Snowball stemmer, and scores each term of each
// section with BM25F. Search only looks up and adds whole numbers. The website repeats that part in tools/site/search.js,
// on an Index in JSON, and TestSite requires the same results.
package fulltext

import (
	"math"
	"slices"
	"strings"

	"github.com/kljensen/snowball/english"
)

// A Section is what a search can find.
type Section struct {
	Page     string // the title
	Heading  string // empty at the beginning of a page
	Path     string
	Passages []string // its sentences, rows of tables and lines of code
	Phrases  []string `json:",omitempty"` // other words under which people look for it
	Weight   int      // the percentage of its score that counts
}

// An Index does not change after New. A term is the number that all forms and synonyms of a word share.
type Index struct {
	Sections []Section
	Words    map[string]int32 // the term of each word and stem
	Terms    []Term

	// The settings of Search are here so that the website has the same.
	Endings, Compounds                                 []string
	MinStem, MaxQuery, Candidates, MaxHits, HitsOfPage int
}

// A Term has the sections in which it occurs.
type Term struct {
	Rarity   int32
	Sections []int32
	Scores   []int32 // for each of Sections
}

const noTerm = -1

// The parameters of BM25F.
const (
	saturation    = 1.2 // k1
	lengthEffect  = 0.6 // b
	pageWeight    = 1.5
	headingWeight = 4
	phraseWeight  = 2
	usualHeading  = 3   // terms
	scale         = 100 // to whole numbers
)

// New returns the index of sections. Each list of synonyms has words that find each other.
func New(sections []Section, synonyms [][]string) *Index {
	x := &Index{
		Sections: sections, Words: map[string]int32{},
		Endings: endings, Compounds: compounds,
		MinStem: minStem, MaxQuery: maxQuery, Candidates: candidates, MaxHits: maxHits, HitsOfPage: hitsOfPage,
	}
	b := builder{Index: x, stems: map[string]int32{}}
	for _, word := range fillers {
		x.Words[word] = noTerm
	}
	for _, list := range synonyms {
		b.join(list)
	}

	bodies := make([][]int32, len(sections))
	total := 0
	for i, s := range sections {
		bodies[i] = b.add(strings.Join(s.Passages, " "))
		total += len(bodies[i])
	}

	average := max(1, float64(total)/float64(len(sections)))
	for i, body := range bodies {
		b.score(i, body, average)
	}

	b.finish()
	return x
}

type builder struct {
	*Index
	stems map[string]int32
}

// join gives synonyms one term. A word in quotes stands only for itself, and not for its other forms.
func (b builder) join(synonyms []string) {
	t := b.termOf(synonyms[0])
	for _, synonym := range synonyms[1:] {
		word := strings.Trim(synonym, `"`)
		b.Words[word] = t
		if word == synonym {
			b.stems[stemOf(word)] = t
		}
	}
}

func stemOf(word string) string {
	if isName(word) {
		return word
	}
	return english.Stem(word, true)
}

// termOf returns the term of a word, which it creates if the stem is new.
func (b builder) termOf(word string) int32 {
	if t, ok := b.Words[word]; ok {
		return t
	}

	word = strings.Clone(word) // or it would keep the whole text in lower case
	stem := stemOf(word)
	t, ok := b.stems[stem]
	if !ok {
		t = int32(len(b.Terms))
		b.stems[stem] = t
		b.Terms = append(b.Terms, Term{Sections: []int32{}})
	}
	b.Words[word] = t
	return t
}

// add learns the words of a text, and returns its terms.
func (b builder) add(text string) []int32 {
	var list []int32
	for _, word := range words(text) {
		if t := b.termOf(word); t != noTerm {
			list = append(list, t)
		}
	}
	return list
}

// score lists a section under each of its terms. The scores lack the rarity, which is known only at the end.
func (b builder) score(section int, body []int32, averageLength float64) {
	s := b.Sections[section]
	frequency := map[int32]float64{}
	for _, t := range body {
		frequency[t] += 1 / relative(len(body), averageLength)
	}
	for _, t := range b.add(s.Page) {
		frequency[t] += pageWeight
	}
	subject := b.add(s.subject())
	for _, t := range subject {
		frequency[t] += headingWeight / relative(len(subject), usualHeading)
	}

	// A term counts once, however many phrases repeat it.
	phrases := b.add(strings.Join(s.Phrases, " "))
	slices.Sort(phrases)
	for _, t := range slices.Compact(phrases) {
		frequency[t] += phraseWeight
	}

	for t, f := range frequency {
		term := &b.Terms[t]
		term.Sections = append(term.Sections, int32(section))
		term.Scores = append(term.Scores, int32(scale*f*(saturation+1)/(f+saturation)))
	}
}

// relative returns by how much a word counts less in a long text.
func relative(length int, usual float64) float64 {
	return 1 - lengthEffect + lengthEffect*float64(length)/usual
}

// finish weights each term by its rarity, and makes the stems words, to which the endings of a query can lead.
func (b builder) finish() {
	for i := range b.Terms {
		t := &b.Terms[i]
		having := float64(len(t.Sections))

		// The root keeps one rare word of a question, which is often an accident of its wording, from outweighing all others.
		rarity := math.Sqrt(math.Log(1 + (float64(len(b.Sections))-having+0.5)/(having+0.5)))
		t.Rarity = int32(math.Ceil(scale * rarity))
		for j, score := range t.Scores {
			t.Scores[j] = int32(math.Ceil(float64(score) * rarity))
		}
	}

	for stem, t := range b.stems {
		if _, ok := b.Words[stem]; !ok {
			b.Words[stem] = t
		}
	}
}

// subject returns the nearest title above the text.
func (s Section) subject() string {
	if s.Heading == "" {
		return s.Page
	}
	return s.Heading
}

// Title names the page and the heading.
func (s Section) Title() string {
	if s.Heading == "" {
		return s.Page
	}
	return s.Page + ": " + s.Heading
}
