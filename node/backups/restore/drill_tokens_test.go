package restore

import (
	"bytes"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// drill runs a drill of one slot of the recording, and returns what the cluster has recorded.
func (m *machine) drill(slot string) model.Drill {
	t := m.t
	t.Helper()
	file := bytes.NewReader(recorded().file)
	job, _, err := m.Drill(t.Context(), console, file, file.Size(), []byte(recorded().Recovery), nil, slot)
	if err == nil {
		_, err = m.h.Jobs.Wait(t.Context(), job)
	}

	records := sent[*commands.RecordDrill](m)
	if err != nil || len(records) != 1 {
		t.Fatalf("got %v and %d results", err, len(records))
	}
	return records[0].Drill
}

// A drill asks for no approval, so it must not bring keys to a token where a restore would need one.
func TestWhichTokenADrillUses(t *testing.T) {
	t.Parallel()
	needsApproval := func(m *machine) {
		m.state.Policies = map[string]model.Policy{"backup.restore": {Act: "backup.restore", Needs: 1, Role: model.SecurityOfficer}}
	}

	for _, c := range []struct {
		name    string
		prepare func(*machine)
		inSlot  bool // otherwise the admin token stands in
	}{
		{"the person could restore the key there", func(*machine) {}, true},
		{"that would need an approval", needsApproval, false},
		{"the token has the key already", func(m *machine) {
			needsApproval(m)
			key := recordedKey("automatic")
			m.state.Keys[autoSlot] = map[string]model.Inventory{"node1": model.Inventory{}.WithKeys(map[string]model.Held{key.Fingerprint: key})}
		}, true},
		{"the backup is of another cluster", func(m *machine) { m.state.Cluster.ID = "another" }, false},
		{"the slot is closed", func(m *machine) { delete(m.tokens, autoSlot) }, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMachine(t, autoSlot)
			c.prepare(m)

			d := m.drill(autoSlot)
			if !d.Good() || (d.OpenedOnly == 0) != c.inSlot || !d.Partial {
				t.Errorf("got %+v, want a good drill of some slots; in the slot's token: %t", d, c.inSlot)
			}
			if c.inSlot && m.userKeys(autoSlot) > 0 {
				t.Error("the drill has left a key on the token")
			}
		})
	}
}

// A countedFile counts how often each of its bytes is read.
type countedFile struct {
	*bytes.Reader
	reads []int
}

func (f countedFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.Reader.ReadAt(p, offset)
	for i := range n {
		f.reads[int(offset)+i]++
	}
	return n, err
}

func TestDrillOpensEachPartOnce(t *testing.T) {
	t.Parallel()
	m := newMachine(t, autoSlot)
	file := countedFile{bytes.NewReader(recorded().file), make([]int, len(recorded().file))}
	job, _, err := m.Drill(t.Context(), console, file, file.Size(), []byte(recorded().Recovery), nil, autoSlot)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := m.h.Jobs.Wait(t.Context(), job); err != nil {
		t.Fatal(err)
	}

	const toVerify = 3 // readings that find the parts, and compute digests
	if most := slices.Max(file.reads); most > toVerify+1 {
		t.Errorf("a part of the backup is read %d times", most)
	}
}
