package fsm

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/testenv"
)

func longestImport() commands.ImportCRL {
	c := commands.ImportCRL{Of: testList, Act: "node1",
		List: model.SignedCRL{DER: bytes.Repeat([]byte("123"), model.MaxCRLSize/3), Issuer: "name", Number: "7", ThisUpdate: epoch}}
	for i := range model.MaxImported {
		r := model.Revocation{Serial: fmt.Sprintf("1%063x", i), Reason: 10, Time: epoch, InvalidSince: epoch}
		if i%4 == 0 {
			c.Changes = append(c.Changes, r)
		} else {
			c.Entries = append(c.Entries, r)
		}
	}
	return c
}

func byDaemon(commands []commands.Command) (steps []step) {
	for _, cmd := range commands {
		steps = append(steps, step{"node1", daemon1, cmd})
	}
	return steps
}

func throughSnapshot(t *testing.T, s *state.State) *state.State {
	t.Helper()
	var b bytes.Buffer
	if err := state.WriteSnapshotWithin(s, &b, state.SnapshotLimits{Total: model.MaxSnapshot, Record: 2 * model.MaxCommand}); err != nil { // no record has a whole list
		t.Fatal(err)
	}
	read, err := state.ReadSnapshot(&b)
	if err != nil || !reflect.DeepEqual(read.CRLs, s.CRLs) || !reflect.DeepEqual(read.CRLParts, s.CRLParts) {
		t.Fatalf("a snapshot changes the lists: %v", err)
	}
	return read
}

func TestLongListsComeInParts(t *testing.T) {
	testenv.Extended(t)
	c := longestImport()
	end := step{"node1", anna, &commands.EndAct{ID: "node1", Result: model.Done}}
	s := listed(t, begins("node1", anna, model.ActImportCRL))
	steps := byDaemon(c.ImportInParts())
	last := steps[len(steps)-1]
	wantReason(t, "without a part", play(t, s, steps[1:len(steps)-1]...), last, "crl-changed")
	wantReason(t, "from another node", s, step{"node2", daemon2, steps[0].cmd}, "record-without-action")

	staged := throughSnapshot(t, play(t, s, steps[:len(steps)-1]...))
	if ended := play(t, staged, end); len(ended.CRLParts) > 0 || !reflect.DeepEqual(ended.CRLs, s.CRLs) {
		t.Error("an act that ends before its last part leaves something behind")
	}
	s = throughSnapshot(t, play(t, staged, last, end))
	if l := s.CRLs["key-1"]; len(l.Revocations) != model.MaxImported || len(l.Unlisted()) != len(c.Changes) || !bytes.Equal(l.Current.DER, c.List.DER) {
		t.Fatalf("%d revocations, %d unlisted, %d bytes", len(l.Revocations), len(l.Unlisted()), len(l.Current.DER))
	}

	s = play(t, s, revokes("f", 1), begins("node1", anna, model.ActSignCRL))
	store := stores(s, "node1", "8").cmd.(*commands.StoreCRL)
	store.List.DER = bytes.Repeat([]byte("abc"), model.MaxCRLSize/3)
	s = play(t, play(t, s, reserves(s, "node1", "8")), byDaemon(store.StoreInParts())...)
	if l := s.CRLs["key-1"]; len(l.Unlisted()) > 0 || !bytes.Equal(l.Current.DER, store.List.DER) {
		t.Errorf("%d unlisted, %d bytes", len(l.Unlisted()), len(l.Current.DER))
	}
}

func TestOldLogsKeepTheirLimits(t *testing.T) {
	s := speaking(listed(t), lastOf(earlier.ShortCRLs))
	c := longestImport()
	c.Entries = c.Entries[:3001]
	c.Changes = nil
	if _, err := state.MergedCRL(&c, s, 1, epoch); !isCode(err, model.Full) {
		t.Errorf("3001 entries: %v", err)
	}
}

func TestOneRequestRevokesAndSigns(t *testing.T) {
	s := ruled(t)
	s.Cluster.Generation = ""
	s.Policies = map[string]model.Policy{model.ActCertificateRevoke: {Act: model.ActCertificateRevoke, Needs: 1, Role: model.Auditor},
		model.ActCertificateIssue: {Act: model.ActCertificateIssue, Needs: 1, Role: model.SecurityOfficer}}
	act := certificateAct("node1", model.ActSignCRL, "key-1", model.UseCA)
	act.Revokes = model.ActRevocation{Entry: model.Revocation{Issuer: "name", Serial: "a", Reason: 1}, Days: 30, PublicKey: "01", BeganHere: true}
	begin := step{"node1", anna, act}
	s = play(t, s, asks("a", "node1", anna, act), approves("heidi", "a", "node1", anna, act))
	wantReason(t, "with one of two policies met", s, begin, "needs-approval")
	s = play(t, s, approves("sofie", "a", "node1", anna, act))

	other := *act
	elsewhere := *act
	other.Revokes.Entry.Serial = "b"
	elsewhere.Act = commands.ActKeyRename
	wantReason(t, "another certificate", s, step{"node1", anna, &other}, "needs-approval")
	wantReason(t, "in an act without those policies", s, step{"node1", anna, &elsewhere}, "record-without-action")
	other.Permission = model.MaySynchronize
	if _, err := try(t, s, step{"node1", daemon1, &other}); !isCode(err, model.Denied) {
		t.Errorf("by a node: %v", err)
	}
	if len(s.CRLs) > 0 {
		t.Fatal("the request has changed the list")
	}

	forced := *s
	forced.Cluster.Generation = "g"
	wantReason(t, "if no list can follow", &forced, begin, "crl-unconfirmed")

	s = play(t, s, begin)
	var recorded []string
	for _, e := range s.Audit[len(s.Audit)-3:] {
		recorded = append(recorded, e.Act)
	}
	if l := s.CRLs["key-1"]; !l.Settings.On || len(l.Unlisted()) != 1 ||
		!slices.Equal(recorded, []string{model.ActSignCRL, model.ActCRLSet, model.ActCertificateRevoke}) {
		t.Errorf("%+v, recorded as %v", l, recorded)
	}
	play(t, s, reserves(s, "node1", "1"), stores(s, "node1", "1"))
}
