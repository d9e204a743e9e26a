package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestSample is what the other tests run and report on.
func TestSample(t *testing.T) {
	switch os.Getenv("SAMPLE") {
	case "skips":
		t.Run("good", func(t *testing.T) { t.Log("chatter") })
		t.Run("absent", func(t *testing.T) { t.Skip("no such device") })
	case "fails":
		t.Error("two and two are five")
	case "logs":
		for i := range 20 {
			t.Logf("step %d", i)
			if i == 10 {
				t.Error("in the middle")
			}
		}
	case "crashes":
		t.Log("last words")
		os.Exit(3)
	default:
		if got := reason([]string{"--- SKIP: TestSample (0.00s)\n"}); got != "no reason given" {
			t.Errorf("a skip without a message: %q", got)
		}
	}
}

func TestReport(t *testing.T) {
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir("..") // where the package "testreport" has its source
	for _, c := range []struct {
		sample, shown, summary string
		fails                  bool
	}{
		{"skips", "PASS", "testreport TestSample/absent: no such device\n\n2 passed, 0 failed, 1 skipped\n", false},
		{"fails", "two and two are five", ": two and two are five\n\n0 passed, 1 failed, 0 skipped\n", true},
		{"logs", "step 19", ": in the middle\n\n0 passed, 1 failed, 0 skipped\n", true},
		{"crashes", "last words", ": last words\n\n0 passed, 1 failed, 0 skipped\n", true},
	} {
		file := filepath.Join(t.TempDir(), "events.json")
		cmd := exec.Command("go", "tool", "test2json", "-p", "testreport", program, "-test.v=test2json", "-test.run=^TestSample$")
		cmd.Env = append(os.Environ(), "SAMPLE="+c.sample)
		var shown, summary strings.Builder
		if err := run(&shown, file, cmd); (err != nil) != c.fails || !strings.Contains(shown.String(), c.shown) || strings.Contains(shown.String(), "chatter") {
			t.Errorf("%s: run: %v\n%s", c.sample, err, &shown)
		}
		if err := sum(&summary, []string{file}); (err != nil) != c.fails || !strings.HasSuffix(summary.String(), c.summary) {
			t.Errorf("%s: sum: %v\n%s", c.sample, err, &summary)
		}
	}
}

// The summary has a test's own messages and the errors that they refer to, however much was logged around them.
func TestFailure(t *testing.T) {
	noise := strings.Repeat("        time=1 level=ERROR msg=\"internal error\" reference=AAAAAAAA\n", 100)
	cause := `time=2 level=ERROR msg="internal error" reference=GRQYZEYO error=EOF`
	parent := result{id: id{"p", "TestA"}, output: []string{"    a_test.go:9: the end of the log of node2:\n        cut off\n", noise, "        " + cause + "\n", noise, "--- FAIL: TestA\n"}}
	child := result{id: id{"p", "TestA/b"}, output: []string{noise, "    a_test.go:1: under the reference ", "GRQYZEYO\n        two\n        three\n        four\n", noise}}
	all := []result{child, parent}
	if got, want := failure(child, all), []string{"a_test.go:1: under the reference GRQYZEYO", "  two", "  three", cause}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := failure(parent, all); len(got) > 0 {
		t.Errorf("a test without messages has %q", got)
	}
	records := strings.Repeat("    world_test.go:92: time=1 level=WARN msg=away\n", 100)
	assertion := "a_test.go:3: unexpected: level=WARN msg=away"
	if got := failure(result{output: []string{records, "    " + assertion + "\n", records}}, nil); !slices.Equal(got, []string{assertion}) {
		t.Errorf("an error between log records: %q", got)
	}
	many := result{output: []string{strings.Repeat("    a_test.go:2: "+strings.Repeat("x", 5000)+"\n", 100), "panic: the last one\n"}}
	if got := strings.Join(failure(many, nil), "\n"); len(got) > mostMessages*longestLine || !strings.HasSuffix(got, "panic: the last one") {
		t.Errorf("many long messages: %s", got)
	}
}

// A suite that did not run to its end is never green.
func TestNoResults(t *testing.T) {
	for name, events := range map[string]string{
		"empty":        "",
		"cut off":      `{"Action":"start","Package":"p"}`,
		"not compiled": `{"Action":"build-fail","ImportPath":"p"}` + "\n" + `{"Action":"start","Package":"p"}` + "\n" + `{"Action":"fail","Package":"p"}`,
		"missing":      "",
	} {
		file := filepath.Join(t.TempDir(), "events.json")
		if name != "missing" {
			if err := os.WriteFile(file, []byte(events), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		var summary strings.Builder
		if err := sum(&summary, []string{file}); !errors.Is(err, errFailed) || !strings.HasSuffix(summary.String(), "0 passed, 1 failed, 0 skipped\n") {
			t.Errorf("%s: %v\n%s", name, err, &summary)
		}
	}
}
