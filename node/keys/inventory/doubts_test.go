package inventory

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage"
)

// A key counts as removed once it was not seen for a while, and not when one look missed it.
func TestGoneOnlyAfterAWhile(t *testing.T) {
	d, now := newScanHistory(), time.Now()
	missed := func(fp string) bool { return fp != "a" && fp != "b" }
	look := func(at time.Duration, missing ...string) ([]string, time.Time) {
		return d.removed("demo", missing, missed, now.Add(at))
	}
	if gone, again := look(0, "a"); len(gone) > 0 || !again.Equal(now.Add(goneAfter)) {
		t.Fatalf("at the first look %v are gone; look again at %v", gone, again)
	}
	if gone, again := look(goneAfter/2, "a", "b"); len(gone) > 0 || again.IsZero() {
		t.Fatalf("too early %v are gone", gone)
	}
	if gone, _ := look(goneAfter, "a", "b"); !slices.Equal(gone, []string{"a"}) {
		t.Fatalf("%v are gone", gone)
	}
	d.removed("demo", nil, func(string) bool { return true }, now.Add(goneAfter)) // b is there again
	if gone, _ := look(2*goneAfter, "b"); len(gone) > 0 {
		t.Fatalf("%v, which was seen in between, is gone", gone)
	}
	if gone, _ := d.removed("other", []string{"b"}, missed, now.Add(2*goneAfter)); len(gone) > 0 {
		t.Fatalf("%v is gone in another slot", gone)
	}
}

// A private key is told to the cluster once its public key is there, or has not come for a while.
func TestPublicKeyComesLater(t *testing.T) {
	d, now := newScanHistory(), time.Now()
	bare := map[string]model.Held{"a": {Obstacle: coverage.ObstaclePublic}, "b": {}, "c": {Obstacle: coverage.ObstacleExtractable},
		"told": {Obstacle: coverage.ObstaclePublic}}
	known := map[string]model.Held{"told": {}}
	if early, again := d.early("demo", bare, known, now); len(early) != 1 || !early["a"] || !again.Equal(now.Add(bareFor)) {
		t.Fatalf("%v are not told, look again at %v", early, again)
	}
	if early, again := d.early("demo", bare, known, now.Add(bareFor)); len(early) != 0 || !again.IsZero() {
		t.Errorf("after a while %v are not told, look again at %v", early, again)
	}
	d.early("demo", nil, nil, now.Add(bareFor)) // its public key has come, and it has another fingerprint
	if early, _ := d.early("demo", bare, known, now.Add(2*bareFor)); !early["a"] {
		t.Error("another key without a public key is told at once")
	}
}

// What a token does not give out is said for a while, and then tried again.
func TestObstructedForAWhile(t *testing.T) {
	d, now := newScanHistory(), time.Now()
	h := model.Held{Fingerprint: "a"}
	d.obstruct("demo", "a", &hsm.Error{Code: hsm.Stale}, now) // the module was started anew between a listing and the export
	if got := d.held("demo", h, now).Obstacle; got != "" {
		t.Errorf("after a restart of the module the obstacle is %q", got)
	}
	d.obstruct("demo", "a", &hsm.Error{Code: hsm.Device, Detail: "CKR_FUNCTION_FAILED"}, now)
	if got := d.held("demo", h, now).Obstacle; coverage.ObstacleCode(got) != coverage.ObstacleWithheld || !strings.Contains(got, "CKR_FUNCTION_FAILED") {
		t.Errorf("obstacle %q", got)
	}
	if got := d.held("other", h, now).Obstacle + d.held("demo", model.Held{Fingerprint: "b"}, now).Obstacle; got != "" {
		t.Errorf("another key has the obstacle %q", got)
	}
	if got := d.held("demo", h, now.Add(stuckFor+1)).Obstacle; got != "" {
		t.Errorf("after its time the obstacle is %q", got)
	}
}

func TestSuccessorWaitsForTheRemoval(t *testing.T) {
	d, now := newScanHistory(), time.Now()
	known := map[string]model.Held{"old": {ID: "01"}}
	held := map[string]model.Held{"new": {ID: "01"}, "other": {ID: "02"}}
	for _, at := range []time.Duration{0, goneAfter} {
		gone, _ := d.removed("demo", []string{"old"}, func(string) bool { return false }, now.Add(at))
		if waits := d.successors("demo", held, known); waits["new"] != (len(gone) == 0) || waits["other"] {
			t.Errorf("after %v, %v are gone, and %v wait", at, gone, waits)
		}
	}
}
