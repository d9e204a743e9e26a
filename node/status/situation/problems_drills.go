package situation

import (
	"time"

	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

// This file reports the drills that have failed or are due. A drill is a test that the keys in a backup can be restored.

var (
	drillFailed = define(Kind{Code: "drill_failed", severity: Bad, Says: "A drill has not restored all keys."})
	drillDue    = define(Kind{Code: "drill_due", severity: Warn, Plain: true, link: link{paths.Drills, "Run a drill"}, visible: drillPassed,
		Says:   "No recent drill has shown that the backups can be restored.",
		remedy: "Run a drill with the recovery code, on a node where the slots are active. It restores nothing."})
)

// drillProblems reports that no recent drill has restored all keys.
func (b Backups) drillProblems(now time.Time) (list []Problem) {
	if len(b.Drills) > 0 {
		d := b.Drills[0]
		p := drillFailed.problem("", "").withLink(paths.Drill(d.ID), "Show result")
		switch {
		case !d.Good():
			return []Problem{p.withText("%s in a backup of %s cannot be restored.", words.Plural(d.Failed, "key"), d.From).
				addRemedy("The result of the drill names them. %s", words.BackupAdvice(catalog.FailedDrill))}
		case !d.Passed() && !b.Coverage.Drilled.Known:
			n := d.Absent - d.Excused
			list = append(list, p.withSeverity(Warn).withText("The last drill was incomplete: %s %s not in that backup.", words.Plural(n, "key"), words.Are(n)).
				addRemedy("Run a drill with the backups that contain the other keys. The result names them."))
		}
	}

	if keys := b.Coverage.Drilled; keys.Known {
		return untestedProblems(keys)
	}

	since := b.Changed()
	p := drillDue.problem("", "").withText("No drill has shown yet that the backups can be restored.")
	if d := b.Drilled(); d != nil {
		p = p.withText("The last drill that passed was %s.", words.Relative(d.Time, now))
		since = d.Time
	}
	if !b.Newest.IsZero() && now.Sub(since).Abs() >= catalog.DrillInterval {
		list = append(list, p)
	}
	return list
}

// untestedProblems reports the keys that drills have not verified. A drill of other keys does not resolve these problems.
func untestedProblems(d catalog.Drilled) (list []Problem) {
	const next = `Run a drill with the backup that "keyferry backup coverage" or the page of the key names. For a key in no backup, they give the remedy.`
	p := drillFailed.problem("", "").withLink(paths.Drills, "Run a drill")
	switch {
	case len(d.Failed) > 0:
		list = append(list, p.withText("%s", keysAre(d.Failed, "not verified since a drill has failed")).addRemedy("%s", words.BackupAdvice(catalog.FailedDrill)))
	case len(d.Missed) > 0:
		list = append(list, p.withSeverity(Warn).withText("A drill was incomplete. %s", keysAre(d.Missed, "not verified by any drill")).addRemedy(next))
	}
	if n := len(d.Overdue); n > 0 {
		list = append(list, drillDue.problem("", "").withText("No drill has verified %s in the last 180 days.", words.Plural(n, "key")).
			addRemedy(`"keyferry backup" names the files that have the keys.`))
	}
	return list
}

// drillPassed reports whether drills have verified some key or, if that is not known for single keys, whether a recent drill has passed.
func drillPassed(v *Situation, _ Identity) bool {
	b := NewBackups(v)
	if keys := b.Coverage.Drilled; keys.Known {
		return keys.Verified > 0
	}
	d := b.Drilled()
	return d != nil && v.Now.Sub(d.Time).Abs() < catalog.DrillInterval
}
