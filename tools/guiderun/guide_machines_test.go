package guiderun

import "fmt"

const (
	dataDir   = "/var/lib/keyferry"
	tokensDir = "/var/lib/keyferry-softhsm"
)

// snapshot copies the data and the tokens of the nodes.
func snapshot(w *World, names ...string) {
	for _, name := range names {
		w.On(name).Must("systemctl stop keyferry; tar -cf /root/snapshot.tar " + dataDir + " " + tokensDir + " 2>/dev/null")
	}
	startDaemons(w, names...)
}

// rollBack returns directories of a node to its snapshot, and leaves its daemon stopped.
func rollBack(m *Machine, dirs ...string) {
	m.Must("systemctl stop keyferry")
	for _, dir := range dirs {
		m.Must(fmt.Sprintf("rm -r %s; tar -xf /root/snapshot.tar -C / %s", dir, dir[1:]))
	}
}

func startDaemons(w *World, names ...string) {
	for _, name := range names {
		w.On(name).Must("systemctl start keyferry")
	}
}

// move stops a node's daemon, gives the machine another IP address, and sets the address for other nodes.
func move(m *Machine, ip, peer string) {
	m.Must("systemctl stop keyferry; ip -4 address flush dev eth0; ip address add " + ip + "/24 dev eth0")
	m.Must(fmt.Sprintf(`sed -i 's/^address = .*/address = "%s"/' /etc/keyferry/keyferry.toml`, peer))
}

func moveToAnotherSite(w *World) {
	for _, name := range threeNodes {
		w.On(name).Must("echo 192.0.2.113 node3.north.example >>/etc/hosts")
	}

	settings := w.Block("[peer]")
	move(w.On("node3"), "192.0.2.113", w.find(settings, `address = "(.+)"`, 0))
	w.On("node3").Must(fmt.Sprintf(`sed -i 's,^url = .*,%s,' /etc/keyferry/keyferry.toml`, w.find(settings, `url = .+`, 0)))
}

func moveAllNodes(w *World) {
	for i, name := range threeNodes {
		ip := fmt.Sprint("198.51.100.", 11+i)
		move(w.On(name), ip, ip+":7443")
	}
	startDaemons(w, threeNodes...)
}

// forgetACode returns the data of node3, but not its HSM, to a time before a token got a new code.
func forgetACode(w *World) {
	snapshot(w, "node3")
	awaitNodes(w, threeNodes...)
	node3 := w.On("node3")
	node3.Await("keyferry wait IssuingCA issuing-2026 --nodes 3", "")
	node3.Type("keyferry slots rotate-code IssuingCA; keyferry backup create")
	w.Means("keyferry-example-pki-node3-20270103T062448Z.tar", w.find(node3.Must("ls /mnt/nas/keyferry"), `\S+-node3-\w+\.tar`, 0))

	rollBack(node3, dataDir)
	startDaemons(w, "node3")
	awaitNodes(w, threeNodes...)
	node3.Await("keyferry slots", "refuses the stored code")
}

// splitTheData lets node1 and node2 forget the account carla, and make a change that node3 does not know.
func splitTheData(w *World) {
	snapshot(w, "node1", "node2")
	awaitNodes(w, threeNodes...)
	w.On("node3").Await("keyferry people create carla --role crypto-officer --if-not-exists", "")
	w.On("node3").Must("systemctl stop keyferry")

	rollBack(w.On("node1"), dataDir, tokensDir)
	rollBack(w.On("node2"), dataDir, tokensDir)
	startDaemons(w, "node1", "node2")
	w.On("node1").Await("keyferry people create dora --role crypto-officer --if-not-exists", "")
	startDaemons(w, "node3")
	for _, name := range threeNodes {
		w.On(name).Await("keyferry status || true", "differs")
	}
}

// rollAllBack returns all nodes to a time before their last backup.
func rollAllBack(w *World) {
	snapshot(w, threeNodes...)
	awaitNodes(w, threeNodes...)
	w.On("node1").Await("keyferry people create emil --role crypto-officer --if-not-exists && keyferry backup create", "")
	for _, name := range threeNodes {
		rollBack(w.On(name), dataDir, tokensDir)
	}
	startDaemons(w, threeNodes...)
	awaitNodes(w, threeNodes...)
}

func init() {
	varies := append([]string{`of (\d+) pages`, `^node\d +(\d+) `}, newestBackup...)

	oneMachine := []string{"A file is damaged", "A node has a new address", "One machine returned to a snapshot"}
	scenarios["recover-a-node/machine"] = Scenario{Sections: oneMachine, Start: backedUpPKI, Varies: varies, Steps: []Step{
		{Block: "repair --dry-run", Before: func(w *World) {
			w.On("node3").Must("systemctl stop keyferry; truncate --size 4096 " + dataDir + "/cluster/log.db")
		}},
		{Block: "keyferry repair", After: func(w *World) { awaitNodes(w, threeNodes...) }},
		{Block: "cluster compare", Until: "node3"},

		{Block: "systemctl restart", Before: moveToAnotherSite, After: func(w *World) { awaitNodes(w, threeNodes...) }},
		{Block: "identity renew"},
		{Block: "keyferry nodes", Until: "north"},
		{Block: "nodes locate", Before: moveAllNodes, After: func(w *World) { awaitNodes(w, threeNodes...) }},

		{Block: "backup list", Before: forgetACode},
		{Block: "restore-code", After: func(w *World) { w.On("node3").Must("keyferry wait IssuingCA issuing-2026 --nodes 3") }},
	}}

	snapshots := []string{"Most machines returned to a snapshot", "All machines returned to a snapshot"}
	scenarios["recover-a-cluster/snapshots"] = Scenario{Sections: snapshots, Start: backedUpPKI, Varies: varies, Steps: []Step{
		{Block: "cluster compare", Before: splitTheData, Fails: true, Until: "carla"},
		{Block: "cluster rejoin", Also: []string{"node2"}},
		{Block: "systemctl restart", Also: []string{"node2"}, After: func(w *World) { awaitNodes(w, threeNodes...) }},
		{Block: "cluster compare", Until: "node3", After: func(w *World) { w.On("node1").Await("keyferry people", "carla") }},

		{Block: "backup checklist", Before: rollAllBack, Until: "changes +open", After: func(w *World) {
			w.On("node1").Type(`keyferry backup checklist dismiss changes --reason repeated
				keyferry backup checklist dismiss people --reason checked
				keyferry backup code --again`)
		}},
	}}
}
