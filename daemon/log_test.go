package daemon

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
)

// What strangers send may get into the log, but not without end.
func TestLogIsBounded(t *testing.T) {
	var b bytes.Buffer
	log := newLogger(slog.LevelInfo, &b)
	long := strings.Repeat("é", 50_000)
	log.Info(long)
	log.Info("refused", "node", long)
	log.Info("refused", "error", errors.New(long))
	log.Info("refused", "error", errors.New("short"), "bytes", 7)

	lines := strings.Split(strings.TrimSpace(b.String()), "\n")
	for i, line := range lines[:3] {
		if len(line) > maxLogValue+200 || !strings.Contains(line, "é...") {
			t.Errorf("line %d has %d bytes: %.50s", i, len(line), line)
		}
	}

	if !strings.Contains(lines[3], "error=short bytes=7") {
		t.Errorf("a short line: %s", lines[3])
	}
}
