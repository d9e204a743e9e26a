package webconf

import (
	"bytes"
	"fmt"
	"mime/multipart"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/status/paths"
)

// TestFirstStart: the page for the first administrator is there until there is one.
func TestFirstStart(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	b := a.browser(t)
	for _, path := range []string{"/", "/login", "/slots"} {
		if r := b.get(path); r.status != http.StatusSeeOther || r.location() != "/setup" {
			t.Errorf("%s: %d to %q", path, r.status, r.location())
		}
	}
	code, err := a.Accounts.NewFirstCode()
	if err != nil {
		t.Fatal(err)
	}
	fingerprint, err := a.Fingerprint()
	if err != nil {
		t.Fatal(err)
	}
	b.get("/setup").wants(t, http.StatusOK, "Create the first administrator", fingerprint)
	for _, c := range []struct {
		code, name, password, again, want string
	}{
		{code, "alice", testPassword, testPassword + "x", "The two entries of the password differ."},
		{code, "alice", "short", "short", "The password has 5 characters; it needs at least 12."},
		{code, "Alice Liddell", testPassword, testPassword, `Account name "Alice Liddell" is not valid`},
		{"0000-0000-0000-0000-0000", "alice", testPassword, testPassword, "The setup code is wrong"},
		{"not a code", "alice", testPassword, testPassword, "The setup code is wrong"},
	} {
		r := b.post("/setup", "code", c.code, "name", c.name, "password", c.password, "again", c.again)
		if r.status != http.StatusUnprocessableEntity || !strings.Contains(r.text(), "There is a problem") || !strings.Contains(r.body, "Error: ") {
			t.Errorf("%+v: %d", c, r.status)
		}
		if n := strings.Count(unescape(r.text()), c.want); n != 2 { // in the summary, and at the field
			t.Errorf("%+v: %d times %q in %s", c, n, c.want, r.text())
		}
		if strings.Contains(r.body, c.password) || strings.Contains(r.body, c.code) || !strings.Contains(unescape(r.body), `value="`+c.name+`"`) {
			t.Errorf("%+v: secrets are shown again, or the name is not", c)
		}
	}
	b.follow(b.post("/setup", "code", strings.ToLower(code), "name", "alice", "password", testPassword, "again", testPassword)).wants(t,
		http.StatusOK, "Not ready for production", "alice")
	if r := b.get("/setup"); r.status != http.StatusSeeOther || r.location() != "/login" {
		t.Errorf("setup is still there: %d", r.status)
	}
	a.browser(t).post("/setup", "code", code, "name", "mallory", "password", testPassword, "again", testPassword).wants(t, http.StatusNotFound)
	if strings.Contains(a.log.String(), testPassword) || strings.Contains(a.log.String(), code) {
		t.Error("a secret is in the log")
	}
}

func unescape(s string) string {
	return strings.NewReplacer("&#34;", `"`, "&#39;", "'", "&amp;", "&", "&lt;", "<", "&gt;", ">").Replace(s)
}

// TestSlotForms: a slot from its making on, with what people mistype.
func TestSlotForms(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b := a.loggedIn(t)
	for _, c := range []struct {
		want   string
		fields []string
	}{
		{"The authentication code has 5 characters; it needs at least 8.", []string{"label", "CA", "mode", "manual", "code", "short", "again", "short"}},
		{"The two entries of the authentication code differ.", []string{"label", "CA", "mode", "manual", "code", testCode, "again", testCode + "x"}},
		{"Slot label is missing.", []string{"label", " ", "mode", "generated"}},
		{"A slot's mode is", []string{"label", "CA", "mode", "none"}},
		{"there is already: its code is needed to take it", []string{"label", "CA", "mode", "manual", "serial", "0000"}},
		{`There is no PKCS#11 module "luna"`, []string{"label", "CA", "mode", "generated", "module", "luna"}},
	} {
		r := b.post("/new-slot", c.fields...)
		if c.fields[len(c.fields)-1] == "0000" {
			c.want = "has no token with the serial number 0000"
		}
		if r.status != http.StatusUnprocessableEntity || !strings.Contains(unescape(r.text()), c.want) {
			t.Errorf("%v: %d %s", c.fields, r.status, r.text())
		}
		if strings.Contains(r.body, testCode) {
			t.Errorf("%v: the code is shown again", c.fields)
		}
	}
	b.follow(b.post("/new-slot", "label", "CA", "mode", "manual", "code", testCode, "again", testCode)).wants(t, http.StatusOK,
		"Slot CA is ready on node1", "Change code")
	b.post("/new-slot", "label", "CA", "mode", "generated").wants(t, http.StatusUnprocessableEntity, `has a slot`)
	const slot = "/slots/CA"
	b.post(slot+"/code", "old", "wrong code", "new", "another code", "again", "another code").wants(t, http.StatusUnprocessableEntity,
		"is wrong; it was tried once")
	b.post(slot+"/code", "old", testCode, "new", "another code", "again", "").wants(t, http.StatusUnprocessableEntity, "The two entries of the new code differ.")
	b.follow(b.post(slot+"/code", "old", testCode, "new", "another code", "again", "another code")).wants(t, http.StatusOK,
		"The authentication code of slot CA has been changed on node1.")
	b.follow(b.post(slot+"/deactivate")).wants(t, http.StatusOK, "Activate", "Closed")
	b.get("/alerts").wants(t, http.StatusOK, "No alerts", "Slot CA is closed on node1.", "Somebody has deactivated it")
	b.post(slot+"/activate", "code", testCode).wants(t, http.StatusUnprocessableEntity, "is wrong; it was tried once")
	b.post(slot+"/activate", "code", "").wants(t, http.StatusUnprocessableEntity, "Enter the authentication code of slot")
	b.follow(b.post(slot+"/activate", "code", "another code")).wants(t, http.StatusOK, "Slot CA is active on node1.")
	b.post(slot+"/activate", "code", "another code").wants(t, http.StatusUnprocessableEntity, "is already active")
	b.post(slot+"/mode", "mode", "generated", "old", "wrong code").wants(t, http.StatusUnprocessableEntity, "is wrong; it was tried once")
	b.follow(b.post(slot+"/mode", "mode", "generated", "old", "another code")).wants(t, http.StatusOK,
		"generated mode on node1. The old authentication code has been replaced and no longer works", "Check or replace code")
	b.post(slot+"/deactivate").wants(t, http.StatusUnprocessableEntity, "switch it to manual mode first")
	b.follow(b.post(slot+"/try")).wants(t, http.StatusOK, "accepts the stored code")
	b.follow(b.post(slot+"/test")).wants(t, http.StatusOK, "Private keys of slot CA can be copied to node1 and from it.")
	b.get(slot+"/test").wants(t, http.StatusOK, "Test CA again", "Tested")
	b.follow(b.post(slot+"/rotate")).wants(t, http.StatusOK, "The authentication code of slot CA has been replaced on node1")
	b.follow(b.post(slot+"/rotation", "days", "30")).wants(t, http.StatusOK, "at least every 30 days")
	b.get(slot+"/token").wants(t, http.StatusOK, "the node replaces it")
	b.post(slot+"/rotation", "days", "often").wants(t, http.StatusUnprocessableEntity, "Enter a number of days")
	b.post(slot+"/rotation", "days", "4000").wants(t, http.StatusUnprocessableEntity, "between 0 and 3650")
	b.get("/slots?open=codes").wants(t, http.StatusOK, "Only the node", "every 30 days")
	b.get("/slots?open=restart").wants(t, http.StatusOK, "its slot is activated automatically")
	b.get("/protection").wants(t, http.StatusOK, "A file on the node", "node.key")
	b.post("/protection", "by", "passphrase", "passphrase", "short", "again", "short").wants(t, http.StatusUnprocessableEntity, "it needs at least 12")
	b.post("/protection", "by", "passphrase", "passphrase", "a passphrase of some length", "again", "").wants(t, http.StatusUnprocessableEntity,
		"The two entries of the passphrase differ.")
	b.post("/protection", "by", "file").wants(t, http.StatusUnprocessableEntity, "is already protected this way")
	b.post("/protection", "by", "tpm").wants(t, http.StatusUnprocessableEntity, "has no TPM")
	b.post("/protection", "by", "prayer").wants(t, http.StatusUnprocessableEntity, "not &#34;prayer&#34;")
	b.follow(b.post("/protection", "by", "passphrase", "passphrase", "a passphrase of some length", "again", "a passphrase of some length")).wants(t,
		http.StatusOK, "which somebody enters after each start")
	b.post(slot+"/mode", "mode", "manual", "new", "short", "again", "short").wants(t, http.StatusUnprocessableEntity, "needs at least 8")
	b.follow(b.post(slot+"/mode", "mode", "manual", "new", testCode, "again", testCode)).wants(t, http.StatusOK,
		"The node has deleted the old authentication code")
	b.post(slot+"/rotate").wants(t, http.StatusUnprocessableEntity, "People have the authentication code")
	b.post(slot+"/try").wants(t, http.StatusUnprocessableEntity, "no stored code to test")
	b.post(slot+"/mode", "mode", "kept", "old", "wrong code").wants(t, http.StatusUnprocessableEntity, "is wrong; it was tried once")
	b.follow(b.post(slot+"/mode", "mode", "kept", "old", testCode)).wants(t, http.StatusOK, "code of slot CA is now stored on node1")
	b.get(slot+"/token").wants(t, http.StatusOK, "Stored: people have it")
	b.get(slot+"/mode").wants(t, http.StatusOK, "the node deletes its stored copy")
	b.get("/slots?open=codes").wants(t, http.StatusOK, "People and the node")
	b.post(slot+"/deactivate").wants(t, http.StatusUnprocessableEntity, "stores the authentication code of slot")
	b.follow(b.post(slot+"/try")).wants(t, http.StatusOK, "accepts the stored code")
	b.follow(b.post(slot+"/mode", "mode", "manual")).wants(t, http.StatusOK, "has deleted its copy of the authentication code", "Change code")
	b.post("/slots/none/activate", "code", testCode).wants(t, http.StatusNotFound, "Not found")
	b.get("/audit?text=activate").wants(t, http.StatusOK, "Slot activated", "Refused", "alice")
	for _, secret := range []string{testCode, "another code", "wrong code", testPassword, "a passphrase of some length"} {
		if strings.Contains(a.log.String(), secret) {
			t.Errorf("the log contains a secret (%d characters)", len(secret))
		}
	}
}

// TestExchangeByPages makes a package, carries it and imports it, all by forms.
func TestExchangeByPages(t *testing.T) {
	t.Parallel()
	testenv.Smoke(t)
	nodes := newCluster(t, 2)
	first, second := nodes[0], nodes[1]
	first.administrator(t)
	first.slot(t, "CA", model.Manual)
	generate(t, first.application(t, "CA"), ecKey("root-ca"), ecKey("sub-ca"))
	first.sees(t, 2)
	one := first.loggedIn(t)
	one.get("/sync?slot=CA").wants(t, http.StatusOK, "is missing 2 keys", "create it there first", "No package can be created now")
	one.post("/sync/packages", "slot", "CA", "to", "node2").wants(t, http.StatusUnprocessableEntity, "no package can be created for node2"[3:])
	one.post("/sync/packages", "slot", "CA").wants(t, http.StatusUnprocessableEntity, "Choose at least one node")
	one.post("/sync/certificates", "slot", "CA").wants(t, http.StatusUnprocessableEntity, "No package can be created for node2")
	eventually(t, "node2 knows the account", func() bool { return second.Accounts.Any() })
	two := second.loggedIn(t)
	two.get("/slots").wants(t, http.StatusOK, "No token on node2")
	two.get("/slots/CA").wants(t, http.StatusOK, "node2 No token", "Create here : on node2")
	second.slot(t, "CA", model.Manual)
	eventually(t, "node2 can receive", func() bool { return first.State().Slots["CA"].Seats["node2"].Receiver != "" })
	one.get("/sync?slot=CA").wants(t, http.StatusOK, "node2 is missing 2 keys", "root-ca", "sub-ca", "Create package")
	chooseKeys(t, first, one)
	started := one.post("/sync/packages", "slot", "CA", "to", "node2")
	if !strings.HasPrefix(started.location(), "/jobs/") {
		t.Fatalf("no job: %d %s", started.status, started.text())
	}
	eventually(t, "the package is made", func() bool {
		return strings.Contains(one.get(started.location()).text(), "The package has been created.")
	})
	page := one.get(started.location())
	path := regexp.MustCompile(`/sync/packages/[0-9a-f]{64}`).FindString(page.body)
	one.get(path).wants(t, http.StatusOK, "Signed by the identity key of node1, complete and unchanged.", "0 of 1 imported", "Pending", path[len(path)-64:])
	file := one.get(path + "/file")
	if h := one.do(http.MethodHead, path+"/file", nil); h.status != http.StatusOK || h.header.Get("Content-Length") != fmt.Sprint(len(file.body)) {
		t.Errorf("HEAD: %d %v", h.status, h.header)
	}
	two.get(path).wants(t, http.StatusOK, "The file is not stored on node2.")
	wrongUploads(t, two, file.body)
	for content, want := range map[string]string{file.body: `"text":"2 keys of slot CA from node1 for node2"`,
		file.body[:100]: `{"error":"The package is refused: `} {
		if r := two.upload("/sync/uploads", "package", "x.keyferry", content, "Accept", "application/json"); !strings.Contains(r.body, want) ||
			r.header.Get("Content-Type") != "application/json" {
			t.Errorf("to the script: %d %v %s", r.status, r.header, r.body)
		}
	}
	arrived := two.upload("/sync/uploads", "package", "x.keyferry", file.body)
	if arrived.location() != path {
		t.Fatalf("upload: %d %s", arrived.status, arrived.text())
	}
	two.follow(arrived).wants(t, http.StatusOK, "The package has been uploaded.", "2 keys to import", "root-ca", "Import 2 keys",
		"No application is restarted, because none on node2")
	two.get("/sync").wants(t, http.StatusOK, "A package for slot CA from node1 is ready to be imported")
	importByPages(t, second, two, path)
	eventually(t, "node1 has the receipt", func() bool { return strings.Contains(one.get(path).text(), "1 of 1 imported") })
	one.get(path).wants(t, http.StatusOK, "each key verified by test signature", "signature verified")
	two.get(path).wants(t, http.StatusOK, "nothing to import, 2 already there", "Imported here")
	eventually(t, "the only alert is about backups", func() bool {
		page := one.get("/").text()
		return strings.Contains(page, "Alerts 1 ") && strings.Contains(page, "Warning: There are no backups")
	})
	one.get(paths.KeysByNode).wants(t, http.StatusOK, "All 2 keys are on every node.", "Any one node can fail without losing a key.")
	csv := one.get("/coverage.csv?slot=CA")
	if !strings.HasPrefix(csv.body, "\ufeffslot,label,id,type,fingerprint,first_seen,certificates,alone_on,node1,node2,node1_since,node2_since\nCA,root-ca,") ||
		!strings.Contains(csv.body, ",present,present,,\n") {
		t.Errorf("CSV: %s", csv.body)
	}
	one.get("/sync?slot=CA").wants(t, http.StatusOK, "Nothing to copy: the other nodes have every key")
	receiptsByPages(t, one, packageID(t, first, path[len(path)-64:]))
	checkReceipt(t, one, packageID(t, first, path[len(path)-64:]))
	renameByPages(t, first, one, two)
}

// chooseKeys makes a package with one of the two keys that node2 lacks.
func chooseKeys(t *testing.T, a *appliance, b *browser) {
	t.Helper()
	b.get("/sync?slot=CA&text=SUB").wants(t, http.StatusOK, "1 key of 2", "sub-ca", "Create package")
	b.get("/sync?slot=CA&text=none").wants(t, http.StatusOK, "No missing key matches “none”")
	to := []string{"slot", "CA", "to", "node2"}
	b.post("/sync/packages", append(to, "which", "ticked")...).wants(t, http.StatusUnprocessableEntity, "Choose at least one key.")
	b.post("/sync/packages", append(to, "which", "all", "text", "none")...).wants(t, http.StatusUnprocessableEntity, "No key that matches")
	b.post("/sync/packages", append(to, "which", "ticked", "key", "nonsense")...).wants(t, http.StatusUnprocessableEntity, "this node has no key")
	sub := fingerprintOf(t, a, "sub-ca")
	for _, chosen := range [][]string{{"which", "ticked", "key", sub}, {"which", "all", "text", "sub-"}} {
		job, err := a.Jobs.Await(t.Context(), path.Base(b.post("/sync/packages", append(to, chosen...)...).location()))
		if err != nil || job.State != acts.JobDone {
			t.Fatalf("%v: %+v, %v", chosen, job, err)
		}
		if s, err := a.Sync.Get(job.Result); err != nil || s.Header.Keys != 1 {
			t.Errorf("%v: %+v, %v", chosen, s, err)
		}
	}
}

// importByPages imports a package that has arrived, after finding the slot closed.
func importByPages(t *testing.T, second *appliance, two *browser, path string) {
	t.Helper()
	if err := second.Slots.Deactivate(t.Context(), root, "CA"); err != nil {
		t.Fatal(err)
	}
	closed := two.get(path)
	closed.wants(t, http.StatusOK, "Activate slot")
	if strings.Contains(closed.text(), "Import 2 keys") {
		t.Error("an import into a closed slot is offered")
	}
	two.post(path+"/import").wants(t, http.StatusUnprocessableEntity, "is closed on node node2")
	if err := second.Slots.Activate(t.Context(), root, "CA", []byte(testCode)); err != nil {
		t.Fatal(err)
	}
	job := two.post(path + "/import").location()
	eventually(t, "the package is imported", func() bool { return strings.Contains(two.get(job).text(), "Signed and recorded in the cluster") })
	two.get(job).wants(t, http.StatusOK, "2 Imported"[2:], "root-ca", "sub-ca")
}

// wrongUploads are what people may drop on the page instead of a package.
func wrongUploads(t *testing.T, b *browser, file string) {
	t.Helper()
	for _, c := range []struct{ field, name, content, want string }{
		{"package", "x.keyferry", file[:len(file)/2], "The package is refused"},
		{"package", "x.keyferry", file[:len(file)-1] + string([]byte{^file[len(file)-1]}), "The package is refused"},
		{"package", "x.iso", strings.Repeat("not a package\n", 100_000), "The package is refused"},
		{"package", "x.keyferry", "", "The package is refused"},
		{"package", "x.zip", "PK\x03\x04 and so on", "The package is refused: the file is a ZIP archive"},
		{"other", "x.keyferry", file, "Choose the file to upload."},
		{"package", "", "", "Choose the file to upload."},
	} {
		r := b.upload("/sync/uploads", c.field, c.name, c.content)
		if r.status != http.StatusUnprocessableEntity || !strings.Contains(r.text(), c.want) {
			t.Errorf("%s %s: %d %s", c.field, c.name, r.status, r.text())
		}
	}
	b.post("/sync/uploads", "package", "x").wants(t, http.StatusUnprocessableEntity, "The form does not contain a file.")
}

// receiptsByPages brings a receipt that is known already, and files that are none, in the same form as packages.
func receiptsByPages(t *testing.T, b *browser, id string) {
	t.Helper()
	jws := b.get(paths.Receipt(id, "node2") + "/jws").body
	brought := b.upload("/sync/uploads", "package", "node2.jws", jws)
	if brought.location() != paths.Receipt(id, "node2") {
		t.Errorf("%d to %q: %s", brought.status, brought.location(), brought.text())
	}
	b.follow(brought).wants(t, http.StatusOK, "The receipt has been uploaded. It is signed by node2")
	if r := b.upload("/sync/uploads", "package", "x", jws, "Accept", "application/json"); !strings.Contains(r.body,
		`"text":"receipt of node2 for 2 keys of slot CA"`) {
		t.Errorf("to the script: %s", r.body)
	}
	for _, bad := range []string{jws[:len(jws)-8], jws + "x", "eyJ"} {
		b.upload("/sync/uploads", "package", "x", bad).wants(t, http.StatusUnprocessableEntity, "The receipt is refused")
	}
}

// upload sends a file as a form does.
func (b *browser) upload(path, field, name, content string, header ...string) reply {
	b.t.Helper()
	var body bytes.Buffer
	w := multipart.NewWriter(&body)
	part, err := w.CreateFormFile(field, name)
	if err != nil {
		b.t.Fatal(err)
	}
	part.Write([]byte(content))
	w.Close()
	return b.do(http.MethodPost, path, &body, append(header, "Content-Type", w.FormDataContentType())...)
}

// checkReceipt verifies a receipt by the line that the page shows.
func checkReceipt(t *testing.T, b *browser, id string) {
	t.Helper()
	path := paths.Receipt(id, "node2")
	page := b.get(path)
	page.wants(t, http.StatusOK, "Signature verified", "2 of 2 verified by the HSM of node2", "Signed a random challenge")
	jose := hsmtest.Tool(t, "jose")
	dir := t.TempDir()
	jws := b.get(path + "/jws")
	name := strings.TrimPrefix(jws.header.Get("Content-Disposition"), "attachment; filename=")
	for file, content := range map[string]string{name: jws.body, "node2.jwk": b.get("/cluster/nodes/node2/identity.jwk").body} {
		if err := os.WriteFile(filepath.Join(dir, file), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	line := regexp.MustCompile(`jose jws ver [^<]*`).FindString(page.body)
	args := strings.Fields(line)
	cmd := exec.CommandContext(t.Context(), jose, args[1:]...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%s: %v %s", line, err, out)
	}
	if receipt, err := os.ReadFile(filepath.Join(dir, "receipt.json")); err != nil || !strings.Contains(string(receipt), id) {
		t.Errorf("the verified receipt: %v %s", err, receipt)
	}
}

// TestApplicationForms: an application from its making to its removal.
func TestApplicationForms(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "CA", model.Generated)
	b := a.loggedIn(t)
	b.post("/new-application", "name", "Bad Name", "kind", "none").wants(t, http.StatusUnprocessableEntity, "is not valid: use 1 to 63 letters")
	b.post("/new-application", "name", "ejbca", "kind", "command", "target", "../evil").wants(t, http.StatusUnprocessableEntity,
		"use the name of a file in the restart directory")
	b.post("/new-application", "name", "ejbca", "kind", "none", "slots", "none").wants(t, http.StatusUnprocessableEntity, "There is no slot")
	b.follow(b.post("/new-application", "name", "new", "kind", "command", "target", "restart-ok", "slots", "CA")).wants(t, http.StatusOK,
		"Application new has been saved.")
	b.post("/new-application", "name", "new", "kind", "none").wants(t, http.StatusUnprocessableEntity, "already exists")
	b.follow(b.post("/applications/new/restart")).wants(t, http.StatusOK, "Application new has been restarted on node1.", "Lacks a code")
	b.follow(b.post("/applications/new", "kind", "command", "target", "restart-broken", "slots", "CA", "nodes", "node1")).wants(t, http.StatusOK, "has been saved")
	b.post("/applications/new/restart").wants(t, http.StatusUnprocessableEntity, "was not restarted: exit status 3: the program is not installed", "CA",
		"Keyferry tries again in", "attempt 1 of 4")
	b.get("/alerts").wants(t, http.StatusOK, "Application new was not restarted on node1")
	for _, c := range []struct{ says, kind, delivery, owner, mode, after string }{
		{"must be one of 0400, 0440", "none", "file", "", "0444", "new"},
		{"use a user or group name", "none", "file", "no one", "0400", "new"},
		{"go to the standard input of a restart command only", "none", "stdin", "", "", "new"},
		{"no such application", "none", "none", "", "", "old"},
		{"Delivery &#34;post&#34; is not known", "none", "post", "", "", "new"},
	} {
		b.post("/new-application", "name", "other", "kind", c.kind, "delivery", c.delivery, "owner", c.owner, "filemode", c.mode, "after", c.after).wants(t,
			http.StatusUnprocessableEntity, c.says)
	}
	b.post("/new-application", "name", "other", "kind", "none", "slots", "CA", "delivery", "file", "domain", "").wants(t, http.StatusUnprocessableEntity,
		"allows CA keys", "Continue without a key domain")
	b.follow(b.post("/new-application", "name", "other", "kind", "webhook", "target", "deployer", "slots", "CA", "after", "new", "delivery", "file", "owner",
		"nobody", "group", "33", "filemode", "0440", "manual", "yes")).
		wants(t, http.StatusOK, "pkcs11:token=CA?pin-source=file:")
	b.follow(b.post("/applications/other", "kind", "kubernetes", "target", "prod:pki/deployment/ejbca", "slots", "CA", "after", "new", "delivery",
		"none")).wants(t, http.StatusOK, "has been saved")
	b.follow(b.post("/applications/other/restart")).wants(t, http.StatusOK, "Restart application", "Show other")
	b.post("/applications/new/remove", "name", "new").wants(t, http.StatusUnprocessableEntity, "starts after")
	b.follow(b.post("/applications/other/remove", "name", "other")).wants(t, http.StatusOK, "has been removed")
	b.get("/slots").wants(t, http.StatusOK, "CA new")
	b.follow(b.post("/applications/new", "kind", "none", "target", "ignored", "slots", "CA")).wants(t, http.StatusOK)
	b.post("/applications/new/restart").wants(t, http.StatusUnprocessableEntity, "It is not set how")
	b.post("/applications/new/remove", "name", "nwe").wants(t, http.StatusUnprocessableEntity, "To remove the application, type its name: new.")
	b.follow(b.post("/applications/new/remove", "name", "new")).wants(t, http.StatusOK, "Application new has been removed.", "No programs yet")
	b.post("/applications/new/remove", "name", "new").wants(t, http.StatusNotFound)
}

// TestInvitation: the code is on one page and nowhere else.
func TestInvitation(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b := a.loggedIn(t)
	b.post("/cluster/invitations", "node", "Bad Name", "hours", "1").wants(t, http.StatusUnprocessableEntity, "is not valid")
	for _, hours := range []string{"0", "25", "x", "-1", "NaN"} {
		b.post("/cluster/invitations", "node", "node2", "hours", hours).wants(t, http.StatusUnprocessableEntity, "Enter how many hours the invitation is valid")
	}
	r := b.post("/cluster/invitations", "node", "node2", "hours", "2")
	fingerprint, _ := a.Fingerprint()
	r.wants(t, http.StatusOK, "Invitation for node2", "keyferry join --address", "--fingerprint "+fingerprint, "Shown only once", "Invitation code")
	code := regexp.MustCompile(`[0-9A-Z]{4}(-[0-9A-Z]{4}){4}`).FindString(r.text())
	if code == "" || r.header.Get("Cache-Control") != "no-store" {
		t.Errorf("the code is %q, Cache-Control %q", code, r.header.Get("Cache-Control"))
	}
	later := b.get("/cluster")
	if strings.Contains(later.body, code) || strings.Contains(a.log.String(), code) {
		t.Error("the code is seen again")
	}
	hash := regexp.MustCompile(`name="hash" value="([0-9a-f]{64})"`).FindStringSubmatch(later.body)
	if hash == nil {
		t.Fatal("the invitation is not listed")
	}
	b.follow(b.post("/cluster/invitations/withdraw", "hash", hash[1])).wants(t, http.StatusOK, "has been withdrawn")
	lacks(t, b.get("/cluster"), hash[1])
	b.post("/cluster/invitations/withdraw", "hash", "x").wants(t, http.StatusBadRequest)
	b.post("/cluster/invitations/withdraw", "hash", hash[1]).wants(t, http.StatusNotFound)
}

// themeInBrowser: the theme is kept in the browser, whether or not somebody is logged in.
func themeInBrowser(t *testing.T, a *appliance) {
	b := a.browser(t)
	if r := b.post("/theme", "theme", "dark", "back", "/login?next=%2Fslots"); r.status != http.StatusSeeOther || r.location() != "/login?next=%2Fslots" {
		t.Errorf("%d to %s", r.status, r.location())
	}
	if !strings.Contains(b.get("/login").body, `data-theme="dark"`) {
		t.Error("the page is not dark")
	}
	b.post("/theme", "theme", "system", "back", "https://evil.example")
	if strings.Contains(b.get("/login").body, "data-theme") {
		t.Error("the page is not as the system")
	}
	b.post("/theme", "theme", "pink").wants(t, http.StatusBadRequest)
}

// TestSizeOfUpload: however large a file is, the process does not grow with it.
func TestSizeOfUpload(t *testing.T) {
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b := a.loggedIn(t)
	pr, pw := newPipe(t, 300<<20)
	before, high := watchMemory(t)
	r := b.do(http.MethodPost, "/sync/uploads", pr, "Content-Type", pw)
	if grown := high() - before; grown > 64<<20 {
		t.Errorf("the process grew by %d MiB while a file of 300 MiB came in", grown>>20)
	}
	if r.status != http.StatusUnprocessableEntity && r.status != http.StatusRequestEntityTooLarge {
		t.Errorf("%d: %s", r.status, r.text())
	}
}
