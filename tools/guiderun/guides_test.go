package guiderun

import (
	"flag"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the real output into the guides")

const guidesDir = "../../docs/guides"

// scenarios has the scenario of each guide, by the name of its file. The files guide_*_test.go add them.
var scenarios = map[string]Scenario{}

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
		names = slices.Sorted(maps.Keys(scenarios))
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, ok := scenarios[name]
			if !ok {
				t.Fatal("this guide has no scenario")
			}
			s.Follow(t, readGuide(t, name), commonAnswers, *update)
		})
	}
}

func TestScenariosFitTheirGuides(t *testing.T) {
	for name, s := range scenarios {
		p := readGuide(t, name)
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

func TestAllOutputHasAScenario(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(guidesDir, "*.md"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no guides were found: %v", err)
	}

	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".md")
		if _, has := scenarios[name]; has || followedElsewhere[name] != "" {
			continue
		}
		p := readGuide(t, name)
		if slices.ContainsFunc(p.Listings, func(l Listing) bool { return l.Output != nil }) ||
			slices.ContainsFunc(p.Others, func(b Block) bool { return b.Kind == "text" }) {
			t.Errorf("%s shows output, but has no scenario", file)
		}
	}
}
