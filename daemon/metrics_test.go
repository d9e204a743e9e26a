package daemon

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/keyferry/keyferry/daemon/config"
)

const metricsToken = "a token that nobody guesses"

// TestMetricsToken: nobody gets in without the token as it is now, nor where it cannot be read or is too short.
func TestMetricsToken(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	c := config.Metrics{Listen: "127.0.0.1:1", TokenFile: file}
	h := requireMetricsToken(c, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), slog.New(slog.DiscardHandler))
	for _, step := range []struct {
		token, shown string
		status       int
	}{
		{"", "Bearer ", http.StatusUnauthorized},
		{"short", "Bearer short", http.StatusUnauthorized},
		{metricsToken, "", http.StatusUnauthorized},
		{metricsToken, metricsToken, http.StatusUnauthorized},
		{metricsToken, "Bearer " + metricsToken + "x", http.StatusUnauthorized},
		{metricsToken, "Bearer " + metricsToken, http.StatusOK},
		{metricsToken + " 2", "Bearer " + metricsToken, http.StatusUnauthorized},
	} {
		if step.token != "" {
			if err := os.WriteFile(file, []byte(step.token+"\n"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		r := httptest.NewRequest(http.MethodGet, "/metrics", nil)
		w := httptest.NewRecorder()
		r.Header.Set("Authorization", step.shown)
		h.ServeHTTP(w, r)
		if w.Code != step.status {
			t.Errorf("%+v: %d", step, w.Code)
		}
	}
}
