package guiderun

// deleteAsProgram deletes a key pair behind Keyferry's back.
func deleteAsProgram(m *Machine, token, label string) {
	asProgram(m, token, "--delete-object --type privkey --label "+label)
	asProgram(m, token, "--delete-object --type pubkey --label "+label)
}

// approveInWebConf has the accounts approve the one request that waits.
func approveInWebConf(w *World, accounts ...string) {
	for _, name := range accounts {
		w.On("node1").Must(`read -r id hash < <(keyferry approvals -o json | jq -r '.. | objects | select(.state == "waiting") | .id + " " + .hash')
			browse="curl --fail --silent --show-error --cacert /var/lib/keyferry/owner.pem --cookie cookies --cookie-jar cookies --output /dev/null"
			$browse https://node1.pki.example/login --data name=` + name + ` --data-urlencode ` + quote("password="+password) + `
			$browse https://node1.pki.example/approvals/$id/approve --data hash=$hash
			rm cookies`)
	}
}

func init() {
	scenarios["key-coverage"] = Scenario{Start: backedUpPKI, Varies: newestBackup, Steps: []Step{
		{Block: "--show gaps", Until: "(?s)issuing-2027.*root-2016", Before: func(w *World) {
			w.On("node1").Type(`keyferry slots sync IssuingCA --sync files
				keyferry keys create IssuingCA issuing-2027 --type ec-p384`)
			asProgram(w.On("node1"), "RootCA", "--keypairgen --key-type EC:prime256v1 --label root-2016 --id 01 --usage-sign")
		}},
		{Block: "keys accept"},
		{Block: "--dry-run"},
		{Block: "--sync automatic", After: func(w *World) { w.On("node1").Must("keyferry wait IssuingCA issuing-2027 --nodes 3") }},
		{Block: "sync waiting", Until: "root-2027", Before: func(w *World) {
			w.On("node1").Type("keyferry slots sync RootCA --sync approval; keyferry keys create RootCA root-2027 --type ec-p384")
		}},
		{Block: "sync release", After: func(w *World) { w.On("node1").Must("keyferry wait RootCA root-2027 --nodes 3") }},
		{Block: "--deletions", Before: func(w *World) {
			w.On("node1").Type(`keyferry slots create Zones --mode manual --domain=false
				for key in ksk-2026 zsk-2026 zsk-2027; do keyferry keys create Zones $key --no-certificate; done
				keyferry wait Zones ksk-2026 zsk-2026 zsk-2027 --nodes 3`)
		}},
		{Block: "sync waiting", Until: "to be deleted", Before: func(w *World) {
			// A node can prove a deletion only once it has marked its token, with a random value in the label of its own key.
			w.On("node2").Await(pkcs11Tool("Zones", "--list-objects"), `(?m)label: +keyferry\S* [0-9a-f]{8} `)
			deleteAsProgram(w.On("node2"), "Zones", "ksk-2026")
		}},
		{Block: "restore Zones", After: func(w *World) { w.On("node1").Must("keyferry wait Zones ksk-2026 --nodes 3") }},
		{Block: "--show vanished", Until: "(?s)test-202.*test-202", Before: func(w *World) {
			w.On("node1").Type(`keyferry slots create Lab --node node1 --mode manual --domain=false
				for key in test-2025 test-2026; do keyferry keys create Lab $key --no-certificate; done
				keyferry backup create`)
			deleteAsProgram(w.On("node1"), "Lab", "test-2025")
			deleteAsProgram(w.On("node1"), "Lab", "test-2026")
		}},
		{Block: "restore Lab"},
		{Block: "confirm-loss"},
		{Block: "backup destinations"},
		{Block: "--non-extractable"},
		{Block: "keys show", Before: func(w *World) {
			w.On("node1").Await(`keyferry keys show IssuingCA issuing-2026 | grep -c -e "not yet" -e ^Difference || true`, "^0")
		}},
		{Block: "identity distrust"},
		{Block: "identity trust"},
	}}

	scenarios["synchronize-keys"] = Scenario{Start: smallPKI, Steps: []Step{
		{Block: "sync create", Before: func(w *World) {
			w.On("node1").Type(`keyferry slots sync IssuingCA --sync files
				keyferry keys create IssuingCA issuing-2027 --type ec-p384
				keyferry keys certify IssuingCA issuing-2027 --purpose ca --name "Example Issuing CA 2" --ca root-2026 --ca-slot RootCA --crl-url ''`)
		}},
		{Block: "--dry-run"},
		{Block: "sync import", Also: []string{"node3"}},
		{Block: "sync list", Until: "imported"},
		{Block: "nodes vote", After: func(w *World) {
			w.On("node3").Await(`keyferry status -o json | jq -r '.nodes[] | select(.voter | not) | .name'`, "node3")
			w.On("node3").Connect(false)
			w.On("node1").Type("keyferry keys create IssuingCA issuing-2028 --type ec-p384")
		}},
		{Block: "--to node3", After: func(w *World) { w.Means("2f0d2729677bce5984e3928d0487ca13", w.Seen(`package (\w{32}):`)) }},
		{Block: "sync import", Before: func(w *World) { w.On("node3").Await("keyferry status -o json | jq .quorum", "false") }},
		{Block: "--receipt"},
		{Block: "node3.jws"},
		{Block: "node1.pem", On: "desk", Before: func(w *World) {
			w.On("node1").Must(`cp /var/lib/keyferry/owner.pem /media/second
				for node in node1 node3; do
					curl --fail --unix-socket /run/keyferry/keyferry.sock http://localhost/api/v1/identity/nodes/$node/chain.pem >/media/second/$node.pem
				done`)
			w.On("desk").Must("cp /media/second/*.pem .")
		}},
		{Block: "node3.pem", On: "desk"},
	}}

	scenarios["escrow"] = Scenario{Start: pairOfNodes, Steps: []Step{
		{Block: "slots create vault"},
		{Block: "create-master-key"},
		{Block: "people create", After: func(w *World) {
			w.On("node1").Must("keyferry people change-password anna", w.Seen(temporaryPassword), password)
			createAccount(w, "bert", "security-officer")
			w.On("node1").Type(`keyferry slots create mail --node all
				keyferry keys create mail archive-2025
				keyferry wait vault escrow-2026`)
		}},
		{Block: "policies set"},
		{Block: "keys create"},
		{Block: "escrow add"},
		{Block: "escrow list", Until: `(?s) verified.* verified`},
		{Block: "keys restore", Fails: true, Before: func(w *World) {
			w.On("node1").Type("keyferry wait mail archive-2026; keyferry keys destroy mail archive-2026 --confirm archive-2026")
		}},
		{Block: "keys restore", Before: func(w *World) { approveInWebConf(w, "admin", "anna", "bert") }},
		{Block: "keys list", Until: "archive-2026.*present +present"},
	}}
}
