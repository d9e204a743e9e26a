package cluster_test

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// recordedHashLength is the number of digits that the recordings keep of each hash.
const recordedHashLength = 12

// A recordedEntry is a log entry, with the hashes that the released code had after it. See testdata/logs/README.md.
type recordedEntry struct {
	Index uint64          `json:"index"`
	State string          `json:"state"`
	Audit string          `json:"audit"` // of the last audit entry
	Entry json.RawMessage `json:"entry"`

	// Snapshot takes the place of Entry where a restore has made a new cluster from the state.
	Snapshot string `json:"snapshot"`
}

// Each entry that a release could have written still leads to the same state and the same audit chain.
func TestRecordedLogs(t *testing.T) {
	names := []string{"upgrades"}
	for protocol := 2; protocol < model.Protocol; protocol++ {
		names = append(names, fmt.Sprint("protocol", protocol))
	}

	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			replayRecording(t, readRecording(t, filepath.Join("../testdata/logs", name+".jsonl.gz")))
		})
	}
}

func readRecording(t *testing.T, path string) (entries []recordedEntry) {
	t.Helper()
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	text, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}

	for lines := json.NewDecoder(text); lines.More(); {
		var e recordedEntry
		if err := lines.Decode(&e); err != nil {
			t.Fatalf("line %d: %v", len(entries)+1, err)
		}
		entries = append(entries, e)
	}

	if len(entries) == 0 {
		t.Fatalf("%s has no entries", path)
	}
	return entries
}

// replayRecording applies each entry to the state after the last line with the index before its own.
func replayRecording(t *testing.T, entries []recordedEntry) {
	const maxFailures = 5

	states := []*state.State{new(state.State)} // by index; a log ends at its first difference
	failures := 0
	for i, e := range entries {
		if e.Index > uint64(len(states)) && failures > 0 {
			continue
		}
		states = states[:e.Index]

		next, err := replayEntry(states[e.Index-1], e)
		if endsLog := i+1 == len(entries) || entries[i+1].Index <= e.Index; err == nil && endsLog {
			err = checkSnapshot(next, e.State)
		}
		if err == nil {
			states = append(states, next)
			continue
		}

		t.Errorf("line %d, protocol %d: %v\n%s", i+1, states[e.Index-1].Protocol(), err, e.Entry)
		failures++
		if failures == maxFailures {
			t.FailNow()
		}
	}
}

func replayEntry(s *state.State, recorded recordedEntry) (*state.State, error) {
	var next *state.State
	var refusal error
	if recorded.Snapshot != "" {
		restored, err := state.ReadSnapshot(strings.NewReader(recorded.Snapshot))
		if err != nil {
			return nil, fmt.Errorf("read the snapshot of a restore: %w", err)
		}
		next = restored
	} else {
		e, err := commands.DecodeLogEntry(recorded.Entry)
		if err != nil {
			return nil, fmt.Errorf("decode the entry: %w", err)
		}
		next, refusal = fsm.Next(s, recorded.Index, e)
	}

	last := next.Audit[len(next.Audit)-1]
	if hash := last.Hash[:recordedHashLength]; hash != recorded.Audit {
		return nil, fmt.Errorf("the audit chain ends with %s, want %s; refusal: %v; last audit entry: %+v", hash, recorded.Audit, refusal, last)
	}
	if hash := next.Hash()[:recordedHashLength]; hash != recorded.State {
		return nil, fmt.Errorf("the state has the hash %s, want %s; refusal: %v", hash, recorded.State, refusal)
	}

	return next, nil
}

// checkSnapshot reads a snapshot of s. The hash of a state covers the bytes of its snapshot, so these are the bytes that the release wrote.
func checkSnapshot(s *state.State, want string) error {
	var snapshot bytes.Buffer
	if err := state.WriteSnapshot(s, &snapshot); err != nil {
		return fmt.Errorf("write a snapshot: %w", err)
	}

	read, err := state.ReadSnapshot(&snapshot)
	if err != nil {
		return fmt.Errorf("read the snapshot: %w", err)
	}
	if hash := read.Hash()[:recordedHashLength]; hash != want {
		return fmt.Errorf("the state from the snapshot has the hash %s, want %s", hash, want)
	}

	return nil
}
