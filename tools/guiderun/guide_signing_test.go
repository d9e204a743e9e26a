package guiderun

// balanceRequests gives node1 a certificate with the shared name, and starts the page's nginx on the machine desk.
func balanceRequests(w *World) {
	const shared = "sign" + domain
	node := w.On("node1")
	serverCertificate(node, "/etc/keyferry/console", "node1"+domain, shared)
	addToWebConf(w, "[webconf]\ncertificate = '/etc/keyferry/console.crt'\nkey = '/etc/keyferry/console.key'\n")
	node.Must("chmod 640 /etc/keyferry/console.key; keyferry reload")

	proxy := w.On("desk")
	serverCertificate(proxy, "/etc/nginx/sign", shared)
	proxy.Must("cp " + companyRoot + " /etc/nginx/company-root.pem")
	proxy.Write("/etc/nginx/conf.d/sign.conf", w.Block("upstream"))
	startNginx(proxy)

	w.On("app").Must("cp "+companyRoot+" company-root.pem; cat >>/etc/hosts", address("desk")+" "+shared)
}

func init() {
	scenarios["signing-requests"] = Scenario{Start: loneNode, Varies: []string{`"signature": "(.+)"`}, Steps: []Step{
		{Block: "clients create", Before: onNode1(`keyferry slots create code --no-backup
			keyferry keys create code "release 2026" --purpose other --no-certificate`)},
		{Block: "answer.json", On: "app", Before: func(w *World) {
			carry(w, "app", "/var/lib/keyferry/owner.pem")
			w.On("app").Must("tar -cf app.tar owner.pem; SECRET=" + w.Seen(clientSecret))
		}},
		{Block: "-verify", On: "app"},
		{Block: "/health/ready", On: "app", Before: balanceRequests},
	}}

	varies := append([]string{`\brelease\.(\w{8})\b`, `\(job (\w{6})\)`}, auditNumbers...)
	scenarios["code-signing"] = Scenario{Start: loneNode, Answers: clientAnswers, Varies: varies, Steps: []Step{
		{Block: "clients create", Before: onNode1(`keyferry slots create code --no-backup
			keyferry keys create code release --purpose other
			keyferry keys certify code release --purpose code-signing --name Example`)},
		enroll("app"),
		{Block: "policies set", Before: func(w *World) {
			createAccount(w, "sara", "security-officer")
			createAccount(w, "sam", "security-officer")
			createAccount(w, "carl", "crypto-officer")
		}},
		{Block: "osslsigncode sign", On: "app", Fails: true, Before: func(w *World) {
			w.Means(".exe", ".ps1") // osslsigncode signs a script in the same way, and that needs no compiler for Windows
			w.On("app").Must("echo Write-Output hello >setup.ps1; printf %s " + quote(w.Seen(clientPIN)) + " >/etc/keyferry-pin")
		}},
		{Block: "keyferry-client status", On: "app"},
		{Block: "api-tokens create", After: func(w *World) { carry(w, "app", "release.token /var/lib/keyferry/owner.pem") }},
		{Block: "clients run", On: "app", Before: func(w *World) { approveLater(w, "sara") }, After: func(w *World) {
			w.On("app").Must("cp signed.ps1 /mnt")
			w.On("node1").Must("mv /mnt/signed.ps1 .")
			w.Means("--since 2027-01-01", "--since 2020-01-01")
		}},
		{Block: "clients close"},
		{Block: "--client build", Until: `signing\.use`},
		{Block: "--signature"},
		{Block: "clients remove"},
	}}
}
