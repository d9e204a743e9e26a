package readiness

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
)

// needsCode is the advice for the items that wait for the recovery code.
var needsCode = Advice{Detail: "It needs a recovery code first.", Action: "Show backups", Path: paths.Backups, Command: "keyferry backup code"}

// recoveryCode comes before the first slot, whose tokens could otherwise never have a key domain.
func (s *survey) recoveryCode() finding {
	if s.figures.Backups.Code != nil {
		return closed("It opens the backups.")
	}
	return lacks("there is no recovery code", Advice{Detail: "Backups and the slots of CAs need it. Have paper ready.",
		Action: "Create recovery code", Path: paths.Backups + "/code", Posts: true, Command: "keyferry backup code"})
}

func (s *survey) backupCards() finding {
	const none = "the recovery code alone opens the keys in backups"
	switch need := s.State.Backup.Cards.Need; {
	case need > 0:
		return closed(fmt.Sprintf("The keys in new backups need %s.", words.Plural(need, "card")))
	case s.figures.Backups.Code == nil:
		return lacks(none, needsCode)
	}
	return lacks(none, Advice{Detail: `The recovery code alone opens the keys in backups. Add the cards, then choose them with "keyferry backup cards use".`,
		Action: "Add smart cards", Path: paths.Backups + "/cards", Command: "keyferry backup cards add HOLDER"})
}

func (s *survey) backup() finding {
	const none = "no backup is on another machine"
	b := s.figures.Backups
	isStored := func(r situation.BackupRow) bool { return !r.Local && !r.Good.IsZero() }
	// The mark of a single destination is gray ("Stored") at best.
	working := slices.IndexFunc(b.Rows, func(r situation.BackupRow) bool { return isStored(r) && r.Mark.Tone == words.Mute })

	switch {
	case b.Code == nil:
		return lacks(none, needsCode)
	case !b.Coverage.Remote && (len(s.State.Destinations) == 0 || len(b.LocalDestinations()) > 0):
		return lacks(none, Advice{Detail: s.whyNoDestination() + s.allowFirst(),
			Action: "Add destination", Path: "/backups/new-destination", Command: "keyferry backup destinations create NAME ADDRESS"})
	case !slices.ContainsFunc(b.Rows, isStored):
		return lacks(none, Advice{Detail: "No destination off the nodes has one yet.",
			Action: "Show destinations", Path: paths.Destinations, Command: "keyferry backup create"})
	case working >= 0 && b.JustChanged && b.LackOnlyLatest(s.Now):
		return closed("Stored in " + b.Rows[working].Target + ". A backup of the latest changes follows.")
	case working < 0 || !b.Coverage.Elsewhere:
		return unconfirmed("It is not known to restore everything.", "Show backups", paths.Backups)
	}

	return closed("Stored in " + b.Rows[working].Target + ".")
}

// whyNoDestination also names what people may take for a destination on another machine.
func (s *survey) whyNoDestination() string {
	b := s.figures.Backups
	detail := "There is no destination off the nodes."
	if local := b.LocalDestinations(); len(local) > 0 {
		detail = "Backups in " + listed(local) + " do not count: they are on a node's own file system, or not known to be elsewhere. " +
			"Add an NFS or SMB share, an S3 store or an SFTP server. If a destination only looks local, set other_machine in a [[backup]] section for it."
	}

	if len(b.Coverage.Carried) > 0 {
		detail += " A carried backup does not close this item, because it gets no later changes. If you rely on carried backups, accept the risk."
	}
	return detail
}

func (s *survey) drill() finding {
	const none, failed = "no drill has passed", "a drill has failed"
	run := func(id, detail string) finding {
		return lacks(id, Advice{Detail: detail, Action: "Run a drill", Path: paths.Drills, Command: "keyferry backup drill"})
	}

	b := s.figures.Backups
	passed := b.Drilled()
	keys := b.Coverage.Drilled
	tested := keys.Verified > 0 || (!keys.Known && passed != nil && passed.Proved > 0) // a drill of an empty backup shows nothing about keys

	switch {
	case b.Newest.IsZero() || s.figures.Keys.All == 0:
		return run(none, "It needs a backup with a key first.")
	case passed == nil && len(b.Drills) > 0 && b.IsCurrent(b.Drills[0]):
		return run(failed, "No drill has restored all keys yet.")
	case passed == nil || (passed.Proved == 0 && !tested):
		return run(none, "None has tested a key yet.")
	case !b.Drills[0].Good() || len(keys.Failed) > 0:
		return run(failed, "A later drill has failed.")
	case !tested || s.Now.Sub(passed.Time).Abs() >= catalog.DrillInterval:
		return run("the last drill is outdated", "No recent drill has verified these keys.")
	case b.DrilledKeysOnly():
		return run("the last drill restores only keys", "The accounts in the tested backup could not restore the cluster. "+
			"First have the security officers and other approvers choose their passwords. Then test a newer backup.")
	}

	return closed("Passed " + words.Relative(passed.Time, s.Now) + ".")
}
