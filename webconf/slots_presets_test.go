package webconf

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// A walk is a visit that counts its clicks.
type walk struct {
	visit
	clicks int
}

// click fills in fields, and presses a link or button.
func (w *walk) click(words string, fields ...string) {
	w.t.Helper()
	w.clicks++
	w.fill(fields...)
	w.press("main", words)
}

// TestRootAndIssuingCA follows the pages from a new cluster to two CAs that are backed up, and changes no proposal.
func TestRootAndIssuingCA(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	a := newCluster(t, 3, func(c *node.Config) { c.BackupQuiet = time.Second })[0]
	a.administrator(t)
	w := &walk{visit: visit{c, a.site.URL}}
	w.open("/login")
	w.fill("login-name", testAccount, "login-password", testPassword)
	w.press("main", "Log in")
	w.inspect("ca-first-steps")
	w.click(w.text(".nextsteps :is(a, button)")) // the first open item
	code := w.text(".paper")
	w.click("Continue")
	w.click("Confirm recovery code", "code-code", code)
	w.inspect("ca-slot-for")
	w.click("Root CA, kept closed")
	w.sees("main", "can never be exported or kept in escrow")
	w.inspect("ca-slot-proposed")

	for _, mode := range []string{model.Generated, model.Manual} { // while the settings are folded
		evaluate[bool](c, `document.querySelector("[name=mode][value=`+mode+`]").checked = true`)
		if shown := strings.Contains(w.text("main"), "Proposed settings"); shown != (mode == model.Manual) {
			t.Errorf("in %s mode, the proposal is shown: %v", mode, shown)
		}
	}

	createCA := func(name, crl string) {
		w.click("Create key", "key-label", name)
		w.click("Continue", "certify-common_name", name, "certify-crl_urls", crl)
		w.click("Sign CA certificate")
		w.sees("main", "Issued by CN=root")
		w.inspect("ca-" + name)
	}

	w.click("Create slot", "slot-label", "RootCA", "slot-code", testCode, "slot-again", testCode)
	createCA("root", "")
	w.click("Create issuing CA")
	w.click("Create slot", "slot-label", "IssuingCA")
	createCA("issuing", "http://pki.example.com/root.crl")
	w.sees("main", "Deactivate RootCA")
	w.click("Release keys")
	w.click("Release selected key")
	w.sees("main", "1 key in slot RootCA released", "Deactivate RootCA")
	t.Logf("%d clicks", w.clicks)

	for label, want := range map[string]string{"RootCA": "manual approval", "IssuingCA": "generated automatic"} {
		eventually(t, label+" is backed up", func() bool {
			keys := catalog.OfSlot(a.State(), label)
			return len(keys) == 1 && keys[0].Status == catalog.Local && a.State().Keys[label]["node3"].List().Len() == 1
		})
		slot := a.State().Slots[label]
		if got := slot.Seats["node3"].Mode + " " + slot.Sync.Mode; got != want || slot.Domain.ID == "" || slot.OutsideDomain("node3") {
			t.Errorf("%s is %s, in the domain %q", label, got, slot.Domain.ID)
		}
		w.open("/slots/" + label)
		if words := len(strings.Fields(w.text("main"))); words > 300 {
			t.Errorf("the page of %s has %d words before anything is unfolded", label, words)
		}
	}

	w.inspect("ca-slot")
}

func TestSlotForm(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)

	b := a.loggedIn(t)
	create := func(b *browser, page reply, fields ...string) reply {
		t.Helper()
		f := formTo(t, page.body, "/new-slot")
		for pair := range slices.Chunk(append(fields, "code", testCode, "again", testCode, "present", testCode), 2) {
			f.values.Set(pair[0], pair[1])
		}
		return b.submit(f)
	}

	has := func(label, want string) {
		t.Helper()
		s := a.State().Slots[label]
		if got := strings.Join(append([]string{s.Seats["node1"].Mode, s.Sync.Mode}, s.Settings.Uses...), " "); got != want || s.Domain.ID != "" {
			t.Errorf("%s is %q in the domain %q, want %q in none", label, got, s.Domain.ID, want)
		}
	}

	early := b.get("/new-slot?for=offline-root")
	early.wants(t, http.StatusOK, "A new slot needs the recovery code")
	create(b, early, "label", "root").wants(t, http.StatusUnprocessableEntity, "would be in no backup")
	create(b, early, "label", "root", "no_backup", "yes").wants(t, http.StatusUnprocessableEntity, "key domain needs a recovery code")
	create(b, early, "label", "root", "no_backup", "yes", "protection", "none")
	has("root", "manual approval new-ca ca")

	a.firstBackup(t)
	create(b, b.get("/new-slot?for=root-ca"), "label", "guarded")
	if a.State().Slots["guarded"].Domain.ID == "" {
		t.Error("the slot of a root CA has no key domain")
	}

	create(b, b.get("/new-slot?for=escrow"), "label", "vault")
	has("vault", "manual automatic escrow")
	b.get("/new-slot?for=fun").wants(t, http.StatusConflict, "choose one of root-ca")

	// Correcting the label does not make the synchronization automatic.
	refused := create(b, b.get("/new-slot"), "label", "vault", "sync", model.ByHand)
	refused.wants(t, http.StatusUnprocessableEntity, "already has a slot")
	create(b, refused, "label", "files")
	has("files", "generated manual")
	create(b, b.get("/new-slot?label=files"), "label", "renamed")
	has("renamed", "generated manual")

	carl := a.colleague(t, "carl", model.RoleGrant{Role: model.CryptoOfficer})
	form := carl.get("/new-slot?for=servers")
	create(carl, form, "label", "web", "use", model.UseEscrow).wants(t, http.StatusUnprocessableEntity, "needs a security officer")
	create(carl, form, "label", "web")
	has("web", "generated automatic")

	create(b, b.get("/new-slot?for=online-ca"), "label", "web").wants(t, http.StatusUnprocessableEntity, "already exists, without a key domain")
	b.get("/new-slot?for=online-ca&module=untested").wants(t, http.StatusOK, "Key domain Yes") // the creation tests the module
	link := takeLink(t, b, a.legacy(t, "legacy").Serial) + "&for=online-ca"
	eventually(t, "the form offers the token", func() bool { return strings.Contains(unescape(b.get("/new-slot?for=online-ca").body), link) })
	create(b, b.get(link))
	has("legacy", "manual automatic new-ca new-ocsp ca ocsp other")
	if !a.State().Slots["legacy"].Seats["node1"].Kept {
		t.Error("the token that was taken over is not in stored mode")
	}
}
