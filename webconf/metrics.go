package webconf

import (
	"net/http"

	"github.com/keyferry/keyferry/node/status/metrics"
)

// Metrics serves Prometheus what this node knows at that moment. The caller decides who may ask.
func (s *Server) Metrics() http.Handler {
	return metrics.Handler(s.console.Node, &s.console.Situations, s.console.Certificate, s.console.Log)
}
