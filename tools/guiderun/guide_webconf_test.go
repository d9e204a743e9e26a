package guiderun

import "strings"

// auditNumbers are the patterns for numbers of entries, which depend on what the node has done in the background.
var auditNumbers = []string{`^(\d+) +\d{4}-`, `(\d+) audit entries`, `^Entries +(.+)`, `\bup to (\d+ at .+)`, `entries after (\d+)`}

// addSection adds the block of the page that has part to the end of node1's configuration file.
func addSection(w *World, part string) {
	appendSettings(w.On("node1"), w.Block(part))
}

// addToWebConf puts settings into the section [webconf] of node1, which "keyferry configure" has begun with the setting url.
func addToWebConf(w *World, section string) {
	node := w.On("node1")
	before, after, _ := strings.Cut(node.Must("cat "+settingsFile), "\n[webconf]\n")
	if strings.Contains(section, "\nurl = ") {
		after = strings.Replace("\n"+after, "\nurl = ", "\n#url = ", 1)
	}
	node.Write(settingsFile, before+"\n"+section+after)
}

// addSettings adds the block of the page that has part above the first section of a node's configuration file.
func addSettings(w *World, node, part string) {
	w.On(node).Write(settingsFile, w.Block(part)+w.On(node).Must("cat "+settingsFile))
}

// carry copies files from node1 to the current directory of another machine.
func carry(w *World, to, files string) {
	w.On("node1").Must("mkdir /mnt/.carried; cp -p " + files + " /mnt/.carried")
	w.On(to).Must("mv /mnt/.carried/* .; rmdir /mnt/.carried")
}

// setUpBackups gives node1 a destination and the recovery code, and creates a backup.
func setUpBackups(w *World) {
	node := w.On("node1")
	backUpToNAS(node)
	node.Type("keyferry backup code")
	node.Await("keyferry backup create", "")
}

func restartNode1(w *World) {
	w.On("node1").Must("systemctl restart keyferry")
	awaitNodes(w, "node1")
}

func init() {
	scenarios["console"] = Scenario{Start: loneNode, Steps: []Step{
		{Block: "configure --refuse-forwarded"},
	}}

	const noACME = "the machines reach no ACME server"
	scenarios["console-certificate"] = Scenario{Start: loneNode, Steps: []Step{
		{Block: "--authority"},
		{Block: "openssl req", After: func(w *World) {
			issueCertificate(w.On("node1"), "/etc/keyferry/console.csr", "/etc/keyferry/console.crt")
		}},
		{Block: "certbot", Skip: noACME},
		{Block: "step ca certificate", Skip: noACME},
		{Block: "step ca renew", Skip: noACME},
		{Block: "keyferry reload", Before: func(w *World) {
			w.On("node1").Must("cp " + settingsFile + " /tmp/settings")
			addToWebConf(w, w.Block("certificate = "))
		}},
		{Block: "keyferry status", Until: "WebConf certificate"},
		{Block: "nginx -t", Before: func(w *World) {
			node := w.On("node1")
			node.Must("cp /tmp/settings " + settingsFile + "; mv /etc/keyferry/console.* /etc/nginx")
			addToWebConf(w, w.Block("trusted_proxies"))
			restartNode1(w)
			startNginx(node)
			node.Write("/etc/nginx/conf.d/keyferry.conf", w.Block("proxy_pass"))
		}},
		{Block: "curl", On: "desk", Until: "ready|ok", Before: func(w *World) { carry(w, "desk", companyRoot) }},
	}}

	scenarios["notifications"] = Scenario{Start: loneNode, Steps: []Step{
		{Block: "configure --allow", Before: func(w *World) {
			serveMail(w, w.On("mail"), "mail.example.com")
			w.On("node1").Must("cp "+companyRoot+" /etc/ssl/certs/company.pem; cat >>/etc/hosts", address("mail")+" mail.example.com")
			restartNode1(w)
		}},
		{Block: "recipients create"},
		{Block: "test pki-team"},
		{Block: "mail-password", Before: func(w *World) { addSection(w, "[[notify]]") }},
		{Block: "test on-call"},
		{Block: "metrics.token", After: func(w *World) {
			addSection(w, "[metrics]")
			w.On("node1").Must("keyferry reload")
			carry(w, "app", "/etc/keyferry/metrics.token /var/lib/keyferry/owner.pem")
			w.On("app").Must("install -D metrics.token /etc/prometheus/keyferry.token; mv owner.pem /etc/prometheus/keyferry-owner.pem")
		}},
		{Block: "curl", On: "app"},
	}}

	scenarios["audit"] = Scenario{Start: loneNode, Varies: auditNumbers, Steps: []Step{
		{Block: "--by people", Before: func(w *World) {
			w.On("node1").Type(`keyferry slots create code --no-backup
				keyferry keys create code release --purpose other --no-certificate
				keyferry clients create build --slot code --key release`)
			logIn(w, "admin")
		}},
		{Block: "--record", After: func(w *World) {
			w.On("node1").Must(`curl -fsS --cacert /var/lib/keyferry/owner.pem -H "Authorization: Bearer ` + w.Seen(clientSecret) + `" \
				https://node1.pki.example/api/v1/sign --json '{"key": "release", "mechanism": "ecdsa", "hash": "sha256",
				"digest": "'$(echo a release | openssl dgst -sha256 -binary | base64)'"}' | jq -r .signature | base64 -d >app.sig`)
			w.Means("--since 2027-01-01", "--since 2020-01-01")
		}},
		{Block: "--client build", Until: `signing\.use`},
		{Block: "--signature"},
		{Block: "audit export"},
		{Block: "audit verify", On: "desk", Before: func(w *World) { carry(w, "desk", "audit.jsonl /var/lib/keyferry/owner.pem") }},
		{Block: "systemctl restart", Before: func(w *World) {
			startRsyslog(w, w.On("log"))
			w.On("node1").Must("cp " + companyRoot + " /etc/keyferry/syslog-ca.pem")
			addSection(w, "[syslog]")
		}},
		{Block: "grep admin", On: "log", Until: "admin", Before: func(w *World) {
			awaitNodes(w, "node1")
			logIn(w, "admin")
		}},
		{Block: "comm -23", On: "log", Before: func(w *World) { carry(w, "log", "audit.jsonl") }},
		{Block: "backup drill", Before: setUpBackups},
		{Block: "evidence.jsonl"},
		{Block: "sync verify", On: "desk", Before: func(w *World) { carry(w, "desk", "evidence.jsonl drill.jws") }},
	}}

	scenarios["api"] = Scenario{Start: emptyCluster, Varies: []string{`\bci\.(\w{8})\b`}, Steps: []Step{
		{Block: "people create", Answers: []Answer{{Prompt: "Current password", Seen: temporaryPassword}}, Before: func(w *World) {
			w.On("node1").Type(`keyferry slots create payments --no-backup
				keyferry slots create offline-ca --sync files --no-backup
				keyferry keys create offline-ca root-2026
				keyferry slots create treasury --mode manual --node node1 --no-backup --domain=false
				keyferry slots deactivate treasury
				keyferry backup code`)
		}},
		{Block: "api-tokens create", After: func(w *World) { carry(w, "desk", "ci.token /var/lib/keyferry/owner.pem") }},
		{Block: "api-tokens show", On: "desk"},
		{Block: "cat >cluster.toml", On: "desk"},
		{Block: "description diff", On: "desk", Fails: true},
		{Block: "description apply", On: "desk", Fails: true},
		{Block: "node1=", On: "desk"},
		{Block: "api()", On: "desk"},
		{Block: "/try", On: "desk"},
		{Block: "/activate", On: "desk", Before: func(w *World) { w.On("desk").Write("code.txt", slotCode) }},
		{Block: "keys/ready", On: "desk"},
		{Block: "finish()", On: "desk"},
		{Block: "/backups/file", On: "desk", After: func(w *World) { w.On("desk").Must("keyferry backup verify backup.tar --owner owner.pem") }},
		{Block: "jq .error", On: "desk", Fails: true},
	}}
}
