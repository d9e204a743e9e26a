package daemon

import (
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/webconf"
)

// A metricsServer serves metrics on an address that a reload can change.
type metricsServer struct {
	web *webconf.Server
	log *slog.Logger

	mu      sync.Mutex
	cfg     config.Metrics
	running *tcpServer // nil: metrics are off
}

// set applies the settings; nil turns metrics off. If the address cannot be used, the earlier settings stay.
func (m *metricsServer) set(cfg *config.Metrics) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	before := m.cfg
	was := m.running != nil
	if was && cfg != nil && *cfg == before {
		return nil
	}

	if was { // first, because the port may stay the same
		m.running.listener.Close()
		m.running.server.Close()
		m.running = nil
	}

	if cfg == nil {
		return nil
	}

	err := m.start(*cfg)
	if err != nil && was {
		return errors.Join(err, m.start(before))
	}
	return err
}

func (m *metricsServer) start(cfg config.Metrics) error {
	c, err := listenMetrics(cfg, m.web, m.log)
	if err != nil {
		return err
	}
	m.cfg = cfg
	m.running = c
	go func() {
		if err := c.serve(); !errors.Is(err, http.ErrServerClosed) && !errors.Is(err, net.ErrClosed) {
			m.log.Error("metrics are no longer served", "error", err)
		}
	}()
	return nil
}

// listenMetrics serves /metrics, and the health endpoints, which need no token.
func listenMetrics(c config.Metrics, web *webconf.Server, log *slog.Logger) (*tcpServer, error) {
	ln, err := net.Listen("tcp", c.Listen)
	if err != nil {
		return nil, fmt.Errorf("metrics: cannot listen on %s: %w", c.Listen, err)
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", requireMetricsToken(c, web.Metrics(), log))
	mux.Handle(webconf.HealthPath, web.Health())
	s := &http.Server{Handler: mux, ReadTimeout: 10 * time.Second, WriteTimeout: time.Minute, IdleTimeout: 2 * time.Minute,
		MaxHeaderBytes: 8 << 10, ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug)}
	if !c.Local() {
		s.TLSConfig = web.TLS()
	}
	return &tcpServer{s, ln}, nil
}

// requireMetricsToken requires the bearer token, if one is configured. The configuration allows none only on a loopback address.
func requireMetricsToken(c config.Metrics, next http.Handler, log *slog.Logger) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c.TokenFile != "" {
			token, err := c.Token()
			if err != nil {
				log.Warn("metrics are not available", "error", err)
			}
			want := sha256.Sum256([]byte("Bearer " + token))
			got := sha256.Sum256([]byte(r.Header.Get("Authorization")))
			if err != nil || subtle.ConstantTimeCompare(want[:], got[:]) != 1 {
				w.Header().Set("WWW-Authenticate", "Bearer")
				http.Error(w, "wrong or missing token; see token_file in the configuration of this node", http.StatusUnauthorized)
				return
			}
		}

		next.ServeHTTP(w, r)
	})
}
