package main

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// slowest is how many tests are listed with their times.
const slowest = 15

// summarize counts tests and subtests. A package counts only if it failed without a failed test, as when it does not compile.
func summarize(out io.Writer, results []result) {
	by := map[string][]result{}
	var timed []result
	for _, r := range results {
		if r.Test == "" && (r.action != fail || hasFailedTest(results, r.Package)) {
			continue
		}
		by[r.action] = append(by[r.action], r)
		if r.Test != "" && !strings.Contains(r.Test, "/") {
			timed = append(timed, r)
		}
	}
	slices.SortStableFunc(timed, func(a, b result) int { return cmp.Compare(b.seconds, a.seconds) })
	list(out, "Slowest", timed[:min(slowest, len(timed))], func(r result) string { return fmt.Sprintf("%6.1f s  %s", r.seconds, r.id) })
	list(out, "Skipped", by[skip], func(r result) string { return fmt.Sprintf("%s: %s", r.id, reason(r.output)) })
	list(out, "Failed", by[fail], func(r result) string {
		return strings.Join(append([]string{r.id.String()}, failure(r, results)...), "\n      ")
	})
	fmt.Fprintf(out, "\n%d passed, %d failed, %d skipped\n", len(by[pass]), len(by[fail]), len(by[skip]))
}

func hasFailedTest(results []result, pkg string) bool {
	return slices.ContainsFunc(results, func(r result) bool { return r.Package == pkg && r.Test != "" && r.action == fail })
}

func list(out io.Writer, title string, results []result, line func(result) string) {
	if len(results) > 0 {
		fmt.Fprintf(out, "\n%s:\n", title)
	}
	for _, r := range results {
		fmt.Fprintln(out, " ", line(r))
	}
}

var logLine = regexp.MustCompile(`^\s+\S+\.go:\d+: (.+)`)

// reason is the last thing that a skipped test has logged.
func reason(output []string) string {
	for _, line := range slices.Backward(output) {
		if m := logLine.FindStringSubmatch(line); m != nil {
			return m[1]
		}
	}
	return "no reason given"
}
