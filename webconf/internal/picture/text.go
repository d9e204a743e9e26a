package picture

import (
	"strings"
	"unicode"
)

// The sizes of the font, as in the style sheet.
const (
	nameSize  = 13
	smallSize = 12
)

// textWidth estimates the width of a text from above, because SVG neither wraps nor shortens text. The template clips each box, in case
// a character is wider still.
func textWidth(text string, size int) int {
	hundredths := 0
	for _, r := range text {
		hundredths += runeWidth(r)
	}
	return (hundredths*size + 99) / 100
}

// runeWidth returns the width of a character in Inter, in hundredths of the font's size.
func runeWidth(r rune) int {
	switch {
	case strings.ContainsRune("ijlI.,:;'!| ", r):
		return 30
	case strings.ContainsRune("frt1-()/", r):
		return 45
	case strings.ContainsRune("mwMW@%…", r), r > unicode.MaxLatin1:
		return 105
	case unicode.IsLower(r):
		return 61
	case unicode.IsDigit(r):
		return 67
	}
	return 76
}

// printable replaces the characters that are invisible, or that change the direction of the text after them.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsGraphic(r) {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}

// shortenMiddle fits a name into a width. It keeps both ends, because names often differ only in the last characters.
func shortenMiddle(text string, size, width int) string {
	return shorten(text, size, width, func(r []rune, keep int) string {
		return string(r[:keep-keep/2]) + "…" + string(r[len(r)-keep/2:])
	})
}

// shortenEnd fits a phrase into a width.
func shortenEnd(text string, size, width int) string {
	return shorten(text, size, width, func(r []rune, keep int) string { return strings.TrimSpace(string(r[:keep])) + "…" })
}

func shorten(text string, size, width int, cut func(r []rune, keep int) string) string {
	text = printable(text)
	runes := []rune(text)
	for keep := min(len(runes)-1, width); keep >= 0 && textWidth(text, size) > width; keep-- {
		text = cut(runes, keep)
	}
	return text
}
