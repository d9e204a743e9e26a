package guiderun

// copyBackups puts the files of the destination where the guides expect them.
func copyBackups(w *World) { w.On("node1").Must("cp -r /mnt/nas/keyferry /mnt/backups") }

// loseTheCluster gives the cluster what a restore must be told about, backs it up, and replaces all its machines.
func loseTheCluster(w *World) {
	createAccount(w, "anna", "crypto-officer")
	w.On("node1").Type(`keyferry clients create ejbca --slot IssuingCA --all-keys --pkcs11 --purpose ca
		keyferry keys crl enable IssuingCA issuing-2026
		keyferry keys crl confirm IssuingCA issuing-2026
		keyferry keys crl sign IssuingCA issuing-2026
		keyferry keys crl show IssuingCA issuing-2026 --file /mnt/issuing.crl
		keyferry backup create --node all`)
	copyBackups(w)

	for _, name := range threeNodes {
		w.Replace(name)
	}
	w.On("node1").Must("cp /mnt/issuing.crl .")
}

func addDestination(w *World) {
	for _, name := range threeNodes {
		backUpToNAS(w.On(name))
	}
}

func init() {
	plan := append([]string{`created by (node\d)`, `of (\d+) files`}, newestBackup...)

	scenarios["restore-from-a-backup/cluster"] = Scenario{Sections: []string{"Restore a lost cluster"}, Start: backedUpPKI, Varies: plan, Steps: []Step{
		{Block: "keyferry configure", Before: loseTheCluster, Also: []string{"node2", "node3"}},
		{Block: "--dry-run"},
		{Block: "cluster restore"},
		{Block: "nodes invite node2"},
		{Block: "keyferry join", After: func(w *World) {
			w.On("node1").Must("keyferry nodes invite node3")
			w.On("node3").Type("keyferry join")
			awaitKeys(w)
		}},
		{Block: "keys list", Until: "node3"},
		{Block: "backup checklist", Until: "owner"},
		{Block: "people enable"},
		{Block: "clients new-code"},
		{Block: "crl import"},
		{Block: "dismiss owner"},
		{Block: "backup create", Before: addDestination},
		{Block: "backup checklist", Until: "is finished"},
	}}

	scenarios["restore-from-a-backup/rehearsal"] = Scenario{Sections: []string{"Rehearse a restore"}, Start: backedUpPKI, Varies: plan, Steps: []Step{
		{Block: "keyferry configure", Before: copyBackups},
		{Block: "--rehearsal", Answers: []Answer{{Prompt: "Include them", Text: "n"}}},
		{Block: "cluster rehearsal", After: func(w *World) {
			w.On("node4").Must(w.Seen(`(?s)as root:\n(.+?rm -rf \S+)`))
			w.On("node4").Must(`test ! -e ` + dataDir + ` && test -z "$(ls ` + tokensDir + `)"`)
		}},
	}}
}
