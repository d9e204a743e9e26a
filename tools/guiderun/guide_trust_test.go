package guiderun

const settingsFile = "/etc/keyferry/keyferry.toml"

// appendSettings adds sections to a node's configuration file.
func appendSettings(m *Machine, sections string) {
	m.Write(settingsFile, m.Must("cat "+settingsFile)+sections)
}

// startTPM runs a software TPM, whose socket stands for /dev/tpmrm0.
func startTPM(w *World, m *Machine) {
	m.Must("mkdir /var/lib/swtpm; swtpm socket --daemon --tpm2 --tpmstate dir=/var/lib/swtpm --server type=unixio,path=/run/tpm.sock " +
		"--flags not-need-init,startup-clear")
	w.Means("/dev/tpmrm0", "/run/tpm.sock")
}

func init() {
	scenarios["production"] = Scenario{Start: loneNode, Answers: passphrases, Steps: []Step{
		{Block: "keyferry readiness"},
		{Block: "protect tpm", Before: func(w *World) {
			node1 := w.On("node1")
			startTPM(w, node1)
			appendSettings(node1, "[seal]\ntpm = \"/run/tpm.sock\"\n")
			node1.Must("systemctl restart keyferry")
			awaitNodes(w, "node1")
		}},
		{Block: "protect passphrase"},
		{Block: "--accept"},
		{Block: "policies set", Skip: "passkeys need a browser; TestPoliciesOfTheTrustGuide checks the actions"},
	}}

	scenarios["identity"] = Scenario{Start: backedUpPKI, Steps: []Step{
		{Block: "identity list", Until: "node3"},
		{Block: "identity renew"},
		{Block: "--new-key"},
		{Block: "replace-owner"},
		{Block: "identity list", Until: `node3 +yes.*\n\z`},
		{Block: "code --again"},

		{Block: "gen-csr --file /media/stick/requests.pem"},
		{Block: "--requests /media/stick/requests.pem", On: "root", Before: func(w *World) { w.On("root").Must("mkdir -p /var/lib/softhsm/tokens") }},
		{Block: "store-identity"},
		{Block: "gen-csr --file /media/stick/node4.pem", Before: func(w *World) { startNode(w, "node4") }},
		{Block: "--cluster", On: "root"},
		{Block: "keyferry init", Answers: []Answer{{Prompt: `Create it now\? \[Y/n`, Text: "n"}}},
	}}

	scenarios["configure"] = Scenario{Start: loneNode, Steps: []Step{
		{Block: "keyferry reload", Before: func(w *World) {
			node1 := w.On("node1")
			node1.Type("keyferry backup code; keyferry slots create RootCA --mode manual; keyferry slots create IssuingCA")
			startTPM(w, node1)
			appendSettings(node1, w.Block("[[backup]]"))
		}},
		{Block: "backup test"},
		{Block: "serve --check"},
		{Block: "configure --allow", Before: func(w *World) {
			w.On("node1").Must("systemctl restart keyferry")
			awaitNodes(w, "node1")
		}},
		{Block: "session_idle"},
		{Block: "keyferry hsm"},
	}}
}
