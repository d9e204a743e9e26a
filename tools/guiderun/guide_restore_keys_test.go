package guiderun

const useSoftHSM = "export SOFTHSM2_CONF=/etc/keyferry/softhsm2.conf; "

// deleteTokens backs up node1, and then deletes the tokens of IssuingCA in all HSMs.
func deleteTokens(w *World) {
	node1 := w.On("node1")
	node1.Must("keyferry keys create IssuingCA ocsp-2026; keyferry wait IssuingCA issuing-2026 ocsp-2026 --nodes 3; keyferry backup create")
	w.Means("keyferry-example-pki-node1-20270103T065502Z.tar", w.find(node1.Must("ls /mnt/nas/keyferry"), `\S+-node1-\w+\.tar`, 0))

	for _, name := range threeNodes {
		w.On(name).Must(useSoftHSM + "systemctl stop keyferry; softhsm2-util --delete-token --token IssuingCA")
	}
	startDaemons(w, threeNodes...)
	awaitNodes(w, threeNodes...)
	node1.Await("keyferry slots activate RootCA --node all <<<"+quote(slotCode), "")
}

func deleteRootCertificate(w *World) {
	w.On("node1").Must(useSoftHSM + "keyferry backup create --file pki.tar; pkcs11-tool --module /usr/lib/softhsm/libsofthsm2.so " +
		"--token-label RootCA --login --pin " + quote(slotCode) + " --delete-object --type cert --label root-2026")
}

func init() {
	keys := []string{"Restore one key", "Restore several keys", "Restore a deleted certificate"}
	scenarios["restore-from-a-backup/keys"] = Scenario{Sections: keys, Start: backedUpPKI, Varies: newestBackup, Steps: []Step{
		{Block: "keys restore", After: awaitKeys, Before: func(w *World) {
			w.On("node2").Type("keyferry keys remove IssuingCA issuing-2026 --confirm issuing-2026")
			w.On("node1").Await("keyferry keys list IssuingCA", "removed")
		}},
		{Block: "--destroyed", After: awaitKeys, Before: func(w *World) {
			w.On("node1").Type(`keyferry keys destroy IssuingCA issuing-2026 --confirm issuing-2026 --reason "no longer used"`)
			w.On("node1").Await("keyferry keys list --show destroyed", "issuing-2026")
		}},

		{Block: "slots remove", Before: deleteTokens},
		{Block: "backup list"},
		{Block: "backup restore", After: func(w *World) { w.On("node1").Must("keyferry wait IssuingCA issuing-2026 ocsp-2026 --nodes 3") }},
		{Block: "keys list IssuingCA", Until: "ocsp-2026"},

		{Block: "--file pki.tar", Before: deleteRootCertificate},
	}}
}
