package guiderun

import (
	"regexp"
	"slices"
	"strings"
)

// In a page, ellipsis stands for any text within a line. As a line of its own, it stands for any number of lines.
const ellipsis = "…"

// Shows reports whether out has the lines of shown in their order, among others. Only spacing may differ.
func Shows(shown, out string) bool {
	return comparison{}.fits(ellipsis+"\n"+strings.ReplaceAll(shown, "\n", "\n"+ellipsis+"\n"), out)
}

// A comparison holds the patterns of values that differ in each run. If a pattern has a group, only that varies.
type comparison []*regexp.Regexp

// varying is applied in this order, because one value can look like a part of another.
var varying = []string{
	`\bv\d+\.\d+\.\d+[\w.+-]*`,                  // the version of the program
	`\b[0-9A-Fa-f]{2}(?::[0-9A-Fa-f]{2}){7,}\b`, // fingerprints
	`AAAA[\w+/]{20,}=*|SHA256:[\w+/]{43}`,       // keys of SSH
	`\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?Z?)?|\d{8}T\d{6}Z|\b\d\d:\d\d:\d\d\b`,
	`\bjust now\b|\b\d+ (?:s|min) ago\b|\ba moment\b|\b\d\d:\d\d UTC\b`,
	`\b[0-9a-f]{4}(?: [0-9a-f]{4}){3,}\b`,                                 // check values
	`\b[0-9a-f]{8,}\b|\b[0-9A-F]{8,}\b|\b[a-z2-7]{26}\b|\b[A-Z2-7]{26}\b`, // digests, serial numbers and IDs
	`\b\d+(?:\.\d+)? ?(?:ms|s|seconds?|bytes|[kKMG]i?B)\b|\b\d+m\d+s\b`,   // short durations, and sizes
	`\b(?:entry|process) (\d+)`,
	`\bonline +(leader|yes)\b`,
	`^Leader +(node\d)`,
}

func newComparison(more []string) comparison {
	var c comparison
	for _, pattern := range slices.Concat(more, secrets, varying) {
		c = append(c, regexp.MustCompile(pattern))
	}
	return c
}

// replace passes what the pattern finds, or its group, through f.
func replace(pattern *regexp.Regexp, text string, f func(string) string) string {
	for _, at := range slices.Backward(pattern.FindAllStringSubmatchIndex(text, -1)) {
		from, to := at[len(at)-2], at[len(at)-1]
		text = text[:from] + f(text[from:to]) + text[to:]
	}
	return text
}

func squeeze(line string) string { return strings.Join(strings.Fields(line), " ") }

// steady returns a line without its varying values and its spacing.
func (c comparison) steady(line string) string {
	for _, pattern := range c {
		line = replace(pattern, line, func(string) string { return "\x00" })
	}
	return squeeze(line)
}

func (c comparison) sameLine(shown, real string) bool {
	matches := func(shown, real string) bool {
		return regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(shown), ellipsis, ".*") + "$").MatchString(real)
	}
	if !strings.Contains(shown, ellipsis) {
		return c.steady(shown) == c.steady(real)
	}
	return matches(squeeze(shown), squeeze(real)) || matches(c.steady(shown), c.steady(real))
}

func splitLines(text string) []string {
	text = strings.Trim(text, "\n")
	if text == "" {
		return nil
	}
	return strings.Split(text, "\n")
}

func isGap(line string) bool { return strings.TrimSpace(line) == ellipsis }

// fits reports whether the page shows all of out, except for what it leaves out with an ellipsis.
func (c comparison) fits(shown, out string) bool {
	real := splitLines(out)
	reached := make([]bool, len(real)+1) // whether the lines so far can stand for that many real ones
	reached[0] = true
	for _, line := range splitLines(shown) {
		next := make([]bool, len(reached))
		for n := range next {
			if isGap(line) {
				next[n] = slices.Contains(reached[:n+1], true)
			} else {
				next[n] = n > 0 && reached[n-1] && c.sameLine(line, real[n-1])
			}
		}
		reached = next
	}
	return reached[len(real)]
}

// updated returns what the page should show. It keeps a block that fits, and otherwise the places where the block was shortened.
func (c comparison) updated(shown, out string) string {
	if c.fits(shown, out) {
		return shown
	}

	old, real := splitLines(shown), splitLines(out)
	var lines []string
	var from pair
	for _, to := range c.common(old, real) {
		lines = append(lines, between(old[from.old:to.old], real[from.real:to.real])...)
		if strings.Contains(old[to.old], ellipsis) && c.steady(old[to.old]) != c.steady(real[to.real]) {
			lines = append(lines, old[to.old])
		} else {
			lines = append(lines, real[to.real]) // so that the columns of a table agree
		}
		from = pair{to.old + 1, to.real + 1}
	}

	lines = append(lines, between(old[from.old:], real[from.real:])...)
	if len(lines) == 0 {
		return ""
	}
	return strings.Join(lines, "\n") + "\n"
}

// A pair is the indexes of a line of the page and of a real one.
type pair struct{ old, real int }

// common returns the longest sequence of lines that both have.
func (c comparison) common(old, real []string) []pair {
	best := make([][]pair, len(real)+1) // for the old lines from i on, by the first real line
	for i, line := range slices.Backward(old) {
		next := slices.Clone(best)
		for j := range slices.Backward(real) {
			if len(next[j+1]) > len(next[j]) {
				next[j] = next[j+1]
			}
			if !isGap(line) && len(best[j+1]) >= len(next[j])-1 && c.sameLine(line, real[j]) {
				next[j] = append([]pair{{i, j}}, best[j+1]...)
			}
		}
		best = next
	}
	return best[0]
}

// between replaces old lines that no longer fit. Where they were shortened, as many real lines stay before and after the gap.
// If lines between two gaps no longer fit, their place is not known, so all real lines stay, and the writer shortens them again.
func between(old, real []string) []string {
	head := slices.IndexFunc(old, isGap)
	if head < 0 {
		return real
	}

	tail := 0
	for !isGap(old[len(old)-1-tail]) {
		tail++
	}
	if head+tail >= len(real) || head+1+tail < len(old) {
		return real
	}
	return slices.Concat(real[:head], old[head:head+1], real[len(real)-tail:])
}
