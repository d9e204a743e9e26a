package guiderun

const (
	nssLibrary = "/usr/lib/x86_64-linux-gnu/libsoftokn3.so"
	noYubiHSM  = "the machines have neither a YubiHSM 2 nor Yubico's programs"
)

// standIn installs SoftHSM as the module of another maker.
func standIn(m *Machine, library string) {
	m.Must("install -D /usr/lib/softhsm/libsofthsm2.so " + library)
}

// prepareSoftHSM lets programs create tokens on a machine without a daemon.
func prepareSoftHSM(m *Machine) {
	m.Must("mkdir /root/tokens; echo 'directories.tokendir = /root/tokens' >/etc/keyferry/softhsm2.conf")
}

func nssArguments(dir string) string {
	return "configdir='sql:" + dir + "' certPrefix='' keyPrefix='' secmod='secmod.db' flags="
}

// startWithNSS starts a new node that has NSS beside SoftHSM.
func startWithNSS(w *World, name string) {
	m := startNode(w, name)
	appendSettings(m, "[[module]]\nname = \"nss\"\npath = \""+nssLibrary+"\"\ninit_args = \""+nssArguments("/var/lib/keyferry/nss")+"\"\n")
	m.Must("mkdir /var/lib/keyferry/nss; systemctl restart keyferry")
	backUpToNAS(m)
}

// attachBothHSMs gives the machine desk an empty token in SoftHSM, and one in NSS.
func attachBothHSMs(w *World) {
	desk := w.On("desk")
	prepareSoftHSM(desk)
	createToken(desk, "test")
	standIn(desk, "/opt/old/libpkcs11.so")

	desk.Write("code", slotCode)
	desk.Must("mkdir nss; certutil -N -d sql:nss -f code")
	w.Means("/opt/vendor/libpkcs11.so --try test", nssLibrary+" --try 'NSS Certificate DB' --init-args "+quote(nssArguments("/root/nss")))
}

func init() {
	scenarios["test-an-hsm"] = Scenario{Steps: []Step{
		{Block: "hsm probe", Before: func(w *World) {
			prepareSoftHSM(w.On("node1"))
			createToken(w.On("node1"), "test")
			standIn(w.On("node1"), "/opt/vendor/libpkcs11.so")
		}},
		{Block: "--try test"},
		{Block: "--with second", Before: func(w *World) { createToken(w.On("node1"), "second") }},
		{Block: "yubihsm_pkcs11.so", Skip: noYubiHSM},
		{Block: "opensc-pkcs11.so", Skip: "TestSmartCardHSM of node/hsms/rehearsal does this with two emulated cards"},
	}}

	scenarios["limit-hsm-calls"] = Scenario{Start: loneNode, Varies: []string{`\} (\d+)`}, Steps: []Step{
		{Block: "modules budget", Before: func(w *World) {
			const library = "/opt/cloudhsm/lib/libcloudhsm_pkcs11.so"
			node1 := w.On("node1")
			standIn(node1, library)
			node1.Must("mkdir /var/lib/cloud; echo 'directories.tokendir = /var/lib/cloud' >/etc/cloud.conf")
			appendSettings(node1, "[[library]]\nname = \"cloudhsm\"\npath = \""+library+"\"\nenv = { SOFTHSM2_CONF = \"/etc/cloud.conf\" }\n")
			node1.Type("keyferry reload; keyferry hsm modules add cloudhsm Cloud; keyferry slots create ca --module cloud --no-backup")
		}},
		{Block: "/metrics", Until: "cloud", Before: func(w *World) {
			appendSettings(w.On("node1"), w.Block("[metrics]"))
			w.On("node1").Must("systemctl restart keyferry")
		}},
	}}

	scenarios["move-to-another-hsm"] = Scenario{Start: pairOfNodes, Steps: append(movingSteps, wrappingSteps...)}
}

var movingSteps = []Step{
	{Block: "hsm probe", On: "desk", Fails: true, Before: attachBothHSMs},
	{Block: "--show stuck", Before: func(w *World) {
		w.On("node1").Type(`keyferry slots create IssuingCA --node all
			keyferry keys create IssuingCA issuing-2026 --type ec-p384
			keyferry keys certify IssuingCA issuing-2026 --name "Example Issuing CA"
			keyferry wait IssuingCA issuing-2026`)
	}},
	{Block: "old-hsm.tar"},
	{Block: "nodes invite", Before: func(w *World) { startWithNSS(w, "node3") }},
	{Block: "keyferry join", After: func(w *World) {
		startWithNSS(w, "node4")
		w.On("node1").Must("keyferry nodes invite node4")
		w.On("node4").Type("keyferry join")
		w.On("node1").Await("keyferry nodes", "(?s)( online .*){4}")
	}},
	{Block: "--module nss"},
	{Block: "keys list", Until: "(present +){3}present"},
	{Block: "new-hsm.tar"},
	{Block: "replace-owner"},
	{Block: "identity list", Until: `node4 .* valid .*\n\z`},
	{Block: "code --again"},
	{Block: "backup create"},
	{Block: "slots remove"},
	{Block: "--losses"},
	{Block: "nodes remove", After: func(w *World) {
		w.On("node3").Type("keyferry nodes remove node2")
		w.On("node1").PowerOff()
		w.On("node2").PowerOff()
		w.On("node3").Await("keyferry backup create", "")
	}},
	{Block: "keyferry backup", Until: "Backups +good"},
}

var wrappingSteps = []Step{
	{Block: "prepare-import", On: "node3", Before: func(w *World) {
		w.On("node3").Type(`keyferry slots create LegacyCA --module softhsm --node all
			openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-384 -nodes -subj "/CN=Example CA 2020" -days 3650 -keyout ca.key -out ca.crt`)
	}},
	{Block: "import.pem", On: "node3"},
	{Block: "ca.wrapped", On: "node3"},
	{Block: "keys import", On: "node3"},
	{Block: "--end", On: "node3"},
	{Block: "sha256sum", On: "node3", Before: func(w *World) {
		w.On("node3").Must("openssl genrsa -out wrapping-key.key 3072; openssl pkey -in wrapping-key.key -pubout -out wrapping-key.pem")
	}},
	{Block: "open-export", On: "node3"},
	{Block: "keys export", On: "node3"},
	{Block: "--close", On: "node3"},
	{Block: "head -c 384", On: "node3", After: func(w *World) {
		w.On("node3").Must("cmp <(openssl pkey -inform DER -in key.der -pubout) <(openssl pkey -in ca.key -pubout)")
	}},
	{Block: "public_key=@import.pem", Skip: noVault},
	{Block: "byok-export", Skip: noVault},
	{Block: "--check-value", Skip: noVault},
	{Block: "export/public-key", Skip: noVault},
	{Block: "transit/wrapping_key", Skip: noVault},
	{Block: "hash_function", Skip: noVault},
}

const noVault = "the machines have no Vault: make test-vault runs these commands"
