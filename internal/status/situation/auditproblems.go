package situation

import (
	"fmt"

	"github.com/keyferry/keyferry/internal/status/words"
)

// AuditProblems are what the audit trail says, and what is wrong with it.
func (v *Situation) AuditProblems() []Problem {
	var list []Problem
	a := v.Audit
	if a.Damage != "" {
		list = append(list, Problem{auditDamaged.of(v.Node, ""), Bad, words.Sentence(a.Damage),
			"Somebody may have replaced data of the cluster. Before you do anything else, export the audit log on every node, verify the files with \"keyferry audit verify\", and compare them.", "/audit", "Show audit log"})
	}
	if a.Alerts > 0 {
		list = append(list, Problem{securityAlerts.of("", ""), Warn, fmt.Sprintf("%s in the last 24 hours.", words.Plural(a.Alerts, "security alert")),
			"Somebody tried to do something without permission, or a check failed. Find out who it was and whether it was a mistake.", "/audit?alerts=1", "Show entries"})
	}
	if y := a.Syslog; y.Error != "" {
		list = append(list, Problem{syslogFails.of(v.Node, ""), Warn, fmt.Sprintf("The syslog server %s does not accept the audit entries of %s: %s", y.Address, v.Node, words.Stopped(y.Error)),
			fmt.Sprintf("Nothing is lost: %s on disk until the server accepts them.", kept(y.Waiting)), "/audit#sealed", "Show audit log"})
	}
	return list
}

func kept(n int) string {
	if n == 1 {
		return "one entry is kept"
	}
	return fmt.Sprintf("%s are kept", words.Plural(n, "entry"))
}
