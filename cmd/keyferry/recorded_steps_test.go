package main

import (
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/identity"
)

// The steps are plain HTTP and literal JSON, because the types of the API are what they check.

func (s *scenario) run() {
	node1, node2 := s.foundCluster()
	s.settingsSteps(node1, node2)
	s.moduleSteps(node1)
	s.slotSteps(node1, node2)
	s.keySteps(node1)
	s.certificateSteps(node1)
	s.packageSteps(node1, node2)
	s.synchronizationSteps(node1, node2)
	s.applicationSteps(node1)
	s.signingSteps(node1)
	approvers := s.peopleSteps(node1)
	s.custodySteps(node1)
	s.escrowSteps(node1, approvers)
	backup, code := s.backupSteps(node1)
	s.cardSteps(node1, code, approvers)
	s.auditSteps(node1)
	s.commandSteps(node1)
	s.errorSteps(node1)
	s.identitySteps(node1)
	s.sealSteps(node1, node2)
	s.recoverySteps(node1, node2)
	s.restoreSteps(backup, code)
	s.ownerSteps()

	n := s.newNode("node1", plainNode)
	defer n.stop()
	n.ok("for programs and cards", "POST /cluster/init", `{"name":"programs"}`)
	n.ok("for programs and cards", "POST /slots", `{"label":"payments","mode":"generated"}`)
	s.tokenSteps(n)
	s.clientSteps(n)
	s.custodianCardSteps(n)

	s.teamSteps()
	s.disasterSteps()
	s.exchangeSteps()
}

func base64Of[T string | []byte](v T) string { return base64.StdEncoding.EncodeToString([]byte(v)) }

// noError returns the result of a call that has no reason to fail.
func noError[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func newP256() *ecdsa.PrivateKey { return noError(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) }

func encodePEM(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

func clientCertificate(name string) string {
	key := newP256()
	c := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	return encodePEM("CERTIFICATE", noError(x509.CreateCertificate(rand.Reader, c, c, key.Public(), key)))
}

func (s *scenario) saveFile(name string, content []byte) string {
	path := filepath.Join(s.t.TempDir(), name)
	if err := os.WriteFile(path, content, 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}

func plainNode(*config.File) {}

func everyRoute(_, _ string) bool { return true }

// untilKey waits until this node knows the state of a key of the slot payments on a node.
func (n *scenarioNode) untilKey(label, node, state string) {
	n.t.Helper()
	n.until("/coverage?slot=payments&text="+label, "0.nodes."+node, state)
}

func (s *scenario) foundCluster() (node1, node2 *scenarioNode) {
	node1 = s.newNode("node1", func(c *config.File) {
		spare := hsmtest.SoftHSM(s.t, s.t.TempDir())
		c.Libraries = []config.Library{{Name: "spare", Path: spare.Path, Env: spare.Env, Ask: []string{"PARTITION"}}}
		c.Backups = []config.Backup{{Name: "nas", Directory: s.t.TempDir()}}
		c.RestartDir = s.t.TempDir()
		if err := os.WriteFile(filepath.Join(c.RestartDir, "restart-ca"), []byte("#!/bin/sh\n"), 0o700); err != nil {
			s.t.Fatal(err)
		}
		hook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		s.t.Cleanup(hook.Close)
		c.Notify = []config.Notify{{Name: "operations", URL: hook.URL, TLS: "none"}}
	})

	node2 = s.newNode("node2", plainNode)
	node2.sweep("not a member", "{}", everyRoute)

	node1.ok("create a cluster", "POST /cluster/init", `{"name":"pki"}`)
	node1.fails("already a member", "POST /cluster/init", `{"name":"pki"}`)
	node1.ok("first administrator", "POST /first-code", `{}`)
	node1.fails("no hours", "POST /cluster/invitations", `{"node":"node2"}`)
	i := node1.ok("invite node2", "POST /cluster/invitations", `{"node":"node2","hours":1.5}`)
	node2.ok("join", "POST /cluster/join", `{"address":%q,"fingerprint":%q,"code":%q}`, i.get("address"), i.get("fingerprint"), i.get("code"))
	node1.until("/status", "nodes.1.voter", "true")

	// With one voter, no election can interrupt the steps on a busy machine.
	node1.fails("no choice", "PUT /cluster/nodes/node2/vote", `{}`)
	node1.ok("deny a vote", "PUT /cluster/nodes/node2/vote", `{"may":false}`)
	node1.until("/status", "nodes.1.voter", "false")
	node1.until("/status", "nodes.1.clock.past_limit", "false")
	node1.ok("two nodes", "GET /status", "")
	node1.ok("compare the nodes", "GET /cluster/agreement", "")
	for _, list := range []string{
		"/slots", "/coverage", "/custody", "/custodians", "/custodians/needs", "/keys/destroyed", "/sync/waiting", "/sync/packages", "/approvals",
		"/policies", "/people", "/jobs", "/applications", "/signing-clients", "/cluster/stolen", "/escrow", "/backups", "/backups/files",
	} {
		node1.ok("new cluster", "GET "+list, "")
	}
	return node1, node2
}

func (s *scenario) settingsSteps(node1, node2 *scenarioNode) {
	node1.ok("change settings", "PUT /cluster/settings", `{"values":{"session_idle":"20m"},"take_over":true}`)
	node1.fails("unknown setting", "PUT /cluster/settings", `{"values":{"color":"red"}}`)
	first := node1.ok("take the lease", "POST /cluster/settings/lease", `{}`).get("lease.id")
	node2.until("/cluster/settings", "lease.id", first)
	node2.fails("leased", "PUT /cluster/settings", `{"values":{"notice":"Welcome"}}`)
	lease := node2.ok("take over", "POST /cluster/settings/lease", `{"take_over":%q}`, first)
	node2.ok("extend", "POST /cluster/settings/lease/extend", `{"lease":%q}`, lease.get("lease.id"))
	node2.ok("with a lease", "PUT /cluster/settings", `{"values":{"notice":"Welcome"},"lease":%q,"version":%s}`, lease.get("lease.id"), lease.get("version"))
	node1.fails("lease has ended", "POST /cluster/settings/lease/extend", `{"lease":%q}`, first)
	last := node1.ok("take it again", "POST /cluster/settings/lease", "").get("lease.id")
	node1.ok("release", "POST /cluster/settings/lease/release", `{"lease":%q}`, last)
	node1.ok("read settings", "GET /cluster/settings", "")

	node1.ok("reload", "POST /reload", "")
	node1.ok("read the log", "GET /log", "")
	node1.ok("send a test", "POST /notifications/test", `{"recipient":"operations"}`)
	node1.ok("list recipients", "GET /notifications", "")
}

func (s *scenario) moduleSteps(n *scenarioNode) {
	n.ok("register", "POST /hsm/modules", `{"library":"spare","nickname":"Spare HSM","name":"spare","settings":{"PARTITION":"one"}}`)
	n.ok("rename and disable", "PUT /hsm/modules/spare", `{"nickname":"Spare","disabled":true}`)
	n.ok("list modules", "GET /hsm/modules", "")
	n.ok("remove", "DELETE /hsm/modules/spare", "")
}

func (s *scenario) slotSteps(node1, node2 *scenarioNode) {
	code := base64Of(caCode)
	first := base64Of("the first code of the CA")
	node1.ok("manual mode", "POST /slots", `{"label":"payments","module":"softhsm","mode":"manual","code":%q,"sync":"manual"}`, first)
	node1.fails("exists", "POST /slots", `{"label":"payments","mode":"manual","code":%q}`, code)
	node1.ok("change the code", "POST /slots/payments/code", `{"old":%q,"new":%q}`, first, code)
	node1.ok("close", "POST /slots/payments/deactivate", `{}`)
	node1.fails("closed slot", "POST /slots/payments/keys", `{"label":"root-ca"}`)
	node1.ok("open", "POST /slots/payments/activate", `{"code":%q}`, code)
	node2.until("/slots", "slots.0.label", "payments")
	node2.ok("second node", "POST /slots", `{"label":"payments","mode":"manual","code":%q}`, code)
	node2.ok("close on node2", "POST /slots/payments/deactivate", "")
	node1.until("/slots", "slots.0.seats.node2.state", "down")
	job := node1.ok("open on another node", "POST /activate", `{"codes":[{"slot":"payments","node":"node2","code":%q}],"nodes":["node2"]}`, code)
	node1.finish("activation", job.get("id"))

	node1.ok("generated mode", "POST /slots", `{"label":"vault","mode":"generated"}`)
	node1.ok("rotate", "POST /slots/vault/rotate", `{}`)
	node1.fails("manual mode", "POST /slots/payments/rotate", `{}`)
	node1.ok("try the code", "POST /slots/vault/try", `{}`)
	node1.ok("every 90 days", "POST /slots/vault/rotation", `{"days":90}`)
	node1.ok("test the slot", "POST /slots/vault/test", `{}`)
	node1.ok("set a level", "POST /slots/vault/level", `{"node":"node1","level":1}`)
	node1.ok("read uses", "GET /slots/vault/uses", "")
	node1.ok("escrow only", "PUT /slots/vault/uses", `{"name":"Vault","uses":["escrow"],"accounts":"all","selected":[],"version":0}`)
	node1.fails("old version", "PUT /slots/vault/uses", `{"name":"Safe","version":0}`)

	// A token that another program created.
	node1.tools.run("softhsm2-util", "--init-token", "--free", "--label", "archive", "--so-pin", "12345678", "--pin", caCode)
	serial := tokenSerial.FindStringSubmatch(node1.tools.run("softhsm2-util", "--show-slots"))[1]
	node1.stop() // SoftHSM reads its tokens when it starts
	node1.start()
	node1.until("/status", "quorum", "true")
	node1.ok("open after a restart", "POST /slots/payments/activate", `{"code":%q}`, code)
	node1.fails("not confirmed", "POST /slots", `{"label":"archive","mode":"generated","serial":%q,"code":%q}`, serial, code)
	node1.ok("existing token", "POST /slots",
		`{"label":"archive","mode":"generated","serial":%q,"code":%q,"replace_code":true,"open_alone":true,"send_keys":true}`, serial, code)
	node1.ok("to manual", "POST /slots/archive/mode", `{"mode":"manual","new":%q}`, code)
	node2.until("/slots", "slots.0.seats.node1.mode", "manual")
	node2.fails("opens alone", "POST /slots", `{"label":"archive","mode":"generated"}`)
	carla := node2.addPerson("carla", `[{"role":"crypto-officer"}]`) // a token that she creates has to be admitted
	carla.send("/new-slot", url.Values{"label": {"archive"}, "module": {"softhsm"}, "mode": {"manual"}, "code": {caCode}, "again": {caCode}})
	node1.until("/slots", "slots.0.seats.node2.waits", "true")
	node1.ok("admit", "POST /slots/archive/admit", `{"node":"node2"}`)
	node1.ok("to kept", "POST /slots/archive/mode", `{"mode":"kept","old":%q}`, code)
	node2.ok("remove from node2", "POST /slots/archive/remove", `{"confirm":true}`)
	node1.until("/slots", "slots.0.seats.node2", "")
	node1.ok("keys without a backup", "GET /slots/archive/unsaved", "")

	node1.ok("remove the last token", "POST /slots/archive/remove", `{"confirm":true}`)
	node1.ok("removed slot", "GET /new-slot?label=archive&module=softhsm&serial="+serial, "")
	node1.ok("forget", "POST /slots/archive/forget", `{"confirm":true}`)

	node1.ok("slot for custodians", "POST /slots", `{"label":"root","mode":"manual","code":%q}`, code)
	node1.ok("three slots", "GET /slots", "")
	node1.ok("this node", "GET /hsm", "")
	node1.ok("all nodes", "GET /hsms?refresh", "")
	node1.ok("who has the codes", "GET /custody", "")
	node1.ok("all nodes", "GET /forecast", "")
	node1.ok("one node", "GET /forecast?node=node2", "")
	node1.fails("unknown node", "GET /forecast?node=node9", "")
}

func (s *scenario) keySteps(n *scenarioNode) {
	n.ok("list types", "GET /slots/payments/keys/types", "")
	n.ok("CA key", "POST /slots/payments/keys", `{"label":"root-ca","type":"ec-p384","id":"01","use":"ca"}`)
	n.ok("other key", "POST /slots/payments/keys", `{"label":"web","id":"02","use":"other","decrypt":true,"uncertified":true,"escrow":false}`)
	n.fails("label in use", "POST /slots/payments/keys", `{"label":"root-ca"}`)
	n.fails("unknown type", "POST /slots/payments/keys", `{"label":"next","type":"rot13"}`)
	n.untilKey("web", "node1", "present")
	n.ok("rename", "POST /slots/payments/key/web/rename", `{"label":"web-server","id":"12"}`)
	n.untilKey("web-server", "node1", "present")

	transport := noError(base64.StdEncoding.DecodeString(n.ok("transport key", "GET /slots/payments/keys/receiver", "").get("transport")))
	key := newP256()
	public := noError(x509.MarshalPKIXPublicKey(key.Public()))
	wrapped := noError(hsm.Carry(transport, noError(x509.MarshalPKCS8PrivateKey(key)), public))
	n.ok("import", "POST /slots/payments/keys/import",
		`{"label":"legacy","type":"","id":"03","use":"other","decrypt":false,"uncertified":true,"escrow":false,"public":%q,"ephemeral":%q,"package_key":%q,"blob":%q}`,
		base64Of(public), base64Of(wrapped.Ephemeral), base64Of(wrapped.PackageKey), base64Of(wrapped.Blob))
	n.untilKey("legacy", "node1", "present")
	n.fails("wrong label", "POST /slots/payments/key/legacy/destroy", `{"label":"root-ca"}`)
	n.ok("destroy", "POST /slots/payments/key/legacy/destroy", `{"label":"legacy","reason":"Replaced"}`)
	n.until("/coverage?text=legacy", "0", "")
	n.ok("one key", "GET /keys/destroyed", "")

	n.tools.token("--keypairgen", "--key-type", "EC:prime256v1", "--label", "local", "--id", "04", "--usage-sign") // not extractable
	n.untilKey("local", "node1", ".+")
	n.ok("accept", "POST /slots/payments/key/local/accept", `{"reason":"Only for tests"}`)
	n.ok("report again", "POST /slots/payments/key/local/report-again", "")
	n.fails("last copy", "POST /slots/payments/key/local/remove", `{"name":"local"}`)
	n.loses("remove the last copy", "POST /slots/payments/key/local/remove", `{"name":"local"}`)
	n.until("/coverage?text=local", "0", "")

	n.ok("all keys", "GET /coverage", "")
	n.ok("filtered", "GET /coverage?slot=payments&show=gaps&node=node2&text=root", "")
	n.ok("empty slot", "GET /coverage?slot=vault", "")
	n.fails("unknown slot", "GET /coverage?slot=missing", "")
	n.fails("unknown node", "GET /coverage?node=node9", "")
	n.fails("unknown filter", "GET /coverage?show=everything", "")
	n.ok("not ready", "GET /slots/payments/keys/ready?label=root-ca", "")
	n.ok("ready on one node", "GET /slots/payments/keys/ready?id=01&nodes=1&wait=5", "")
	n.ok("no such key yet", "GET /slots/payments/keys/ready?label=next", "")
	n.fails("not a number", "GET /slots/payments/keys/ready?label=root-ca&nodes=all", "")
}

func (s *scenario) certificateSteps(n *scenarioNode) {
	const root, web = "/slots/payments/key/root-ca", "/slots/payments/key/web-server"
	const subject = `"organization":"Example","organizational_unit":"PKI","locality":"Berlin","state":"Berlin","country":"DE"`
	n.ok("no certificate", "GET "+root+"/certificate", "")
	n.ok("self-signed", "POST "+root+"/certificate", `{"use":"ca","common_name":"Example Root CA",`+subject+`,"days":3650}`)
	n.ok("CA certificate", "GET "+root+"/certificate", "")
	request := n.ok("request", "POST "+web+"/certificate/request",
		`{"use":"tls","common_name":"www.example.com",`+subject+`,"alternative_names":["www.example.com"],"days":0}`).get("request")
	signed := n.ok("sign", "POST "+root+"/certificate/sign", `{"request":%q,"days":90}`, base64Of(request)).get("chain")
	n.fails("not a request", "POST "+root+"/certificate/sign", `{"request":%q}`, base64Of("text"))
	n.fails("not a certificate", "POST "+web+"/certificate/import", `{"file":%q}`, base64Of("text"))
	first := n.ok("import", "POST "+web+"/certificate/import", `{"file":%q}`, base64Of(signed)).get("chain.0.sha256")
	const order = `{"use":"tls","common_name":"www.example.com","alternative_names":["www.example.com"],"days":30,"issuer_slot":"payments","issuer_key":"root-ca","replaces":%q}`
	n.ok("preview", "POST "+root+"/certificate/sign/preview", `{"request":%q,"use":"tls","alternative_names":["www.example.com"],"days":90}`, base64Of(request))
	n.ok("preview", "POST "+web+"/certificate/preview", order, first)

	second := n.ok("replace", "POST "+web+"/certificate", order, first).get("chain.0.sha256")
	n.ok("put back", "POST "+web+"/certificate/put-back", `{"sha256":%q,"confirm":true,"replaces":%q}`, first, second)
	n.ok("certificates without keys", "GET /coverage/certificates?slot=payments", "")
	n.ok("details", "GET "+root, "")
	n.fails("unknown key", "GET /slots/payments/key/missing", "")
}

func (s *scenario) packageSteps(node1, node2 *scenarioNode) {
	node1.ok("plan", "GET /sync/plan?slot=payments&to=node2", "")
	node1.fails("no slot", "GET /sync/plan", "")
	node1.fails("bad flag", "GET /sync/plan?slot=payments&certificates=yes", "")
	job := node1.ok("build", "POST /sync/packages", `{"slot":"payments","to":["node2"],"keys":["root-ca","web-server"],"certificates":false}`)
	path := "/sync/packages/" + node1.finish("build", job.get("id")).get("result")
	id := node1.ok("own package", "GET "+path, "").get("header.id")
	file := node1.ok("download", "GET "+path+"/file", "")
	node1.ok("headers", "HEAD "+path+"/file", "")
	node1.with("Range", "bytes=10-").ok("resume", "GET "+path+"/file", "")
	node1.with("If-None-Match", file.Header.Get("ETag")).ok("unchanged", "GET "+path+"/file", "")

	upload := node2.with("Content-Type", "application/octet-stream")
	for _, request := range []string{"POST /sync/inspect", "POST /sync/uploads"} {
		node2.fails("wrong Content-Type", request, string(file.Body))
		upload.fails("not a package", request, "text")
		upload.ok("package", request, string(file.Body))
	}
	node2.ok("preview", "GET "+path+"/preview", "")
	node2.finish("import", node2.ok("import", "POST "+path+"/import", `{}`).get("id"))
	node1.untilKey("root-ca", "node2", "present")
	node1.untilKey("web-server", "node2", "present")

	receipt := string(node2.ok("download", "GET /sync/receipts/"+id+"/node2/jws", "").Body)
	jose := node1.with("Content-Type", "application/jose")
	for _, request := range []string{"POST /sync/receipts/verify", "POST /sync/receipts"} {
		node1.fails("wrong Content-Type", request, receipt)
		jose.fails("not a receipt", request, "text")
		jose.ok("receipt", request, receipt)
	}

	node1.ok("one package", "GET /sync/packages", "")
	node1.ok("filtered", "GET /sync/packages?slot=payments&state=imported", "")
	node1.ok("other slot", "GET /sync/packages?slot=vault", "")
	node1.ok("certificates", "GET /sync/plan?slot=payments&certificates=true", "")
	node1.ok("list jobs", "GET /jobs", "")
	node1.command("sync inspect $FILE", s.saveFile("payments.keyferry", file.Body))
	node1.command("sync verify $FILE", s.saveFile("receipt.jws", []byte(receipt)))
}

func (s *scenario) synchronizationSteps(node1, node2 *scenarioNode) {
	const policy = "PUT /slots/payments/sync"
	node1.ok("key to release", "POST /slots/payments/keys", `{"label":"ocsp","id":"05","use":"other","uncertified":true}`)
	node1.ok("second key to release", "POST /slots/payments/keys", `{"label":"zone","id":"06","use":"other","uncertified":true}`)
	node1.untilKey("zone", "node2", "missing")
	version := node1.ok("read the policy", "GET /slots/payments/sync", "").get("version")
	node1.ok("dry run", policy, `{"mode":"automatic","dry_run":true}`)
	node1.ok("after release", policy, `{"mode":"approval","nodes":["node1","node2"],"types":["EC"],"most":50,"seal":false,"ready":2,"data":false,"version":%s}`,
		version)
	node1.fails("old version", policy, `{"mode":"manual","version":%s}`, version)
	node1.until("/sync/waiting", "0.releases.1", ".+")
	node1.ok("two releases", "GET /sync/waiting?slot=payments", "")
	node1.fails("unknown slot", "GET /sync/waiting?slot=missing", "")
	node1.ok("release", "POST /sync/release", `{"slot":"payments","keys":["ocsp","zone"],"nodes":["node2"]}`)
	node1.untilKey("zone", "node2", "present")

	node1.ok("automatic", policy, `{"mode":"automatic"}`)
	node2.untilKey("ocsp", "node2", "present")
	node2.ok("remove one copy", "POST /slots/payments/key/ocsp/remove", `{"name":"ocsp"}`)
	node1.until("/sync/waiting", "0.removed.0", ".+")
	node1.ok("one removed key", "GET /sync/waiting", "")
	node1.ok("restore", "POST /sync/restore", `{"slot":"payments","all":true,"nodes":["node2"]}`)
	node1.untilKey("ocsp", "node2", "present")

	// A node tells a deletion from a damaged token only for keys that it has listed since this policy, outside of an import.
	node2.until("/sync/packages", "0.state", "imported")
	earlier := map[*scenarioNode]string{node1: node1.mark(), node2: node2.mark()}
	node1.ok("follow deletions", policy, `{"deletions_after":3600}`)
	for _, n := range []*scenarioNode{node1, node2} {
		n.until("/slots/payments/sync", "deletions_after", "3600")
		n.untilKey("ocsp", "node2", "present")
		if !await.Within(2*time.Minute, func() bool { return n.mark() != earlier[n] }) {
			n.t.Fatal("the token has got no new mark")
		}
		n.roundTrip(n.prepare("wait", "GET /slots/payments/unsaved", "")) // this waits for the scan that has written it
	}

	node2.tools.token("--delete-object", "--type", "privkey", "--id", "06")
	node1.until("/sync/waiting", "0.deletions.0", ".+")
	node1.ok("one deletion", "GET /sync/waiting", "")

	// This comes first, because a node cannot tell a deletion either while it destroys a key itself.
	node1.tools.token("--delete-object", "--type", "privkey", "--id", "05")
	node1.until("/sync/waiting", "0.deletions.1", ".+")
	node1.ok("follow", "POST /sync/follow", `{"slot":"payments","keys":["zone"],"all":false,"nodes":[]}`)
	node1.until("/coverage?text=zone", "0", "")
	node1.until("/sync/waiting", "0.deletions.0.key.label", "ocsp")
	node1.ok("keep", "POST /sync/keep", `{"slot":"payments","keys":["ocsp"],"all":false,"nodes":[]}`)
	node1.fails("nothing waits", "POST /sync/release", `{"slot":"payments","all":true}`)
	node1.ok("by hand again", policy, `{"mode":"manual","deletions_after":0}`)
}

// mark returns the label of Keyferry's own key on the node's token, if that shows that the node has listed the token to follow deletions.
func (n *scenarioNode) mark() string {
	return regexp.MustCompile(`(?m)label: .*/node\d [0-9a-f ]+$`).FindString(n.tools.token("--list-objects", "--type", "privkey"))
}

func (s *scenario) applicationSteps(n *scenarioNode) {
	n.ok("database", "PUT /applications/database", `{"slots":["payments"],"restart":{"kind":"none"}}`)
	const ca = `{"name":"ca","slots":["payments"],"nodes":["node1"],"after":["database"],"restart":{"kind":"command","target":"restart-ca"},` +
		`"delivery":{"kind":"none","owner":"","group":"","mode":"","manual":false},"version":%s,"runs":{}}`
	version := n.ok("add", "PUT /applications/ca", ca, "0").get("version")
	n.ok("change", "PUT /applications/ca", ca, version)
	n.fails("other name", "PUT /applications/web", ca, "0")
	n.ok("restart", "POST /applications/ca/restart", `{}`)
	n.ok("details", "GET /applications/ca", "")
	n.ok("two applications", "GET /applications", "")
	n.command("apps")
	n.command("apps show ca")
	n.ok("remove", "DELETE /applications/ca", "")
	n.ok("remove the last", "DELETE /applications/database", "")
}

func (s *scenario) signingSteps(n *scenarioNode) {
	token := n.ok("with a token", "POST /signing-clients",
		`{"name":"release","slot":"payments","keys":["web-server"],"uses":["other"],"days":30,"per_minute":60}`).get("access_token")
	n.ok("with a certificate", "POST /signing-clients", `{"name":"build","slot":"payments","certificate":%q}`, base64Of(clientCertificate("build")))
	n.ok("two clients", "GET /signing-clients", "")
	digest := sha256.Sum256([]byte("release 1.0"))
	const sign = `{"slot":"payments","key":%q,"mechanism":"ecdsa","hash":"sha256","digest":%q,"message":""}`
	anonymous := n.overHTTPS()
	program := anonymous.with("Authorization", "Bearer "+token)
	program.ok("public key", "GET /sign/keys/web-server", "")
	program.ok("sign", "POST /sign", sign, "web-server", base64Of(digest[:]))
	program.fails("other key", "POST /sign", sign, "root-ca", base64Of(digest[:]))
	anonymous.fails("no token", "POST /sign", sign, "web-server", base64Of(digest[:]))
	anonymous.fails("no token", "GET /sign/keys/web-server", "")
	n.ok("revoke", "DELETE /signing-clients/build", "")
}

// scenarioPeople are the accounts that log in. They approve, and are custodians.
var scenarioPeople = []string{"anna", "berta"}

// addPerson creates an account, logs in to the console, and replaces the temporary password.
func (n *scenarioNode) addPerson(name, roles string) *approver {
	p := demoPerson{name, n.ok("add "+name, "POST /people", `{"name":%q,"full_name":"%s Example","roles":%s}`, name, strings.ToUpper(name[:1])+name[1:], roles).
		get("temporary_password")}
	browser := &approver{t: n.t, webconf: n.consoleURL()}
	browser.login(name, p.password)
	browser.send("/account/password", url.Values{"old": {p.password}, "new": {p.own()}, "again": {p.own()}})
	return browser
}

func (s *scenario) peopleSteps(n *scenarioNode) (approvers []*approver) {
	for _, name := range scenarioPeople {
		approvers = append(approvers, n.addPerson(name, `[{"role":"security-officer"},{"role":"crypto-user","slots":["payments","root"]}]`))
	}

	n.fails("unknown role", "POST /people", `{"name":"dora","roles":[{"role":"owner"}]}`)
	session := n.ok("one session", "GET /people/carla/sessions", "").get("sessions.0.id")
	n.fails("no node", "POST /people/carla/sessions/end", `{"id":%q}`, session)
	n.ok("end one", "POST /people/carla/sessions/end", `{"node":"node2","id":%q}`, session)
	n.ok("end all", "POST /people/carla/sessions/end", `{}`)
	n.fails("not locked", "POST /people/carla/unlock", `{}`)
	n.ok("add", "POST /people/carla/factors/certificate", `{"name":"laptop","certificate":%q}`, base64Of(clientCertificate("carla")))
	factor := n.ok("one certificate", "GET /people/carla/factors", "").get("factors.0.id")
	n.command("people factors carla")
	n.ok("remove", "POST /people/carla/factors/remove", `{"factor":"certificate","id":%q}`, factor)
	n.ok("change", "PUT /people/carla", `{"full_name":"Carla","roles":[{"role":"auditor"}],"disabled":true}`)
	n.ok("one field", "PUT /people/carla", `{"disabled":false}`)
	n.ok("reset", "POST /people/carla/password", `{}`)
	n.ok("three people", "GET /people", "")
	n.ok("remove", "DELETE /people/carla", "")

	n.ok("set a policy", "PUT /policies/key.destroy", `{"needs":1,"role":"security-officer","version":0,"signed":false}`)
	n.ok("one policy", "GET /policies", "")
	id := n.fails("needs approval", "POST /slots/payments/key/root-ca/destroy", `{"label":"root-ca"}`).get("error.approval")
	n.ok("one request", "GET /approvals", "")
	n.ok("waiting", "GET /approvals/"+id, "")
	n.command("approvals")
	n.command("approvals show $ID", id)
	n.command("policies")
	n.ok("withdraw", "POST /approvals/"+id+"/withdraw", `{}`)

	// These answers carry a secret that becomes valid with the approval.
	covered := []string{"invite.add", "signing.add", "account.put"}
	for _, act := range covered {
		n.ok("cover "+act, "PUT /policies/"+act, `{"needs":1,"role":"security-officer"}`)
	}

	n.ok("needs approval", "POST /cluster/invitations", `{"node":"node9","hours":1}`)
	n.ok("needs approval", "POST /signing-clients", `{"name":"nightly","slot":"payments"}`)
	n.ok("needs approval", "POST /people", `{"name":"dora","roles":[{"role":"auditor"}]}`)
	removePolicy := func(act string) {
		id := n.fails("remove "+act, "DELETE /policies/"+act, "").get("error.approval")
		for _, a := range approvers {
			a.approve(id)
		}
		n.until("/approvals/"+id, "state", "used")
	}

	removePolicy("invite.add")
	removePolicy("account.put")
	removePolicy("key.destroy")
	n.ok("ended requests", "GET /approvals", "") // the client's request still waits
	removePolicy("signing.add")
	return approvers
}

func (s *scenario) custodySteps(n *scenarioNode) {
	passphrase := func(name string) string { return base64Of("the passphrase of " + name) }
	n.ok("set up anna", "PUT /custodians/anna", `{"password":%q,"new":%q,"replace":false}`, base64Of(demoPerson{name: "anna"}.own()), passphrase("nobody"))
	n.ok("set up berta", "PUT /custodians/berta", `{"password":%q,"new":%q}`, base64Of(demoPerson{name: "berta"}.own()), passphrase("berta"))
	n.ok("change", "PUT /custodians/anna", `{"old":%q,"new":%q}`, passphrase("nobody"), passphrase("anna"))
	contribute := func(purpose, requests string) {
		for _, name := range scenarioPeople {
			job := n.ok(name+" "+purpose, "POST /activate", `{"account":%q,"passphrase":%q,"requests":[%s]}`, name, passphrase(name), requests)
			n.finish(name+" "+purpose, job.get("id"))
		}
	}

	const custody = `{"threshold":2,"holders":["anna","berta"],"nodes":["node1"],"replace":false}`
	n.ok("no custodians", "GET /slots/root/custody", "")
	n.ok("choose custodians", "POST /slots/root/custody", custody)
	n.ok("withdraw", "POST /slots/root/custody/withdraw", `{}`)
	n.ok("choose them again", "POST /slots/root/custody", custody)
	n.ok("prepare", "POST /slots/root/prepare", `{"code":%q}`, base64Of(caCode))
	n.until("/custodians/needs", "0.slot", "root")
	n.ok("new code", "GET /custodians/needs", "")
	n.command("custodians needs")
	contribute("sets the code", "")
	n.until("/slots/root/custody", "due", `\[\]`)
	n.ok("shared", "GET /slots/root/custody", "")
	n.ok("two custodians", "GET /custodians", "")
	n.command("slots custodians root")
	n.fails("codes and passphrase", "POST /activate", `{"account":"anna","codes":[{"slot":"root"}]}`)
	request := n.ok("back to manual", "POST /slots/root/custody/leave", `{"mode":"manual","new":%q}`, base64Of(caCode)).get("request")
	n.until("/custodians/needs", "0.slot", "root")
	contribute("agrees", `"`+request+`"`)
}

func (s *scenario) escrowSteps(n *scenarioNode, approvers []*approver) {
	n.ok("first master key", "POST /escrow/master-keys", `{"slot":"vault","label":"escrow-2025","active":true}`)
	n.ok("choose the slot", "PUT /escrow/slot", `{"slot":"vault"}`)
	n.ok("second master key", "POST /escrow/master-keys", `{"slot":"vault","label":"escrow-2026"}`)
	n.ok("activate", "POST /escrow/master-keys/activate", `{"key":"escrow-2026"}`)
	n.ok("remove", "POST /escrow/master-keys/remove", `{"key":"escrow-2025"}`)
	n.ok("existing key", "POST /slots/payments/key/web-server/escrow", "")
	n.ok("in escrow", "POST /slots/payments/keys", `{"label":"mail","id":"07","use":"other","uncertified":true,"escrow":true}`)
	n.untilKey("mail", "node1", "present")
	n.loses("remove a key in escrow", "POST /slots/payments/key/mail/remove", `{"name":"mail"}`)
	n.until("/coverage?text=mail", "0", "")
	const recovery = `{"key":"mail","slot":"payments"}`
	n.fails("no policy", "POST /escrow/keys/recover", recovery)
	n.ok("cover escrow.recover", "PUT /policies/escrow.recover", `{"needs":1,"role":"security-officer"}`)
	id := n.fails("needs approval", "POST /escrow/keys/recover", recovery).get("error.approval")
	for _, a := range approvers {
		a.approve(id)
	}

	n.ok("approved", "GET /approvals/"+id, "")
	n.finish("recovery", n.ok("recover", "POST /escrow/keys/recover", recovery).get("id"))
	n.untilKey("mail", "node1", "present")
	n.ok("remove", "POST /escrow/keys/remove", `{"key":"web-server"}`)
	n.ok("one key", "GET /escrow", "")
}

func (s *scenario) backupSteps(n *scenarioNode) (file, code string) {
	n.fails("no recovery code", "POST /backups", "")
	n.ok("schedule", "PUT /backups/plan", `{"every":168,"at":3}`)
	code = n.ok("new code", "POST /backups/code", `{"replace":false}`).get("code")
	n.ok("confirm", "PUT /backups/code", `{"code":%q}`, code)
	n.fails("has a code", "POST /backups/code", `{}`)

	// The first backup starts automatically, and the name of a file has only seconds.
	first := noError(time.Parse(time.RFC3339, n.until("/backups", "nodes.0.good", ".+").get("nodes.0.good")))
	time.Sleep(time.Until(first.Add(time.Second)))
	// node2 has no destination, and keeps its backups itself.
	n.until("/backups", "nodes.1.good", ".+")

	n.ok("back up", "POST /backups", "")
	stored := n.ok("stored backups", "GET /backups/files", "")
	file = string(n.ok("download", "POST /backups/file", "").Body)
	n.ok("after a backup", "GET /backups", "")
	n.command("backup verify $FILE", s.saveFile("backup.tar", []byte(file)))

	n.fails("wrong Content-Type", "POST /backups/drills", `{}`)
	job := n.form("uploaded backup", "POST /backups/drills", "code", code, "slot", "payments", "file", file)
	drill := strings.TrimPrefix(n.finish("drill", job.get("id")).get("object"), "drill/")
	n.ok("report", "GET /backups/drills/"+drill, "")
	n.ok("signed report", "GET /backups/drills/"+drill+"/jws", "")

	n.loses("remove a key with a backup", "POST /slots/payments/key/mail/remove", `{"name":"mail"}`)
	n.until("/coverage?text=mail", "0", "")
	n.fails("wrong Content-Type", "POST /backups/keys", `{}`)
	n.form("stored backup", "POST /backups/keys", "code", code, "stored", stored.get("0.target")+"/"+stored.get("0.file"))

	id := n.form("uploaded backup", "POST /backups/keys", "code", code, "slot", "payments", "file", file).get("id")
	n.ok("opened backup", "GET /backups/keys/"+id, "")
	n.ok("one slot", "GET /backups/coverage?slot=payments", "")
	n.ok("test a destination", "POST /backups/test", `{"target":"nas"}`)
	n.ok("who can use it", "GET /slots/payments/access", "")
	n.ok("who can use it", "GET /slots/payments/key/root-ca/access", "")

	jobs := n.ok("restore a key", "POST /backups/keys/"+id, `{"keys":["mail"],"id":%q,"deleted":true,"destroyed":false,"other_cluster":false}`, id)
	n.finish("restore", jobs.get("0.id"))
	return file, code
}

func (s *scenario) cardSteps(n *scenarioNode, code string, approvers []*approver) {
	var holders []holder
	for _, name := range []string{"Anna", "Berta", "Carla"} {
		h := holder{t: s.t, known: noError(ecdh.P256().GenerateKey(rand.Reader))}
		request := n.ok("ask "+name, "POST /backups/cards/request", `{"holder":%q}`, name).get("request")
		n.ok("add "+name, "POST /backups/cards", `{"answer":%q}`, h.answer(request))
		holders = append(holders, h)
	}
	n.ok("new holder", "POST /backups/cards/holder", `{"card":"Carla","holder":"Dora"}`)
	n.ok("remove", "POST /backups/cards/remove", `{"card":"Dora","holder":""}`)
	n.approved("two of two", "PUT /backups/cards", `{"need":2,"cards":["Anna","Berta"]}`, approvers)
	file := string(n.ok("protected by cards", "POST /backups/file", "").Body)

	opened := n.form("needs cards", "POST /backups/keys", "code", code, "file", file)
	n.ok("first card", "POST /backups/keys/"+opened.get("id")+"/card", `{"answer":%q}`, holders[0].answer(opened.get("cards.request")))
	drill := n.form("needs cards", "POST /backups/drills", "code", code, "file", file)
	give := "POST /backups/drills/cards/" + drill.get("waits.id")
	n.ok("first card", give, `{"answer":%q}`, holders[0].answer(drill.get("waits.cards.request")))
	n.finish("drill with cards", n.ok("last card", give, `{"answer":%q}`, holders[1].answer(drill.get("waits.cards.request"))).get("drill"))
	// On a slow machine, automatic backups are throttled by now.
	n.lone.wait("a backup for the cards", func() bool { _, err := n.lone.keyferry("", "backup", "create"); return err == nil })
}

func (s *scenario) auditSteps(n *scenarioNode) {
	n.ok("oldest entries", "GET /audit?before=3", "")
	n.ok("filtered", "GET /audit?act=key.destroy&result=done&node=node1&text=Replaced&since=2020-01-01&until=2100-01-01&limit=1", "")
	n.ok("nobody", "GET /audit?who=nobody&alerts=1", "")
	n.fails("bad limit", "GET /audit?limit=0", "")
	n.fails("bad time", "GET /audit?since=then", "")
	n.ok("status", "GET /audit/status", "")
	export := n.ok("export", "POST /audit/export", `{"since":"2020-01-01T00:00:00Z","until":"2100-01-01T00:00:00Z"}`)
	owner := n.ok("owner", "GET /identity/owner.pem", "")
	n.command("audit verify $FILE --owner $OWNER", s.saveFile("audit.jsonl", export.Body), s.saveFile("owner.pem", owner.Body))
}

// commandSteps runs the reading commands that need no object of their own.
func (s *scenario) commandSteps(n *scenarioNode) {
	for _, line := range []string{
		"status", "hsm", "hsm list", "hsm modules", "cluster compare", "nodes show node2 --losses", "cluster recover", "cluster settings", "identity list",
		"slots", "slots level vault", "slots sync payments", "slots sync payments --sync automatic --dry-run", "slots purposes vault",
		"slots codes", "custodians", "forecast", "keys list", "keys show payments root-ca", "keys certificate payments root-ca", "keys list --show destroyed",
		"wait --slot payments --label root-ca", "escrow", "clients", "sync list --state imported", "sync waiting", "people", "people sessions anna",
		"jobs", "audit --action key.destroy", "audit status", "backup", "backup cards", "backup list",
	} {
		n.command(line)
	}
}

func (s *scenario) errorSteps(n *scenarioNode) {
	hasParameter := func(_, pattern string) bool { return strings.Contains(pattern, ":") }
	n.sweep("missing object", "{}", hasParameter)
	n.sweep("missing object and unknown field", `{"unknown":true}`, func(method, pattern string) bool {
		return hasParameter(method, pattern) && (method == http.MethodPost || method == http.MethodPut)
	})

	n.fails("unknown route", "GET /missing", "")
	n.fails("trailing slash", "GET /slots/", "")
	n.fails("wrong method", "DELETE /slots", "")
	n.fails("wrong method", "GET /cluster/init", "")
	n.fails("wrong method", "POST /status", "{}")
	n.fails("wrong method", "PATCH /people/anna", "{}")
	n.fails("malformed", "POST /slots", `{"label":`)
	n.fails("two documents", "POST /slots", `{"label":"next"}{}`)
	n.fails("array", "POST /slots", `[]`)
	n.fails("not base64", "POST /slots/payments/activate", `{"code":"no base64!"}`)
	n.fails("too large", "POST /slots", `{"label":%q}`, strings.Repeat("x", 100_000))
	n.fails("bad wait", "GET /jobs/missing?wait=soon", "")
	n.with("Sec-Fetch-Site", "cross-site").fails("other site", "POST /slots/vault/try", `{}`)
	n.with("Content-Type", "application/json; charset=utf-8").ok("charset", "POST /slots/vault/rotation", `{"days":30}`)
	n.ok("other case", "POST /slots/vault/rotation", `{"Days":60}`)
	n.ok("null", "POST /slots/vault/rotation", `null`)
	n.ok("escaped label", "GET /slots/v%61ult/uses", "")
}

func (s *scenario) identitySteps(n *scenarioNode) {
	const trust = "/identity/trust/node1/node2"
	n.ok("identities", "GET /identity", "")
	n.ok("chain", "GET /identity/nodes/node2/chain.pem", "")
	n.ok("consequences", "GET "+trust, "")
	n.ok("distrust", "DELETE "+trust, "")
	n.ok("trust", "PUT "+trust, `{}`)
	n.ok("member", "POST /identity/request", `{}`)
	n.ok("renew", "POST /identity/renew", `{}`)
}

func (s *scenario) sealSteps(node1, node2 *scenarioNode) {
	passphrase := base64Of("the passphrase of node2")
	node2.ok("passphrase", "POST /protection", `{"by":"passphrase","passphrase":%q}`, passphrase)
	node2.stop()
	node2.start()
	node2.sweep("sealed", "{}", func(_, pattern string) bool { return pattern != "/unseal" })
	node2.ok("unseal", "POST /unseal", `{"passphrase":%q}`, passphrase)
	node2.until("/status", "quorum", "true")
	node2.ok("file", "POST /protection", `{"by":"file"}`)
}

// recoverySteps makes node1 continue without node2, which then decides to stay.
func (s *scenario) recoverySteps(node1, node2 *scenarioNode) {
	node1.ok("losses", "GET /cluster/nodes/node2/losses", "")
	node1.ok("consequences", "GET /cluster/nodes/node2/theft", "")
	node1.fails("has a majority", "POST /cluster/recover", `{"sentence":"FORCE"}`)
	node1.fails("not left behind", "POST /cluster/stay", "")
	node1.fails("still a member", "POST /cluster/leave", "")
	node1.ok("allow a vote", "PUT /cluster/nodes/node2/vote", `{"may":true}`)
	node2.until("/status", "nodes.1.voter", "true")
	node2.stop()
	sentence := node1.until("/cluster/recover", "obstacle", "").get("sentence")
	node1.ok("no majority", "GET /cluster/recover", "")
	node1.ok("force", "POST /cluster/recover", `{"sentence":%q,"behind":true}`, sentence)
	node2.start()
	node2.until("/status", "left", ".+")
	node2.ok("left behind", "GET /status", "")
	node2.ok("stay", "POST /cluster/stay", "")
	node1.stop()
	node2.stop()
}

func (s *scenario) restoreSteps(backup, code string) {
	n := s.newNode("node3", plainNode)
	defer n.stop()
	planRestore(s.t, n.lone.socket, code, strings.NewReader(backup))
	n.ok("restore", "POST /restore", `{"code":%q,"people":[{"name":"anna","password":%q},{"name":"berta","password":%q}]}`,
		code, demoPerson{name: "anna"}.own(), demoPerson{name: "berta"}.own())
	n.ok("resume", "POST /signing-clients/release/resume", "")
	n.ok("after a restore", "GET /backups/checklist", "")
	n.ok("dismiss", "POST /backups/checklist/dismiss", `{"item":"nodes","keys":[],"reason":"One node is enough"}`)
}

// ownerSteps runs a second cluster, whose owner key is outside of it, and removes its nodes in each possible way.
func (s *scenario) ownerSteps() {
	key := noError(ecdsa.GenerateKey(elliptic.P521(), rand.Reader))
	owner := noError(x509.ParseCertificate(noError(identity.OwnerCertificate("Example", key, time.Now()))))
	ownerPEM := encodePEM("CERTIFICATE", owner.Raw)
	certify := func(e exchange) string {
		request := noError(identity.DecodeRequest([]byte(e.get("request"))))
		return encodePEM("CERTIFICATE", noError(identity.Certificate(request, owner, key, time.Now())))
	}

	node1 := s.newNode("node1", plainNode)
	node1.stop()
	node1.tools.run("softhsm2-util", "--init-token", "--free", "--label", "identity", "--so-pin", "12345678", "--pin", caCode)
	node1.start()
	admin := `"admin_token":"identity","admin_code":"` + base64Of(caCode) + `"`
	certificate := certify(node1.ok("existing token", "POST /identity/request", `{`+admin+`}`))
	node1.ok("with an owner", "POST /cluster/init", `{"name":"branch","owner":%q,"identity":%q,`+admin+`}`, ownerPEM, certificate)
	certificate = certify(node1.ok("new key", "POST /identity/request", `{"new_key":true}`))
	node1.ok("new key", "POST /identity/renew", `{"identity":%q,"new_key":true}`, certificate)

	join := func(name string, i exchange) *scenarioNode {
		n := s.newNode(name, plainNode)
		certificate := certify(n.ok("new "+name, "POST /identity/request", `{}`))
		n.ok(name+" with a certificate", "POST /cluster/join", `{"address":%q,"fingerprint":%q,"code":%q,"owner":%q,"identity":%q,"admin_token":"","admin_code":""}`,
			i.get("address"), i.get("fingerprint"), i.get("code"), ownerPEM, certificate)
		node1.until("/status", "nodes.1.voter", "true")
		node1.ok("deny "+name+" a vote", "PUT /cluster/nodes/"+name+"/vote", `{"may":false}`)
		node1.until("/status", "nodes.1.voter", "false")
		return n
	}
	invite := func(name string) exchange {
		return node1.ok("any node, for "+name, "POST /cluster/invitations", `{"hours":1}`)
	}

	node2 := join("node2", invite("node2"))
	node1.ok("remove", "DELETE /cluster/nodes/node2", "")
	node2.until("/status", "removed", ".+")
	node2.fails("removed node", "POST /slots", `{"label":"payments","mode":"generated"}`)
	node2.ok("leave", "POST /cluster/leave", "")
	node2.stop()

	node3 := join("node3", invite("node3"))
	node1.fails("online", "POST /cluster/nodes/node3/replace", `{}`)
	node3.stop()
	node1.ok("replace", "POST /cluster/nodes/node3/replace", `{}`)

	node4 := join("node4", invite("node4"))
	node4.ok("slot on node4", "POST /slots", `{"label":"payments","mode":"generated"}`)
	node4.ok("key on node4", "POST /slots/payments/keys", `{"label":"root-ca"}`)
	node1.untilKey("root-ca", "node4", "present")
	node4.stop()
	node1.ok("stolen", "DELETE /cluster/nodes/node4?stolen=true", "")
	stolen := node1.ok("one node", "GET /cluster/stolen", "")
	node1.command("nodes stolen")
	node1.ok("settle a key", "POST /cluster/stolen", `{"record":%q,"key":%q}`, stolen.get("0.record"), stolen.get("0.held.0.name"))

	next := noError(identity.OwnerCertificate("Example 2", noError(ecdsa.GenerateKey(elliptic.P521(), rand.Reader)), time.Now()))
	node1.ok("replace the owner", "POST /identity/owner", `{"owner":%q}`, encodePEM("CERTIFICATE", next))
}

var tokenSerial = regexp.MustCompile(`Serial number: +(\w+)\n.*\n.*\n +Label: +archive`)
