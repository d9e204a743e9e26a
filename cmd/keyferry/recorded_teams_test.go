package main

import (
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/keyferry/keyferry/daemon/config"
)

// teamSteps calls the routes that 1.0.0 added. They have their own cluster, so the earlier steps get the same answers.
func (s *scenario) teamSteps() {
	directory := s.t.TempDir()
	hook := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer hook.Close()
	n := s.newNode("node1", func(c *config.File) { c.Allowed = []string{directory, hook.Listener.Addr().String()} })
	n.stop()
	for _, label := range []string{"identity", "archive"} {
		n.tools.run("softhsm2-util", "--init-token", "--free", "--label", label, "--so-pin", "12345678", "--pin", caCode)
	}
	n.start()
	defer n.stop()
	n.ok("for teams", "POST /cluster/init", `{"name":"teams","admin_token":"identity","admin_code":%q}`, base64Of(caCode))
	n.ok("same code", "POST /identity/admin-code", `{"code":%q}`, base64Of(caCode))
	n.ok("for teams", "POST /slots", `{"label":"payments","mode":"manual","code":%q}`, base64Of(caCode))

	s.revocationSteps(n)
	s.lossSteps(n)
	s.previewSteps(n)
	s.domainSteps(n)
	s.isolationSteps(n)
	s.addressSteps(n, directory, hook.URL)
	n.fails("no gap", "POST /audit/accept-gap", `{"last":1}`)
	n.with("Content-Type", "application/gzip").fails("not an audit file", "POST /audit/files", "text")
	n.fails("no split", "POST /cluster/rejoin", "")
}

func (s *scenario) revocationSteps(n *scenarioNode) {
	const crl, revocation = "/slots/payments/key/issuer/crl", `{"serial":"5f3a","reason":"superseded","unrecorded":true,"sign":false}`
	n.ok("for lists", "POST /slots/payments/keys", `{"label":"issuer","id":"01","use":"ca"}`)
	n.ok("for lists", "POST /slots/payments/key/issuer/certificate", `{"use":"ca","common_name":"Example CA","days":3650}`)
	n.fails("lists are off", "POST "+crl+"/sign", `{}`)
	n.ok("switch on", "PUT "+crl, `{"on":true,"public":true,"automatic":false,"days":30}`)
	n.ok("by serial number", "POST "+crl+"/revoke/preview", revocation)
	n.ok("by serial number", "POST "+crl+"/revoke", revocation)
	n.ok("first list", "GET "+crl+"/preview", "")
	n.ok("first list", "POST "+crl+"/sign", `{}`)
	file := n.ok("first list", "GET "+crl+"/file", "").Body
	n.ok("one revocation", "GET "+crl, "")
	n.command("keys crl show payments issuer")
	n.ok("switch off", "PUT "+crl, `{"on":false}`)
	n.ok("switch on again", "PUT "+crl, `{"on":true}`)
	n.fails("unconfirmed", "GET "+crl+"/file", "")
	n.ok("confirm", "POST "+crl+"/confirm", "")
	n.ok("own list", "POST "+crl+"/import", `{"file":%q}`, base64Of(file))
}

func (s *scenario) lossSteps(n *scenarioNode) {
	n.ok("to be lost", "POST /slots/payments/keys", `{"label":"lost","id":"02","use":"other","uncertified":true}`)
	n.untilKey("lost", "node1", "present")
	n.ok("stricter", "POST /slots/payments/key/lost/purpose", `{"use":"ocsp"}`)
	n.tools.token("--delete-object", "--type", "privkey", "--id", "02")
	n.until("/keys/vanished", "0.slot", "payments")
	n.ok("one key", "GET /keys/vanished", "")
	n.ok("vanished", "GET /slots/payments/key/lost/absent", "")
	n.ok("a key has vanished", "GET /alerts", "")
	n.ok("confirm", "POST /slots/payments/keys/confirm-loss", `{"keys":["lost"],"reason":"The test has ended"}`)

	const destroy, order = "POST /slots/payments/key/spare/destroy", `{"label":"spare","reason":"Replaced"}`
	n.ok("to be destroyed", "POST /slots/payments/keys", `{"label":"spare","id":"03","use":"other","uncertified":true}`)
	n.untilKey("spare", "node1", "present")
	n.lone.must("", "slots", "deactivate", "payments", "--backup=false") // not a step: the number of keys in its answer depends on timing
	n.ok("closed slot", destroy, order)
	n.ok("withdraw", "POST /slots/payments/key/spare/withdraw-destruction", "")
	n.ok("ordered again", destroy, order)
	n.lone.must(caCode+"\n", "slots", "activate", "payments")
	n.until("/keys/destroyed", "0.nodes.node1.time", ".+")
	n.ok("forget", "POST /keys/destroyed/forget", `{"before":%q}`, time.Now().Format(time.RFC3339Nano))
}

// previewSteps sets the recovery code. That starts automatic backups, whose timing would change the answers of lossSteps.
func (s *scenario) previewSteps(n *scenarioNode) {
	code := n.ok("for teams", "POST /backups/code", `{}`).get("code")
	n.ok("for teams", "PUT /backups/code", `{"code":%q}`, code)
	file := string(n.ok("for teams", "POST /backups/file", "").Body)
	n.loses("for teams", "POST /slots/payments/key/issuer/remove", `{"name":"issuer"}`)
	n.until("/coverage?text=issuer", "0", "")
	n.ok("has more keys", "POST /backups/file/compare", `{"node":"node1","created":"2020-01-01T00:00:00Z","keys":{"payments":2}}`)
	id := n.form("for teams", "POST /backups/keys", "code", code, "file", file).get("id")
	n.ok("removed key", "POST /backups/keys/"+id+"/preview", `{"keys":["issuer"],"deleted":true}`)
}

func (s *scenario) domainSteps(n *scenarioNode) {
	serial := tokenSerial.FindStringSubmatch(n.tools.run("softhsm2-util", "--show-slots"))[1]
	n.ok("for a domain", "POST /slots", `{"label":"archive","mode":"manual","serial":%q,"code":%q,"send_keys":true}`, serial, base64Of(caCode))
	n.ok("no domain", "GET /slots/archive/domain", "")
	n.ok("create", "POST /slots/archive/domain", `{"step":"create","officer_code":%q,"confirm":true}`, base64Of("12345678"))
	n.until("/slots/archive/domain", "tokens.0.joined", "true")
	n.ok("one token", "GET /slots/archive/domain", "")
	n.command("domains show archive")
	n.ok("for replicas", "POST /signing-clients", `{"name":"replicas","slot":"archive","pkcs11":true,"replicas":true,"rights":["sign","aes"]}`)
}

func (s *scenario) isolationSteps(n *scenarioNode) {
	n.addAccount("ida", "payments")
	n.addAccount("jonas", "payments")
	n.addAccount("karl")
	n.ok("isolate", "PUT /slots/payments/isolation", `{"isolated":true}`)
	n.ok("isolated", "GET /slots/payments/isolation", "")
	n.command("slots isolation payments")
	n.ok("one approval", "PUT /slots/payments/policies/key.destroy", `{"needs":1}`)
	n.ok("one policy", "GET /slots/payments/policies", "")
	n.fails("needs approval", "DELETE /slots/payments/policies/key.destroy", "")
}

func (s *scenario) addressSteps(n *scenarioNode, directory, hook string) {
	n.ok("directory", "PUT /backups/destinations/nas", `{"address":%q}`, directory)
	n.ok("one destination", "GET /backups/destinations", "")
	n.ok("remove", "DELETE /backups/destinations/nas", "")
	n.ok("webhook", "PUT /notifications/recipients/operations", `{"kind":"json","url":%q,"tls":"none"}`, hook)
	n.ok("one recipient", "GET /notifications/recipients", "")
	n.ok("remove", "DELETE /notifications/recipients/operations", "")

	other := s.newNode("node2", plainNode)
	defer other.stop()
	i := n.ok("for teams", "POST /cluster/invitations", `{"node":"node2","hours":1}`)
	other.ok("for teams", "POST /cluster/join", `{"address":%q,"fingerprint":%q,"code":%q}`, i.get("address"), i.get("fingerprint"), i.get("code"))
	other.until("/status", "nodes.1.voter", "true")
	other.ok("same address", "PUT /cluster/nodes/node1/address", `{"address":%q}`, i.get("address"))
}
