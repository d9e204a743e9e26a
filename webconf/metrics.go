package webconf

import (
	"net/http"

	"github.com/keyferry/keyferry/internal/status/metrics"
)

// Metrics serves Prometheus what this node knows at that moment. The caller decides who may ask.
func (s *Server) Metrics() http.Handler { return metrics.Handler(s.node, &s.now, s.certificate, s.log) }
