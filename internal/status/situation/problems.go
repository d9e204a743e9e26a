package situation

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/backups/catalog"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/paths"
)

// A Problem is something that does not work as it should, and what to do about it.
type Problem struct {
	Identity
	Severity string `json:"severity"` // "bad", "warn" or "info"
	Text     string `json:"text"`     // what is wrong, for people
	Remedy   string `json:"remedy"`   // what to do, for people
	Path     string `json:"-"`        // the page where it can be dealt with
	Action   string `json:"-"`        // what the link there says
}

// Severities.
const (
	Bad  = "bad"  // something fails now, or a key may be lost
	Warn = "warn" // something will fail, or fails elsewhere
	Info = "info" // nothing fails, but somebody may look for it
)

var Severities = []string{Bad, Warn, Info}

// Problems are listed with the most urgent first.
func (v *Situation) Problems() []Problem {
	if l := v.Left; l != nil {
		return []Problem{{leftBehind.of(v.Node, ""), Bad, fmt.Sprintf("%s is no longer part of the cluster: %s was forced to continue without it, %s.", v.Node, l.Node, words.Relative(l.Time, v.Now)),
			"It activates no slots, and this console shows old data. Its HSM and the keys in it were not changed. The node can join again.", "/removed", "Show next steps"}}
	}
	if !v.Removed.IsZero() { // which is the cause of everything else
		return []Problem{{nodeRemoved.of(v.Node, ""), Bad, fmt.Sprintf("%s was removed from cluster %s.", v.Node, v.State.Cluster.Name),
			"It gets no updates and activates no slots, and this console shows old data. Its HSM and the keys in it were not changed.", "/removed", "Show next steps"}}
	}
	list := slices.Concat(v.quorumProblems(), v.theftProblems(), v.restoreProblems(), v.tokenProblems(), v.reportProblems(), v.slotProblems(), v.custodyProblems(), v.LimitProblems(), v.guestProblems(), v.appProblems(), v.stoppedRestarts(), v.keyProblems(), v.CertificateProblems(), v.WaitingProblems(), v.destructionProblems(), v.nodeProblems(), v.identityProblems(), v.consoleProblems(), v.lockProblems(), v.AuditProblems(), v.backupProblems(), v.escrowProblems(), v.signingProblems(), v.recipientProblems(), v.reloadProblems())
	slices.SortStableFunc(list, byUrgency)
	return list
}

func byUrgency(a, b Problem) int { return rank(a.Severity) - rank(b.Severity) }

func (v *Situation) quorumProblems() []Problem {
	if a := v.Apart; a != nil && v.Status.Quorum {
		return []Problem{{twoClusters.of(v.Node, ""), Bad, fmt.Sprintf("There are two clusters now: %s was forced to continue without %s, %s.", a.Node, v.Node, words.Relative(a.Time, v.Now)),
			fmt.Sprintf("Neither sees changes in the other. Decide which one to keep. To keep this one, remove %s here. To keep the other, stop the daemons on this side, clear their data directories, and let the nodes join again.", a.Node), "/cluster", "Show nodes"}}
	}
	if v.Status.Quorum {
		return nil
	}
	voters := v.Status.Voters
	text := "This node cannot reach a majority of the cluster, so nothing can be changed."
	remedy := "You can still view everything and activate slots, and applications can use their keys. " +
		"Package files can be imported. New packages, codes and accounts have to wait."
	if n := len(voters); n > 1 {
		remedy += fmt.Sprintf(" At least %d of %s must run and reach each other.", n/2+1, words.And(voters))
		if silent := v.Silent(); len(silent) > 0 {
			remedy += fmt.Sprintf(" Offline: %s. If they are permanently lost, one node can be forced to continue without them.", words.And(silent))
		}
	}
	return []Problem{{noMajority.of(v.Node, ""), Bad, text, remedy, "/cluster", "Show nodes"}}
}

func (v *Situation) tokenProblems() []Problem {
	var list []Problem
	for _, name := range slices.Sorted(maps.Keys(v.Modules)) {
		if m := v.Modules[name]; !m.Up {
			text := fmt.Sprintf("The PKCS#11 module %s has not responded on %s since the daemon started %s.", name, v.Node, words.Relative(m.Since, v.Now))
			if m.Err != nil {
				text = fmt.Sprintf("The PKCS#11 module %s is not running on %s: %v.", name, v.Node, m.Err)
			}
			list = append(list, Problem{moduleStopped.of(v.Node, name), Bad, text,
				"Keyferry restarts it automatically. If that fails, check that the device is connected and its library is installed. The node's log has details.", "/hsm", "Show HSMs"})
		}
	}
	switch {
	case v.AdminRefused != nil:
		list = append(list, Problem{adminClosed.of(v.Node, ""), Bad, fmt.Sprintf("The admin token of %s rejects the code that the node has stored, so the node cannot sign.", v.Node),
			"Another program has changed the token or its code. Packages cannot be created or imported here until the token is restored. Restore it from the HSM's backup, or remove this node from the cluster and let it join again.", "/hsm", "Show HSMs"})
	case !v.AdminOpen && !v.moduleDown():
		list = append(list, Problem{adminClosed.of(v.Node, ""), Bad, fmt.Sprintf("The admin token of %s is not open, so the node cannot sign.", v.Node),
			"The node tries again every minute. Until it succeeds, packages cannot be created or imported here.", "/hsm", "Show HSMs"})
	}
	if v.Swappable != "" {
		list = append(list, Problem{swapping.of(v.Node, ""), Warn, fmt.Sprintf("Codes in the memory of %s may be written to disk by swapping: %s.", v.Node, v.Swappable),
			"Allow the daemon to lock its memory, or turn swap off. Then restart the daemon.", "/hsm", "Show HSMs"})
	}
	if left := v.CertificateEnds.Sub(v.Now); !v.CertificateEnds.IsZero() && left < certificateWarning {
		list = append(list, Problem{tlsExpires.of(v.Node, ""), Warn, fmt.Sprintf("The TLS certificate of %s expires %s.", v.Node, words.Relative(v.CertificateEnds, v.Now)),
			"The node renews it automatically as soon as its admin token is open. After it has expired, the other nodes refuse connections from this node.", "/hsm", "Show HSMs"})
	}
	return list
}

func (v *Situation) moduleDown() bool {
	for _, m := range v.Modules {
		if !m.Up {
			return true
		}
	}
	return false
}

// appProblems are applications of this node that did not start. Those that wait for a slot are said with
// the slot.
func (v *Situation) appProblems() []Problem {
	var list []Problem
	for _, name := range slices.Sorted(maps.Keys(v.State.Apps)) {
		a := v.State.Apps[name]
		run, ok := a.Runs[v.Node]
		if !a.On(v.Node) || !ok || run.OK || v.AppWaits[name] != "" || a.Restart.Kind == cluster.RestartNone {
			continue
		}
		remedy := "Keyferry does not try again. Fix the problem, then restart the application from its page."
		if again, ok := v.AppAgain[name]; ok {
			remedy = fmt.Sprintf("Keyferry tries again %s (attempt %d of %d).", words.Relative(again, v.Now), run.Try+1, run.Tries)
		}
		list = append(list, Problem{restartFailed.of(v.Node, name), Bad, fmt.Sprintf("Application %s was not restarted on %s: %s", name, v.Node, words.Stopped(run.Detail)), remedy, paths.Application(name), "Show application"})
	}
	return list
}

func (v *Situation) keyProblems() []Problem {
	var list []Problem
	if s := v.Summary; s.Open() > 0 {
		list = append(list, v.gapProblem(s))
	}
	list = slices.Concat(list, v.incompleteProblems(), v.failureProblems(), v.AloneProblems(), v.StuckProblems())
	loose := 0
	for _, slot := range v.Slots {
		loose += slot.Loose
		if slot.Unnoticed != "" && slot.State == cluster.Active {
			list = append(list, Problem{keysUnnoticed.of(v.Node, slot.Label), Info, fmt.Sprintf("New keys in slot %s on %s may not be listed.", slot.Label, v.Node), slot.Unnoticed, paths.Slot(slot.Label), "Show slot"})
		}
	}
	if loose > 0 {
		list = append(list, Problem{objectsLacking.of(v.Node, ""), Warn, fmt.Sprintf("Tokens of %s hold %s.", v.Node, words.Plural(loose, "incomplete object")),
			"Another program created them or is still creating them. They are not synchronized. If they remain, remove them with that program.", "/slots", "Show slots"})
	}
	return list
}

// gapRemedy says how keys get to the nodes that lack them and can take them.
func (v *Situation) gapRemedy() string {
	awaited := v.awaited()
	var automatic, waiting, byFile bool
	for _, k := range v.Coverage {
		switch {
		case !k.Lacks() || k.Stays || k.Accepted != nil || !v.closable(k):
		case awaited[slotKey{k.Slot, k.Key.Fingerprint}] != nil:
			waiting = true
		case v.State.Slots[k.Slot].Sync.ByItself():
			automatic = true
		default:
			byFile = true
		}
	}
	switch {
	case !automatic && !waiting:
		return "Create a package and import it there."
	case !automatic && !byFile:
		return "They are copied after a crypto officer has released or restored them under Approvals."
	case !waiting && !byFile:
		return "They are copied automatically. If a key stays missing, its page shows why and what to do."
	}
	return "The page of each key shows whether it is copied automatically, after release or by package file."
}

// gapWords counts the keys that some node lacks.
func gapWords(s coverage.Summary) string {
	if s.Keys == 1 {
		return "The only key is"
	}
	return fmt.Sprintf("%d of %s %s", s.Open(), words.Plural(s.Keys, "key"), words.Are(s.Open()))
}

// AloneProblems tells of keys that would be lost with one node.
func (v *Situation) AloneProblems() []Problem {
	alone := v.alone()
	switch len(alone) {
	case 0:
		return nil
	case 1:
		return []Problem{{keysAlone.of("", ""), Warn, alone[0].Sentence(), alone[0].Named() + " " + alone[0].Remedy() + " Offline nodes and closed slots are not included.", alone[0].Path(), "Show keys"}}
	}
	all, nodes, holds := AloneOnNode{}, []string{}, "node"
	for _, a := range alone {
		all.Keys, all.backedUp, all.noSlot = append(all.Keys, a.Keys...), all.backedUp+a.backedUp, all.noSlot+a.noSlot
		nodes = append(nodes, fmt.Sprintf("%d on %s", len(a.Keys), a.where()))
		if len(a.Nodes) > 1 {
			holds = "token"
		}
	}
	if len(nodes) > mostNamed {
		nodes = append(nodes[:mostNamed], words.Plural(len(nodes)-mostNamed, "more node"))
	}
	return []Problem{{keysAlone.of("", ""), Warn, fmt.Sprintf("%s exist on one %s only: %s.", words.Plural(len(all.Keys), "key"), holds, words.And(nodes)),
		all.Remedy() + " Offline nodes and closed slots are not included.", KeyFilter{Show: ShowAlone}.Path("/coverage"), "Show keys"}}
}

// An AloneOnNode is what a single node holds, or the one token that several nodes see.
type AloneOnNode struct {
	Nodes []string
	Keys  []string // names

	backedUp int // keys that a stored backup restores
	noSlot   int // keys whose slot no other node has
}

func (a AloneOnNode) where() string {
	if len(a.Nodes) > 1 {
		return "the token that " + words.And(a.Nodes) + " see"
	}
	return words.And(a.Nodes)
}

// Path is the page of these keys.
func (a AloneOnNode) Path() string {
	return KeyFilter{Show: ShowAlone, Node: a.Nodes[0]}.Path("/coverage")
}

// Sentence says how many keys have no second copy.
func (a AloneOnNode) Sentence() string {
	return fmt.Sprintf("%s %s only on %s.", words.Plural(len(a.Keys), "key"), map[bool]string{true: "exists", false: "exist"}[len(a.Keys) == 1], a.where())
}

// Remedy says what to do.
func (a AloneOnNode) Remedy() string {
	keys := map[bool]string{true: "it", false: "them"}[len(a.Keys) == 1]
	remedy, hsm := fmt.Sprintf("Copy %s to a second node", keys), "that HSM"
	switch {
	case len(a.Nodes) > 1:
		remedy, hsm = fmt.Sprintf("As far as Keyferry can tell, that is one copy. Copy %s to a node with another HSM", keys), "this one"
	case a.noSlot > 0 && a.noSlot == len(a.Keys):
		remedy = fmt.Sprintf("Create the slot on a second node and copy %s there", keys)
	}
	if a.backedUp > 0 && a.backedUp == len(a.Keys) {
		return remedy + "."
	}
	return fmt.Sprintf("%s, or include %s in a backup of %s.", remedy, keys, hsm)
}

// Named says which.
func (a AloneOnNode) Named() string {
	const most = 3
	if len(a.Keys) > most+1 {
		return words.And(append(slices.Clone(a.Keys[:most]), fmt.Sprintf("%d more", len(a.Keys)-most))) + "."
	}
	return words.And(a.Keys) + "."
}

// alone lists the keys that are on a single token, by the nodes that see it.
func (v *Situation) alone() []AloneOnNode {
	var list []AloneOnNode
	restorable := sync.OnceValue(func() map[slotKey]bool {
		keys := map[slotKey]bool{}
		for _, k := range v.BackedUp().With(catalog.Good, catalog.Local) {
			keys[slotKey{k.Slot, k.Fingerprint}] = true
		}
		return keys
	})
	for _, k := range v.Coverage {
		if k.Stays || k.Accepted != nil || k.Leaves() { // see stuckProblems
			continue
		}
		for _, token := range k.LastCopies() {
			i := slices.IndexFunc(list, func(a AloneOnNode) bool { return slices.Equal(a.Nodes, token) })
			if i < 0 {
				i = len(list)
				list = append(list, AloneOnNode{Nodes: token})
			}
			list[i].Keys = append(list[i].Keys, KeyName(k.Key))
			if restorable()[slotKey{k.Slot, k.Key.Fingerprint}] {
				list[i].backedUp++
			}
			if len(v.State.Nodes) > 1 && len(v.State.Slots[k.Slot].Seats) == 1 {
				list[i].noSlot++
			}
		}
	}
	slices.SortFunc(list, func(a, b AloneOnNode) int { return slices.Compare(a.Nodes, b.Nodes) })
	return list
}

func (v *Situation) nodeProblems() []Problem {
	var list []Problem
	if older := v.State.Older(); len(older) > 0 {
		list = append(list, Problem{upgrading.of("", ""), Warn, fmt.Sprintf("The cluster is being upgraded: %s still %s an older version.", words.And(older), map[bool]string{true: "runs", false: "run"}[len(older) == 1]),
			"Everything works as before. New functions become available once every node runs the new version. Until then, nodes can go back to the older one.", "/cluster", "Show nodes"})
	}
	for _, name := range v.Silent() {
		text := fmt.Sprintf("Node %s has been offline since this node started.", name)
		if last := v.Seen[name].Last; !last.IsZero() {
			text = fmt.Sprintf("Node %s is offline, last seen %s.", name, words.Relative(last, v.Now))
		}
		remedy := "Its keys and slots are not known until it is back. Check that it is running and that the nodes can reach each other."
		if v.State.Nodes[name].Protector == cluster.ByPassphrase {
			remedy += " Its node key is protected by a passphrase: after every start, somebody must run keyferry unseal on it."
		}
		if slices.Contains(v.Status.Voters, name) && v.Status.Quorum {
			remedy += " " + v.Votes().String()
		}
		list = append(list, Problem{nodeOffline.of(name, ""), Warn, text, remedy, "/cluster", "Show nodes"})
	}
	for _, name := range v.Names() {
		if v.Seen[name].Answers && v.Seen[name].Health.DiskFull {
			list = append(list, Problem{diskFull.of(name, ""), Bad, fmt.Sprintf("The disk of node %s is full.", name),
				"It cannot send or receive keys and gets no updates from the cluster. Free some space on the disk with its data_dir. The node then continues automatically.", "/cluster", "Show nodes"})
		}
		c := v.Seen[name].Clock
		if !c.Past(v.ClockLimit) || !v.Seen[name].Answers {
			continue
		}
		list = append(list, Problem{clockDiffers.of(name, ""), Warn, words.Sentence(c.Of(name, v.Node)),
			"With this difference no node can join, and if it reaches five minutes, no keys are copied between the two nodes. Use the same time source on all nodes.", "/cluster", "Show nodes"})
	}
	return list
}

// KeyName is how people call a key.
func KeyName(k coverage.KeyName) string {
	switch {
	case k.Label != "":
		return k.Label
	case k.ID != "":
		return "ID " + k.ID
	}
	return "key " + k.Fingerprint[:min(len(k.Fingerprint), 12)]
}

// lockProblems tells of people who cannot log in because of wrong passwords: theirs, or somebody's who
// guesses.
func (v *Situation) lockProblems() []Problem {
	var list []Problem
	for _, name := range slices.Sorted(maps.Keys(v.State.Accounts)) {
		var nodes []string
		for _, l := range v.State.Accounts[name].Locks {
			if v.Now.Before(l.Until) {
				nodes = append(nodes, l.Node)
			}
		}
		if len(nodes) > 0 {
			list = append(list, Problem{accountLocked.of("", name), Warn, fmt.Sprintf("Too many wrong passwords for the account %s: it is locked on %s.", name, words.And(nodes)),
				"Ask the person whether the attempts were theirs. The lock ends automatically after an hour, or when a security officer unlocks the account.", paths.Login(name), "Show " + name})
		}
	}
	return list
}
