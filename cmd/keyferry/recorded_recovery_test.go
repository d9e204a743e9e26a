package main

// disasterSteps calls the routes that 1.1.0 added. They have their own cluster, so the earlier steps get the same answers.
func (s *scenario) disasterSteps() {
	n := s.newNode("node1", plainNode)
	n.ok("for disasters", "POST /cluster/init", `{"name":"disasters"}`)
	n.ok("for disasters", "POST /slots", `{"label":"payments","mode":"generated"}`)
	password := demoPerson{name: "olga"}.own()
	added := n.ok("account for olga", "POST /people", `{"name":"olga","roles":[{"role":"security-officer"},{"role":"crypto-officer"}]}`)
	n.ok("olga", "POST /account/password", `{"account":"olga","password":%q,"new_password":%q}`, added.get("temporary_password"), password)

	s.consequenceSteps(n)
	s.wrappingKeySteps(n)
	code := s.spareCodeSteps(n)
	backup := string(n.ok("for disasters", "POST /backups/file", "").Body)
	n.fails("no form", "POST /backups/slot-code", "")
	n.stop()

	s.guidedRestoreSteps(backup, code, password)
}

func (s *scenario) consequenceSteps(n *scenarioNode) {
	const crl = "/slots/payments/key/issuer/crl"
	n.ok("for previews", "POST /slots/payments/keys", `{"label":"issuer","id":"01","use":"ca"}`)
	n.ok("for previews", "POST /slots/payments/key/issuer/certificate", `{"use":"ca","common_name":"Example CA","days":3650}`)
	n.ok("for previews", "PUT "+crl, `{"on":true,"automatic":false,"days":30}`)
	n.ok("for previews", "POST "+crl+"/sign", `{}`)
	file := n.ok("for previews", "GET "+crl+"/file", "").Body
	n.ok("own list", "POST "+crl+"/import/preview", `{"file":%q}`, base64Of(file))

	n.untilKey("issuer", "node1", "present")
	n.ok("last token", "GET /slots/payments/losses?nodes=node1", "")
}

func (s *scenario) wrappingKeySteps(n *scenarioNode) {
	const route = "/slots/payments/wrapping-key"
	n.ok("SoftHSM", "GET "+route, "")
	n.command("slots wrapping-key payments")
	n.fails("SoftHSM", "PUT "+route, `{"name":"yubihsm:0010","holders":"Ann and Bob"}`)
	n.ok("none is chosen", "DELETE "+route, "")
}

// spareCodeSteps replaces the recovery code of a cluster with a key domain, and returns the new one.
func (s *scenario) spareCodeSteps(n *scenarioNode) (code string) {
	code = n.ok("for disasters", "POST /backups/code", `{}`).get("code")
	n.ok("for disasters", "PUT /backups/code", `{"code":%q}`, code)
	n.ok("with a domain", "POST /slots", `{"label":"guarded","mode":"generated","domain":true}`)
	n.until("/slots/guarded/domain", "tokens.0.joined", "true")
	spare := n.ok("first code", "POST /slots/guarded/domain/spare", "").get("code")
	n.ok("spare", "POST /slots/guarded/domain", `{"step":"spare","spare_code":%q,"recovery_code":%q}`, base64Of(spare), base64Of(code))
	n.until("/backups", "nodes.0.targets.0.good", ".+") // the next answers show the first automatic backup
	n.ok("two slots", "GET /backups/sheet", "")

	code = n.ok("after a loss", "POST /backups/code", `{"replace":true}`).get("code")
	n.ok("after a loss", "PUT /backups/code", `{"code":%q}`, code)
	n.ok("locked domain", "GET /backups/change", "")
	n.ok("with the spare code", "POST /backups/change", `{"recovery_code":%q,"spare_codes":{"guarded":%q}}`, base64Of(code), base64Of(spare))
	return code
}

func (s *scenario) guidedRestoreSteps(backup, code, password string) {
	n := s.newNode("node2", plainNode)
	defer n.stop()

	upload := n.with("Content-Type", "application/octet-stream")
	upload.fails("not a backup", "POST /restore/files", "text")
	upload.ok("to be discarded", "POST /restore/files", backup)
	n.ok("discard", "DELETE /restore/files", "")
	upload.ok("upload", "POST /restore/files", backup)
	n.ok("locked", "GET /restore/progress", "")
	n.ok("stop", "DELETE /restore/progress", "")

	n.ok("unlock", "POST /restore/code", `{"code":%q}`, code)
	n.ok("guided", "POST /restore", `{"code":%q,"people":[{"name":"olga","password":%q}]}`, code, password)
	n.ok("continue", "POST /restore/progress", `{"outdated":false}`)
	n.untilKey("issuer", "node2", "present")
}
