package webconf

import (
	"net/http"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// TestRefusedFormKeepsBackup mistypes the recovery code in each form that opens a backup. The chosen backup must stay chosen.
func TestRefusedFormKeepsBackup(t *testing.T) {
	t.Parallel()
	a, _, _ := backedUp(t)
	generate(t, a.application(t, "CA"), ecKey("later")) // a backup without keys is not offered for a restore
	eventually(t, "the node has read its token", func() bool { return a.Keys.Look(t.Context(), "CA") == nil })
	b := a.loggedIn(t)
	wrong := strings.Repeat("0123-", 7) + "0123"

	for _, page := range []string{paths.Drills, base.RestoreKeysPath, "/slots/CA/restore-code"} {
		var f shownForm
		eventually(t, page+" offers two backups", func() bool {
			if f = formTo(t, b.get(page).body, page); len(f.options["stored"]) > 1 {
				return true
			}
			if _, err := a.Backups.Run(t.Context(), root); err != nil {
				t.Log(err)
			}
			return false
		})

		f.vary()
		f.values.Set("code", wrong)
		r := b.submit(f)
		got := formTo(t, r.body, page).values.Get("stored")
		if r.status < http.StatusBadRequest || got != f.values.Get("stored") || strings.Contains(r.body, wrong) {
			t.Errorf("%s: sent with %s, and back with %q and the status %d", page, f.values.Get("stored"), got, r.status)
		}
	}
}
