package webconf

import (
	"crypto"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/coverage/checklist"
	"github.com/keyferry/keyferry/node/status/paths"
)

// A ruin holds the remains of a lost cluster.
type ruin struct {
	nas         string // with its stored backups
	newest      string // a file without the root key
	code        string // on paper
	certificate *x509.Certificate
}

func storingIn(directory string) func(*node.Config) {
	return func(c *node.Config) { c.Backups = []backups.DestinationConfig{{Name: "nas", Directory: directory}} }
}

// loseCluster sets up two nodes with a root CA whose slot is closed after its backup, and then destroys them and their HSMs.
func loseCluster(t *testing.T) ruin {
	t.Helper()
	r := ruin{nas: t.TempDir(), newest: filepath.Join(t.TempDir(), "newest.tar")}
	nodes := newCluster(t, 2, storingIn(r.nas))
	a := nodes[0]
	a.administrator(t)
	b := a.loggedIn(t)
	a.slot(t, "Root", model.Manual)
	a.slot(t, "TLS", model.Generated)
	certify := b.post("/slots/Root/new-key", "label", "ca-2026", "type", "ec-p256", "certificate", "yes").location()
	b.follow(b.post(certify, "use", "ca", "signer", "self", "common_name", "Root CA")).wants(t, http.StatusOK, "The certificate was created.")
	file := regexp.MustCompile(`/coverage/Root/\w+/certificate/[\w.-]+\.pem`).FindString(b.get(certify).body)
	block, _ := pem.Decode([]byte(b.get(file).body))
	if block == nil {
		t.Fatalf("%q is no certificate", file)
	}

	var err error
	if r.certificate, err = x509.ParseCertificate(block.Bytes); err != nil {
		t.Fatal(err)
	}

	b.post("/slots/TLS/new-key", "label", "web", "type", "ec-p256").wants(t, http.StatusSeeOther)
	nodes[1].slot(t, "Lab", model.Manual)
	generate(t, nodes[1].application(t, "Lab"), ecKey("trial"))
	a.sees(t, 3)
	b.post("/signing-clients", "name", "build", "slot", "TLS", "which", "all", "uses", "other", "days", "30", "per_minute", "60").wants(t, http.StatusOK, "build")
	a.colleague(t, "vera", model.RoleGrant{Role: model.SecurityOfficer})
	a.colleague(t, "walter", model.RoleGrant{Role: model.SecurityOfficer})
	a.colleague(t, "carl", model.RoleGrant{Role: model.CryptoUser})
	if _, err := a.Cluster.Apply(t.Context(), &commands.SetPolicy{Act: "backup.restore", Needs: 2, Role: model.SecurityOfficer}, root); err != nil {
		t.Fatal(err)
	}

	r.code = shownCode.FindString(b.post("/backups/code").body)
	b.follow(b.post("/backups/code/confirm", "code", r.code)).wants(t, http.StatusOK, "The recovery code is correct")
	eventually(t, "the root key is in a backup", func() bool { return catalog.OfSlot(a.State(), "Root")[0].Restorable() })
	if err := a.Slots.Deactivate(t.Context(), root, "Root"); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(r.newest, []byte(b.post("/backups/file").body), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, a := range nodes {
		a.Node().Close()
		if err := os.RemoveAll(filepath.Dir(a.soft.Env["SOFTHSM2_CONF"])); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

// A visit is a person in a browser who uses the links and buttons of a page, by their words.
type visit struct {
	*chromium
	site string
}

func (v visit) open(path string) {
	v.t.Helper()
	v.do(chromedp.Navigate(v.site+path), chromedp.WaitReady(chromedp.CSS("main")))
}

// fill types texts into fields: an ID, a text, and so on.
func (v visit) fill(fields ...string) {
	v.t.Helper()
	v.text("body") // waits until the whole page is parsed
	for pair := range slices.Chunk(fields, 2) {
		evaluate[string](v.chromium, fmt.Sprintf(`document.getElementById(%q).value = %q`, pair[0], pair[1]))
	}
}

// press clicks on the first link or button in an element whose text begins with some words, and waits for the next page.
func (v visit) press(in, words string) {
	v.t.Helper()
	v.text("body") // waits until the whole page is parsed
	if !evaluate[bool](v.chromium, fmt.Sprintf(`(() => {
		const e = [...document.querySelectorAll(%q)].flatMap(e => [...e.querySelectorAll("a, button")]).find(e => e.textContent.trim().startsWith(%q));
		if (e) { document.body.dataset.left = "yes"; setTimeout(() => e.click()) }
		return !!e })()`, in, words)) {
		v.t.Fatalf("no %q in %s: %s", words, in, v.text("main"))
	}
	v.do(chromedp.WaitReady(chromedp.CSS("body:not([data-left]) main")))
}

func (v visit) text(of string) string {
	v.t.Helper()
	return evaluate[string](v.chromium, fmt.Sprintf(`new Promise(done => {
		const read = () => done(document.querySelector(%q).innerText.replace(/\s+/g, " "));
		document.readyState == "loading" ? addEventListener("DOMContentLoaded", read) : read() })`, of))
}

func (v visit) sees(in string, texts ...string) {
	v.t.Helper()
	shown := v.text(in)
	for _, text := range texts {
		if !strings.Contains(shown, text) {
			v.t.Fatalf("no %q in %s: %s", text, in, v.text("main"))
		}
	}
}

// inspect checks a page in both themes and widths. The slow rules of axe apply only in the look that it has.
func (v visit) inspect(name string) {
	v.t.Helper()
	v.accessible(name)
	v.check(name, quickLooks...)
}

func item(name string) string { return `section[aria-labelledby="item-` + name + `"]` }

// TestWholeRestoreInABrowser: all nodes and HSMs are lost, the newest backup lacks the root key, and restoring keys takes two
// approvers. The checklist leads to a cluster whose root key signs again.
func TestWholeRestoreInABrowser(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	c.do(chromedp.EmulateViewport(1440, 900))
	r := loseCluster(t)
	a, empty := newAppliance(t, "node8", storingIn(r.nas))
	v := visit{c, a.site.URL}
	v.restoreCluster(r, empty)
	var err error
	if a.Member, err = empty.Member(); err != nil {
		t.Fatal(err)
	}

	v.fill("login-name", testAccount, "login-password", testPassword)
	v.press("main", "Log in")
	v.press("main", "Open checklist")
	v.sees("main", "Finish the restore", "7 of 10 open")
	v.sees(item("keys"), "web (slot TLS): It is in the uploaded backup", "ca-2026 (slot Root): It is not in the uploaded backup. Open keyferry-ca-prod-node1-")
	v.inspect("checklist")
	v.press("#menu", "Overview")
	v.sees("main", "are not all restored yet", "The restore is not finished")
	v.press("main", "Open checklist")

	var approvers []*browser
	for _, name := range []string{"vera", "walter"} {
		b := a.browser(t)
		b.post("/login", "name", name, "password", testPassword).wants(t, http.StatusSeeOther)
		approvers = append(approvers, b)
	}

	v.press(item("slots"), "Create slot Root")
	v.fill("slot-code", testCode, "slot-again", testCode)
	v.press("main form", "Create slot")
	v.open(paths.Checklist)
	v.press(item("slots"), "Create slot TLS")
	v.press("main form", "Create slot")
	if mode := a.State().Slots["Root"].Seats["node8"].Mode; mode != model.Manual {
		t.Errorf("the root slot is in %s mode", mode)
	}

	v.until(a, "slots", func(i checklist.Item) bool { return len(i.Left) == 1 })
	v.dismissLab()
	v.fill("uploaded-code", r.code)
	v.press(item("keys"), "Open uploaded backup")
	v.sees("main", "Not in this backup", "1 key of slot Root")
	v.restoreApproved(approvers)
	v.until(a, "keys", func(i checklist.Item) bool { return len(i.Left) == 1 })
	v.press(item("keys"), "Open another backup")
	v.inspect("restore-keys-uploaded")
	v.fill("backup-code", r.code)
	v.press("main", "Open backup and preview")
	v.sees("main", "ca-2026")
	v.restoreApproved(approvers)
	v.until(a, "keys", isClosed)

	v.finishChecklist(a)
	v.inspect("checklist-finished")
	eventually(t, "the overview has nothing urgent", func() bool { // what a node has reported while it joined is shown for some seconds
		v.press("#menu", "Overview")
		status := v.text("main")
		return !strings.Contains(status, "restore is not finished") && !strings.Contains(status, "Urgent:")
	})

	token := a.application(t, "Root")
	signer, err := token.Signer(caKey(t, token))
	if err != nil {
		t.Fatal(err)
	}
	text := []byte("a certificate of the day after")
	digest := sha256.Sum256(text)
	signature, err := signer.Sign(nil, digest[:], crypto.SHA256)
	if err != nil {
		t.Fatal(err)
	}
	verifies(t, r.certificate.RawSubjectPublicKeyInfo, text, signature)
}

// restoreCluster goes from the first page of a new node to its login.
func (v visit) restoreCluster(r ruin, n *node.Node) {
	v.t.Helper()
	code, err := n.Entrance().NewCode()
	if err != nil {
		v.t.Fatal(err)
	}

	v.open("/")
	v.fill("start-code", code)
	v.press("main", "Continue")
	v.open("/restore")
	v.do(chromedp.SetUploadFiles(chromedp.ID("file-package"), []string{r.newest}))
	v.press("main", "Upload backup")
	v.fill("code-code", r.code)
	v.press("main", "Open backup")
	for i, name := range []string{testAccount, "vera", "walter"} {
		v.fill(fmt.Sprint("restore-name", i+1), name, fmt.Sprint("restore-password", i+1), testPassword)
	}

	v.press("main", "Restore cluster")
	v.do(chromedp.WaitVisible(chromedp.ID("next")))
	openConsole(v.chromium)
}

// restoreApproved restores the preselected keys of an open backup, which takes all approvers.
func (v visit) restoreApproved(approvers []*browser) {
	v.t.Helper()
	v.press("main", "Restore selected keys")
	v.sees("main", "Needs approval")
	request := evaluate[string](v.chromium, `document.querySelector('td a[href^="/approvals/"]').pathname`)
	for _, b := range approvers {
		b.approves(request).wants(v.t, http.StatusSeeOther)
	}
	v.do(chromedp.Evaluate[chromedp.Void](`document.body.dataset.left = "yes"; setTimeout(() => location.reload()); undefined`),
		chromedp.WaitReady(chromedp.CSS("body:not([data-left]) main")))
	v.sees("main", "Approved")
	v.press("main", "Restore selected keys")
}

// dismissLab gives up a slot and a key that only the other node had.
func (v visit) dismissLab() {
	v.t.Helper()
	v.fill("slots-reason", "the lab is closed")
	v.press(item("slots"), "Dismiss")
	v.sees(item("slots"), "Dismissed by alice", "the lab is closed")
	v.sees(item("keys"), "trial (slot Lab): It is not in the uploaded backup")
	v.fill("keys-reason", "it was a trial")
	v.press(item("keys"), "Dismiss selected keys")
	v.sees("main", "Select the keys to dismiss.")
	v.inspect("checklist-dismiss")
	v.do(chromedp.Click(chromedp.CSS(`input[value$=" Lab"]`)))
	v.press(item("keys"), "Dismiss selected keys")
	v.sees(item("keys"), "2 keys are not restored", "1 key of slot Lab dismissed by alice")
}

func isClosed(i checklist.Item) bool { return i.State != checklist.Open }

// until opens the checklist when an item has come so far.
func (v visit) until(a *appliance, name string, reached func(checklist.Item) bool) {
	v.t.Helper()
	eventually(v.t, "the item "+name+" of the checklist", func() bool {
		l, err := a.Restores.Checklist()
		return err == nil && reached(l.Item(name))
	})
	v.open(paths.Checklist)
}

// finishChecklist does the items that follow the keys.
func (v visit) finishChecklist(a *appliance) {
	t := v.t
	t.Helper()
	v.press(item("accounts"), "Show accounts")
	v.do(chromedp.Click(chromedp.CSS(`input[value="carl"]`)))
	v.press("main", "Enable selected accounts")
	v.open(paths.Checklist)
	v.press(item("clients"), "Show clients")
	v.press("main", "Open")
	v.press("#review", "Confirm")

	_, second := newAppliance(t, "node9", storingIn(t.TempDir()))
	invitation, err := a.Invite(t.Context(), root, "node9", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := second.Join(t.Context(), invitation.Address, invitation.Fingerprint, invitation.Code); err != nil {
		t.Fatal(err)
	}
	v.until(a, "nodes", isClosed)

	link := evaluate[string](v.chromium, `document.querySelector('main a[download]').pathname`)
	if block, _ := pem.Decode([]byte(a.loggedIn(t).get(link).body)); block == nil || !slices.Equal(block.Bytes, a.State().Cluster.Owner) {
		t.Errorf("%s is not the new owner certificate", link)
	}
	v.fill("owner-reason", "sent to the build team")
	v.press(item("owner"), "Confirm")
	v.sees(item("owner"), "Confirmed by alice", "sent to the build team")
	if strings.Contains(v.text(item("backup")), "Back up now") { // the nodes may have been quicker
		v.press(item("backup"), "Back up now")
	}
	eventually(t, "the checklist is finished", func() bool { return !a.State().Unfinished() })
	v.open(paths.Checklist)
	v.sees("main", "The restore is finished")
}
