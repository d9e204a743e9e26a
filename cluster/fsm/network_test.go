package fsm

import (
	"os"
	"regexp"
	"testing"
)

// The rules for imports allow package net here, because commands contain addresses. Nothing else of it may be used.
func TestNetOnlySplitsAddresses(t *testing.T) {
	uses := regexp.MustCompile(`\bnet\.[A-Z]\w*`)
	for _, file := range sourceFiles(t) {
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
