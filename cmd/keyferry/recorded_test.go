package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm/hsmtest/await"
)

// recordedCommit is the release whose answers must still hold.
const recordedCommit = "cc8d90b7"

// answersDir has its recordings. See the README.md above it.
const answersDir = "../../testdata/answers/" + recordedCommit

// corrections are the recorded facts that no longer hold, on purpose.
var corrections = []struct{ step, fact, reason string }{
	{"POST /slots/:label/key/:fingerprint/remove: last copy", `$.error.confirm[] = "last"`, "only its ID accepts a loss"},
	{"keyferry backup verify $FILE", "$.anchored = false", "the node confirms the owner"},
	{"POST /slots/:label/domain: create", "$.risk string", "the recovery code comes with a spare code"},
	{"GET /slots/:label/domain: one token", "$.risk string", "the recovery code comes with a spare code"},
	{"keyferry domains show archive", "$.risk string", "the recovery code comes with a spare code"},
	{"DELETE /signing-clients/:name: revoke", "204", "the answer names the nodes that have not confirmed it"},
	{"DELETE /applications/:name: remove", "204", "the answer says which codes the application still knows"},
	{"DELETE /applications/:name: remove the last", "204", "the answer says which codes the application still knows"},
	{"GET /approvals: ended requests", "$[].stalled string", "a request ends with its policy"},
	{"GET /approvals: ended requests", `$[].object = "policy/signing.add"`, "that policy is removed later, so that a request still waits"},
}

// deletedSteps are the beginnings of the recorded routes and steps that are gone on purpose, with the reason.
var deletedSteps = map[string]string{
	"POST /restore/file:":                           "it took an outdated backup; POST /restore/files lets the node choose",
	"POST /restore/preview:":                        "POST /restore/code returns the plan",
	"POST /cluster/nodes/:node/replace: wrong type": "the request has no field any more",
	"PUT /backups/cards: two of two":                "with two security officers, it waits for approval",
}

func isDeletedStep(step string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(deletedSteps)), func(gone string) bool { return strings.HasPrefix(step, gone) })
}

// onlyErrors are the routes that no step calls successfully, with the reason.
var onlyErrors = map[string]string{
	"DELETE /policies/:act":                                 "a policy covers its own removal, which the last approval carries out",
	"POST /slots/:label/key/:fingerprint/certificate/write": "it needs a YubiKey",
	"POST /people/:name/unlock":                             "a lock takes ten wrong passwords, with growing pauses between them",
	"POST /audit/accept-gap":                                "it needs so many audit entries that the oldest have left the replicated state",
	"POST /audit/files":                                     "it needs a file with such entries",
	"POST /cluster/rejoin":                                  "it needs a cluster that has split",
	"DELETE /slots/:label/policies/:act":                    "a policy covers its own removal, which the last approval carries out",
	"PUT /slots/:label/wrapping-key":                        "it needs a YubiHSM or a SmartCard-HSM",
	"DELETE /policy-sets/:set":                              "its policies cover their own removal, which the last approval carries out",
	"DELETE /slots/:label/policy-sets/:set":                 "its policies cover their own removal, which the last approval carries out",
	"POST /backups/slot-code":                               "it needs a node whose data has returned to a snapshot",
}

// TestRecordedAnswers runs one scenario through every route of the API, and compares the answers with those of the last release.
func TestRecordedAnswers(t *testing.T) {
	t.Parallel()
	s := newScenario(t)
	s.want = readRecording(t, filepath.Join(answersDir, "answers.txt"))

	maps.DeleteFunc(s.want, func(step string, _ []string) bool { return isDeletedStep(step) })
	for _, c := range corrections {
		if !slices.Contains(s.want[c.step], c.fact) {
			t.Errorf("the correction of %q in step %q corrects nothing that is recorded", c.fact, c.step)
		}
		s.want[c.step] = without(s.want[c.step], []string{c.fact})
	}
	s.run()

	for _, step := range without(slices.Sorted(maps.Keys(s.want)), slices.Collect(maps.Keys(s.got))) {
		t.Errorf("the recorded step %q did not run", step)
	}

	t.Run("every route", func(t *testing.T) {
		for _, route := range s.routes {
			calls := slices.DeleteFunc(slices.Clone(s.exchanges), func(e exchange) bool { return e.Method+" "+e.Route != route })
			succeeds := slices.ContainsFunc(calls, func(e exchange) bool { return e.Status < 300 })
			switch reason, listed := onlyErrors[route]; {
			case len(calls) == 0:
				t.Errorf("no step calls %s", route)
			case succeeds == listed:
				t.Errorf("%s succeeds in a step: %t; is in onlyErrors: %t", route, succeeds, listed)
			case listed:
				t.Logf("%s has only steps with errors: %s", route, reason)
			}
		}
	})

	t.Run("OpenAPI", s.checkOpenAPI)
	t.Run("headers", func(t *testing.T) {
		for _, e := range s.exchanges {
			if got := e.Header.Get("Cache-Control"); got != "no-store" {
				t.Errorf("%s: Cache-Control is %q", e.name(), got)
			}
			if got := e.Header.Get("Content-Type"); e.Status >= 400 && got != "application/json" {
				t.Errorf("%s: the error has the Content-Type %q", e.name(), got)
			}
		}
	})
}

// TestRecordAnswers is "make record-answers". It runs the scenario at several speeds against the program of
// a commit, and saves the facts that held each time.
func TestRecordAnswers(t *testing.T) {
	commit := os.Getenv("KEYFERRY_RECORD")
	program := os.Getenv("KEYFERRY_OLD")
	if commit == "" {
		t.Skip("only for make record-answers")
	}

	if commit != recordedCommit {
		t.Fatalf("%s is not recordedCommit", commit)
	}

	var mu sync.Mutex
	var common recording
	if !t.Run("runs", func(t *testing.T) {
		for _, pause := range []time.Duration{100, 10, 0} {
			t.Run(fmt.Sprint(pause*time.Millisecond), func(t *testing.T) {
				t.Parallel()
				s := newScenario(t)
				s.program = program
				s.pause = pause * time.Millisecond
				s.run()
				mu.Lock()
				defer mu.Unlock()

				if common == nil {
					common = s.got
				}

				for step, facts := range common {
					if facts[0] != s.got[step][0] {
						t.Errorf("%s: the answer is sometimes %q and sometimes %q", step, facts[0], s.got[step][0])
					}
					common[step] = without(facts, without(facts, s.got[step]))
				}
			})
		}
	}) {
		return
	}

	common.write(t, filepath.Join(answersDir, "answers.txt"))
}

// A scenario is one run of the steps in recorded_steps_test.go.
type scenario struct {
	t       *testing.T
	routes  []string      // of the recorded commit, such as "GET /slots/:label/sync"
	program string        // path of an earlier program; empty for the current one
	pause   time.Duration // before each step that should succeed

	want      recording // nil while recording
	got       recording
	exchanges []exchange      // one for each step of the API, in order
	probed    map[string]bool // routes that have been sent malformed bodies
	patience  time.Duration   // how long a read is repeated
}

func newScenario(t *testing.T) *scenario {
	routes := slices.Sorted(maps.Keys(readRecording(t, filepath.Join(answersDir, "routes.txt"))))
	routes = slices.DeleteFunc(routes, func(route string) bool { return isDeletedStep(route + ":") })
	return &scenario{t: t, routes: routes, got: recording{}, probed: map[string]bool{}, patience: time.Minute}
}

// check compares the facts of a step with the recording. Nodes learn of changes a moment later, so a read
// is repeated until its facts hold. observe also returns the answer, for the error message.
func (s *scenario) check(step string, read bool, observe func() (facts []string, answer []byte)) {
	s.t.Helper()
	if _, ok := s.got[step]; ok {
		s.t.Fatalf("two steps are named %q", step)
	}

	want, recorded := s.want[step]
	var answer []byte
	holds := await.Within(s.patience, func() bool {
		s.got[step], answer = observe()
		return !read || len(without(want, s.got[step])) == 0
	})
	if !holds {
		s.patience = 2 * time.Second // the test has failed, so list the other differences quickly
	}
	if lost := without(want, s.got[step]); len(lost) > 0 {
		s.t.Errorf("%s\nno longer true:\n\t%s\nanswer: %s\n\t%.1500q", step, strings.Join(lost, "\n\t"), s.got[step][0], answer)
	}

	if s.want != nil && !recorded {
		s.t.Errorf("the step %q is not recorded: run make record-answers", step)
	}
}
