package situation

import (
	"strings"

	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/status/words"
)

var auditFilesLink = link{"/audit#sealed", "Show audit log"}

var (
	auditGap = define(Kind{Code: "audit_gap", severity: Warn, Local: true, link: auditFilesLink,
		Says:   "Old entries of the audit log are missing on {node}.",
		plural: "Old entries of the audit log are missing on {nodes}.",
		remedy: `If a node that has them is offline, start it. Otherwise import them from a destination of the backups: "keyferry audit import DIRECTORY". ` +
			`If no copy is left, run "keyferry audit accept-gap".`})
	auditFileDamaged = define(Kind{Code: "audit_file_damaged", severity: Warn, Local: true, link: auditFilesLink,
		Says:   "A file of the audit log on {node} was damaged.",
		plural: "Files of the audit log on {nodes} were damaged.",
		remedy: "Check the disk, and find out whether somebody has changed the file. Then move it out of its directory."})
	auditFileDeleted = define(Kind{Code: "audit_file_deleted", severity: Warn, Local: true, link: auditFilesLink,
		Says:   "A file of the audit log on {node} was deleted.",
		plural: "Files of the audit log on {nodes} were deleted.",
		remedy: "Find out who deleted it. To save space, set audit.keep_days or audit.max_size_mb instead. This ends after 24 hours."})
	auditNotArchived = define(Kind{Code: "audit_not_archived", severity: Bad, Local: true, link: auditFilesLink,
		Says:   "{node} cannot write its files of the audit log.",
		plural: "{nodes} cannot write their files of the audit log.",
		remedy: "Check the disk, the permissions of the directory, and that the admin token is active. The node tries again automatically. " +
			"An entry is lost if no node has written it before 90,000 more follow."})
	auditNotBackedUp = define(Kind{Code: "audit_not_backed_up", severity: Warn, Local: true, link: auditFilesLink,
		Says:   "The files of the audit log on {node} are not stored with its backups.",
		plural: "The files of the audit log on {nodes} are not stored with their backups.",
		remedy: `Correct that, and run "keyferry backup create". The destination must accept names that end in .sealed.`})
)

// auditFileProblems reports what is wrong with the files in which this node keeps the audit log.
func (v *Situation) auditFileProblems() (list []Problem) {
	a := v.Audit.Archive
	if a.Error != "" {
		list = append(list, auditNotArchived.problem(v.Node, "").
			withText("%s cannot write its files of the audit log in %s: %s", v.Node, a.Directory, words.Stopped(a.Error)))
	}
	if a.MissingTo > 0 && !a.Searching {
		list = append(list, auditGap.problem(v.Node, "").
			withText("In the audit log of %s, %s missing, and no node that answers has them.", v.Node, audit.EntriesAre(a.MissingFrom, a.MissingTo)))
	}

	var damaged, deleted []string
	severity := Info // of deleted files, while all were replaced
	for _, f := range a.Faults {
		if f.Damage != "" {
			damaged = append(damaged, f.String())
			continue
		}
		deleted = append(deleted, f.String())
		if !f.Replaced && a.MissingTo > 0 {
			severity = Warn
		}
	}

	if damaged != nil {
		list = append(list, auditFileDamaged.problem(v.Node, "").withText("In %s on %s, %s.", a.Directory, v.Node, someFaults(damaged)))
	}
	if deleted != nil {
		list = append(list, auditFileDeleted.problem(v.Node, "").withSeverity(severity).withText("In %s on %s, %s.", a.Directory, v.Node, someFaults(deleted)))
	}

	for _, c := range a.Copies {
		if c.Error != "" {
			list = append(list, auditNotBackedUp.problem(v.Node, c.Destination).
				withText("The files of the audit log on %s are not all stored in %s: %s", v.Node, c.Destination, words.Stopped(c.Error)))
		}
	}
	return list
}

// someFaults joins the first sentences about files, and counts the rest.
func someFaults(faults []string) string {
	const named = 3
	if len(faults) > named {
		faults = append(faults[:named], "likewise "+words.Plural(len(faults)-named, "other file"))
	}
	return strings.Join(faults, "; ")
}
