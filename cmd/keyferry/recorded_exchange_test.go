package main

import (
	"crypto"
	"crypto/ecdh"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"net/url"

	"github.com/keyferry/keyferry/hsm/hsmtest/wraptest"
)

// exchangeSteps calls the routes that 1.2.0 added. They have their own cluster, so the earlier steps get the same answers.
func (s *scenario) exchangeSteps() {
	n := s.newNode("node1", plainNode)
	n.ok("for exchanges", "POST /cluster/init", `{"name":"exchanges"}`)
	n.ok("for exchanges", "POST /slots", `{"label":"payments","mode":"generated"}`)
	n.addOfficer("paul")
	n.ok("for exchanges", "POST /slots/payments/keys", `{"label":"release","id":"01","use":"other"}`)
	n.ok("for exchanges", "POST /slots/payments/key/release/certificate", `{"use":"code-signing","common_name":"Releases","days":365}`)
	n.untilKey("release", "node1", "present")

	s.registerSteps(n)
	s.periodSteps(n)
	s.exportSteps(n)
	s.importKeySteps(n)
	n.addOfficer("rita") // only now, because an export would need her approval
	backup, code := s.carriedSteps(n)
	n.whileDisabled("rita", func() { s.spareCardSteps(n) }) // likewise the choice of cards
	s.policySetSteps(n)
	n.fails("real cluster", "GET /restore/rehearsal", "")
	n.stop()

	s.rehearsalSteps(backup, code)
}

func (n *scenarioNode) addOfficer(name string) {
	added := n.ok("account for "+name, "POST /people", `{"name":%q,"roles":[{"role":"security-officer"},{"role":"crypto-officer","slots":["payments"]}]}`, name)
	n.ok(name, "POST /account/password", `{"account":%q,"password":%q,"new_password":%q}`, name, added.get("temporary_password"), demoPerson{name: name}.own())
}

// whileDisabled runs steps while an account is disabled. The changes of the account are no steps.
func (n *scenarioNode) whileDisabled(name string, steps func()) {
	set := func(body string) {
		if e := n.roundTrip(n.prepare("", "PUT /people/"+name, body)); e.Status != http.StatusOK {
			n.t.Fatalf("%s for %s: %d %s", body, name, e.Status, e.Body)
		}
	}

	set(`{"disabled":true}`)
	steps()
	set(`{"disabled":false}`)
}

func (s *scenario) registerSteps(n *scenarioNode) {
	n.until("/certificates?slot=payments", "certificates.0.slot", "payments")
	n.ok("one slot", "GET /certificates?slot=payments", "")
	n.ok("one key", "GET /inventory/csv", "")
	n.ok("one key", "GET /inventory/cyclonedx", "")
	n.ok("one node", "GET /overview", "")
}

// periodSteps opens a client with a record, has it sign, and closes it.
func (s *scenario) periodSteps(n *scenarioNode) {
	const sign = `{"slot":"payments","key":"release","mechanism":"ecdsa","hash":"sha256","digest":%q}`
	digest := sha256.Sum256([]byte("release 2.4"))
	added := n.ok("closed", "POST /signing-clients", `{"name":"build","slot":"payments","keys":["release"],"closed":true,"record":true}`)
	program := n.overHTTPS().with("Authorization", "Bearer "+added.get("access_token"))
	program.fails("closed client", "POST /sign", sign, base64Of(digest[:]))

	n.ok("for a period", "POST /signing-clients/build/open", `{"seconds":1800,"reason":"release"}`)
	signed := program.ok("with a record", "POST /sign", sign, base64Of(digest[:]))
	n.ok("with a reason", "POST /signing-clients/build/close", `{"reason":"done"}`)

	n.until("/audit?act=signing.use", "0.act", "signing.use")
	signature := noError(base64.StdEncoding.DecodeString(signed.get("signature")))
	n.with("Content-Type", "application/octet-stream").ok("recorded", "POST /audit/signature", string(signature))
}

func (s *scenario) exportSteps(n *scenarioNode) {
	const export = "POST /slots/payments/key/release/export"
	_, public := wraptest.Encode(s.t, noError(rsa.GenerateKey(rand.Reader, 3072)))
	n.fails("not open", export, `{"hash":"sha1"}`)
	n.ok("one key", "POST /slots/payments/exports", `{"keys":["release"],"recipient":"successor","public_key":%q,"seconds":3600,"reason":"move"}`,
		base64Of(public))
	n.ok("open", export, `{"hash":"sha1","recipient":"successor"}`)
	n.ok("open and exported", "GET /exports", "")
	n.command("keys exports")
	n.ok("one recipient", "POST /slots/payments/exports/close", `{"recipient":"successor"}`)
}

func (s *scenario) importKeySteps(n *scenarioNode) {
	const route = "/slots/payments/import-keys"
	created := n.ok("for an hour", "POST "+route, `{"seconds":3600,"hash":"sha1"}`)
	n.ok("one key", "GET "+route, "")

	private, public := wraptest.Encode(s.t, newP256())
	wrapped := wraptest.Wrap(s.t, []byte(created.get("public_key")), private, crypto.SHA1)
	n.ok("EC key", "POST /slots/payments/keys/import-wrapped", `{"label":"arrived","id":"02","use":"other","uncertified":true,"wrapped":%q,"public":%q}`,
		base64Of(wrapped), base64Of(public))
	n.untilKey("arrived", "node1", "present")
	n.ok("all", "DELETE "+route, "")
}

// carriedSteps records the place of a backup, and returns that backup with its recovery code.
func (s *scenario) carriedSteps(n *scenarioNode) (backup, code string) {
	code = n.ok("for exchanges", "POST /backups/code", `{}`).get("code")
	n.ok("for exchanges", "PUT /backups/code", `{"code":%q}`, code)
	backup = string(n.ok("to be carried", "POST /backups/file", "").Body)
	n.finish("drill of a carried backup", n.form("to be carried", "POST /backups/drills", "code", code, "file", backup).get("id"))

	digest := n.until("/backups", "drills.0.sha256", ".+").get("drills.0.sha256")
	n.ok("in a safe", "POST /backups/carried", `{"sha256":%q,"file":"backup.tar","place":"safe"}`, digest)
	n.ok("one file", "GET /backups/carried", "")
	n.command("backup carried list")
	n.ok("one place", "DELETE /backups/carried/"+digest+"?place=safe", "")
	return backup, code
}

func (s *scenario) spareCardSteps(n *scenarioNode) {
	register := func(step, position string) (h holder, check string) {
		h = holder{t: s.t, known: noError(ecdh.P256().GenerateKey(rand.Reader))}
		request := n.ok("ask "+step, "POST /backups/cards/request", `{"holder":"Paul"}`).get("request")
		return h, n.ok("add "+step, "POST /backups/cards", `{"answer":%q}`, h.answer(request)).get("cards.cards." + position + ".check")
	}

	n.until("/backups", "nodes.0.targets.0.good", ".+") // the next answers show the first automatic backup
	original, card := register("the original", "0")
	n.ok("one of one", "PUT /backups/cards", `{"need":1,"cards":["Paul"]}`)
	_, spare := register("the spare", "1")

	request := n.ok("ask", "POST /backups/cards/copy/request", `{"card":%q,"spare":%q}`, card, spare).get("request")
	n.ok("copy", "POST /backups/cards/copy", `{"answer":%q}`, original.answer(request))
	n.ok("spare", "GET /backups/cards/"+url.PathEscape(spare)+"/file", "")
}

// policySetSteps begins with the slot, because the cluster's set makes each later change of a policy wait for approval.
func (s *scenario) policySetSteps(n *scenarioNode) {
	for _, route := range []string{"/slots/payments/policy-sets", "/policy-sets"} {
		n.ok("switch on", "PUT "+route+"/two-person", "")
		n.ok("in force", "GET "+route, "")
		n.fails("needs approval", "DELETE "+route+"/two-person", "")
	}
}

func (s *scenario) rehearsalSteps(backup, code string) {
	n := s.newNode("node2", plainNode)
	defer n.stop()

	n.with("Content-Type", "application/octet-stream").ok("for a rehearsal", "POST /restore/files", backup)
	n.ok("plan", "POST /restore/rehearsal", `{"rehearsal":true}`)
	file := n.ok("for a rehearsal", "POST /restore/code", `{"code":%q}`, code).get("files.0.name")
	n.ok("by its backup", "POST /restore/history", `{"history":%q}`, file)
	n.ok("rehearsal", "POST /restore", `{"code":%q,"rehearsal":true,"people":[{"name":"paul","password":%q}]}`, code, demoPerson{name: "paul"}.own())

	n.ok("for a rehearsal", "POST /restore/progress", `{"outdated":false}`)
	n.until("/restore/rehearsal", "missing", "0")
	n.ok("all keys", "GET /restore/rehearsal", "")
}
