package situation

import (
	"fmt"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/audit/hsmevents"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

var nodeStolen = define(Kind{Code: "node_stolen", severity: Bad, Plain: true, link: link{"/cluster/stolen", "Show keys"},
	Says:   "Keys of {subject}, which was declared stolen, may be compromised.",
	remedy: "Replace the keys, revoke their certificates, and mark them as resolved on the page Stolen nodes."})

func (v *Situation) theftProblems() (list []Problem) {
	for _, key := range slices.Sorted(maps.Keys(v.State.Stolen)) {
		r := v.State.Stolen[key]
		if n := r.Open(); n > 0 {
			list = append(list, nodeStolen.problem("", r.Node).
				withText("%s of %s, which was declared stolen, may be compromised.", words.Plural(n, "key"), r.Node))
		}
	}
	return list
}

var accountLocked = define(Kind{Code: "account_locked", severity: Warn, Plain: true,
	Says:   "The account {subject} is locked after too many wrong passwords.",
	plural: "The accounts {subjects} are locked after too many wrong passwords.",
	remedy: "Ask the person whether the attempts were theirs. The lock ends automatically after an hour, or when a security officer unlocks the account."})

func (v *Situation) lockProblems() (list []Problem) {
	for _, name := range slices.Sorted(maps.Keys(v.State.Accounts)) {
		var nodes []string
		for _, l := range v.State.Accounts[name].Locks {
			if v.Now.Before(l.Until) {
				nodes = append(nodes, l.Node)
			}
		}
		if len(nodes) > 0 {
			list = append(list, accountLocked.problem("", name).withLink(paths.Login(name), "Show "+name).
				withText("Too many wrong passwords for the account %s: it is locked on %s.", name, words.And(nodes)))
		}
	}
	return list
}

var (
	auditDamaged = define(Kind{Code: "audit_damaged", severity: Bad, Local: true, link: link{"/audit", "Show audit log"},
		Says:   "The audit log of {node} has failed a check.",
		plural: "The audit logs of {nodes} have failed a check.",
		remedy: "Somebody may have replaced data of the cluster. Before you do anything else, export the audit log on every node, " +
			`verify the files with "keyferry audit verify", and compare them.`})
	securityAlerts = define(Kind{Code: "security_alerts", severity: Warn, Plain: true, link: link{"/audit?alerts=1", "Show entries"},
		Says:   "There were security alerts in the last 24 hours.",
		remedy: "Somebody tried to do something without permission, a check failed, or an HSM reports a danger. Read the entries, and find the cause."})
	syslogFails = define(Kind{Code: "syslog_fails", severity: Warn, Local: true, link: link{"/audit#sealed", "Show audit log"},
		Says:   "The syslog server does not accept the audit entries of {node}.",
		plural: "The syslog server does not accept the audit entries of {nodes}."})
)

// AuditProblems reports a damaged audit log, recent security alerts in it, and a failing syslog server.
func (v *Situation) AuditProblems() (list []Problem) {
	a := v.Audit
	if a.Damage != "" {
		damage := v.reported(words.Sentence(a.Damage))
		list = append(list, auditDamaged.problem(v.Node, "").withText("%s", damage))
	}
	if a.Alerts > 0 && a.Alerts > hsmevents.Covered(v.State.Whole(), v.Now.Add(-audit.AlertWindow)) {
		list = append(list, securityAlerts.problem("", "").withText("%s in the last 24 hours.", words.Plural(a.Alerts, "security alert")))
	}

	if s := a.Syslog; s.Error != "" {
		list = append(list, syslogFails.problem(v.Node, "").
			withText("The syslog server %s does not accept the audit entries of %s: %s", s.Address, v.Node, words.Stopped(s.Error)).
			addRemedy("Until it does, %s kept in a queue on disk.", inflect(s.Waiting, "one entry is", fmt.Sprint(s.Waiting, " entries are"))))
	}
	return list
}
