package main

import (
	"os"
	"os/exec"
	"regexp"
	"testing"
)

// TestCheckRelease gives .ci/check-release a stand-in for make, which prints what a run of tests would.
func TestCheckRelease(t *testing.T) {
	t.Parallel()
	dir := tree(t.TempDir())
	run(t, ".", "cp", "--parents", ".ci/check-release", "packaging/version", string(dir))
	must(t, dir.write("path/make", []byte(`#!/bin/sh
case $3 in
crash) printf '%s\n' '--- PASS: TestA' '    --- SKIP: TestA/b' '--- PASS: TestC' ;;
explore) echo '--- SKIP: TestA' ;;
search) echo '--- PASS: TestA'; exit 2 ;;
search-fixes) printf '%s\n' '--- PASS: TestA' 'ok  cluster [no tests to run]' ;;
esac
`)))
	must(t, os.Chmod(dir.path("path/make"), 0o755))

	check := func(passes bool, runs []string, rows ...string) {
		t.Helper()
		cmd := exec.Command(dir.path(".ci/check-release"), runs...)
		cmd.Env = append(os.Environ(), "EFFORT=", "PATH="+dir.path("path")+":"+os.Getenv("PATH"))
		out, err := cmd.CombinedOutput()
		if (err == nil) != passes {
			t.Errorf("%s: %v\n%s", runs, err, out)
		}
		contains(t, regexp.MustCompile(` +`).ReplaceAllString(string(out), " "), rows...)
	}

	check(true, []string{"crash"}, "| crash | passed | 2 | 1 | 00:00:")
	check(false, []string{"explorer", "search", "crash"}, "| explore | FAILED | 0 | 1 |", "| search | FAILED |", "| search-fixes | FAILED |", "| crash | passed |")
	check(false, []string{"crash", "sock"}, "no run called sock")
}
