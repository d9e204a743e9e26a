package webconf

import (
	"bytes"
	"compress/gzip"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/outbound"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/backuppages"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/outboundform"
)

func destinationPages(text string) []base.Page {
	steps := []backups.TrialStep{{Name: "connect", Passed: true}, {Name: "write", Error: text}, {Name: "list", Passed: true}, {Name: "read back"}}
	return []base.Page{
		backuppages.TrialsPage([]backups.Trial{
			{Target: "s3", Address: text, Steps: steps, Left: text},
			{Target: "nas", Address: "/mnt/nas", Good: true, Steps: steps[:1]},
		}),
		{Name: "destinations", Title: "Destinations", Nav: paths.Destinations, Data: backuppages.DestinationViews(
			&state.State{Destinations: map[string]model.Destination{"vault": {Name: "vault", Address: text, PublicKey: text}}},
			[]outbound.Fixed{{Name: "nas", Address: text}}, []situation.BackupRow{{Node: "node1", BackupRun: model.BackupRun{Target: "local", Error: text},
				Mark: words.Mark{Tone: words.Bad, Icon: "bad", Word: "Failed"}},
				{Node: "node2", BackupRun: model.BackupRun{Target: "vault", Address: "/mnt/other"}, Mark: words.Mark{Tone: words.Bad, Icon: "bad", Word: "Failed"}}})},
		{
			Name:  "outboundkinds",
			Title: "Add a destination",
			Nav:   paths.Destinations,
			Data:  outboundform.KindsView{Path: backuppages.NewDestinationPath, Kinds: backuppages.DestinationKinds},
		},
		backuppages.DrillPageOf(backuppages.DrillView{Choice: backuppages.BackupChoice{Unlisted: []backups.Stored{{Target: "s3", Error: text}}}}, nil),
	}
}

// TestDestinationsByPages: a destination that fails is named with its cause on each page, and hides no other. A backup that was
// compressed opens.
func TestDestinationsByPages(t *testing.T) {
	t.Parallel()
	nas := t.TempDir()
	gone := filepath.Join(t.TempDir(), "gone")
	a := newCluster(t, 1, func(c *node.Config) {
		c.Backups = []backups.DestinationConfig{{Name: "usb", Directory: gone}, {Name: "nas", Directory: nas}}
	})[0]

	a.administrator(t)
	a.slot(t, "CA", model.Manual)
	if _, err := a.application(t, "CA").Generate(t.Context(),
		hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte{1}, Label: "root-ca", Usage: hsm.UseSign, Extractable: true}); err != nil {
		t.Fatal(err)
	}

	eventually(t, "the node knows its key", func() bool {
		return a.Keys.Look(t.Context(), "CA") == nil && a.State().Keys["CA"]["node1"].List().Len() == 1
	})

	b := a.loggedIn(t)
	b.post("/backups/test", "target", "nas").wants(t, http.StatusOK, "Works", nas)
	b.post("/backups/test", "target", "usb").wants(t, http.StatusOK, "Does not work", "mount the disk", "not tried")
	b.post("/backups/test", "target", "other").wants(t, http.StatusConflict, "it has usb, nas")
	b.get("/audit").wants(t, http.StatusOK, "Destination for backups tested")

	shown, err := a.Backups.NewCode(root.Actor, false)
	if err != nil {
		t.Fatal(err)
	}

	code := string(shown)
	if err := a.Backups.ConfirmCode(t.Context(), root, shown); err != nil {
		t.Fatal(err)
	}

	var stored []string
	eventually(t, "the first backup", func() bool {
		stored, err = filepath.Glob(filepath.Join(nas, "*.tar"))
		return err == nil && len(stored) > 0
	})

	eventually(t, "each destination has a button", func() bool { return strings.Count(b.get("/backups").body, `action="/backups/test"`) == 2 })
	b.post("/backups").wants(t, http.StatusConflict, "not stored in usb", "mount the disk")
	for _, path := range []string{"/backups/drills", "/backups/keys"} {
		page := b.get(path)
		page.wants(t, http.StatusOK, "The backups in usb cannot be listed", "mount the disk", "UTC (nas)")
		if strings.Contains(page.body, `value="usb/`) {
			t.Errorf("%s offers the destination that fails", path)
		}
	}

	file, err := os.ReadFile(stored[0])
	if err != nil {
		t.Fatal(err)
	}
	var compressed bytes.Buffer
	z := gzip.NewWriter(&compressed)
	z.Write(file)
	z.Close()
	b.follow(b.sendBackup(compressed.Bytes(), code)).wants(t, http.StatusOK, "Nothing has been restored yet")
	b.sendForm("/backups/keys", file, slices.Repeat([]string{"slot", "CA"}, httpserve.MaxParts)...).
		wants(t, http.StatusUnprocessableEntity, "more than 1000 fields")
}
