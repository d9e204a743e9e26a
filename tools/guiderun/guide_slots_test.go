package guiderun

const (
	officerPIN = "3537363231383830" // the SO PIN of tokens that Keyferry has not created
	spareCode  = `(?m)^(.+)\nWrite this spare code`
)

// createToken creates a token with SoftHSM's tool, and returns its serial number.
func createToken(m *Machine, label string) string {
	m.Must(useSoftHSM + "softhsm2-util --init-token --free --label " + label + " --so-pin " + officerPIN + " --pin " + quote(slotCode))
	return m.w.find(m.Must("softhsm2-util --show-slots"), `Serial number: +(\w+)\n(?:.*\n){2} +Label: +`+label+`\b`, 0)
}

// asProgram runs pkcs11-tool on a token that has the common code.
func asProgram(m *Machine, token, arguments string) {
	m.Must(pkcs11Tool(token, arguments))
}

func pkcs11Tool(token, arguments string) string {
	return useSoftHSM + "pkcs11-tool --module /usr/lib/softhsm/libsofthsm2.so --token-label " + token + " --login --pin " + quote(slotCode) + " " + arguments
}

func init() {
	const newCode = "another code of the root"

	scenarios["slots-and-codes"] = Scenario{Start: emptyCluster, Steps: []Step{
		{Block: "backup code"},
		{Block: "create RootCA"},
		{Block: "create IssuingCA"},
		{Block: "keyferry slots", After: func(w *World) {
			w.On("node1").Type("keyferry keys create IssuingCA issuing-2026; keyferry wait IssuingCA issuing-2026 --nodes 3")
		}},
		{Block: "hsm show", Until: "LegacyCA", Before: func(w *World) {
			w.Means("453cf2bfe294c9ec", createToken(w.On("node1"), "LegacyCA"))
			asProgram(w.On("node1"), "LegacyCA", "--keypairgen --key-type EC:prime256v1 --label ca-2016 --id 01 --usage-sign --extractable")
		}},
		{Block: "--serial", After: func(w *World) {
			w.On("node1").Type("keyferry slots create LegacyCA --node node2,node3; keyferry slots sync LegacyCA --sync automatic")
			w.On("node1").Must("keyferry wait LegacyCA ca-2016 --nodes 3")
		}},
		{Block: "slots deactivate"},
		{Block: "slots activate"},
		{Block: "change-code", Answers: []Answer{{Prompt: "New authentication code", Text: newCode}}},
		{Block: "rotate-code IssuingCA --node"},
		{Block: "--days 90"},
		{Block: "slots mode"},
		{Block: "slots remove"},
		{Block: "slots create"},
	}}

	domainAnswers := []Answer{{Prompt: "SO PIN", Text: officerPIN}, {Prompt: "Spare code", Seen: spareCode}}
	scenarios["key-domains"] = Scenario{Start: pairOfNodes, Answers: domainAnswers, Steps: []Step{
		{Block: "--node all --domain"},
		{Block: "domains show", After: func(w *World) { w.On("node1").Type("keyferry keys create RootCA root-2026") }},
		{Block: "domains create", Before: func(w *World) {
			for _, m := range []*Machine{w.On("node1"), w.On("node2")} {
				m.Type("keyferry slots create LegacyCA --serial " + createToken(m, "LegacyCA"))
			}
		}},
		{Block: "domains join LegacyCA"},
		{Block: "domains spare"},
		{Block: "slots create RootCA", Before: func(w *World) {
			join(w, "node3")
			awaitNodes(w, threeNodes...)
		}},
		{Block: "domains join RootCA", After: func(w *World) { w.On("node1").Must("keyferry wait RootCA root-2026 --nodes 3") }},
		{Block: "code --replace"},
		{Block: "change finish"},
	}}

	scenarios["m-of-n"] = Scenario{Start: emptyCluster, Answers: passphrases, Steps: []Step{
		{Block: "custodians setup", Before: func(w *World) {
			w.On("node1").Type("keyferry slots create payments --mode manual --no-backup --domain=false")
			createAccount(w, "anna", "crypto-officer")
			for _, name := range []string{"bert", "cleo", "dora"} {
				createAccount(w, name, "crypto-officer")
				w.On("node1").Type("keyferry custodians setup " + name)
			}
		}},
		{Block: "anna,bert,cleo"},
		{Block: "slots prepare"},
		{Block: "--as bert", After: func(w *World) {
			for _, name := range threeNodes {
				w.On(name).Await(`keyferry slots -o json | jq -r '.here[].mode'`, "shared")
			}
		}},
		{Block: "slots custodians payments"},
		{Block: "--as anna", Before: func(w *World) { w.On("node1").Type("keyferry slots deactivate payments --node all") }},
		{Block: "--as cleo"},
		{Block: "--replace", After: func(w *World) {
			w.On("node1").Await("keyferry custodians needs", `0 of 2 +\w+`)
			w.Means("i7iq7dlss2im6r3eo3fukqcrt7", w.Seen(`0 of 2 +(\w+)`))
		}},
		{Block: "custodians needs"},
		{Block: "--agree", After: func(w *World) { w.On("node1").Await("keyferry slots custodians payments", "dora") }},
	}}
}
