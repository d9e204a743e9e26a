package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// How a test or a package ends.
const (
	pass = "pass"
	fail = "fail"
	skip = "skip"
)

// An id names a test, or a package if Test is empty.
type id struct{ Package, Test string }

func (i id) String() string { return strings.TrimSpace(i.dir() + " " + i.Test) }

// dir is the directory of the package, from the root of the repository.
func (i id) dir() string { return strings.TrimPrefix(i.Package, "github.com/keyferry/keyferry/") }

// An event is a line of "go test -json". See "go doc test2json".
type event struct {
	id
	Action  string
	Output  string
	Elapsed float64
}

type result struct {
	id
	action  string
	seconds float64
	output  []string
}

// A reader turns events into results, and shows failures and the last line of each package.
type reader struct {
	show    io.Writer
	running map[id][]string // with their output so far
	results []result
}

// read counts what has started and not ended as failed, as after a timeout or a crash.
func read(events io.Reader, show io.Writer) ([]result, error) {
	r := reader{show: show, running: map[id][]string{}}
	lines := bufio.NewScanner(events)
	lines.Buffer(nil, 16<<20)
	for lines.Scan() {
		var e event
		if json.Unmarshal(lines.Bytes(), &e) != nil {
			fmt.Fprintln(show, lines.Text())
			continue
		}
		r.take(e)
	}
	r.abandon(func(id) bool { return true })
	return r.results, lines.Err()
}

func (r *reader) take(e event) {
	switch e.Action {
	case "build-output":
		fmt.Fprint(r.show, e.Output)
	case "start", "run":
		r.running[e.id] = nil
	case "output":
		if _, ok := r.running[e.id]; !ok { // printed after its test had ended
			e.Test = ""
		}
		if !strings.HasPrefix(e.Output, "=== ") {
			r.running[e.id] = append(r.running[e.id], e.Output)
		}
	case pass, fail, skip:
		if e.Test == "" {
			r.abandon(func(i id) bool { return i.Package == e.Package && i.Test != "" })
		}
		r.end(e.id, e.Action, e.Elapsed)
	}
}

func (r *reader) end(i id, action string, seconds float64) {
	output := r.running[i]
	delete(r.running, i)
	switch {
	case action == fail:
		fmt.Fprintf(r.show, "=== FAILED %s\n%s", i, strings.Join(output, ""))
	case action == pass && i.Test == "" && len(output) > 0:
		fmt.Fprint(r.show, output[len(output)-1])
	}
	if action == pass {
		output = nil
	}
	r.results = append(r.results, result{i, action, seconds, output})
}

func (r *reader) abandon(which func(id) bool) {
	for _, i := range slices.SortedFunc(maps.Keys(r.running), func(a, b id) int { return cmp.Compare(a.String(), b.String()) }) {
		if which(i) {
			r.running[i] = append(r.running[i], "    did not end\n")
			r.end(i, fail, 0)
		}
	}
}
