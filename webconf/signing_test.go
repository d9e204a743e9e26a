package webconf

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/clients/onnodes"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/signing/signclient"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/pkcs11/failover"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pkcs11/p11clienttest"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/clientpages"
	"github.com/keyferry/keyferry/webconf/internal/listing"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

// fixedKeys stands in for the keys of every slot.
type fixedKeys []signing.Key

func (k fixedKeys) Keys(string) []signing.Key        { return slices.Clone(k) }
func (k fixedKeys) Warnings(c model.Client) []string { return c.Keys }

func signingPages(v *situation.Situation, text string) []base.Page {
	keys := fixedKeys{{Held: model.Held{Fingerprint: "01", Label: text, Type: "EC P-256"}, Purpose: model.UseCA},
		{Held: model.Held{Fingerprint: "02", ID: "02"}, Purpose: model.UseOther}}
	c := model.Client{
		Name:      "build",
		Slot:      text,
		Keys:      []string{text, "gone"},
		Uses:      []string{model.UseOther},
		Until:     v.Now.Add(time.Hour),
		PerMinute: 600,
		Closed:    true,
		Signed:    map[string]model.Signed{"node1": {Count: 1200, Last: v.Now}},
	}
	old := model.Client{Name: "old", Slot: text, Uses: model.KeyKinds(), Certificate: strings.Repeat("0a", 32), Until: v.Now.Add(-time.Hour), PerMinute: 1}
	waiting := model.Client{Name: "nginx", Slot: text, Uses: model.KeyKinds(), Until: c.Until, PKCS11: true, Code: model.EnrollmentCode{Until: c.Until}}
	s := v.State
	module := waiting
	module.Name = "ejbca"
	module.Rights = model.ClientRights()
	module.Contacts = map[string]model.Contact{"node1": {Seen: v.Now, Used: v.Now, WrongPINs: 2, LastWrongPIN: v.Now}}
	module.Machine = model.Machine{Name: text, Address: text, Enrolled: v.Now, Certificate: model.MachineCertificate{Hash: old.Certificate, Until: c.Until}}
	replicas := module
	replicas.Replicas = true
	replicas.Machine.Previous = model.MachineCertificate{Hash: old.Certificate, Until: v.Now.Add(time.Hour)}
	replicas.Copies = []model.ClientCopy{{Name: text, Address: text, Certificate: old.Certificate, Seen: v.Now}}
	closed := module
	closed.Closed = true
	closed.ClosedByEvent = model.OnPurpose
	closed.OpenUntil = v.Now
	closed.Switched = model.ClientSwitch{Time: v.Now, By: "account/anna", Reason: text}
	inPeriod := module
	inPeriod.OpenUntil = c.Until
	inPeriod.Switched = closed.Switched
	connected := *v
	state := *s
	connected.State = &state
	state.Clients = map[string]model.Client{"build": c, "old": old, "ejbca": module, "nginx": waiting, "pods": replicas}
	used := clientpages.NewClientView(v, c, keys)
	used.Usage = clientpages.NewUsageView("Use", pagetest.SomeUse(v.Now, text))
	onNodes := model.Client{Name: "dogtag", Slot: text, Uses: model.KeyKinds(), Until: c.Until, PKCS11: true, OnNodes: true, Owner: text,
		Agents: map[string]model.NodeAgent{"node1": {Ready: true}}}
	local := clientpages.NewClientView(v, onNodes, keys)
	local.Unserved = []string{text}
	local.Setup = onnodes.Setup{Module: text, Token: text, PINFile: text, Socket: text}
	local.Failures = []failover.Failure{{Time: v.Now, Operation: "destroy", Message: text}}
	return []base.Page{
		clientpages.ClientPageOf(used),
		clientpages.ClientPageOf(clientpages.NewClientView(v, closed, keys)), clientpages.ClientPageOf(clientpages.NewClientView(v, inPeriod, keys)),
		clientpages.ClientPageOf(clientpages.NewClientView(v, replicas, keys)),
		clientpages.ClientCodePage(signing.Added{Client: replicas, EnrollmentCode: text}, nil, nil),
		clientpages.ProgramsPageOf(&connected, listing.Request{}, "", keys),
		clientpages.ProgramsPageOf(&connected, listing.Request{}, text, keys),
		clientpages.ConnectPageOf(nil, base.NewForm("client", nil)),
		clientpages.ConnectPageOf([]string{text, "other"}, failed("client", text)),
		clientpages.ClientPageOf(local),
		clientpages.ClientPINPage(signing.Added{Client: onNodes, PIN: text}, local.Setup, []string{text}, nil),
		clientpages.ClientPINPage(signing.Added{Client: onNodes, PIN: text}, onnodes.Setup{}, nil, waitsFor(text)),
		clientpages.ClientFormOf(s, &onNodes, []string{text}, keys, clientpages.ClientValues(onNodes)),
		clientpages.ClientPageOf(clientpages.NewClientView(v, c, keys)), clientpages.ClientPageOf(clientpages.NewClientView(v, old, keys)),
		clientpages.ClientPageOf(clientpages.NewClientView(v, module, keys)), clientpages.ClientPageOf(clientpages.NewClientView(v, waiting, keys)),
		clientpages.ClientFormOf(s, nil, []string{text, "other"}, keys, failed("client", text)),
		clientpages.ClientFormOf(s, &c, []string{text}, keys, clientpages.ClientValues(c)),
		clientpages.ClientFormOf(s, nil, nil, keys, base.NewForm("client", nil)),
		clientpages.ClientFormOf(s, &module, []string{text}, keys, clientpages.ClientValues(module)),
		clientpages.ClientCodePage(signing.Added{Client: waiting, EnrollmentCode: text}, []string{text}, waitsFor(text)),
		clientpages.ClientSecretPage(signing.Added{Client: c, Token: text}, text, []string{text}, waitsFor(text)),
	}
}

// TestSigning has curl ask the node whose slot is closed, by a token and by a client certificate, and openssl verify what it gets.
func TestSigning(t *testing.T) {
	t.Parallel()
	curl := hsmtest.Tool(t, "curl")
	openssl := hsmtest.Tool(t, "openssl")
	nodes := newCluster(t, 2)
	one := nodes[0]
	two := nodes[1]
	one.slot(t, "code", model.Manual)
	two.slot(t, "code", model.Manual)
	if err := one.Sync.SetPolicy(t.Context(), root, "code", model.SyncPolicy{Mode: model.Automatic}, nil); err != nil {
		t.Fatal(err)
	}

	made, err := one.Issuing.Create(t.Context(), root, "code", issuing.NewKey{Label: "release 2026", Kind: model.UseOther})
	if err != nil {
		t.Fatal(err)
	}

	eventually(t, "node2 has the key", func() bool { return one.State().Keys["code"]["node2"].List().Has(made.Fingerprint) })
	if err := one.Slots.Deactivate(t.Context(), root, "code"); err != nil {
		t.Fatal(err)
	}
	eventually(t, "node1 has closed the slot", func() bool { return one.State().Slots["code"].Seats["node1"].State != model.Active })

	api := newSocket(t, one.web)
	var byToken struct {
		Token string `json:"access_token"`
	}
	api.ask(post, "/signing-clients", signing.NewClient{Name: "build", Slot: "code", Keys: []string{"release 2026"}}, http.StatusOK, &byToken)
	cert := clientCertificate(t, "nightly", nil)
	api.ask(post, "/signing-clients", signing.NewClient{Name: "nightly", Slot: "code", AllKeys: true, Certificate: cert.Certificate[0]}, http.StatusOK, nil)

	dir := t.TempDir()
	file := func(name string, b []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}

	owner := file("owner.pem", []byte(api.send(get, "/identity/owner.pem", "", nil).body))
	ask := func(what string, args ...string) map[string]any {
		t.Helper()
		out, err := exec.CommandContext(t.Context(), curl, append([]string{"--silent", "--show-error", "--cacert", owner}, args...)...).CombinedOutput()
		var a map[string]any
		if err != nil || json.Unmarshal(out, &a) != nil {
			t.Fatalf("%s: %v %s", what, err, out)
		}
		return a
	}

	release := []byte("a release")
	sum := sha256.Sum256(release)
	order := `{"key": "release 2026", "mechanism": "ecdsa", "hash": "sha256", "digest": "` + base64.StdEncoding.EncodeToString(sum[:]) + `"}`
	private, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}

	for what, credential := range map[string][]string{
		"token":       {"--header", "Authorization: Bearer " + byToken.Token},
		"certificate": {"--cert", file("cert.pem", asPEM("CERTIFICATE", cert.Certificate[0])), "--key", file("key.pem", asPEM("PRIVATE KEY", private))},
	} {
		public := ask(what, append(credential, one.site.URL+"/api/v1/sign/keys/release%202026")...)
		got := ask(what, append(credential, "--json", order, one.site.URL+"/api/v1/sign")...)
		text, _ := got["signature"].(string)
		signature, err := base64.StdEncoding.DecodeString(text)
		if err != nil || len(signature) == 0 || got["node"] != "node2" {
			t.Fatalf("%s: %v", what, got)
		}
		text, _ = public["public_key"].(string)
		out, err := exec.CommandContext(t.Context(), openssl, "dgst", "-sha256", "-verify", file("public.pem", []byte(text)),
			"-signature", file("signature", signature), file("release", release)).CombinedOutput()
		if err != nil || !strings.Contains(string(out), "Verified OK") {
			t.Errorf("%s: openssl says %v %s", what, err, out)
		}
	}

	program := &signclient.Client{URL: one.site.URL, Token: byToken.Token, HTTP: one.browser(t).client}
	signer, err := program.Signer(t.Context(), "release 2026")
	if err != nil {
		t.Fatal(err)
	}
	signature, err := signer.Sign(nil, sum[:], crypto.SHA256)
	if public, ok := signer.Public().(*ecdsa.PublicKey); err != nil || !ok || !ecdsa.VerifyASN1(public, sum[:], signature) {
		t.Errorf("a Go program: %v", err)
	}

	one.administrator(t)
	b := one.loggedIn(t)
	eventually(t, "node2, which has signed, answers", func() bool { return one.Peers.Answers("node2") })
	one.Signing.CollectUsage(t.Context())
	b.get("/signing-clients/build").wants(t, http.StatusOK, "Signatures 2 Highest hour: 2", "Errors 0")
	b.get("/signing-clients").wants(t, http.StatusOK, "nightly", "release 2026")
	b.post("/signing-clients", "name", "Two Words", "slot", "code", "which", "all", "uses", "other", "days", "1", "per_minute", "x").
		wants(t, http.StatusUnprocessableEntity, "Enter a number of at least 1.")
	b.post("/signing-clients", "name", "build", "slot", "code", "which", "all", "uses", "other", "days", "1", "per_minute", "1").wants(t, http.StatusUnprocessableEntity,
		"There is already a client")
	b.post("/signing-clients", "name", "by-hand", "slot", "code", "uses", "other", "days", "1", "per_minute", "1", "keys", "a, b").
		wants(t, http.StatusUnprocessableEntity, "has no private key &#34;a, b&#34;")
	b.post("/signing-clients", "name", "by-hand", "slot", "code", "uses", "other", "days", "1", "per_minute", "1", "keys", "release 2026\r\n\r\n "+made.ID+" ").
		wants(t, http.StatusOK, "Client secret of by-hand", "kfs_")
	if keys := one.State().Clients["by-hand"].Keys; !slices.Equal(keys, []string{"release 2026", made.ID}) {
		t.Errorf("keys %q", keys)
	}

	editSigningClient(t, one, b, made.Fingerprint)
	connectPrograms(t, one, b, made.Fingerprint)
	enrollClient(t, one, b)
	addReplicas(t, one, b)
	b.post("/signing-clients/revoke", "name", "nobody").wants(t, http.StatusUnprocessableEntity, "There is no client")
	b.follow(b.post("/signing-clients/revoke", "name", "by-hand")).wants(t, http.StatusOK, "has been revoked on all nodes")

	bearer := "Bearer " + byToken.Token
	refused := func(what string, r reply, status int, code string) {
		t.Helper()
		if message := api.refused(r, status, code); message == "" {
			t.Errorf("%s: no message", what)
		}
	}

	send := func(body string, header ...string) reply {
		return b.do(post, "/api/v1/sign", strings.NewReader(body), append([]string{"Content-Type", "application/json"}, header...)...)
	}

	refused("nobody", send(order), http.StatusUnauthorized, "no_credential")
	refused("a large body", send(strings.Repeat(" ", base.MaxForm+1), "Authorization", bearer), http.StatusRequestEntityTooLarge, "invalid")
	refused("no JSON", send("key=x", "Authorization", bearer), http.StatusBadRequest, "invalid")
	refused("a form", send(order, "Authorization", bearer, "Content-Type", "text/plain"), http.StatusUnsupportedMediaType, "invalid")
	refused("another site", send(order, "Authorization", bearer, "Sec-Fetch-Site", "cross-site"), http.StatusForbidden, "denied")
	refused("another address", b.get("/api/v1/sign/x", "Authorization", bearer), http.StatusNotFound, "not_found")
	if err := two.Slots.Deactivate(t.Context(), root, "code"); err != nil {
		t.Fatal(err)
	}

	r := send(order, "Authorization", bearer)
	refused("closed everywhere", r, http.StatusServiceUnavailable, "slot_closed")
	if r.header.Get("Retry-After") == "" {
		t.Error("a program is not told when to try again")
	}

	api.send(remove, "/signing-clients/build", "", nil).wants(t, http.StatusOK)
	eventually(t, "node2 knows that the client is revoked", func() bool { return len(two.State().Clients) == 1 })
	refused("revoked, on the other node", two.browser(t).do(post, "/api/v1/sign", strings.NewReader(order),
		"Content-Type", "application/json", "Authorization", bearer), http.StatusUnauthorized, "unknown_client")
	for _, a := range nodes {
		if strings.Contains(a.log.String(), byToken.Token) {
			t.Errorf("the log of %s has the token", a.Name())
		}
	}
}

// editSigningClient adds a client with the form's defaults for a key, and changes it.
func editSigningClient(t *testing.T, a *appliance, b *browser, key string) {
	const path = "/signing-clients/revoke" // a name that is also the address of a form
	b.get("/new-signing-client").wants(t, http.StatusOK, "release 2026 (EC", "for other purposes)")
	b.post("/signing-clients", "name", "revoke", "slot", "code", "days", "1", "per_minute", "1").
		wants(t, http.StatusUnprocessableEntity, "Choose which keys it may use.")
	b.post("/signing-clients", "name", "revoke", "slot", "code", "days", "1", "per_minute", "1", "keys-code", key, "uses", "ca").
		wants(t, http.StatusOK, "may not use the key &#34;release 2026&#34;")
	b.get(path).wants(t, http.StatusOK, "Cannot use a key")
	before := a.State().Clients["revoke"]
	change := []string{"slot", "code", "keys-code", key, "per_minute", "2", "version", base.VersionText(before.Version)}
	a.slot(t, "tls", model.Generated)
	other := a.colleague(t, "tina", model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"tls"}})
	other.get(path+"/edit").wants(t, http.StatusForbidden)
	other.post(path+"/edit", change...).wants(t, http.StatusForbidden)
	b.follow(b.post(path+"/edit", change...)).wants(t, http.StatusOK, "has been saved", "Valid", "2 requests per minute")
	if c := a.State().Clients["revoke"]; c.Token != before.Token || !c.Until.Equal(before.Until) || !slices.Equal(c.Uses, []string{model.UseOther}) {
		t.Errorf("after the change: %+v", c)
	}

	b.post(path+"/edit", change...).wants(t, http.StatusConflict, testAccount)
	b.post(path+"/edit", "slot", "code", "uses", model.UseOther, "per_minute", "2").
		wants(t, http.StatusUnprocessableEntity, "Choose which keys")
	var changed api.ChangeSigningClientResponse
	newSocket(t, a.web).ask(put, path, signing.ClientChange{AllKeys: true, Uses: []string{model.UseOCSP}}, http.StatusOK, &changed)
	if len(changed.Keys) > 0 || changed.PerMinute != 2 || changed.Token != "" || len(changed.Warnings) != 1 {
		t.Errorf("the API answers %+v", changed)
	}
	b.get(path+"/revoke").wants(t, http.StatusOK, "Revoke client")
	b.send("/signing-clients/revoke", "name", "revoke").wants(t, http.StatusConflict, "Its credential ends")
	b.post("/signing-clients/revoke", "name", "revoke").wants(t, http.StatusSeeOther)
}

// enrollClient adds a PKCS#11 client with the form, and enrolls it on the console's port with the code from the page.
func enrollClient(t *testing.T, a *appliance, b *browser) {
	const path = "/signing-clients/ejbca"
	form := []string{"name", "ejbca", "kind", "pkcs11", "slot", "code", "which", "all", "uses", "other", "days", "1"}
	b.post("/signing-clients", form...).wants(t, http.StatusUnprocessableEntity, "Select at least one right.")
	codeOn := func(r reply) p11client.EnrollmentCode {
		t.Helper()
		r.wants(t, http.StatusOK, "Enrollment code of ejbca", "sudo keyferry-client enroll", "/usr/lib/keyferry/keyferry-pkcs11.so",
			"apt install ./keyferry-client_*.deb", "dnf install ./keyferry-client-*.rpm")
		code, err := p11client.ParseEnrollmentCode(regexp.MustCompile(`kfc_\w+`).FindString(r.body))
		if err != nil {
			t.Fatal(err)
		}
		return code
	}

	first := codeOn(b.post("/signing-clients", append(form, "rights", "sign", "rights", "rename")...))
	b.get(path).wants(t, http.StatusOK, "Waiting for enrollment", "sign and rename keys")
	b.send(path+"/code").wants(t, http.StatusConflict, "An earlier enrollment code stops working.")
	code := codeOn(b.post(path + "/code"))
	machine := p11clienttest.NewClient(t)
	conn, err := p11client.Dial(t.Context(), code.Node(), machine.Certificate)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	if _, err := p11client.OpEnroll.Call(conn, machine.Proof, p11client.Enroll{Secret: first.Secret[:]}); p11client.CodeOf(err) != p11client.UnknownClient {
		t.Errorf("the earlier code: %v", err)
	}
	if w, err := p11client.OpEnroll.Call(conn, machine.Proof, p11client.Enroll{Secret: code.Secret[:], Machine: "ca1.example"}); err != nil ||
		len(w.Nodes) != 2 || !strings.Contains(w.Problem, "closed") {
		t.Fatalf("%+v, %v", w, err)
	}

	a.Signing.ReportLast()
	b.get(path).wants(t, http.StatusOK, "Misses a node", "ca1.example", "from 127.0.0.1")
	b.post("/signing-clients/nightly/code").wants(t, http.StatusUnprocessableEntity, "is not a PKCS#11 client")
	b.post("/signing-clients/revoke", "name", "ejbca").wants(t, http.StatusSeeOther)
	if _, err := p11client.OpLogin.Call(conn, machine.Proof, p11client.None{}); p11client.CodeOf(err) != p11client.UnknownClient {
		t.Errorf("revoked, on an open connection: %v", err)
	}
	if strings.Contains(a.log.String(), code.Text()) {
		t.Error("the log has the code")
	}
}

// addReplicas adds a client for replicas with the form, and finds its copy on its page.
func addReplicas(t *testing.T, a *appliance, b *browser) {
	const path = "/signing-clients/pods"
	shown := b.post("/signing-clients", "name", "pods", "kind", "replicas", "slot", "code", "which", "all", "uses", "other", "rights", "sign")
	shown.wants(t, http.StatusOK, "keyferry-client credential create")
	code, err := p11client.ParseEnrollmentCode(regexp.MustCompile(`kfc_\w+`).FindString(shown.body))
	if err != nil {
		t.Fatal(err)
	}

	pod := p11clienttest.NewClient(t)
	conn := pod.Conn(t, a.Remote)
	_, created := p11client.OpCreateCredential.Call(conn, pod.Proof, p11client.CreateCredential{Enroll: p11client.Enroll{Secret: code.Secret[:]}})
	if _, err := p11client.OpAnnounce.Call(conn, nil, p11client.Announce{ID: "1", Name: "issuer-7f9c"}); created != nil || err != nil {
		t.Fatal(created, err)
	}

	a.Signing.ReportLast()
	b.follow(b.post(path+"/edit", "kind", "pkcs11", "slot", "code", "which", "all", "uses", "other", "rights", "sign", "per_minute", "9")).
		wants(t, http.StatusOK, "has been saved", "any number of replicas", "issuer-7f9c")
	b.get("/slots/code").wants(t, http.StatusOK, "Everyone who can read the secret of the replicas: pods")
	b.post(path+"/code").wants(t, http.StatusOK, "keyferry-client credential replace")
	b.post("/signing-clients/revoke", "name", "pods").wants(t, http.StatusSeeOther)
}
