package fsm

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The rules for imports allow package net here, because commands contain addresses. Nothing else of it may be used.
func TestNetOnlySplitsAddresses(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil || len(files) == 0 {
		t.Fatalf("no source files: %v", err)
	}

	uses := regexp.MustCompile(`\bnet\.[A-Z]\w*`)
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, use := range uses.FindAllString(string(source), -1) {
			if use != "net.SplitHostPort" {
				t.Errorf("%s uses %s, but the state machine must not reach the network", file, use)
			}
		}
	}
}
