package metrics

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/prometheus/client_golang/prometheus"
)

var update = flag.Bool("update", false, "write the reference of metrics")

// describe returns the parts of a description, which the library exports only as text.
func describe(t *testing.T, d *prometheus.Desc) (name, help string, labels []string) {
	t.Helper()
	m := regexp.MustCompile(`fqName: "(\w+)", help: ("(?:[^"\\]|\\.)*"), .*variableLabels: \{(.*)\}\}$`).FindStringSubmatch(d.String())
	if m == nil {
		t.Fatalf("cannot read %s", d)
	}
	help, err := strconv.Unquote(m[2])
	if err != nil {
		t.Fatal(err)
	}
	return m[1], help, regexp.MustCompile(`\w+`).FindAllString(m[3], -1)
}

//make:docs
func TestMetricReference(t *testing.T) {
	var rows []string
	for _, d := range declared {
		name, help, labels := describe(t, d)
		for i, label := range labels {
			labels[i] = "`" + label + "`"
		}
		if slices.Contains(counters, d) != strings.HasSuffix(name, "_total") {
			t.Errorf("%s: the reference says that the names of counters, and no others, end in _total", name)
		}
		rows = append(rows, fmt.Sprintf("| `%s` | %s | %s |\n", name, strings.Join(labels, ", "), help))
	}

	slices.Sort(rows)
	table := "| metric | labels | meaning |\n|---|---|---|\n" + strings.Join(rows, "")
	hsmtest.Passage{Path: "../../../docs/reference/metrics.md", By: "make docs, from node/status/metrics"}.Check(t, table, *update)
}
