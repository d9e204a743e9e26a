// Package text formats counts and lists in English, and shortens strings.
//
// Package cluster has its own versions, because their output is hashed into the audit log.
package text

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Plural returns a count with its noun: "1 key", "2 keys", "3 entries".
func Plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	if stem, ok := strings.CutSuffix(noun, "ry"); ok {
		noun = stem + "rie"
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// And lists all items: "a, b and c".
func And(items []string) string {
	if n := len(items); n > 1 {
		return strings.Join(items[:n-1], ", ") + " and " + items[n-1]
	}
	return strings.Join(items, "")
}

// Some lists up to limit items, and counts the rest: "a, b and 3 more".
func Some(items []string, limit int) string {
	if len(items) > limit {
		return fmt.Sprintf("%s and %d more", strings.Join(items[:limit], ", "), len(items)-limit)
	}
	return strings.Join(items, ", ")
}

// ListOrCount lists up to limit items, and only counts a longer list: "a, b" or "5 nodes".
func ListOrCount(items []string, limit int, noun string) string {
	if len(items) > limit {
		return Plural(len(items), noun)
	}
	return strings.Join(items, ", ")
}

// Clip cuts s after limit bytes, but not inside a character. If it cuts, it appends ellipsis.
func Clip(s string, limit int, ellipsis string) string {
	if len(s) > limit {
		return strings.ToValidUTF8(s[:limit], "") + ellipsis
	}
	return s
}

// Sanitize replaces unprintable characters with spaces, and truncates s after limit bytes.
func Sanitize(s string, limit int) string {
	out := make([]rune, 0, min(len(s), limit))
	size := 0
	for _, r := range s {
		if !unicode.IsPrint(r) {
			r = ' '
		}
		size += utf8.RuneLen(r)
		if size > limit {
			return string(out) + "…"
		}
		out = append(out, r)
	}
	return string(out)
}

// Paragraph sanitizes and truncates s for a message on a page.
func Paragraph(s string) string { return Sanitize(s, 2000) }

// Grouped inserts a space after every four characters.
func Grouped(s string) string {
	var b strings.Builder
	for i, r := range s {
		if i > 0 && i%4 == 0 {
			b.WriteByte(' ')
		}
		b.WriteRune(r)
	}
	return b.String()
}

var plainWord = regexp.MustCompile(`^[\w./:@+-]+$`)

// ShellWord quotes s for a shell, if necessary.
func ShellWord(s string) string {
	if plainWord.MatchString(s) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
