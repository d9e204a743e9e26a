package restore

import (
	"fmt"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestWhichBackupsBringRecordsOfExports(t *testing.T) {
	s := &state.State{Cluster: model.Info{ID: "ours"}, Audit: []model.Entry{{Seq: 1, Hash: "first"}}}
	then := func() (*state.State, error) {
		return &state.State{
			Exported: map[string]model.Exported{"root kms": {Key: "root", Fingerprint: "kms", Result: model.Done}},
			Exports:  map[string]model.Export{"kms ca": {Slot: "ca", Keys: []string{"web"}, Fingerprint: "kms"}},
		}, nil
	}

	for name, c := range map[string]struct {
		cluster string
		seq     uint64
		keys    int
	}{"an earlier one": {"ours", 1, 0}, "a later one": {"ours", 2, 2}, "of another cluster": {"theirs", 1, 2}} {
		m := backup.Manifest{Cluster: backup.Cluster{ID: c.cluster}, Audit: backup.Audit{Seq: c.seq, Hash: "first"}}
		if got, err := exportsIn(s, m, then); err != nil || len(got) != c.keys {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

func TestRestoredKeyBringsItsRecipients(t *testing.T) {
	t.Parallel()
	m := newMachine(t, autoSlot)
	m.state.Cluster.ID = "another"
	id := m.open(autoSlot).ID

	fp := recordedKey("automatic").Fingerprint
	open := must(m.waiting.find(id, console.Actor, m.h.Now()))
	open.exported[fp] = []model.Exported{{Key: fp, Label: "theirs", Slot: "isolated", Recipient: "kms", By: "account/sam", Result: model.Done}}
	open.exported["other"] = []model.Exported{{Key: "other", Slot: autoSlot, Recipient: "kms", Result: model.Done}}
	_, err := m.Restore(t.Context(), console, Choice{ID: id, Foreign: true})
	checkRefusal(t, err, "")

	var got []model.Exported
	for _, c := range sent[*commands.AdoptExported](m) {
		got = append(got, c.Exported...)
	}
	if want := []model.Exported{{Key: fp, Slot: autoSlot, Recipient: "kms", Result: model.Done}}; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestManyRecordsOfExportsPrecedeThePackage(t *testing.T) {
	t.Parallel()
	m := newMachine(t, autoSlot)
	m.state.Cluster.ID = "another"
	id := m.open(autoSlot).ID

	const records = 5000
	fp := recordedKey("automatic").Fingerprint
	open := must(m.waiting.find(id, console.Actor, m.h.Now()))
	for i := range records {
		open.exported[fp] = append(open.exported[fp], model.Exported{Key: fp, Slot: autoSlot, Fingerprint: fmt.Sprintf("%064x", i), Result: model.Done})
	}
	_, err := m.Restore(t.Context(), console, Choice{ID: id, Foreign: true})
	checkRefusal(t, err, "")

	adopted := 0
	for _, cmd := range sent[commands.Command](m) {
		if _, err := commands.EncodeLogEntry(cmd, model.Meta{}); err != nil {
			t.Error(err)
		}
		switch cmd := cmd.(type) {
		case *commands.AdoptExported:
			adopted += len(cmd.Exported)
		case *commands.RecordPackage:
			if adopted != records {
				t.Errorf("the package is recorded after %d of %d records", adopted, records)
			}
		}
	}
	if adopted != records {
		t.Errorf("%d of %d records were sent", adopted, records)
	}
}
