package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// drilledFile returns the digest of a file in these tests.
func drilledFile(n int) string { return fmt.Sprintf("%064x", n) }

func testProved(n int, opens, fingerprint string) *commands.ReportProved {
	id := model.MarkID(fingerprint)
	return &commands.ReportProved{Keys: model.ProvedKeys{Slot: "payments", Keys: append(id[:], 0, 0, 0, 0)},
		File: model.DrilledFile{SHA256: drilledFile(n), Name: "b.tar",
			ID: fmt.Sprint("backup-", n), Node: "node1", Created: epoch, Index: 7, Opens: opens, Guards: "9a4d", Signed: "519d"}}
}

// drilledFilesAll sets each field of the records of carried backups.
func drilledFilesAll(s *state.State) {
	c := testProved(1, "opens", "key-1")
	c.Keys.Under = "1"
	c.File.Drilled = epoch
	c.File.Void = model.VoidFailed
	c.File.Places = []model.KeptAt{{Place: "safe", File: "b.tar", By: "account/anna", Time: epoch}}
	s.Backup.Files = map[string]model.DrilledFile{c.File.SHA256: c.File}
	s.Backup.Proved = map[string]model.ProvedKeys{state.ProvedName(c.File.SHA256, "payments"): c.Keys}
	s.Backup.Drills[0].SHA256 = c.File.SHA256
}

func provesRoot(s *state.State, n int) step {
	return byNode("node1", testProved(n, s.Backup.Opens(), "root"))
}

func carries(n int, place string) step {
	return step{"node1", anna, &commands.CarryBackup{SHA256: drilledFile(n), Name: "root.tar", Place: place}}
}

func forgets(n int, place string) step {
	return step{"node1", anna, &commands.ForgetCarried{SHA256: drilledFile(n), Name: "root.tar", Place: place}}
}

// carriedRoot has the key "root" on node2 alone, and in the file 1, which is kept in a safe.
func carriedRoot(t *testing.T) *state.State {
	t.Helper()
	s := play(t, paidUp(t), holdsKey("node2", "root"), step{"node1", anna, testRecoveryCode("first", "")})
	return play(t, s, provesRoot(s, 1), carries(1, "safe"))
}

func refusedFor(t *testing.T, s *state.State, st step, reason string) error {
	t.Helper()
	_, err := try(t, s, st)
	if err == nil || model.AsError(err).Reason != reason {
		t.Errorf("%s: got %v, want the refusal %s", st.cmd.Kind(), err, reason)
	}
	return err
}

func TestCarriedBackupNeedsItsOwnDrill(t *testing.T) {
	s := carriedRoot(t)
	refusedFor(t, s, carries(2, "safe"), "carried-not-drilled")
	if got := len(state.CarriedBackups(play(t, s, provesRoot(s, 2)), "payments")); got != 1 {
		t.Errorf("%d files count, although only one has a place", got)
	}

	failure := byNode("node1", &commands.RecordDrill{Drill: testDrill("drill-1")})
	failed := play(t, s, failure)
	refusedFor(t, failed, carries(1, "bank"), "carried-not-drilled")
	if len(state.CarriedBackups(failed, "payments")) != 0 || len(state.CarriedFiles(failed)) != 1 {
		t.Errorf("after a failed drill, the file must be listed and not count: %+v", failed.Backup.Files)
	}
	if len(state.CarriedBackups(play(t, failed, provesRoot(s, 1)), "payments")) != 1 {
		t.Error("the file does not count after it has passed again")
	}

	replaced := play(t, s, step{"node1", anna, testRecoveryCode("second", "first")})
	refusedFor(t, replaced, carries(1, "bank"), "carried-other-secrets")
	if len(state.CarriedBackups(replaced, "payments")) != 0 {
		t.Error("the file counts with another recovery code")
	}

	rolledBack := s.ScratchCopy()
	beginRecheck(rolledBack, model.Meta{}, true)
	if len(state.CarriedBackups(rolledBack, "payments")) != 0 || len(state.CarriedBackups(s, "payments")) != 1 {
		t.Error("a rollback must void the file, and leave the earlier state as it was")
	}
}

func TestPlacesOfCarriedBackups(t *testing.T) {
	s := carriedRoot(t)
	places := func(n int) (list string) {
		for _, k := range s.Backup.Files[drilledFile(n)].Places {
			list += k.Place + " "
		}
		return strings.TrimSpace(list)
	}

	s = play(t, s, carries(1, "bank"), carries(1, "safe"), provesRoot(s, 2), carries(2, "safe"))
	if places(1) != "bank" || places(2) != "safe" {
		t.Errorf("the newer file must overwrite the older one in the safe alone: %q, %q", places(1), places(2))
	}
	refusedFor(t, s, forgets(1, "safe"), "no-carried-place")
	refusedFor(t, play(t, s, forgets(1, "")), forgets(1, ""), "no-carried")

	for i := range model.MaxPlaces - 1 {
		s = play(t, s, carries(2, fmt.Sprint("office ", i)))
	}
	refusedFor(t, s, carries(2, "home"), "carried-places-full")

	for n := 3; n <= model.MaxCarried; n++ {
		s = play(t, s, provesRoot(s, n), carries(n, fmt.Sprint("box ", n)))
	}
	for n := 100; n < 100+2*model.MaxUncarried; n++ {
		s = play(t, s, provesRoot(s, n))
	}
	refusedFor(t, s, carries(99+2*model.MaxUncarried, "home"), "carried-full")
	if want := model.MaxCarried + model.MaxUncarried; len(s.Backup.Files) != want || len(s.Backup.Proved) != want {
		t.Errorf("%d files and %d lists of keys are kept, want %d", len(s.Backup.Files), len(s.Backup.Proved), want)
	}
}

// TestWordIsNoWayAroundLosses: a carried backup changes what a refusal says, and never lets a command pass.
func TestWordIsNoWayAroundLosses(t *testing.T) {
	s := carriedRoot(t)
	remove := step{"node1", anna, &commands.RemoveNode{Node: "node2"}}
	err := refusedFor(t, s, remove, "loss-to-carried")
	if !strings.Contains(fmt.Sprint(err), "on the word of anna") || !strings.HasSuffix(model.LossID(err), "-0") {
		t.Errorf("the refusal must name the person, and count no key as lost for good: %v, %s", err, model.LossID(err))
	}

	forgotten := play(t, s, forgets(1, "safe")) // no loss, while a token has the key
	if _, stale := accepting(forgotten, remove, model.LossID(err)); stale == nil {
		t.Error("an ID that relies on the carried backup is accepted without that")
	}

	broken := play(t, s, byNode("node2", &commands.ReportSeat{Slot: "payments", State: model.Broken}))
	refusedFor(t, broken, remove, "loss-to-carried")

	gone := play(t, s, reportsGone("node2"), carries(1, "bank"), forgets(1, "safe"))
	refusedFor(t, gone, forgets(1, "bank"), "loss-of-keys")
	refusedFor(t, gone, step{"node1", anna, testRecoveryCode("second", "first")}, "loss-of-keys")

	stored := play(t, gone, step{"node1", anna, &commands.SetDestination{Destination: model.Destination{Name: "nas", Address: "/mnt/nas"}}},
		backsUpRoot("node1", false)[1])
	refusedFor(t, stored, step{"node1", anna, &commands.RemoveDestination{Name: "nas"}}, "loss-to-carried")
}
