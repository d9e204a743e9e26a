package base

import "strings"

// paperWidth is the number of columns that printers do not cut off.
const paperWidth = 78

// Wrap prints a paragraph in lines that fit on paper. The first begins with indent, and the others with four spaces.
func Wrap(row func(...any), indent, paragraph string) {
	line := indent
	for i, word := range strings.Fields(paragraph) {
		switch {
		case i == 0:
			line += word
		case len(line)+len(word) >= paperWidth:
			row(line)
			line = "    " + word
		default:
			line += " " + word
		}
	}
	row(line)
}
