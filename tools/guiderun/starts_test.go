package guiderun

import "strings"

// What the people of the guides know.
const (
	password = "a long way to Tipperary" // of each account
	slotCode = "the code of the root"    // of each slot in manual mode
)

// Patterns for what commands print.
const (
	recoveryCode      = `(?m)^(.+)\nWrite this recovery code`
	invitation        = `kfn_\S{20,}`
	temporaryPassword = `Temporary password +(\S+)`
)

var (
	commonAnswers = []Answer{
		{Prompt: `\[[yY]/[nN]`, Text: "y"},
		{Prompt: "Module for this node", Text: "softhsm"},
		{Prompt: "Addresses to allow"},
		{Prompt: "Invitation", Seen: invitation},
		{Prompt: "Previous recovery code", Seen: recoveryCode, Back: 1},
		{Prompt: "[Rr]ecovery code", Seen: recoveryCode},
		{Prompt: "[Aa]uthentication code", Text: slotCode},
		{Prompt: "[Pp]assword", Text: password},
		{Prompt: `Type this sentence:\n.+\n`, Seen: `Type this sentence:\n(.+)\n`},
	}

	threeNodes = []string{"node1", "node2", "node3"}
)

// loneNode is a cluster of node1 alone, with the account admin and no slots.
var loneNode = &Start{
	Name: "lone-node",
	Prepare: func(w *World) {
		startNode(w, "node1").Must(`keyferry init --name "Example PKI"`)
		createAccount(w, "admin", "security-officer", "crypto-officer")
	},
	Resume: func(w *World) { awaitNodes(w, "node1") },
}

// emptyCluster adds node2 and node3.
var emptyCluster = &Start{
	Name: "empty-cluster",
	From: loneNode,
	Prepare: func(w *World) {
		join(w, "node2")
		join(w, "node3")
		awaitNodes(w, threeNodes...)
	},
	Resume: func(w *World) { awaitNodes(w, threeNodes...) },
}

// smallPKI adds the slots RootCA (manual mode, active) and IssuingCA (generated mode), with the CA keys root-2026 and issuing-2026.
var smallPKI = &Start{
	Name: "small-pki",
	From: emptyCluster,
	Prepare: func(w *World) {
		w.On("node1").Type(`keyferry slots create RootCA --mode manual --no-backup --domain=false
			keyferry slots create IssuingCA --no-backup
			keyferry keys create RootCA root-2026 --type ec-p384
			keyferry keys certify RootCA root-2026 --name "Example Root CA" --organization Example
			keyferry keys create IssuingCA issuing-2026 --type ec-p384
			keyferry keys certify IssuingCA issuing-2026 --purpose ca --name "Example Issuing CA" --ca root-2026 --ca-slot RootCA --crl-url ''`)
		awaitKeys(w)
	},
	Resume: resumePKI,
}

// backedUpPKI adds the recovery code, and backups in /mnt/nas/keyferry. That is the destination nas in each node's configuration file.
var backedUpPKI = &Start{
	Name: "backed-up-pki",
	From: smallPKI,
	Prepare: func(w *World) {
		for _, name := range threeNodes {
			backUpToNAS(w.On(name))
		}
		w.On("node1").Type("keyferry backup code")
		w.On("node1").Await("keyferry backup create --node all", "")
	},
	Resume: resumePKI,
}

func resumePKI(w *World) {
	awaitNodes(w, threeNodes...)
	w.On("node1").Await("keyferry slots activate RootCA --node all <<<"+quote(slotCode), "")
	awaitKeys(w)
}

func awaitKeys(w *World) {
	w.On("node1").Await("keyferry wait RootCA root-2026 --nodes 3 && keyferry wait IssuingCA issuing-2026 --nodes 3", "")
}

// startNode starts the daemon of a new machine, with SoftHSM.
func startNode(w *World, name string) *Machine {
	m := w.On(name)
	m.Must("keyferry configure --module softhsm; systemctl enable --now keyferry")
	return m
}

// join adds a new machine to the cluster of node1.
func join(w *World, name string) {
	m := startNode(w, name)
	w.On("node1").Must("keyferry nodes invite " + name)
	m.Type("keyferry join")
}

// awaitNodes boots the nodes, and waits until each of them has a majority and sees just these online.
func awaitNodes(w *World, names ...string) {
	for _, name := range names {
		w.On(name)
	}
	for _, name := range names {
		w.On(name).Await(`keyferry status -o json | jq -r 'select(.quorum) | [.nodes[] | select(.answers and .voter) | .name] | sort | join(" ")'`,
			"^"+strings.Join(names, " ")+"\n")
	}
}

// createAccount creates an account with the common password.
func createAccount(w *World, name string, roles ...string) {
	w.On("node1").Must("keyferry people create " + name + " --role " + strings.Join(roles, " --role "))
	w.On("node1").Must("keyferry people change-password "+name, w.Seen(temporaryPassword), password)
}

// backUpToNAS adds the destination nas to a node's configuration file, and reloads it.
func backUpToNAS(m *Machine) {
	m.Must("cat >>"+settingsFile+"; keyferry reload", "[[backup]]", `name = "nas"`, `directory = "/mnt/nas/keyferry"`, "other_machine = true")
}
