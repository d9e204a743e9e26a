package guiderun

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// A Block is a fenced block of a page.
type Block struct {
	Kind string // the word after the fence, such as "sh"
	Text string // without the indentation that it has in a list
	Line int    // of the opening fence, counted from 1

	section string // the last heading of the second level before it
	indent  string
	end     int // the line of the closing fence
}

// A Listing is a block of the kind "sh", and the block of the kind "text" with its output, if one follows before the next heading.
type Listing struct {
	Block
	Output *Block
}

// Shown returns the output that the page shows.
func (l Listing) Shown() string {
	if l.Output == nil {
		return ""
	}
	return l.Output.Text
}

var machineComment = regexp.MustCompile(`\A# on (node\d+)\b`)

// machine returns the node that the first line names, as in "# on node2".
func (l Listing) machine() string {
	if m := machineComment.FindStringSubmatch(l.Text); m != nil {
		return m[1]
	}
	return ""
}

// A Page is a Markdown file.
type Page struct {
	Path     string
	Listings []Listing
	Others   []Block // such as configuration files

	lines []string
}

// ReadPage reads the blocks of a page.
func ReadPage(path string) (*Page, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return parsePage(path, string(text))
}

var fence = regexp.MustCompile("^( *)```(\\w*)\n?$")

func parsePage(path, text string) (*Page, error) {
	p := &Page{Path: path, lines: slices.Collect(strings.Lines(text))}
	awaitsOutput := false
	section := ""
	for i := 0; i < len(p.lines); i++ {
		if strings.HasPrefix(p.lines[i], "#") {
			awaitsOutput = false
		}
		if heading, ok := strings.CutPrefix(p.lines[i], "## "); ok {
			section = strings.TrimSpace(heading)
		}

		opening := fence.FindStringSubmatch(p.lines[i])
		if opening == nil {
			continue
		}

		length := slices.IndexFunc(p.lines[i+1:], fence.MatchString)
		if length < 0 {
			return nil, fmt.Errorf("%s:%d: this block has no end", path, i+1)
		}
		b := Block{Kind: opening[2], Line: i + 1, section: section, indent: opening[1], end: i + length + 2}
		for _, line := range p.lines[b.Line : b.end-1] {
			b.Text += strings.TrimPrefix(line, b.indent)
		}
		i = b.end - 1

		switch {
		case b.Kind == "sh":
			p.Listings = append(p.Listings, Listing{Block: b})
		case b.Kind == "text" && awaitsOutput:
			p.Listings[len(p.Listings)-1].Output = &b
		default:
			p.Others = append(p.Others, b)
		}
		awaitsOutput = b.Kind == "sh"
	}
	return p, nil
}

// only returns the page with just the blocks of some sections, or with all if none is named.
func (p *Page) only(sections []string) *Page {
	if len(sections) == 0 {
		return p
	}

	elsewhere := func(b Block) bool { return !slices.Contains(sections, b.section) }
	part := *p
	part.Listings = slices.DeleteFunc(slices.Clone(p.Listings), func(l Listing) bool { return elsewhere(l.Block) })
	part.Others = slices.DeleteFunc(slices.Clone(p.Others), elsewhere)
	return &part
}

// with returns the text of the page with other contents of some blocks.
func (p *Page) with(changed []Block) string {
	lines := slices.Clone(p.lines)
	for _, b := range slices.Backward(changed) {
		var content []string
		for line := range strings.Lines(b.Text) {
			if line != "\n" {
				line = b.indent + line
			}
			content = append(content, line)
		}
		lines = slices.Replace(lines, b.Line, b.end-1, content...)
	}
	return strings.Join(lines, "")
}
