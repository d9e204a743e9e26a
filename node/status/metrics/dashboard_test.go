package metrics

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
)

type dashboardQuery struct {
	Expr   string `json:"expr"`
	Legend string `json:"legendFormat"`
}

func dashboardQueries(t *testing.T) (queries []dashboardQuery) {
	t.Helper()
	text, err := os.ReadFile("../../../docs/grafana-dashboard.json")
	if err != nil {
		t.Fatal(err)
	}

	var dashboard struct {
		Panels     []struct{ Targets []dashboardQuery }
		Templating struct{ List []struct{ Query string } }
	}
	if err := json.Unmarshal(text, &dashboard); err != nil {
		t.Fatal(err)
	}

	for _, p := range dashboard.Panels {
		queries = append(queries, p.Targets...)
	}

	if len(queries) == 0 {
		t.Fatal("the dashboard has no queries")
	}

	for _, v := range dashboard.Templating.List {
		if m := regexp.MustCompile(`label_values\((\w+), (\w+)\)`).FindStringSubmatch(v.Query); m != nil {
			queries = append(queries, dashboardQuery{Expr: "count by (" + m[2] + ") (" + m[1] + ")"})
		}
	}
	return queries
}

// TestDashboardNames: each query has one metric that exists, and selects, groups and shows only its labels.
func TestDashboardNames(t *testing.T) {
	labelsOf := map[string][]string{}
	word := regexp.MustCompile(`\w+`)
	for _, d := range declared {
		name, _, labels := describe(t, d)
		labelsOf[name] = append(labels, "job", "instance") // Prometheus adds those
	}

	for _, q := range dashboardQueries(t) {
		names := regexp.MustCompile(`keyferry_\w+`).FindAllString(q.Expr, -1)
		if len(names) != 1 || labelsOf[names[0]] == nil {
			t.Errorf("%s: want one metric that exists, found %q", q.Expr, names)
			continue
		}
		for _, m := range regexp.MustCompile(`(\w+)[=!]~?=?"|by \((.*?)\)|\{\{(\w+)\}\}`).FindAllStringSubmatch(q.Expr+q.Legend, -1) {
			for _, label := range word.FindAllString(strings.Join(m[1:], " "), -1) {
				if !slices.Contains(labelsOf[names[0]], label) {
					t.Errorf("%s: the metric has no label %q", q.Expr, label)
				}
			}
		}
	}
}

// TestDashboardParses gives the queries to promtool as recording rules. It reads JSON as YAML.
func TestDashboardParses(t *testing.T) {
	promtool := hsmtest.Tool(t, "promtool")
	var rules []string
	for _, q := range dashboardQueries(t) {
		expr, err := json.Marshal(strings.ReplaceAll(q.Expr, "$__rate_interval", "5m"))
		if err != nil {
			t.Fatal(err)
		}
		rules = append(rules, `{"record": "panel", "expr": `+string(expr)+`}`)
	}

	file := filepath.Join(t.TempDir(), "rules.yaml")
	if err := os.WriteFile(file, []byte(`{"groups": [{"name": "dashboard", "rules": [`+strings.Join(rules, ",\n")+`]}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), promtool, "check", "rules", "--lint=none", file).CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}
