package webconf

import (
	"bytes"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/node/status/metrics"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

// scrape reads the answer as a Prometheus would, by name and labels: keyferry_keys{node=node1 slot=ca state=missing}.
func scrape(t testing.TB, h http.Handler) map[string]float64 {
	t.Helper()
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	if w.Code != http.StatusOK {
		t.Fatalf("%d %s", w.Code, w.Body)
	}
	if problems, err := promlint.New(bytes.NewReader(w.Body.Bytes())).Lint(); err != nil || len(problems) > 0 {
		t.Errorf("promlint: %v, %v", problems, err)
	}
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(w.Body)
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]float64{}
	for name, f := range families {
		for _, m := range f.Metric {
			values[seriesName(name, m)] = m.GetGauge().GetValue() + m.GetCounter().GetValue()
		}
	}
	return values
}

func seriesName(name string, m *dto.Metric) string {
	var labels []string
	for _, l := range m.Label {
		labels = append(labels, l.GetName()+"="+l.GetValue())
	}
	return name + "{" + strings.Join(labels, " ") + "}"
}

func metricsOf(v *situation.Situation) http.Handler {
	return metrics.Serve(func(put metrics.Sink) { metrics.MeasureSituation(v, put) }, slog.New(slog.DiscardHandler))
}

// TestMetrics: what the numbers are where all is well, and where much is wrong.
func TestMetrics(t *testing.T) {
	well := pagetest.PlainSituation(3, 2, 10)
	slot := well.State.Slots["Slot01"]
	slot.Sync.Ready = 2
	well.State.Slots["Slot01"] = slot
	ill := pagetest.Degraded(pagetest.WithHistory(pagetest.PlainSituation(3, 2, 14), 5, "text"))
	for _, k := range ill.Coverage {
		k.Lacking["node2"] = ill.Now.Add(-time.Hour)
	}
	for _, c := range []struct {
		name string
		v    *situation.Situation
		want map[string]float64
	}{
		{"well", well, map[string]float64{
			"keyferry_cluster_quorum{}": 1, "keyferry_cluster_leader{node=node1}": 1, "keyferry_cluster_leader{node=node2}": 0, "keyferry_node_answers{node=node3}": 1, "keyferry_problems{severity=bad}": 0,
			"keyferry_slot_keys{ready=true slot=Slot01}": 5, "keyferry_slot_keys{ready=false slot=Slot01}": 0, "keyferry_slot_ready_nodes{slot=Slot01}": 2, "keyferry_slot_ready_nodes{slot=Slot02}": 3,
			"keyferry_keys{node=node2 slot=Slot01 state=present}": 5, "keyferry_keys_alone{node=node1 slot=Slot01}": 0, "keyferry_slot_open{node=node1 slot=Slot02}": 1, "keyferry_packages_underway{slot=Slot01}": 0,
		}},
		{"ill", ill, map[string]float64{
			"keyferry_cluster_quorum{}": 0, "keyferry_cluster_leader{node=node1}": 0, "keyferry_node_answers{node=node2}": 0,
			"keyferry_slot_keys{ready=true slot=Slot01}": 0, "keyferry_slot_keys{ready=false slot=Slot01}": 7, "keyferry_keys{node=node2 slot=Slot01 state=missing}": 1, "keyferry_keys{node=node2 slot=Slot02 state=differs}": 1,
			"keyferry_keys_alone{node=node1 slot=Slot01}": 7, "keyferry_slot_open{node=node1 slot=Slot01}": 0, "keyferry_slot_open{node=node2 slot=Slot01}": 1, "keyferry_slot_open{node=node3 slot=Slot01}": 0,
			"keyferry_gap_age_seconds{slot=Slot01 state=missing}": 3600, "keyferry_packages_underway{slot=Slot01}": 2,
		}},
	} {
		got := scrape(t, metricsOf(c.v))
		for series, want := range c.want {
			if value, ok := got[series]; !ok || value != want {
				t.Errorf("%s: %s is %v (there: %t), want %v", c.name, series, value, ok, want)
			}
		}
		if got["process_start_time_seconds{}"] == 0 {
			t.Errorf("%s: nothing of the process", c.name)
		}
	}
	if _, gap := scrape(t, metricsOf(well))["keyferry_gap_age_seconds{slot=Slot01 state=missing}"]; gap {
		t.Error("a gap where there is none")
	}
}

// TestMetricsInTrouble: a label that wants to be more is text; a panic ends neither the daemon nor tells why; before the
// node is a member it says so.
func TestMetricsInTrouble(t *testing.T) {
	if got := scrape(t, metricsOf(pagetest.WithHostile(pagetest.Degraded(pagetest.WithHistory(pagetest.PlainSituation(3, 1, 6), 6, pagetest.Evil)), pagetest.Evil))); got["keyferry_slot_ready_nodes{slot="+pagetest.Evil+"}"] != 3 {
		t.Errorf("%v", got)
	}
	var log logBuffer
	w := httptest.NewRecorder()
	metrics.Serve(func(metrics.Sink) { panic("secret") }, slog.New(slog.NewTextHandler(&log, nil))).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	if w.Code != http.StatusInternalServerError || strings.Contains(w.Body.String(), "secret") || !strings.Contains(log.String(), "secret") {
		t.Errorf("%d %s\n%s", w.Code, w.Body, log.String())
	}
}

// TestMetricsSize: how many series there are depends on slots and nodes, and never on keys.
func TestMetricsSize(t *testing.T) {
	few, many := scrape(t, metricsOf(pagetest.Degraded(pagetest.PlainSituation(3, 4, 100)))), scrape(t, metricsOf(pagetest.Degraded(pagetest.PlainSituation(3, 4, 5000))))
	if len(few) != len(many) || len(few) > 300 {
		t.Errorf("%d series with 100 keys, %d with 5,000", len(few), len(many))
	}
}

// BenchmarkMetrics is a scrape with 5,000 keys on 5 nodes, where the comparison of all keys is known already.
func BenchmarkMetrics(b *testing.B) {
	for _, keys := range []int{100, 5000} {
		b.Run(fmt.Sprint(keys), func(b *testing.B) {
			h := metricsOf(pagetest.WithHistory(pagetest.PlainSituation(5, 20, keys), 200, "text"))
			for b.Loop() {
				w := httptest.NewRecorder()
				if h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil)); w.Code != http.StatusOK {
					b.Fatal(w.Code)
				}
			}
		})
	}
}
