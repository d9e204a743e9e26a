package guiderun

import "time"

const (
	settingsFile  = "/etc/keyferry/keyferry.toml"
	exampleSerial = "34c22cb505b6417e"
)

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

// signRequest carries a request of a node to the offline owner, and its certificate back.
func signRequest(w *World, name string) {
	time.Sleep(time.Second) // certificates count in seconds, and only a later one is a renewal

	w.On(name).Must("keyferry identity gen-csr --store /root/certs; cp /root/certs/*.csr /media/stick")
	serial := w.find(w.On(name).Must("ls /root/certs"), `(\w+)\.csr`, 0)
	w.On("root").Type("keyferry identity import-csr /media/stick/" + serial + ".csr; keyferry identity sign 1 sn:" + serial +
		"; keyferry identity export sn:" + serial + " --to /media/stick")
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
		{Block: "policies set", Skip: "passkeys need a browser; TestPoliciesOfTheTrustGuide checks the actions"},
		{Block: "--accept"},
	}}

	scenarios["identity"] = Scenario{Start: backedUpPKI, Steps: []Step{
		{Block: "identity list", Until: "node3"},
		{Block: "identity renew"},
		{Block: "--new-key"},
		{Block: "replace-owner"},
		{Block: "identity list", Until: `node3 +yes.*\n\z`},
		{Block: "code --again"},

		{Block: "init-token", On: "root", Before: func(w *World) { w.On("root").Must("mkdir -p /var/lib/softhsm/tokens") }},
		{Block: "gen-csr", Before: func(w *World) { // a second request is for the same token and key
			request := startNode(w, "node4").Must("keyferry identity gen-csr --store /tmp/first")
			w.Means(exampleSerial, w.find(request, `(\w+)\.csr`, 0))
		}},
		{Block: "import-csr", On: "root"},
		{Block: "identity sign", On: "root"},
		{Block: "keyferry init", Answers: []Answer{{Prompt: `Create it now\? \[Y/n`, Text: "n"}}},
		{Block: "renew --identity", Before: func(w *World) { signRequest(w, "node4") }},
		{Block: "replace-owner --owner", After: func(w *World) {
			for _, name := range threeNodes {
				signRequest(w, name)
				w.On(name).Type(`keyferry identity renew --identity /media/stick/$(basename /root/certs/*.csr .csr).crt`)
			}
			w.On("node1").Type("keyferry backup code --again")
		}},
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
