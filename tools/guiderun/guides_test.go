package guiderun

import (
	"flag"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the real output into the guides")

const guidesDir = "../../docs/guides"

// scenarios has the scenario of each guide, by the name of its file. A guide with several has them as "guide/part".
// The files guide_*_test.go add them.
var scenarios = map[string]Scenario{}

// guideOf returns the guide that a scenario follows.
func guideOf(scenario string) string {
	guide, _, _ := strings.Cut(scenario, "/")
	return guide
}

// scenariosOf returns the names of the scenarios of a guide, or of one part of it.
func scenariosOf(name string) []string {
	all := slices.Sorted(maps.Keys(scenarios))
	return slices.DeleteFunc(all, func(s string) bool { return s != name && guideOf(s) != name })
}

// followedGuides returns the guides that have a scenario.
func followedGuides() []string {
	guides := map[string]bool{}
	for name := range scenarios {
		guides[guideOf(name)] = true
	}
	return slices.Sorted(maps.Keys(guides))
}

// followedElsewhere names the test that checks the output of a guide without a scenario.
var followedElsewhere = map[string]string{"two-tier-pki": "TestTwoTierPKI"}

func TestMain(m *testing.M) { os.Exit(Main(m)) }

func readGuide(t *testing.T, name string) *Page {
	t.Helper()
	p, err := ReadPage(filepath.Join(guidesDir, name+".md"))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestGuides(t *testing.T) {
	if os.Getenv(insideVariable) == "" {
		t.Skip("run make guides")
	}

	names := strings.Fields(strings.ReplaceAll(os.Getenv("KEYFERRY_GUIDES"), ",", " "))
	if len(names) == 0 {
		names = followedGuides()
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			parts := scenariosOf(name)
			if len(parts) == 0 {
				t.Fatal("this guide has no scenario")
			}

			for _, part := range parts { // in turn, because each may write the page
				t.Run(path.Base(part), func(t *testing.T) {
					scenarios[part].Follow(t, readGuide(t, guideOf(part)), commonAnswers, *update)
				})
			}
		})
	}
}

func TestScenariosFitTheirGuides(t *testing.T) {
	for name, s := range scenarios {
		p := readGuide(t, guideOf(name)).only(s.Sections)
		if err := s.Fits(p); err != nil {
			t.Error(err)
		}
		for _, l := range p.Listings {
			if l.Output != nil && strings.Trim(l.Shown(), ellipsis+" \n") == "" {
				t.Errorf("%s:%d: this block is empty: run make guides GUIDE=%s UPDATE=1", p.Path, l.Output.Line, name)
			}
		}
	}
}

func TestEachBlockHasOneScenario(t *testing.T) {
	for _, guide := range followedGuides() {
		p := readGuide(t, guide)
		followers := map[int]int{}
		for _, name := range scenariosOf(guide) {
			for _, l := range p.only(scenarios[name].Sections).Listings {
				followers[l.Line]++
			}
		}

		for _, l := range p.Listings {
			if n := followers[l.Line]; n != 1 {
				t.Errorf("%s:%d: %d scenarios follow this block", p.Path, l.Line, n)
			}
		}
	}
}

func TestAllOutputHasAScenario(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(guidesDir, "*.md"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no guides were found: %v", err)
	}

	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".md")
		if len(scenariosOf(name)) > 0 || followedElsewhere[name] != "" {
			continue
		}
		p := readGuide(t, name)
		if slices.ContainsFunc(p.Listings, func(l Listing) bool { return l.Output != nil }) ||
			slices.ContainsFunc(p.Others, func(b Block) bool { return b.Kind == "text" }) {
			t.Errorf("%s shows output, but has no scenario", file)
		}
	}
}
