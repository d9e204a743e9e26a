package main

import (
	"crypto/ecdh"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha1"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
)

// The steps for the routes that c22d4f5 added. They have their own cluster, so the earlier steps get the same answers.

// addAccount creates a crypto officer, by default for all slots, and replaces its temporary password through the API.
func (n *scenarioNode) addAccount(name string, slots ...string) (password string) {
	password = demoPerson{name: name}.own()
	added := n.ok("account for "+name, "POST /people", `{"name":%q,"roles":[{"role":"crypto-officer","slots":%s}]}`,
		name, noError(json.Marshal(append([]string{}, slots...))))
	n.ok(name, "POST /account/password", `{"account":%q,"password":%q,"new_password":%q}`, name, added.get("temporary_password"), password)
	return password
}

func (s *scenario) tokenSteps(n *scenarioNode) {
	const create = `{"account":"erik","password":%q,"name":"ansible","roles":[{"role":"crypto-officer","slots":["payments"]}],"days":30}`
	password := n.addAccount("erik")
	token := n.ok("for one slot", "POST /tokens", create, password)
	n.ok("one token", "GET /tokens", "")
	n.command("tokens list")

	anonymous := n.overHTTPS()
	program := anonymous.with("Authorization", "Bearer "+token.get("secret"))
	program.ok("with a token", "GET /whoami", "")
	program.fails("with a token", "POST /tokens", create, password)
	program.fails("beyond its roles", "PUT /policies/key.destroy", `{"needs":1,"role":"security-officer"}`)
	anonymous.fails("no token", "GET /whoami", "")
	anonymous.ok("no token", "GET /openapi.json", "")
	n.ok("revoke", "POST /tokens/revoke", `{"id":%q}`, token.get("id"))
	program.fails("revoked token", "GET /whoami", "")
}

func (s *scenario) clientSteps(n *scenarioNode) {
	n.ok("SoftHSM", "GET /slots/payments/keys/offer", "")
	n.ok("for decryption", "POST /slots/payments/keys", `{"label":"mail","type":"rsa-2048","id":"01","use":"other","decrypt":true,"uncertified":true}`)
	n.untilKey("mail", "node1", "present")
	n.fails("no YubiKey", "POST /slots/payments/key/mail/certificate/write", `{"management_key":"0102"}`)

	token := n.ok("with rights", "POST /signing-clients", `{"name":"mail","slot":"payments","keys":["mail"],"rights":["sign","decrypt"]}`).get("access_token")
	program := n.overHTTPS().with("Authorization", "Bearer "+token)
	public, _ := pem.Decode([]byte(program.ok("RSA key", "GET /sign/keys/mail", "").get("public_key")))
	ciphertext := noError(rsa.EncryptOAEP(sha1.New(), rand.Reader, noError(x509.ParsePKIXPublicKey(public.Bytes)).(*rsa.PublicKey), []byte("secret"), nil))
	const decrypt = `{"slot":"payments","key":"mail","mechanism":"rsa-oaep","hash":"sha1","mgf_hash":"sha1","ciphertext":%q,"label":""}`
	program.ok("decrypt", "POST /decrypt", decrypt, base64Of(ciphertext))
	n.ok("fewer rights", "PUT /signing-clients/mail", `{"slot":"payments","keys":[],"uses":["other"],"days":30,"per_minute":60,"rights":["sign"]}`)
	program.fails("no right", "POST /decrypt", decrypt, base64Of(ciphertext))

	n.ok("PKCS#11", "POST /signing-clients", `{"name":"server","slot":"payments","pkcs11":true,"rights":["sign","create","certificates","rename","delete"]}`)
	n.ok("new code", "POST /signing-clients/server/code", "")
	n.fails("not PKCS#11", "POST /signing-clients/mail/code", "")
	n.ok("not enrolled", "GET /signing-clients/server", "")
	n.command("clients show server")
}

func (s *scenario) custodianCardSteps(n *scenarioNode) {
	h := holder{t: s.t, known: noError(ecdh.P256().GenerateKey(rand.Reader))}
	request := n.ok("ask", "POST /custodians/erik/cards/request", `{"password":%q}`, base64Of(demoPerson{name: "erik"}.own())).get("request")
	check := n.ok("add", "POST /custodians/erik/cards", `{"answer":%q}`, h.answer(request)).get("card")
	n.ok("with a card", "POST /slots/payments/custody", `{"threshold":1,"holders":["erik"],"cards":true}`)
	n.until("/custodians/needs", "0.slot", "payments")
	request = n.ok("ask", "POST /activate/request", `{"account":"erik","nodes":["node1"],"requests":[]}`).get("request")
	n.finish("activation with a card", n.ok("with a card", "POST /activate", `{"account":"erik","answer":%q}`, h.answer(request)).get("id"))
	n.until("/slots/payments/custody", "due", `\[\]`)
	n.ok("one card", "GET /cards", "")

	n.addAccount("frida")
	request = n.ok("ask", "POST /cards/hand-over/request", `{"card":%q,"account":"frida"}`, check).get("request")
	n.ok("hand over", "POST /cards/hand-over", `{"answer":%q}`, h.answer(request))
	n.ok("remove", "POST /cards/remove", `{"card":%q}`, check)
}
