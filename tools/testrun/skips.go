package main

import (
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/internal/text"
)

// skipRules say which skips leave no test unrun by accident.
type skipRules struct {
	targets []string // that make check-release runs
	listed  []string // "package test"
}

var (
	runsTarget  = regexp.MustCompile(`(?:[;)]| do) run ([\w-]+)`)
	namesTarget = regexp.MustCompile(`\bmake ([\w-]+)`)
	listsTest   = regexp.MustCompile(`(?m)^(\w\S* \S+): \S`)
)

func captures(re *regexp.Regexp, s string) (list []string) {
	for _, m := range re.FindAllStringSubmatch(s, -1) {
		list = append(list, m[1])
	}
	return list
}

func readSkipRules(scriptPath, listPath string) (skipRules, error) {
	script, err := os.ReadFile(scriptPath)
	if err != nil {
		return skipRules{}, err
	}
	list, err := os.ReadFile(listPath)
	return skipRules{captures(runsTarget, string(script)), captures(listsTest, string(list))}, err
}

// target returns the target that runs a skipped test, or "".
func (r skipRules) target(s skip) string {
	if s.reason == testenv.LeftOut && s.suite == "test-short" {
		return "test-all"
	}
	for _, target := range captures(namesTarget, s.reason) {
		if slices.Contains(r.targets, target) && target != "race" && target != "stress" { // those enable no test
			return target
		}
	}
	return ""
}

// report prints what was left out, and returns the number of skips that the rules do not allow.
func (r skipRules) report(w io.Writer, skips []skip) (unexpected int) {
	if len(skips) > 0 {
		fmt.Fprintln(w, "\n=== Left out")
	}

	packages := map[string][]string{} // by target, once for each test
	for _, s := range skips {
		if target := r.target(s); target != "" {
			packages[target] = append(packages[target], s.pkg)
		} else if slices.Contains(r.listed, s.pkg+" "+s.name) {
			fmt.Fprintf(w, "%-18s %s %s: %s\n", "see "+skipsFile, s.pkg, s.name, s.reason)
		} else {
			fmt.Fprintf(w, "%-18s %s %s: %s\n", "no target", s.pkg, s.name, s.reason)
			unexpected++
		}
	}

	for _, target := range slices.Sorted(maps.Keys(packages)) {
		fmt.Fprintf(w, "%-18s %s in %s\n", "make "+target, text.Plural(len(packages[target]), "test"), mostFrequent(packages[target]))
	}
	return unexpected
}

// mostFrequent names the packages that occur most often, and counts the others.
func mostFrequent(packages []string) string {
	const named = 4
	count := map[string]int{}
	for _, p := range packages {
		count[p]++
	}
	names := slices.Sorted(maps.Keys(count))
	slices.SortStableFunc(names, func(a, b string) int { return count[b] - count[a] })
	if len(names) <= named {
		return strings.Join(names, ", ")
	}
	return strings.Join(names[:named], ", ") + " and " + text.Plural(len(names)-named, "other package")
}
