package webconf

import (
	"bytes"
	"io"
	"mime/multipart"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/status/paths"
)

// sendBackup sends the form that opens a backup, as a browser does.
func (b *browser) sendBackup(file []byte, code string) reply {
	b.t.Helper()
	return b.sendTo("/backups/keys", file, code)
}

func (b *browser) sendTo(path string, file []byte, code string) reply {
	b.t.Helper()
	return b.sendForm(path, file, "code", code)
}

// sendForm sends a form with a file, if there is one, and fields.
func (b *browser) sendForm(path string, file []byte, fields ...string) reply {
	b.t.Helper()
	var body bytes.Buffer
	w := multipart.NewWriter(&body)
	name := "backup.tar"
	if file == nil {
		name = "" // none was chosen
	}

	part, err := w.CreateFormFile("file", name)
	if err != nil {
		b.t.Fatal(err)
	}

	part.Write(file)
	for i := 0; i < len(fields); i += 2 {
		w.WriteField(fields[i], fields[i+1])
	}
	w.Close()
	return b.do(http.MethodPost, path, &body, "Content-Type", w.FormDataContentType())
}

// backedUp is a node whose CA key and another were lost after a backup: one by accident, one on purpose.
func backedUp(t *testing.T) (a *appliance, file []byte, code string) {
	t.Helper()
	nas := t.TempDir()
	a = newCluster(t, 1, func(c *node.Config) { c.Backups = []backups.DestinationConfig{{Name: "nas", Directory: nas}} })[0]
	a.administrator(t)
	a.slot(t, "CA", model.Manual)

	token := a.application(t, "CA")
	var keys []hsm.Key
	for _, label := range []string{"ca-lost", "ca-destroyed"} {
		k, err := token.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte(label), Label: label, Usage: hsm.UseSign, Extractable: true})
		if err != nil {
			t.Fatal(err)
		}
		keys = append(keys, k)
	}

	look := func(n int) {
		t.Helper()
		eventually(t, "the node knows its keys", func() bool {
			return a.Keys.Look(t.Context(), "CA") == nil && a.State().Keys["CA"]["node1"].List().Len() == n
		})
	}

	look(2)
	shown, err := a.Backups.NewCode(root.Actor, false)
	if err != nil {
		t.Fatal(err)
	}

	code = string(shown)
	if err := a.Backups.ConfirmCode(t.Context(), root, shown); err != nil {
		t.Fatal(err)
	}

	_, f, err := a.Backups.Download(t.Context(), root)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	if file, err = io.ReadAll(f); err != nil {
		t.Fatal(err)
	}

	eventually(t, "the scheduled backup has both keys", func() bool {
		stored, err := filepath.Glob(filepath.Join(nas, "*.tar"))
		return err == nil && len(stored) > 0
	})

	if _, err := token.DestroyKeys(t.Context(), keys[:1]); err != nil {
		t.Fatal(err)
	}
	if _, err := a.Cluster.Apply(t.Context(), &commands.DestroyKey{Slot: "CA", Key: a.fingerprint(t, "ca-destroyed"), Label: "ca-destroyed"}, root); err != nil {
		t.Fatal(err)
	}
	look(0)
	return a, file, code
}

func (a *appliance) fingerprint(t *testing.T, label string) string {
	t.Helper()
	for fp, k := range a.State().Keys["CA"]["node1"].List().All() {
		if k.Label == label {
			return fp
		}
	}
	t.Fatalf("there is no key %q", label)
	return ""
}

// TestRestoreKeysPage restores keys with forms alone, and says each thing that can be wrong where it was entered.
func TestRestoreKeysPage(t *testing.T) {
	t.Parallel()
	a, file, code := backedUp(t)
	b := a.loggedIn(t)
	b.get("/backups/keys").wants(t, http.StatusOK, "Open a backup", "Recovery code")

	for _, c := range []struct {
		file       []byte
		code, want string
	}{
		{nil, code, "Choose the backup"}, {[]byte{}, code, "not a backup of Keyferry|empty"},
		{file[:len(file)/2], code, "ends too early"},
		{file, "0123", "32 characters"},
		{file, strings.Repeat("0123-", 7) + "0123", "does not open this backup"},
	} {
		r := b.sendBackup(c.file, c.code)
		if r.status != http.StatusUnprocessableEntity || !containsOne(r.text(), strings.Split(c.want, "|")) || strings.Contains(r.body, c.code) {
			t.Errorf("want %q: %d %s", c.want, r.status, r.text())
		}
	}

	b.get("/audit?text=recovery+code").wants(t, http.StatusOK, "malformed recovery code", "wrong recovery code")
	b.get("/backups/drills").wants(t, http.StatusOK, "Run drill", "Recovery code")
	b.sendTo("/backups/drills", file, "0123").wants(t, http.StatusUnprocessableEntity, "32 characters")

	var stored string
	eventually(t, "the scheduled backup", func() bool {
		_, after, _ := strings.Cut(b.get("/backups/drills").body, `<option value="nas/`)
		stored, _, _ = strings.Cut(after, `"`)
		return stored != ""
	})

	b.sendForm("/backups/drills", file, "code", code, "stored", "nas/"+stored).wants(t, http.StatusUnprocessableEntity, "not both")
	b.sendForm("/backups/drills", nil, "code", code, "stored", "nas/../"+stored).wants(t, http.StatusUnprocessableEntity, "no name of a backup")
	job := b.sendForm("/backups/drills", nil, "code", code, "stored", "nas/"+stored)
	eventually(t, "the drill has ended", func() bool {
		return len(a.State().Backup.Drills) == 1 || strings.Contains(b.follow(job).text(), "Failed")
	})

	b.follow(job).wants(t, http.StatusOK, "Drill")
	if len(a.State().Backup.Drills) != 1 {
		t.Fatal("the drill failed")
	}

	b.get("/backups").wants(t, http.StatusOK, "Passed")
	b.get("/backups/drills").wants(t, http.StatusOK, "Passed", "2 verified, 0 failed, 0 missing")
	for _, path := range []string{"/backups", "/backups/drills"} {
		if strings.Contains(b.get(path).text(), "Passed for keys only") {
			t.Errorf("%s says that the drill passed for keys only", path)
		}
	}
	b.get(paths.Drill(a.State().Backup.Drills[0].ID)).wants(t, http.StatusOK, "ca-lost", "Verified", "token on SoftHSM", "Download result")
	b.get(paths.Drill("other")).wants(t, http.StatusNotFound)

	opened := b.sendBackup(file, code)
	page := b.follow(opened)
	page.wants(t, http.StatusOK, "Backup of node node1", "ca-lost", "ca-destroyed", "Destroyed on every node", "Deleted on this node", "Restore selected keys")
	if strings.Contains(page.body, " checked") {
		t.Error("keys are ticked that somebody has deleted or destroyed")
	}

	path := opened.location()
	prints := printsOn(page.body)
	if len(prints) != 2 {
		t.Fatalf("%d keys can be chosen", len(prints))
	}

	b.post(path).wants(t, http.StatusUnprocessableEntity, "Select at least one key.")
	asked := b.send(path, "key", prints[0], "key", prints[1])
	asked.wants(t, http.StatusConflict, "destroyed on every node")
	b.follow(b.confirmReview(asked))
	eventually(t, "both keys are back", func() bool { return a.State().Keys["CA"]["node1"].List().Len() == 2 })
	for id := range a.State().Packages {
		b.get(paths.Package(id)).wants(t, http.StatusOK, "Import preview", "Already there")
	}

	if strings.Contains(a.log.String(), code) {
		t.Error("the recovery code is in the log")
	}
	a.browser(t).get(path).wants(t, http.StatusSeeOther)
}

func containsOne(text string, any []string) bool {
	for _, s := range any {
		if strings.Contains(text, s) {
			return true
		}
	}
	return false
}

// printsOn are the fingerprints that a page offers to choose.
func printsOn(body string) (list []string) {
	for _, part := range strings.Split(body, `name="key" value="`)[1:] {
		fp, _, _ := strings.Cut(part, `"`)
		list = append(list, fp)
	}
	return list
}

// TestRestoreKeysInABrowser looks at both states of the page in each theme and on a telephone.
func TestRestoreKeysInABrowser(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	a, file, code := backedUp(t)
	open, err := a.Restores.Open(t.Context(), callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: testAccount}), bytes.NewReader(file), int64(len(file)),
		[]byte(code), nil)
	if err != nil {
		t.Fatal(err)
	}

	job, _, err := a.Restores.Drill(t.Context(), root, bytes.NewReader(file), int64(len(file)), []byte(code), nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := a.Jobs.Wait(t.Context(), job); err != nil {
		t.Fatal(err)
	}

	c.do(chromedp.Navigate(a.site.URL+"/login"), chromedp.WaitVisible(chromedp.ID("login-name")), chromedp.SendKeys(chromedp.ID("login-name"), testAccount),
		chromedp.SendKeys(chromedp.ID("login-password"), testPassword+"\r"), chromedp.WaitVisible(chromedp.ID("counters")))
	c.tour([]seen{
		at(a, "restore-keys", "/backups/keys"), at(a, "restore-keys-preview", "/backups/keys/"+open.ID), at(a, "smart-cards", "/backups/cards"),
		at(a, "drill", "/backups/drills"), at(a, "drill-result", paths.Drill(a.State().Backup.Drills[0].ID)), at(a, "backups", "/backups"),
	}, threeLooks)

	for _, l := range threeLooks { // still on the page of backups
		c.use(l)
		if over := evaluate[int](c, `Math.max(0, ...[...document.querySelectorAll(".table-wrap")].map(e => e.scrollWidth - e.clientWidth))`); over > 0 {
			t.Errorf("backups, %d pixels wide: a table scrolls sideways by %d pixels", l.width, over)
		}
	}
}

func TestRestoreCodePage(t *testing.T) {
	t.Parallel()
	a, file, code := backedUp(t)
	b := a.loggedIn(t)
	path := "/slots/CA/restore-code"
	b.get(path).wants(t, http.StatusOK, "Open a backup of node1", "Recovery code")
	b.sendForm(path, file, "code", code).wants(t, http.StatusUnprocessableEntity, "exactly one slot")
	b.sendForm(path, file, "code", code, "slot", "CA").wants(t, http.StatusUnprocessableEntity, "already active")
}
