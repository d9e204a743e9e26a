package guiderun

import "strings"

const (
	noPackage  = "the machines have the programs already; make test-install installs the package"
	passphrase = "what the custodian remembers"
)

var passphrases = []Answer{{Prompt: "[Pp]assphrase", Text: passphrase}}

// awaitOffline waits until node1 has noticed that a node is gone, and has a majority without it.
func awaitOffline(w *World, name string) {
	w.On("node1").Await(`keyferry status -o json | jq -r 'select(.quorum) | .nodes[] | select(.answers | not) | .name'`, name)
}

// awaitCopies waits until so many nodes have both keys of smallPKI.
func awaitCopies(w *World, on, nodes string) {
	w.On(on).Must("keyferry wait RootCA root-2026 --nodes " + nodes + " && keyferry wait IssuingCA issuing-2026 --nodes " + nodes)
}

// addSharedSlot creates the slot Payments, which two of the custodians anna, bert and cleo activate.
func addSharedSlot(w *World) {
	custodians := []string{"anna", "bert", "cleo"}
	node1 := w.On("node1")
	for _, name := range custodians {
		createAccount(w, name, "crypto-officer")
		node1.Type("keyferry custodians setup " + name)
	}

	node1.Type("keyferry slots create Payments --node all; keyferry slots custodians Payments --holders " + strings.Join(custodians, ","))
	node1.Type("keyferry slots contribute --as anna; keyferry slots contribute --as bert")
	for _, name := range threeNodes {
		w.On(name).Await(`keyferry slots -o json | jq -r '.here[] | select(.label == "Payments") | .mode'`, "shared")
	}
}

func init() {
	restart := []string{"Slots are closed after a restart or power cut"}
	scenarios["recover-a-node/restart"] = Scenario{Sections: restart, Start: backedUpPKI, Answers: passphrases, Steps: []Step{
		{Block: "keyferry unseal", Before: func(w *World) {
			addSharedSlot(w)
			w.On("node2").Type("keyferry protect passphrase")
			for _, name := range threeNodes {
				w.On(name).PowerOff()
			}
			for _, name := range threeNodes {
				w.On(name).PowerOn()
			}
			w.On("node2").Await("keyferry status || true", "Sealed")
		}, After: func(w *World) {
			awaitNodes(w, threeNodes...)
			w.On("node1").Must("keyferry wait IssuingCA issuing-2026 --nodes 3")
		}},
		{Block: "keyferry slots", Until: "closed"},
		{Block: "slots activate"},
		{Block: "--as anna", After: func(w *World) {
			w.On("node1").Type("keyferry slots contribute --as bert")
			for _, name := range threeNodes {
				w.On(name).Await(`keyferry slots -o json | jq 'all(.here[]; .state == "active")'`, "true")
			}
		}},
		{Block: "check-code"},
		{Block: "forecast"},
	}}

	scenarios["change-nodes"] = Scenario{Start: backedUpPKI, Steps: []Step{
		{Block: "apt install", Skip: noPackage},
		{Block: "keyferry configure"},
		{Block: "nodes invite node4"},
		{Block: "keyferry join"},
		{Block: "slots create --all", After: func(w *World) { awaitCopies(w, "node1", "4") }},
		{Block: "keys list", Until: "node4"},

		{Block: "node3", Before: func(w *World) {
			w.Replace("node3")
			awaitOffline(w, "node3")
		}},
		{Block: "nodes replace node3"},
		{Block: "configure --name node3", After: func(w *World) { awaitCopies(w, "node1", "4") }},

		{Block: "keyferry status", Until: "(?i)token", Before: func(w *World) {
			w.On("node2").Must("systemctl stop keyferry; rm -r /var/lib/keyferry-softhsm/*; systemctl start keyferry")
		}},
		{Block: "keys list", Until: "node2"},
		{Block: "nodes remove node2"},
		{Block: "cluster leave", Before: func(w *World) { w.On("node2").Await("keyferry status || true", "(?i)removed from") }},
		{Block: "keyferry join"},
		{Block: "slots remove IssuingCA", After: func(w *World) { w.On("node1").Must("keyferry wait IssuingCA issuing-2026 --nodes 4") }},

		{Block: "node4"},
		{Block: "nodes remove node4", After: func(w *World) { // "If it had the owner key"
			awaitNodes(w, threeNodes...)
			w.On("node3").Type("keyferry nodes remove node1")
			awaitNodes(w, "node2", "node3")
			w.On("node3").Type("keyferry identity replace-owner; keyferry backup code --again")
		}},
	}}

	scenarios["recover-a-node/theft"] = Scenario{Sections: []string{"A node is stolen"}, Start: backedUpPKI, Steps: []Step{
		{Block: "--stolen", Before: func(w *World) {
			w.On("node1").Type("keyferry keys crl enable RootCA root-2026; keyferry clients create ocsp --slot IssuingCA --all-keys")
			w.On("node3").PowerOff()
			awaitOffline(w, "node3")
		}},
		{Block: "nodes stolen"},
		{Block: "keys create"},
		{Block: "crl revoke"},
		{Block: "--settle", After: func(w *World) { w.On("node1").Await("keyferry nodes stolen -o json | jq .[0].open", "^0") }},
		{Block: "change-password", Answers: []Answer{{Prompt: "New password", Text: "another way to Tipperary"}}},
		{Block: "change-code", Answers: []Answer{{Prompt: "New authentication code", Text: "another code of the root"}}},
	}}

	scenarios["upgrade"] = Scenario{Start: backedUpPKI, Steps: []Step{
		{Block: "keyferry nodes", Until: "node3"},
		{Block: "keyferry alerts", Until: "^[^P]"},
		{Block: "keyferry forecast"},
		{Block: "apt install", Skip: noPackage},
		{Block: "systemctl restart", After: func(w *World) { awaitNodes(w, threeNodes...) }},
		{Block: "slots activate"},
		{Block: "keyferry nodes", Until: "node3"},
		{Block: "--allow-downgrades", Skip: noPackage},
	}}
}
