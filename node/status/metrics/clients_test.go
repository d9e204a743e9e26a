package metrics

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/prometheus/client_golang/prometheus"
)

func TestCountersBeginAtZero(t *testing.T) {
	series := map[string][]float64{}
	measureClients(map[string]model.Client{"idle": {}, "web": {}}, map[string]int{"web": 7}, map[signing.Refused]int{{Client: "web", Code: "busy"}: 2},
		func(_ *prometheus.Desc, value float64, labels ...string) {
			name := strings.Join(labels, "/")
			series[name] = append(series[name], value)
		})
	for name, want := range map[string]float64{"web": 7, "web/busy": 2, "web/no_key": 0, "idle": 0, "idle/throttled": 0, "/unknown_client": 0} {
		if got := series[name]; len(got) != 1 || got[0] != want {
			t.Errorf("%s has the samples %v, want one of %v", name, got, want)
		}
	}
}
