package world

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

// A Kind is a way to break a promise. A run reports each kind once.
type Kind struct {
	Name      string
	Tolerable bool // the record stays right, so later histories can go on in spite of it
}

var (
	NotSettled     = Kind{"the cluster does not settle", false}
	NotCopied      = Kind{"a key or a change does not reach a node", false}
	NotDestroyed   = Kind{"a key stays in spite of an order to destroy it", false}
	PresentDiffers = Kind{"a present key does not sign with its names and certificates", false}
	orderLost      = Kind{"an order to destroy a key ends although the key is not back", false}
	LossUnnoticed  = Kind{"a key is gone, and no alert names it", true}
	lossUnaudited  = Kind{"a key is gone, and the audit log does not say so", true}
	backupDeleted  = Kind{"the last backup of a key is deleted without a person's decision", true}
	expiryUnnamed  = Kind{"no alert names a certificate that expires", true}
	NotInHistory   = Kind{"a removed certificate is not in the history", true}
	auditWrong     = Kind{"a change is not in the audit log exactly once", true}
	nodesDiffer    = Kind{"nodes have different data", false}
	SettingsDiffer = Kind{"accounts, policies, clients or slots are not as they were set", false}
	ClientWrong    = Kind{"a client does not get what it was granted", true}
	BackupLate     = Kind{"backups do not become good", false}
	OutboundFails  = Kind{"an added destination or recipient does not work on each node", false}
	BackupReplaced = Kind{"a download replaces a backup that has more keys", true}
	DrillWrong     = Kind{"a drill fails although backups are good", true}
	DrillOverrated = Kind{"a drill counts for keys that it has not tested", true}
	DrillIgnored   = Kind{"a key counts as restorable after it has failed in a drill", true}
	DryRunWrong    = Kind{"a dry run differs from the real one", true}
	VoidCode       = Kind{"a void recovery code takes effect", false}
	KeyNotRestored = Kind{"a key cannot be restored from its backup", true}
	RestoreFails   = Kind{"the restore of good backups fails", false}
	RestoreOld     = Kind{"the restore of good backups returns earlier accounts or policies", false}
	RestoreLacks   = Kind{"the restore of good backups lacks a key", false}
	RestoreStale   = Kind{"the restore of good backups returns earlier names or certificates", false}
)

func falseAlert(code string) Kind {
	return Kind{"a cluster with nothing wrong has the alert " + code, true}
}

// A Violation is a broken promise.
type Violation struct {
	Kind Kind
	text string
}

func (v *Violation) Error() string { return v.Kind.Name + ": " + v.text }

// Broken returns a violation, or nil if its kind is tolerable and has been reported. So one fault does not hide the others.
func (w *World) Broken(k Kind, format string, args ...any) error {
	if k.Tolerable && w.Known != nil && w.Known(k) {
		return nil
	}
	return &Violation{k, fmt.Sprintf(format, args...)}
}

// promises are checked after each step. Those about a single action are checked there.
var promises = []func(*World, *View) error{
	(*World).checkLosses, (*World).checkProtections, (*World).checkEscrow, (*World).checkExported,
	(*World).checkCopies, (*World).checkPresent, (*World).checkExpected, (*World).checkOrders, (*World).checkLastBackups,
	(*World).checkExpiry, (*World).checkDrillAlert, (*World).checkAudit, (*World).checkSettings, (*World).checkDomain, (*World).checkLists,
	(*World).checkWipe, (*World).checkSubjects, (*World).checkAlerts,
}

// checkPresent: a key that is "present" signs there, with its current names and certificates.
func (w *World) checkPresent(v *View) error {
	for _, k := range w.Keys {
		r, _ := v.Row(k)
		for node, state := range r.Nodes {
			if state != "present" {
				continue
			}

			h, signs := v.tokens[Place{node, k.Slot}][k.Fingerprint]
			// Certificates that seemed lost have come back, by a client's order that was still waiting.
			if k.lostCerts != "" && h.Certs == k.lostCerts {
				k.Certs = h.Certs
				k.lostCerts = ""
			}

			switch {
			case !signs:
				return w.Broken(PresentDiffers, "%s is present on %s, but does not sign there", k, node)
			case k.Unsure && (h.Label != r.Key.Label || h.ID != r.Key.ID):
				return w.Broken(PresentDiffers, "%s is present on %s with %s, but listed as %+v", k, node, h.Entry, r.Key)
			case !k.Unsure && (h.Entry != k.Entry || r.Key.Label != k.Label || r.Key.ID != k.ID):
				return w.Broken(PresentDiffers, "%s should have %s. It is present on %s with %s, and listed as %+v", k, k.Entry, node, h.Entry, r.Key)
			}
		}
	}

	return nil
}

// checkExpected: each key that was ever listed is on a token, or an alert names it on each node, or somebody has decided its end.
// The policy of a slot decides only when its delay has ended: until then, another step can still make the key a vanished one.
func (w *World) checkExpected(v *View) error {
	for _, k := range w.Keys {
		r, listed := v.Row(k)
		if !k.Expected() || (listed && len(w.Holders(k)) > 0) {
			continue
		}

		// Keyferry cannot know that the key is gone from a token that has stayed closed since its return or its rollback.
		if slices.ContainsFunc(w.Members, func(m *Machine) bool {
			return m.Unread[k.Slot] && !m.Open(k.Slot) && slices.Contains(r.Holders, m.Name)
		}) {
			continue
		}

		for node, s := range v.Statuses {
			if !slices.ContainsFunc(s.Alerts(), func(p Problem) bool {
				return p.names(k) || (p.Kind == "keys_vanished" && len(v.vanished) > 5 && v.listsVanished(k))
			}) {
				return w.Broken(LossUnnoticed, "%s; the alerts of %s are %+v", k, node, s.Alerts())
			}
		}

		// If another program has deleted the last copy of a listed key in this step, a new audit entry must name the key.
		if k.Deleted && !k.Vanished && !k.unlisted && w.Mark.Seq > 0 && !slices.ContainsFunc(v.since(w.Mark), func(e AuditEntry) bool {
			return strings.Contains(e.Detail, k.Fingerprint[:16]) || mentions(e.Detail, k)
		}) {
			return w.Broken(lossUnaudited, "%s", k)
		}
	}

	return nil
}

func (p Problem) names(k *Key) bool { return mentions(p.Text+" "+p.Remedy, k) }

var Stems = regexp.MustCompile(`\bkey\d+\b`)

func mentions(text string, k *Key) bool {
	return slices.ContainsFunc(Stems.FindAllString(text, -1), k.IsCalled)
}

// checkOrders: an order to destroy a key holds until the key is restored or the order is withdrawn, and only then is there one.
func (w *World) checkOrders(v *View) error {
	for _, k := range w.Keys {
		switch listed := v.ListsDestroyed(k); {
		case k.Ordered && !listed:
			return w.Broken(orderLost, "%s", k)
		case listed && k.Expected():
			return w.Broken(NotSettled, "%s is listed as destroyed, although no such order should be in force", k)
		}
	}
	return nil
}

// checkLastBackups: unless a person has ended a key, a stored backup that had it is deleted only if another one has it.
func (w *World) checkLastBackups(*View) error {
	for _, k := range w.Keys {
		if k.End == ByPerson || len(k.Files) == 0 || (len(w.Holders(k)) > 0 && !k.Ordered) {
			continue
		}
		if file, err := w.FileWith(k); err != nil {
			return err
		} else if file == "" {
			return w.Broken(backupDeleted, "%s was in %s, and is in none of the %d stored backups", k, k.Files[0], len(w.StoredFiles()))
		}
	}
	return nil
}

// checkExpiry: an alert names each certificate that expires soon, also while its slot is closed.
func (w *World) checkExpiry(v *View) error {
	for _, k := range w.Keys {
		_, listed := v.Row(k) // if not, checkExpected requires an alert
		expires := listed && k.Usable() && len(w.Holders(k)) > 0 && !k.Unsure && w.Expiring[k.Certs]
		if expires && !slices.ContainsFunc(slices.Collect(maps.Values(v.Statuses)), func(s Status) bool {
			return slices.ContainsFunc(s.Alerts(), func(p Problem) bool { return p.names(k) && strings.Contains(p.Text, "expire") })
		}) {
			return w.Broken(expiryUnnamed, "that of %s expires in two days", k)
		}
	}
	return nil
}

// checkDrillAlert: the alert about a key that a drill has missed ends only with a drill that opens it.
func (w *World) checkDrillAlert(v *View) error {
	k := w.Find(func(k *Key) bool { return k.Usable() && k.Missed && !k.Opened })
	if k != nil && !v.Reports("drill_failed", "drill_due") {
		return w.Broken(DrillOverrated, "the alert has ended, although no drill has verified %s", k)
	}
	return nil
}

func (v *View) since(mark AuditEntry) []AuditEntry {
	return slices.DeleteFunc(slices.Clone(v.audit), func(e AuditEntry) bool { return e.Seq <= mark.Seq })
}

// checkAudit: the audit log only grows, has each change once, and all nodes have the same data.
func (w *World) checkAudit(v *View) error {
	if !v.agreement.Agree {
		return w.Broken(nodesDiffer, "\"keyferry cluster compare\" fails")
	}
	if w.Mark.Seq == 0 {
		return nil
	}
	if !slices.Contains(v.audit, w.Mark) {
		return w.Broken(auditWrong, "entry %d has changed", w.Mark.Seq)
	}

	done := map[string]int{}
	logged := map[string]int{}
	for _, act := range w.Changes {
		done[act]++
	}

	for _, e := range v.since(w.Mark) {
		if e.Result == "done" && e.Actor.Kind != "node" {
			logged[e.Act]++
		}
	}

	for act, n := range done {
		if logged[act] != n {
			entries := slices.DeleteFunc(v.since(w.Mark), func(e AuditEntry) bool { return e.Act != act })
			return w.Broken(auditWrong, "%s was done %d times, and its new entries are %+v", act, n, entries)
		}
	}
	return nil
}

// checkSettings: accounts, policies, clients and slots are as they were set.
func (w *World) checkSettings(v *View) error {
	if got, want := v.Settings(true), w.Settings(true); got != want {
		return w.Broken(SettingsDiffer, "they are %s instead of %s", got, want)
	}
	return nil
}

// Settings describes accounts, policies, clients and slots, for a comparison. The text says which accounts are disabled only if disabled is
// true, because a restore disables accounts.
func (r *Record) Settings(disabled bool) string {
	var lines []string
	for name, p := range r.People {
		lines = append(lines, describeAccount(name, p.Role, p.Disabled && disabled))
	}

	for p := range r.Policies {
		lines = append(lines, "policy "+strings.Join(p.Args(), " "))
	}

	for name, c := range r.Clients {
		if c.Slot != "" {
			lines = append(lines, fmt.Sprintf("client %s of slot %s", name, c.Slot))
		}
	}

	for label, s := range r.Slots {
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

func (v *View) Settings(disabled bool) string {
	r := Record{People: map[string]Person{}, Policies: map[Policy]bool{}, Slots: map[string]SlotSettings{}, Clients: map[string]Client{}}
	for _, c := range v.Clients {
		r.Clients[c.Name] = Client{Terms: Terms{Slot: c.Slot}}
	}

	for _, a := range v.People {
		p := Person{Disabled: a.Disabled}
		for _, role := range a.Roles {
			if p.Role != "security-officer" { // the first account also has another role
				p.Role = role.Role
			}
		}
		r.People[a.Name] = p
	}

	for _, p := range v.Policies {
		r.Policies[p] = true
	}

	for _, l := range v.Slots {
		for _, s := range l.Slots {
			r.putSlot(s)
		}
	}
	return r.Settings(disabled)
}

// backupAlerts are the alerts that are justified after any change, until the next backup.
var backupAlerts = []string{"keys_not_backed_up", "key_backups_outdated", "state_not_backed_up", "codes_not_backed_up", "restore_unfinished"}

// alertDetails says where the API explains the alerts whose cause may be many steps back.
var alertDetails = map[string]string{"security_alerts": "/audit?alerts=true", "restore_unfinished": "/backups/checklist"}

// checkAlerts: a cluster with nothing wrong has no alert.
func (w *World) checkAlerts(v *View) error {
	if _, wrong := w.Remedy(v); wrong {
		return nil
	}
	return w.NoAlertsBut(v, backupAlerts...)
}

// NoAlertsBut requires that no node has an alert, except the excused kinds and those that the history has given a reason for.
func (w *World) NoAlertsBut(v *View, excused ...string) error {
	excused = append(slices.Clone(excused), "application_lacks_code") // the explorer's application has all slots, and knows the manual codes
	if w.Alarmed {
		excused = append(slices.Clone(excused), "security_alerts")
	}
	if w.Find((*Key).LacksCertificate) != nil {
		excused = append(slices.Clone(excused), "certificate_vanished")
	}
	if w.Find(func(k *Key) bool { return w.CRLs[k.Fingerprint] != nil && w.CRLs[k.Fingerprint].GivenUp }) != nil {
		excused = append(slices.Clone(excused), "revocation_uncovered")
	}
	if w.Forked { // the destination has files of another cluster with the same ID
		excused = append(slices.Clone(excused), "foreign_backup")
	}
	if w.HasReplicas() { // their credential may name nodes that were replaced since
		excused = append(slices.Clone(excused), "client_credential_due")
	}
	if w.hasMixedModes() {
		excused = append(slices.Clone(excused), "token_weaker")
	}

	if (w.Drilled && w.Find(func(k *Key) bool { return k.Expected() && !k.Stays() && !k.Tested }) != nil) || w.DrillMissed {
		excused = append(slices.Clone(excused), "drill_failed", "drill_due")
	}

	for node, s := range v.Statuses {
		for _, p := range s.Alerts() {
			if !slices.Contains(excused, p.Kind) && p.Kind != "swap" { // that is a property of this machine
				if path, has := alertDetails[p.Kind]; has {
					var details json.RawMessage
					_ = w.Member(node).Get(path, &details) // only for the report
					p.Remedy = string(details)
				}
				if err := w.Broken(falseAlert(p.Kind), "%s says: %s %s", node, p.Text, p.Remedy); err != nil {
					return err
				}
			}
		}
	}

	return nil
}

// hasMixedModes reports whether the history has given the tokens of some slot different modes.
func (w *World) hasMixedModes() bool {
	modes := map[string]string{} // by slot
	for _, m := range w.Members {
		for slot, seat := range m.Seats {
			if mode, seen := modes[slot]; seen && mode != seat.Mode {
				return true
			}
			modes[slot] = seat.Mode
		}
	}
	return false
}
