package node

import (
	"bytes"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// A stranger who asks to join writes one short line to the log, whatever they send.
func TestStrangersLogLittle(t *testing.T) {
	var log bytes.Buffer
	m := &Member{log: slog.New(slog.NewTextHandler(&log, nil))}
	body := `{"code":"` + strings.Repeat("c", 20_000) + `","node":{"name":"` + strings.Repeat("n", 30_000) + `"}}`
	w := httptest.NewRecorder()
	(&door{m}).joins().ServeHTTP(w, httptest.NewRequest(http.MethodPost, joinPath, strings.NewReader(body)))
	if w.Code != http.StatusForbidden || !strings.Contains(log.String(), "nnn...") || log.Len() > 1000 {
		t.Errorf("status %d, %d bytes: %.300s", w.Code, log.Len(), log.String())
	}
}
