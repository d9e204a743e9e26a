package readiness

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
)

// needsCode is the advice for the items that wait for the recovery code.
var needsCode = Advice{Detail: "It needs a recovery code first.", Action: "Show backups", Path: paths.Backups, Command: "keyferry backup code"}

// recoveryCode comes before the first slot, whose tokens could otherwise never have a key domain.
func (s *survey) recoveryCode() finding {
	switch b := s.figures.Backups; {
	case b.Code == nil:
		return lacks("there is no recovery code", Advice{Detail: "Backups and the slots of CAs need it. Have paper ready.",
			Action: "Create recovery code", Path: paths.Backups + "/code", Posts: true, Command: "keyferry backup code"})
	case !b.Code.Confirmed:
		return lacks("the recovery code has not confirmed the owner", Advice{
			Detail: "The cluster has a new owner. Until you enter the code again, new backups cannot be restored.",
			Action: "Enter recovery code", Path: paths.Backups + "/code", Command: "keyferry backup code --again"})
	case b.Coverage.Unproved:
		return lacks("the recovery code or the smart cards may be earlier ones", Advice{
			Detail: "The code or the smart cards may be earlier ones. Backups do not count until they are checked.",
			Action: "Open checklist", Path: paths.Backups + "/checklist", Command: "keyferry backup checklist"})
	}
	return closed("It opens the backups.")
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
	cutOff := s.nodesWithoutBackup()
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
	case len(cutOff) > 0:
		return among(cutOff, "", s.explainNoBackup)
	case working >= 0 && b.JustChanged && b.LackOnlyLatest(s.Now):
		return closed("Stored in " + b.Rows[working].Target + ". A backup of the latest changes follows.")
	case working < 0 || !b.Coverage.Elsewhere:
		return unconfirmed("It is not known to restore everything.", "Show backups", paths.Backups)
	}

	return closed("Stored in " + b.Rows[working].Target + ".")
}

func isStored(r situation.BackupRow) bool { return !r.Local && !r.Good.IsZero() }

// whyNoDestination also names what people may take for a destination on another machine.
func (s *survey) whyNoDestination() string {
	b := s.figures.Backups
	if why := b.WhyLocal(); why != "" {
		return why + " Add a destination on another machine. If this one only looks local, or you carry backups away, accept this item with that reason."
	}
	return "There is no destination off the nodes. A carried backup gets no later changes: if you rely on those, accept this item with that reason."
}

// nodesWithoutBackup returns the nodes that fail at a destination of the cluster, and have never stored a backup on another machine.
func (s *survey) nodesWithoutBackup() (facts []fact) {
	for _, name := range s.Names() {
		stored := slices.ContainsFunc(s.figures.Backups.Rows, func(r situation.BackupRow) bool { return r.Node == name && isStored(r) })
		if _, failure := s.failingDestination(name); failure != "" && !stored {
			facts = append(facts, s.nodeFact("", name, "has no backup on another machine"))
		}
	}
	return facts
}

// failingDestination returns the first destination of the cluster at which a node fails, and why.
func (s *survey) failingDestination(node string) (name, failure string) {
	for _, r := range s.figures.Backups.Rows {
		_, added := s.State.Destinations[r.Target]
		if why := cmp.Or(r.Error, r.Unlisted); r.Node == node && added && why != "" {
			return r.Target, why
		}
	}
	return "", ""
}

func (s *survey) explainNoBackup(open []fact) Advice {
	name, failure := s.failingDestination(open[0].name)
	command := "keyferry backup test"
	if allow := AllowCommand(s.State.Destinations[name].Address); strings.Contains(failure, allow) {
		command = allow
	}

	return Advice{Detail: "No backup of " + namesOf(open) + " has reached " + name + ". " + words.Sentence(failure),
		Action: "Show destinations", Path: paths.Destinations, Command: s.runOn(command, open)}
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
