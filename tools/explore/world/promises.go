package explore

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// A promise is something that Keyferry must keep true after every step. DESIGN.md lists them. The comment of a check function states its
// promise after the colon.

// A kind is a way to break a promise. A run reports each kind once.
type kind struct {
	name      string
	tolerable bool // the record stays right, so later histories can go on in spite of it
}

var (
	notSettled     = kind{"the cluster does not settle", false}
	notCopied      = kind{"a key or a change does not reach a node", false}
	notDestroyed   = kind{"a key stays in spite of an order to destroy it", false}
	presentDiffers = kind{"a present key does not sign with its names and certificates", false}
	orderLost      = kind{"an order to destroy a key ends although the key is not back", false}
	lossUnnoticed  = kind{"a key is gone, and no alert names it", true}
	lossUnaudited  = kind{"a key is gone, and the audit log does not say so", true}
	backupDeleted  = kind{"the last backup of a key is deleted without a person's decision", true}
	expiryUnnamed  = kind{"no alert names a certificate that expires", true}
	notInHistory   = kind{"a removed certificate is not in the history", true}
	auditWrong     = kind{"a change is not in the audit log exactly once", true}
	nodesDiffer    = kind{"nodes have different data", false}
	settingsDiffer = kind{"accounts, policies, clients or slots are not as they were set", false}
	clientWrong    = kind{"a client does not get what it was granted", true}
	backupLate     = kind{"backups do not become good", false}
	outboundFails  = kind{"an added destination or recipient does not work on each node", false}
	backupReplaced = kind{"a download replaces a backup that has more keys", true}
	drillWrong     = kind{"a drill fails although backups are good", true}
	drillOverrated = kind{"a drill counts for keys that it has not tested", true}
	drillIgnored   = kind{"a key counts as restorable after it has failed in a drill", true}
	dryRunWrong    = kind{"a dry run differs from the real one", true}
	voidCode       = kind{"a void recovery code takes effect", false}
	keyNotRestored = kind{"a key cannot be restored from its backup", true}
	restoreFails   = kind{"the restore of good backups fails", false}
	restoreOld     = kind{"the restore of good backups returns earlier accounts or policies", false}
	restoreLacks   = kind{"the restore of good backups lacks a key", false}
	restoreStale   = kind{"the restore of good backups returns earlier names or certificates", false}
)

func falseAlert(code string) kind {
	return kind{"a cluster with nothing wrong has the alert " + code, true}
}

// A violation is a broken promise.
type violation struct {
	kind kind
	text string
}

func (v *violation) Error() string { return v.kind.name + ": " + v.text }

// broken returns a violation, or nil if its kind is tolerable and has been reported. So one fault does not hide the others.
func (w *world) broken(k kind, format string, args ...any) error {
	if k.tolerable && w.known != nil && w.known(k) {
		return nil
	}
	return &violation{k, fmt.Sprintf(format, args...)}
}

// promises are checked after each step. Those about a single action are checked there.
var promises = []func(*world, *view) error{
	(*world).checkLosses, (*world).checkProtections, (*world).checkEscrow, (*world).checkExported,
	(*world).checkCopies, (*world).checkPresent, (*world).checkExpected, (*world).checkOrders, (*world).checkLastBackups,
	(*world).checkExpiry, (*world).checkDrillAlert, (*world).checkAudit, (*world).checkSettings, (*world).checkDomain, (*world).checkLists,
	(*world).checkWipe, (*world).checkSubjects, (*world).checkAlerts,
}

// checkPresent: a key that is "present" signs there, with its current names and certificates.
func (w *world) checkPresent(v *view) error {
	for _, k := range w.keys {
		r, _ := v.row(k)
		for node, state := range r.Nodes {
			if state != "present" {
				continue
			}

			h, signs := v.tokens[place{node, k.slot}][k.fingerprint]
			// Certificates that seemed lost have come back, by a client's order that was still waiting.
			if k.lostCerts != "" && h.certs == k.lostCerts {
				k.certs = h.certs
				k.lostCerts = ""
			}

			switch {
			case !signs:
				return w.broken(presentDiffers, "%s is present on %s, but does not sign there", k, node)
			case k.unsure && (h.label != r.Key.Label || h.id != r.Key.ID):
				return w.broken(presentDiffers, "%s is present on %s with %s, but listed as %+v", k, node, h.entry, r.Key)
			case !k.unsure && (h.entry != k.entry || r.Key.Label != k.label || r.Key.ID != k.id):
				return w.broken(presentDiffers, "%s should have %s. It is present on %s with %s, and listed as %+v", k, k.entry, node, h.entry, r.Key)
			}
		}
	}

	return nil
}

// checkExpected: each key that was ever listed is on a token, or an alert names it on each node, or somebody has decided its end.
// The policy of a slot decides only when its delay has ended: until then, another step can still make the key a vanished one.
func (w *world) checkExpected(v *view) error {
	for _, k := range w.keys {
		r, listed := v.row(k)
		if !k.expected() || (listed && len(w.holders(k)) > 0) {
			continue
		}

		// Keyferry cannot know that the key is gone from a token that has stayed closed since its return or its rollback.
		if slices.ContainsFunc(w.members, func(m *machine) bool {
			return m.unread[k.slot] && !m.open(k.slot) && slices.Contains(r.Holders, m.name)
		}) {
			continue
		}

		for node, s := range v.statuses {
			if !slices.ContainsFunc(s.alerts(), func(p problem) bool {
				return p.names(k) || (p.Kind == "keys_vanished" && len(v.vanished) > 5 && v.listsVanished(k))
			}) {
				return w.broken(lossUnnoticed, "%s; the alerts of %s are %+v", k, node, s.alerts())
			}
		}

		// If another program has deleted the last copy of a listed key in this step, a new audit entry must name the key.
		if k.deleted && !k.vanished && !k.unlisted && w.mark.Seq > 0 && !slices.ContainsFunc(v.since(w.mark), func(e auditEntry) bool {
			return strings.Contains(e.Detail, k.fingerprint[:16]) || mentions(e.Detail, k)
		}) {
			return w.broken(lossUnaudited, "%s", k)
		}
	}

	return nil
}

func (p problem) names(k *key) bool { return mentions(p.Text+" "+p.Remedy, k) }

var stems = regexp.MustCompile(`\bkey\d+\b`)

func mentions(text string, k *key) bool {
	return slices.ContainsFunc(stems.FindAllString(text, -1), k.isCalled)
}

// checkOrders: an order to destroy a key holds until the key is restored or the order is withdrawn, and only then is there one.
func (w *world) checkOrders(v *view) error {
	for _, k := range w.keys {
		switch listed := v.listsDestroyed(k); {
		case k.ordered && !listed:
			return w.broken(orderLost, "%s", k)
		case listed && k.expected():
			return w.broken(notSettled, "%s is listed as destroyed, although no such order should be in force", k)
		}
	}
	return nil
}

// checkLastBackups: unless a person has ended a key, a stored backup that had it is deleted only if another one has it.
func (w *world) checkLastBackups(*view) error {
	for _, k := range w.keys {
		if k.end == byPerson || len(k.files) == 0 || (len(w.holders(k)) > 0 && !k.ordered) {
			continue
		}
		if file, err := w.fileWith(k); err != nil {
			return err
		} else if file == "" {
			return w.broken(backupDeleted, "%s was in %s, and is in none of the %d stored backups", k, k.files[0], len(w.storedFiles()))
		}
	}
	return nil
}

// checkExpiry: an alert names each certificate that expires soon, also while its slot is closed.
func (w *world) checkExpiry(v *view) error {
	for _, k := range w.keys {
		_, listed := v.row(k) // if not, checkExpected requires an alert
		expires := listed && k.usable() && len(w.holders(k)) > 0 && !k.unsure && w.expiring[k.certs]
		if expires && !slices.ContainsFunc(slices.Collect(maps.Values(v.statuses)), func(s status) bool {
			return slices.ContainsFunc(s.alerts(), func(p problem) bool { return p.names(k) && strings.Contains(p.Text, "expire") })
		}) {
			return w.broken(expiryUnnamed, "that of %s expires in two days", k)
		}
	}
	return nil
}

// checkDrillAlert: the alert about a key that a drill has missed ends only with a drill that opens it.
func (w *world) checkDrillAlert(v *view) error {
	k := w.find(func(k *key) bool { return k.usable() && k.missed && !k.opened })
	if k != nil && !v.reports("drill_failed", "drill_due") {
		return w.broken(drillOverrated, "the alert has ended, although no drill has verified %s", k)
	}
	return nil
}

func (v *view) since(mark auditEntry) []auditEntry {
	return slices.DeleteFunc(slices.Clone(v.audit), func(e auditEntry) bool { return e.Seq <= mark.Seq })
}

// checkAudit: the audit log only grows, has each change once, and all nodes have the same data.
func (w *world) checkAudit(v *view) error {
	if !v.agreement.Agree {
		return w.broken(nodesDiffer, "\"keyferry cluster compare\" fails")
	}
	if w.mark.Seq == 0 {
		return nil
	}
	if !slices.Contains(v.audit, w.mark) {
		return w.broken(auditWrong, "entry %d has changed", w.mark.Seq)
	}

	done := map[string]int{}
	logged := map[string]int{}
	for _, act := range w.changes {
		done[act]++
	}

	for _, e := range v.since(w.mark) {
		if e.Result == "done" && e.Actor.Kind != "node" {
			logged[e.Act]++
		}
	}

	for act, n := range done {
		if logged[act] != n {
			entries := slices.DeleteFunc(v.since(w.mark), func(e auditEntry) bool { return e.Act != act })
			return w.broken(auditWrong, "%s was done %d times, and its new entries are %+v", act, n, entries)
		}
	}
	return nil
}

// checkSettings: accounts, policies, clients and slots are as they were set.
func (w *world) checkSettings(v *view) error {
	if got, want := v.settings(true), w.settings(true); got != want {
		return w.broken(settingsDiffer, "they are %s instead of %s", got, want)
	}
	return nil
}

// settings describes accounts, policies, clients and slots, for a comparison. The text says which accounts are disabled only if disabled is
// true, because a restore disables accounts.
func (r *record) settings(disabled bool) string {
	var lines []string
	for name, p := range r.people {
		lines = append(lines, describeAccount(name, p.role, p.disabled && disabled))
	}

	for p := range r.policies {
		lines = append(lines, "policy "+strings.Join(p.args(), " "))
	}

	for name, c := range r.clients {
		if c.slot != "" {
			lines = append(lines, fmt.Sprintf("client %s of slot %s", name, c.slot))
		}
	}

	for label, s := range r.slots {
		lines = append(lines, fmt.Sprintf("slot %s: %+v", label, s))
	}
	slices.Sort(lines)
	return fmt.Sprintf("%q", lines)
}

func describeAccount(name, role string, disabled bool) string {
	if disabled {
		role += ", disabled"
	}
	return name + ": " + role
}

func (v *view) settings(disabled bool) string {
	r := record{people: map[string]person{}, policies: map[policy]bool{}, slots: map[string]slotSettings{}, clients: map[string]client{}}
	for _, c := range v.clients {
		r.clients[c.Name] = client{terms: terms{slot: c.Slot}}
	}

	for _, a := range v.people {
		p := person{disabled: a.Disabled}
		for _, role := range a.Roles {
			if p.role != "security-officer" { // the first account also has another role
				p.role = role.Role
			}
		}
		r.people[a.Name] = p
	}

	for _, p := range v.policies {
		r.policies[p] = true
	}

	for _, l := range v.slots {
		for _, s := range l.Slots {
			r.putSlot(s)
		}
	}
	return r.settings(disabled)
}

// backupAlerts are the alerts that are justified after any change, until the next backup.
var backupAlerts = []string{"keys_not_backed_up", "key_backups_outdated", "state_not_backed_up", "codes_not_backed_up", "restore_unfinished"}

// alertDetails says where the API explains the alerts whose cause may be many steps back.
var alertDetails = map[string]string{"security_alerts": "/audit?alerts=true", "restore_unfinished": "/backups/checklist"}

// checkAlerts: a cluster with nothing wrong has no alert.
func (w *world) checkAlerts(v *view) error {
	if _, wrong := w.remedy(v); wrong {
		return nil
	}
	return w.noAlertsBut(v, backupAlerts...)
}

// noAlertsBut requires that no node has an alert, except the excused kinds and those that the history has given a reason for.
func (w *world) noAlertsBut(v *view, excused ...string) error {
	excused = append(slices.Clone(excused), "application_lacks_code") // the explorer's application has all slots, and knows the manual codes
	if w.alarmed {
		excused = append(slices.Clone(excused), "security_alerts")
	}
	if w.find((*key).lacksCertificate) != nil {
		excused = append(slices.Clone(excused), "certificate_vanished")
	}
	if w.find(func(k *key) bool { return w.crls[k.fingerprint] != nil && w.crls[k.fingerprint].givenUp }) != nil {
		excused = append(slices.Clone(excused), "revocation_uncovered")
	}
	if w.forked { // the destination has files of another cluster with the same ID
		excused = append(slices.Clone(excused), "foreign_backup")
	}
	if w.hasReplicas() { // their credential may name nodes that were replaced since
		excused = append(slices.Clone(excused), "client_credential_due")
	}

	if (w.drilled && w.find(func(k *key) bool { return k.expected() && !k.stays() && !k.tested }) != nil) || w.drillMissed {
		excused = append(slices.Clone(excused), "drill_failed", "drill_due")
	}

	for node, s := range v.statuses {
		for _, p := range s.alerts() {
			if !slices.Contains(excused, p.Kind) && p.Kind != "swap" { // that is a property of this machine
				if path, has := alertDetails[p.Kind]; has {
					var details json.RawMessage
					_ = w.member(node).get(path, &details) // only for the report
					p.Remedy = string(details)
				}
				if err := w.broken(falseAlert(p.Kind), "%s says: %s %s", node, p.Text, p.Remedy); err != nil {
					return err
				}
			}
		}
	}

	return nil
}
