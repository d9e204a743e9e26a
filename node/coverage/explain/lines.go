// Package explain says in plain English who can use or obtain keys, and who would after a request for approval.
//
// It decides nothing: package state derives the grants. Pages, the command line and the API show the same sentences.
package explain

import (
	"cmp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/text"
)

// A Section is a group of lines under one heading.
type Section struct {
	Title string `json:"title"`
	Lines []Line `json:"lines"`
	Note  string `json:"note,omitempty"` // applies to all lines
}

// A Line lists all who have access in the same way.
type Line struct {
	Who    string   `json:"who"`
	How    string   `json:"how"`
	Before string   `json:"before,omitempty"` // in a change: the narrower access that it replaces
	Names  []string `json:"names,omitempty"`  // set if Who only counts them
}

// maxNames limits the names in a sentence. Beyond it, they are counted.
const maxNames = 6

// A phrase is a line without its names. Grants with equal phrases share a line.
type phrase struct {
	who    string // has %s for the names
	noun   string // used to count them
	how    string
	before string
}

// A sectionBuilder collects names by section and phrase, in the order in which those first appear.
type sectionBuilder struct {
	sections []*section
}

type section struct {
	heading
	phrases []phrase
	names   map[phrase][]string
}

// A heading is the title of a section, and its place among the others.
type heading struct {
	rank  int
	title string
}

func (s *sectionBuilder) add(h heading, p phrase, names ...string) {
	i := slices.IndexFunc(s.sections, func(sec *section) bool { return sec.heading == h })
	if i < 0 {
		i = len(s.sections)
		s.sections = append(s.sections, &section{heading: h, names: map[phrase][]string{}})
	}

	sec := s.sections[i]
	have, known := sec.names[p]
	if !known {
		sec.phrases = append(sec.phrases, p)
	}

	for _, name := range names {
		if !slices.Contains(have, name) {
			have = append(have, name)
		}
	}
	sec.names[p] = have
}

// build returns the sections in order, each with its note.
func (s *sectionBuilder) build(notes map[heading]string) []Section {
	slices.SortStableFunc(s.sections, func(a, b *section) int { return cmp.Compare(a.rank, b.rank) })
	list := make([]Section, len(s.sections))
	for i, sec := range s.sections {
		list[i] = Section{Title: sec.title, Note: notes[sec.heading]}
		for _, p := range sec.phrases {
			names := sec.names[p]
			line := Line{Who: strings.Replace(p.who, "%s", some(names, p.noun), 1), How: p.how, Before: p.before}
			if p.noun != "" && len(names) > maxNames {
				line.Names = names
			}
			list[i].Lines = append(list[i].Lines, line)
		}
	}

	return list
}

// some lists a few names, and counts more. Without a noun it lists all.
func some(names []string, noun string) string {
	if noun != "" && len(names) > maxNames {
		return text.Plural(len(names), noun)
	}
	return text.And(names)
}
