package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// A program is the tests of a package, as one suite builds and selects them.
type program struct{ suite, pkg string }

type test struct {
	program
	name string
}

type skip struct {
	test
	reason string
}

type results struct {
	times  times
	skips  []skip
	failed bool
}

// message matches what a test passes to Log or Skip, but not the logs of its nodes.
var message = regexp.MustCompile(`^ +\S+\.go:\d+: (.*)`)

// readResults reads files of go test -json, which have the names of their suites.
func readResults(paths []string) (results, error) {
	r := results{times: times{seconds: map[program]float64{}}}
	lastMessage := map[test]string{}
	for _, path := range paths {
		events, err := os.ReadFile(path)
		if err != nil {
			return r, fmt.Errorf("reading the results of a suite: %w", err)
		}

		timed := false
		for line := range bytes.Lines(events) {
			var e struct{ Action, Package, Test, Output string }
			if err := json.Unmarshal(line, &e); err != nil {
				return r, fmt.Errorf("reading %s: %w", path, err)
			}

			t := test{program{strings.TrimSuffix(filepath.Base(path), ".json"), strings.TrimPrefix(e.Package, "github.com/keyferry/keyferry/")}, e.Test}
			var seconds, calibration float64
			if _, err := fmt.Sscanf(e.Output, timeLine, &seconds, &calibration); err == nil {
				r.times.add(t.program, seconds, calibration)
				timed = true
			} else if e.Action == "skip" && e.Test != "" {
				r.skips = append(r.skips, skip{t, lastMessage[t]})
			} else if m := message.FindStringSubmatch(e.Output); m != nil {
				lastMessage[t] = m[1]
			}

			r.failed = r.failed || e.Action == "fail"
		}

		if !timed {
			return r, fmt.Errorf("%s has no results: no test program has run", path)
		}
	}

	return r, nil
}
