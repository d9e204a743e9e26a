package main

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"
)

func TestSupervise(t *testing.T) {
	for _, c := range []struct {
		script string
		grace  time.Duration
		want   string
	}{
		{"true", time.Minute, "<nil>"},
		{"exit 3", time.Minute, "exit status 3"},
		{"kill -9 $$", time.Minute, "signal: killed"},
		{"sleep 0.1 &", time.Minute, "<nil>"},
		{"setsid sleep 1000 &", 100 * time.Millisecond, "a test left this process behind"},
	} {
		var out strings.Builder
		if err := supervise(&out, []string{"sh", "-c", c.script}, c.grace); !strings.HasPrefix(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %s", c.script, err, c.want)
		}
		var seconds, calibration float64
		if _, err := fmt.Sscanf(out.String(), "\n"+timeLine, &seconds, &calibration); err != nil || calibration <= 0 {
			t.Errorf("%s: it printed %q", c.script, out.String())
		}
	}
}

func write(t *testing.T, name, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestSkips uses the real rules. Its test program takes far longer than the table says, which must not fail a run.
func TestSkips(t *testing.T) {
	t.Chdir("../..")
	t.Setenv("CI", "true")
	const events = `{"Action":"output","Package":"node","Test":%[1]q,"Output":"    a_test.go:1: make crash was only logged\n"}
{"Action":"output","Package":"node","Test":%[1]q,"Output":"    a_test.go:2: %[2]s\n"}
{"Action":"output","Package":"node","Test":%[1]q,"Output":"--- SKIP: %[1]s (0.00s)\n"}
{"Action":"skip","Package":"node","Test":%[1]q}
{"Action":"output","Package":"node","Output":"processor time: 99999 s, calibration: 0.02 s\n"}
`

	for _, c := range []struct {
		suite, test, reason string
		allowed             bool
	}{
		{"test-short", "TestA", "make test-all runs this", true},
		{"test-nodes", "TestA", "make test-all runs this", false},
		{"test-nodes", "TestA", "takes minutes: run make java-keys", true},
		{"test-nodes", "TestA", "run make test-s3", true},
		{"test-nodes", "TestA", "run make sim", false},
		{"test-nodes", "TestA", "too slow for make race", false},
		{"test-nodes", "TestA", "fails now and then", false},
		{"test-nodes", "TestEveryKindEveryWay/Ed25519", "no module", true},
		{"test-nodes", "TestEveryKindEveryWay", "no module", false},
	} {
		if err := run([]string{"report", write(t, c.suite+".json", fmt.Sprintf(events, c.test, c.reason))}); (err == nil) != c.allowed {
			t.Errorf("%+v: %v", c, err)
		}
	}

	if run([]string{"report", write(t, "test-nodes.json", "")}) == nil {
		t.Error("a suite without results has passed")
	}
}

func TestTimes(t *testing.T) {
	table := times{map[program]float64{{"a", "same"}: 100, {"a", "more"}: 100, {"a", "small"}: 1, {"a", "gone"}: 9, {"b", "same"}: 7}, 1}
	halfAsFast := times{map[program]float64{{"a", "same"}: 240, {"a", "more"}: 250, {"a", "small"}: 4, {"a", "new"}: 6}, 2}
	var out strings.Builder
	halfAsFast.compare(&out, table)

	var marked []string
	for line := range strings.Lines(out.String()) {
		if strings.Contains(line, "grown") {
			marked = append(marked, strings.Fields(line)[1])
		}
	}

	if fmt.Sprint(marked) != "[more new]" {
		t.Error(out.String())
	}

	got, err := readTimes(write(t, "times", string(table.with(halfAsFast).encode())))
	want := times{map[program]float64{{"a", "same"}: 120, {"a", "more"}: 125, {"a", "small"}: 2, {"a", "new"}: 3, {"b", "same"}: 7}, 1}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("recorded %v, %v", got, err)
	}
}
