package guiderun

func init() {
	others := []string{"node2", "node3"}

	scenarios["set-up-a-cluster"] = Scenario{Steps: []Step{
		{Block: "apt install", Skip: noPackage},
		{Block: "keyferry configure", Also: others, Answers: []Answer{{Prompt: "Addresses to allow", Text: "nas.pki.example, mail.example.com:587"}}},
		{Block: "serve --check", Also: others, After: func(w *World) {
			for _, name := range threeNodes {
				startTPM(w, w.On(name))
				appendSettings(w.On(name), "[seal]\ntpm = \"/run/tpm.sock\"\n")
			}
		}},
		{Block: "systemctl enable", Also: others},
		{Block: "keyferry init"},
		{Block: "people create admin"},
		{Block: "change-password", Answers: []Answer{{Prompt: "Current password", Seen: temporaryPassword}}},
		{Block: "nodes invite node2"},
		{Block: "keyferry join", Answers: []Answer{{Prompt: "Invitation", Seen: invitation, Back: 1}}, After: func(w *World) {
			w.On("node3").Type("keyferry join")
			awaitNodes(w, threeNodes...)
		}},
		{Block: "keyferry nodes", Until: "node3"},
		{Block: "slots create trial"},
		{Block: "keys create trial"},
		{Block: "keys destroy trial"},
		{Block: "cluster leave", On: "node4", Before: func(w *World) {
			startNode(w, "node4").Must(`keyferry init --name "Example PKI"`)
		}},
		{Block: "setup-code", On: "node4"},
	}}

	majority := []string{"The majority is lost for good", "The checklist after lost changes"}
	scenarios["recover-a-cluster/majority"] = Scenario{Sections: majority, Start: backedUpPKI, Steps: []Step{
		{Block: "cluster recover", Until: "never be back", Before: func(w *World) {
			w.On("node1").Type(`keyferry clients create ejbca --slot IssuingCA --all-keys --pkcs11 --purpose ca
				keyferry keys crl enable IssuingCA issuing-2026
				keyferry keys crl confirm IssuingCA issuing-2026
				keyferry keys crl sign IssuingCA issuing-2026
				keyferry keys crl show IssuingCA issuing-2026 --file issuing.crl`)
			w.On("node2").PowerOff()
			w.On("node3").PowerOff()
		}},
		{Block: "recover --force"},
		{Block: "clients open"},
		{Block: "cluster leave", Before: func(w *World) {
			w.Replace("node3")
			join(w, "node3")
			w.On("node3").Type("keyferry slots create --all")
			w.On("node2").PowerOn()
			w.On("node2").Await("keyferry alerts || true", "(?i)left behind|removed|without this")
		}},
		{Block: "nodes invite node2"},
		{Block: "keyferry join", After: func(w *World) { awaitNodes(w, threeNodes...) }},

		{Block: "backup checklist", Until: "people"},
		{Block: "dismiss people"},
		{Block: "code --again"},
		{Block: "crl import"},
	}}
}
