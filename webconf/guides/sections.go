package guides

import (
	"strings"

	"github.com/keyferry/keyferry/webconf/guides/fulltext"
	"github.com/yuin/goldmark/ast"
	table "github.com/yuin/goldmark/extension/ast"
)

// The weights of sections in a search. Generated ones repeat each term, and people mostly look for the explanation.
const (
	guideWeight     = 100
	referenceWeight = 90
	generatedWeight = 70
	apiWeight       = 55
)

// subjectBonus is added to the weight of a section in subjects.txt, which lists what people look for most.
const subjectBonus = 15

// maxPassage is the number of words after which a passage is cut, which bounds an excerpt.
const maxPassage = 45

// sections returns the text under the title, and under each heading.
func (d document) sections() []fulltext.Section {
	g := d.outline()
	path := Root + "/" + nameOf(d.file)
	generated := false
	list := []fulltext.Section{{Page: g.Title, Path: path, Weight: d.weight(generated)}}

	for n := d.root.FirstChild(); n != nil; n = n.NextSibling() {
		switch n := n.(type) {
		case *ast.HTMLBlock: // "make docs" marks the beginning and the end of what it writes
			generated = strings.HasPrefix(string(n.Lines().Value(d.source)), "<!-- written by")
		case *ast.Heading:
			anchor, _ := n.AttributeString("id")
			list = append(list, fulltext.Section{Page: g.Title, Heading: d.plain(n), Path: path + "#" + anchor.(string), Weight: d.weight(generated)})
		default:
			last := &list[len(list)-1]
			last.Passages = append(last.Passages, d.passages(n)...)
		}
	}

	return list
}

func (d document) weight(generated bool) int {
	switch {
	case strings.HasPrefix(d.file, "api/"):
		return apiWeight
	case generated:
		return generatedWeight
	case strings.HasPrefix(d.file, "reference/"):
		return referenceWeight
	}
	return guideWeight
}

// passages returns the sentences, rows and lines of code in a block, without markup.
func (d document) passages(block ast.Node) []string {
	var list []string
	switch block.(type) {
	case *ast.Paragraph, *ast.TextBlock:
		return sentences(d.plain(block))
	case *table.TableHeader:
		return nil
	case *table.TableRow:
		var cells []string
		for _, cell := range all[*table.TableCell](block) {
			if text := d.plain(cell); text != "" {
				cells = append(cells, text)
			}
		}
		return sentences(strings.Join(cells, " – "))
	case *ast.FencedCodeBlock, *ast.CodeBlock:
		for line := range strings.Lines(string(block.Lines().Value(d.source))) {
			list = append(list, sentences(line)...)
		}
	default:
		for child := block.FirstChild(); child != nil; child = child.NextSibling() {
			list = append(list, d.passages(child)...)
		}
	}
	return list
}

// sentences splits a text after each full stop. What ends otherwise gets an ellipsis, which separates it in an excerpt.
func sentences(text string) []string {
	var list []string
	words := strings.Fields(text)
	begin := 0
	for i, word := range words {
		last := i == len(words)-1
		switch {
		case strings.HasSuffix(word, "."), last && strings.TrimRight(word, ":?…") != word:
			list = append(list, strings.Join(words[begin:i+1], " "))
			begin = i + 1
		case last, i+1-begin == maxPassage:
			list = append(list, strings.Join(words[begin:i+1], " ")+" …")
			begin = i + 1
		}
	}
	return list
}
