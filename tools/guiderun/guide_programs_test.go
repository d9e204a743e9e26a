package guiderun

// Patterns for what commands print.
const (
	enrollmentCode = `Enrollment code +(kfc_\S+)`
	clientSecret   = `Client secret +(\S+)`
	clientPIN      = `PIN: +(\S+)\nModule`
)

var clientAnswers = []Answer{{Prompt: "Enrollment code", Seen: enrollmentCode}, {Prompt: "PIN", Seen: clientPIN}}

// enroll is the step that enrolls a machine. The package would have started the agent.
func enroll(machine string) Step {
	return Step{Block: "keyferry-client enroll", On: machine, Before: func(w *World) {
		w.On(machine).Must("systemctl enable --now keyferry-client")
	}}
}

func onNode1(commands string) func(*World) {
	return func(w *World) { w.On("node1").Type(commands) }
}

func init() {
	const noProvider = "Debian 12 lacks pkcs11-provider; the tests of cmd/keyferry run these commands"
	scenarios["pkcs11-clients"] = Scenario{Start: emptyCluster, Answers: clientAnswers, Steps: []Step{
		{Block: "clients create", Before: onNode1(`keyferry slots create demo-ca --no-backup
			keyferry keys create demo-ca release-2026 --purpose other --no-certificate
			keyferry wait demo-ca release-2026`)},
		{Block: "apt install", Skip: noPackage},
		enroll("app"),
		{Block: "status --sign", On: "app"},
		{Block: "/etc/keyferry-pin", On: "app"},
		{Block: "--keypairgen", On: "app"},
		{Block: "openssl req", Skip: noProvider},
		{Block: "openssl pkey", Skip: noProvider},
		{Block: "-engine pkcs11", On: "app", Before: func(w *World) {
			w.On("app").Must("cat >engine.cnf; export OPENSSL_CONF=$PWD/engine.cnf", w.Block("MODULE_PATH"))
		}},
		{Block: "keytool", On: "app", Before: func(w *World) { w.On("app").Write("keyferry.cfg", w.Block("library =")) }},
		{Block: "jarsigner", On: "app", Before: func(w *World) { w.On("app").Must("jar cf app.jar web.pem") }},
		{Block: "clients close"},
		{Block: "clients remove"},
	}}

	const noKubernetes = "the machines have neither Kubernetes nor a registry"
	scenarios["pkcs11-replicas"] = Scenario{Start: loneNode, Answers: clientAnswers, Steps: []Step{
		{Block: "clients create", Before: onNode1(`keyferry slots create ca --no-backup; keyferry keys create ca "issuing 2026" --no-certificate`)},
		{Block: "credential create", On: "app"},
		{Block: "keyferry-client run", On: "app"},
		{Block: "skopeo", Skip: noKubernetes},
		{Block: "kubectl create", Skip: noKubernetes},
		{Block: "kubectl exec", Skip: noKubernetes},
		{Block: "new-code"},
		{Block: "kubectl get", Skip: noKubernetes},
		{Block: "credential replace", On: "app"},
		{Block: "kubectl patch", Skip: noKubernetes},
	}}

	const noDisk = "the machines have no disk; the tests of cmd/keyferry enroll a file"
	scenarios["secret-keys"] = Scenario{Start: emptyCluster, Answers: clientAnswers, Steps: []Step{
		{Block: "clients create bao", Before: onNode1("keyferry slots create vault --no-backup"), After: onNode1("keyferry wait vault unseal")},
		enroll("app"),
		{Block: "--sign unseal", On: "app"},
		{Block: "clients create storage", After: onNode1("keyferry wait vault disk")},
		enroll("nas"),
		{Block: "systemd-cryptenroll", Skip: noDisk},
		{Block: "cryptsetup open", Skip: noDisk},
		{Block: "clients create barbican", After: onNode1("keyferry wait vault mkek hmac")},
		enroll("desk"),
	}}

	scenarios["ejbca"] = Scenario{Start: emptyCluster, Answers: clientAnswers, Steps: []Step{
		{Block: "--on-nodes", Before: func(w *World) {
			w.On("node1").Type("keyferry slots create ca --no-backup")
			w.Means("--owner wildfly", "--owner root") // the machines have no other user
		}},
		{Block: "clients create", Before: onNode1(`keyferry keys create ca signKey
			keyferry keys certify ca signKey --placeholder
			keyferry wait ca signKey`)},
		{Block: "openssl rand", On: "app"},
		enroll("app"),
		{Block: "keyferry-client status", On: "app"},
	}}

	scenarios["connect-a-program"] = Scenario{Start: emptyCluster, Steps: []Step{
		{Block: "clients create", Before: onNode1("keyferry slots create ca --for online-ca --no-backup --domain=false")},
		{Block: "--keypairgen"},
		{Block: "clients show", Before: func(w *World) {
			w.On("node1").Must("! pkcs11-tool --module /usr/lib/keyferry/keyferry-node-pkcs11.so --pin env:PIN --delete-object --type privkey --id 10")
		}},
		{Block: "new-code"},
	}}

	scenarios["applications"] = Scenario{Start: loneNode, Steps: []Step{
		{Block: "keyferry reload", Before: func(w *World) { addSettings(w, "node1", "restart_units") }},
		{Block: "applications create", Before: func(w *World) {
			w.On("node1").Type("keyferry slots create web --for servers --no-backup; keyferry keys create web tls --purpose other --no-certificate")

			// The machines have no systemd, so a command stands in for the unit. make test-install restarts a real one.
			w.On("node1").Must("install -m 755 /usr/bin/true /etc/keyferry/restart.d/nginx.service")
			w.Means("--unit", "--command")
		}},
		{Block: "applications show", Until: "pin-source"},
		{Block: "applications restart"},
	}}
}
