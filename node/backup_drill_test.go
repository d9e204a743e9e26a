package node

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/syncpkg"
)

// downloaded is a backup as somebody takes it away.
func downloaded(t testing.TB, m *Member) []byte {
	t.Helper()
	_, f, err := m.Backups.Download(t.Context(), console)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	b, err := io.ReadAll(f)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func drill(t testing.TB, m *Member, file []byte, code string) (acts.Job, error) {
	t.Helper()
	job, _, err := m.Restores.Drill(t.Context(), console, bytes.NewReader(file), int64(len(file)), []byte(code))
	if err != nil {
		return acts.Job{}, err
	}
	return m.Jobs.Wait(t.Context(), job)
}

// TestDrill opens each key of a backup after its slot is gone. Another node reads the signed result, and nothing is left on a token.
func TestDrill(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	a, b := members[0], members[1]
	newSlot(t, members[:1], "demo", cluster.Generated)
	newKey(t, a, "demo", ecKey("ca-2026"))
	newKey(t, a, "demo", hsm.KeySpec{Type: "AES", Bits: 256, ID: []byte("aes"), Label: "data", Usage: hsm.UseEncrypt | hsm.UseDecrypt | hsm.UseSign | hsm.UseVerify, Extractable: true})
	fixed := ecKey("fixed")
	fixed.Extractable = false
	newKey(t, a, "demo", fixed)
	nodetest.Eventually(t, "the keys are known", func() bool {
		return a.Keys.Look(t.Context(), "demo") == nil && len(a.State().Keys["demo"]["node1"].Keys) == 3
	})
	code := recoveryCode(t, a)
	file := downloaded(t, a)
	admin, err := b.Identity.adminToken()
	if err != nil {
		t.Fatal(err)
	}
	before := len(objectsOf(t, admin).Keys)

	job, err := drill(t, b, file, code) // it has no such slot
	if err != nil {
		t.Fatal(err)
	}
	if now := len(objectsOf(t, admin).Keys); now != before {
		t.Errorf("%d keys are on the token, and %d before", now, before)
	}
	id := strings.TrimPrefix(job.Object, "drill/")
	nodetest.Eventually(t, "all know of the drill", func() bool { return len(a.State().Backup.Drills) == 1 })
	if d := a.State().Backup.Drills[0]; d.ID != id || d.Node != "node2" || d.From != "node1" || d.Proved != 2 || d.Failed != 0 || d.Absent != 1 || d.By != console.String() {
		t.Errorf("the cluster knows %+v", d)
	}
	d, _, err := a.Restores.Drilled(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]syncpkg.DrillResult{"ca-2026": syncpkg.Proved, "data": syncpkg.Proved, "fixed": syncpkg.Missing}
	for _, k := range d.Keys {
		if k.Result != want[k.Label] || k.Label == "fixed" && !strings.Contains(k.Error, "not extractable") {
			t.Errorf("%q: %s, %s", k.Label, k.Result, k.Error)
		}
		delete(want, k.Label)
	}
	if len(want) > 0 {
		t.Errorf("the result does not tell of %v", want)
	}

	for name, c := range map[string]struct {
		file []byte
		code string
		says string
	}{
		"another recovery code": {file, string(backup.NewCode().Text()), "does not open this backup"},
		"half a file":           {file[:len(file)/2], code, "too early"},
		"no code":               {file, "", "32 characters"},
	} {
		if _, err := drill(t, b, c.file, c.code); !acts.IsRefusal(err) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, _, err := a.Restores.Drilled(t.Context(), "other"); !errors.Is(err, cluster.NotFound) {
		t.Errorf("a drill that there was not: %v", err)
	}
	if n := len(a.State().Backup.Drills); n != 1 {
		t.Errorf("%d drills count", n)
	}
}
