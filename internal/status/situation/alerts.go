package situation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/backups/catalog"
	"github.com/keyferry/keyferry/node/coverage"
)

// An Alert is how pages show problems: those of one kind, with the problems that they cause.
type Alert struct {
	Severity string    // of its worst problem
	Causes   []Problem // the worst first
	Effects  []Problem
}

// Problems returns the causes and their effects.
func (a Alert) Problems() []Problem { return slices.Concat(a.Causes, a.Effects) }

// Note reports whether the alert needs nobody's attention, so that it is not counted.
func (a Alert) Note() bool { return a.Causes[0].note() }

func (p Problem) note() bool { return p.Severity == Info || p.Passing() }

// Text says in one sentence what is wrong.
func (a Alert) Text() string {
	first := a.Causes[0]
	if len(a.Causes) == 1 {
		return first.Text
	}
	var nodes, subjects []string
	for _, p := range Separate(a.Causes) {
		nodes, subjects = append(nodes, p.Node), append(subjects, p.Subject)
	}
	nodes, subjects = slices.Compact(slices.Sorted(slices.Values(nodes))), slices.Compact(slices.Sorted(slices.Values(subjects)))
	kind := KindOf(first.Kind)
	alike := func(name string, values []string) bool { return len(values) == 1 || !strings.Contains(kind.Says, name) }
	if alike("{node}", nodes) && alike("{subject}", subjects) && kinds[first.Kind] != certificateExpires {
		return kind.Sentence(nodes[0], subjects[0])
	}
	if sentence, has := several[kinds[first.Kind]]; has {
		return strings.NewReplacer("{nodes}", some(nodes), "{subjects}", some(subjects), "{count}", fmt.Sprint(len(a.Causes))).Replace(sentence)
	}
	return fmt.Sprintf("%s (%d more like this)", first.Text, len(a.Causes)-1)
}

// Remedy says what to do about all causes. It is empty if they need different things.
func (a Alert) Remedy() string {
	first := a.Causes[0]
	switch {
	case slices.ContainsFunc(a.Causes, func(p Problem) bool { return p.Remedy != first.Remedy }):
		return ""
	case len(a.Causes) == 1 || first.Remedy == "":
		return first.Remedy
	}
	return cmp.Or(remedies[kinds[first.Kind]], "In each case: "+first.Remedy)
}

// remedies are for several problems of a kind that always has the same remedy.
var remedies = map[*Kind]string{
	certificateExpires: "Programs reject expired certificates. Renew each on its page, with the same key.",
	diskFull:           "These nodes cannot send or receive keys and get no updates from the cluster. Free some space on the disk with the data_dir of each. They then continue automatically.",
}

// several words the kinds that often affect many nodes or slots at once.
var several = map[*Kind]string{
	noMajority:         "{nodes} cannot reach a majority of the cluster, so nothing can be changed.",
	nodeOffline:        "Nodes {nodes} are offline.",
	diskFull:           "The disks of {nodes} are full.",
	clockDiffers:       "The clocks of {nodes} differ from that of this node.",
	reportOverdue:      "{nodes} cannot find out or report their current state.",
	swapping:           "Codes in the memory of {nodes} may be written to disk by swapping.",
	tlsExpires:         "The TLS certificates of {nodes} expire soon or have expired.",
	identityExpires:    "The identity certificates of {nodes} expire soon or have expired.",
	accountLocked:      "The accounts {subjects} are locked after too many wrong passwords.",
	auditDamaged:       "The audit logs of {nodes} have failed a check.",
	syslogFails:        "The syslog server does not accept the audit entries of {nodes}.",
	restartFailed:      "Restarts of {subjects} have failed on {nodes}.",
	moduleStopped:      "PKCS#11 modules are not running on {nodes}.",
	adminClosed:        "The admin tokens of {nodes} are not open.",
	slotClosed:         "Slots are closed on {nodes}: {subjects}.",
	slotBroken:         "Slots are not working on {nodes}: {subjects}.",
	notAdmitted:        "Tokens of {nodes} wait to be admitted to {subjects}.",
	importFails:        "{nodes} have repeatedly failed to import or update keys.",
	certificateExpires: "{count} certificates expire soon or have expired.",
	backupFails:        "Recent good backups of {nodes} are missing in {subjects}.",
	consoleExpires:     "The console certificates of {nodes} expire soon or have expired.",
	restartNeeded:      "Changed settings of {nodes} need a restart.",
}

// Alerts groups the problems of all nodes by cause. The most urgent come first, and notes last.
func (v *Situation) Alerts() []Alert { return v.group(v.withPeers(v.Problems())) }

// group puts each problem into exactly one alert.
func (v *Situation) group(problems []Problem) (list []Alert) {
	type heading struct {
		kind string
		note bool
	}
	causes, at := newCauses(v, problems), map[heading]int{}
	for i, p := range problems {
		root := causes.root(i)
		h := heading{problems[root].Kind, problems[root].note()}
		if _, has := at[h]; !has {
			at[h], list = len(list), append(list, Alert{Severity: p.Severity})
		}
		a := &list[at[h]]
		if rank(p.Severity) < rank(a.Severity) {
			a.Severity = p.Severity
		}
		if root == i {
			a.Causes = append(a.Causes, p)
		} else {
			a.Effects = append(a.Effects, p)
		}
	}
	order := func(a Alert) int {
		if a.Note() {
			return len(Severities) + rank(a.Severity)
		}
		return rank(a.Severity)
	}
	slices.SortStableFunc(list, func(a, b Alert) int { return cmp.Compare(order(a), order(b)) })
	return list
}

func rank(severity string) int { return slices.Index(Severities, severity) }

// A suspect is a problem that would explain another. An empty node or subject stands for any.
type suspect struct {
	kind          *Kind
	node, subject string
}

// causes finds what explains each of some problems.
type causes struct {
	v        *Situation
	problems []Problem
	index    map[suspect]int
}

func newCauses(v *Situation, problems []Problem) causes {
	c := causes{v, problems, map[suspect]int{}}
	for i, whole := range slices.Backward(problems) { // so that the worst stays
		if whole.note() { // it would hide its effects
			continue
		}
		for _, p := range Separate(problems[i : i+1]) {
			kind := kinds[p.Kind]
			for _, s := range []suspect{{kind, p.Node, p.Subject}, {kind, p.Node, ""}, {kind, "", p.Subject}, {kind, "", ""}} {
				c.index[s] = i
			}
		}
	}
	return c
}

// root returns the first cause of a problem, which may be that problem.
func (c causes) root(i int) int {
	cause := -1
	for _, p := range Separate(c.problems[i : i+1]) {
		own := -1
		for _, s := range c.suspects(p) {
			if j, there := c.index[s]; there {
				own = j
				break
			}
		}
		if own < 0 || cause >= 0 && own != cause {
			return i
		}
		cause = own
	}
	return c.root(cause)
}

// suspects returns what would explain a problem, the likeliest first. No kind leads back to itself.
func (c causes) suspects(p Problem) []suspect {
	v := c.v
	switch kinds[p.Kind] {
	case nodeOffline:
		if !v.Status.Quorum {
			return []suspect{{noMajority, v.Node, ""}}
		}
		if ends := v.IdentityEnds[p.Node]; !ends.IsZero() && !ends.After(v.Now) {
			return []suspect{{identityExpires, p.Node, ""}}
		}
	case slotBroken:
		return []suspect{{moduleStopped, p.Node, v.State.Slots[p.Subject].Seats[p.Node].Module}}
	case adminClosed:
		return []suspect{{moduleStopped, p.Node, ""}}
	case reportOverdue, importFails:
		return []suspect{{noMajority, p.Node, ""}, {moduleStopped, p.Node, ""}, {diskFull, p.Node, ""}}
	case tlsExpires:
		return []suspect{{adminClosed, p.Node, ""}}
	case backupFails:
		return []suspect{{nodeOffline, p.Node, ""}, {noMajority, p.Node, ""}, {adminClosed, p.Node, ""}}
	case codesNotBackedUp:
		if nodes := v.BackedUp().Codes; len(nodes) > 0 && !slices.ContainsFunc(nodes, func(n string) bool { return v.Seen[n].Answers }) {
			return []suspect{{nodeOffline, nodes[0], ""}}
		}
	case backupsUnknown:
		return []suspect{{kind: upgrading}}
	case keysNotBackedUp:
		return c.withoutBackup(catalog.Missing)
	case keysBackupOld:
		return c.withoutBackup(catalog.Outdated)
	case destructionOpen:
		return c.notDestroying()
	case keysMissing:
		return c.notCopied()
	case keysAlone:
		alone := func(k coverage.KeyCoverage) bool {
			return !k.Stays && k.Accepted == nil && !k.Leaves() && len(k.LastCopies()) > 0
		}
		if !slices.ContainsFunc(v.Coverage, func(k coverage.KeyCoverage) bool { return alone(k) && !k.Lacks() }) {
			return []suspect{{kind: keysMissing}}
		}
	}
	return nil
}

// unusable returns what would keep a node from using a slot.
func unusable(node, slot string) []suspect {
	return []suspect{{nodeOffline, node, ""}, {slotClosed, node, slot}, {slotBroken, node, slot}}
}

// forAll returns the first suspects, if each list has one that exists.
func (c causes) forAll(lists [][]suspect) []suspect {
	exists := func(s suspect) bool { _, there := c.index[s]; return there }
	if len(lists) == 0 || slices.ContainsFunc(lists, func(l []suspect) bool { return !slices.ContainsFunc(l, exists) }) {
		return nil
	}
	return lists[0]
}

func (c causes) withoutBackup(status catalog.Status) []suspect {
	var lists [][]suspect
	for _, k := range c.v.BackedUp().With(status) {
		switch k.Cause {
		case catalog.Closed:
			lists = append(lists, unusable("", k.Slot)[1:])
		case catalog.NoCode:
			lists = append(lists, []suspect{{kind: codeOutdated}})
		default:
			return nil
		}
	}
	return c.forAll(lists)
}

func (c causes) notDestroying() []suspect {
	var lists [][]suspect
	for _, d := range coverage.Destructions(c.v.State) {
		for _, name := range c.v.Names() {
			if n, has := d.Nodes[name]; has && n.Time.IsZero() {
				lists = append(lists, unusable(name, d.Slot))
			}
		}
	}
	return c.forAll(lists)
}

func (c causes) notCopied() []suspect {
	waits := c.v.awaited()
	var lists [][]suspect
	for _, k := range c.v.Coverage {
		switch kind := waits[slotKey{k.Slot, k.Key.Fingerprint}]; {
		case k.Stays || k.Accepted != nil || !k.Lacks():
		case kind != nil:
			lists = append(lists, []suspect{{kind: kind}})
		case len(k.Failures) > 0:
			lists = append(lists, []suspect{{kind: importFails}})
		default:
			return nil
		}
	}
	return c.forAll(lists)
}
