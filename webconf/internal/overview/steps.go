package overview

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/notify"
	"github.com/keyferry/keyferry/node/status/figures"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
)

// The first steps are a checklist for a new cluster on the status page. Each step is derived from the current state.

// A StepState says how far one of the first steps is.
type StepState string

// States of a step. An unconfirmed step was taken, but cannot be verified now. Alerts report that, so an unconfirmed step does not make
// the checklist reappear: otherwise each restart of a node would.
const (
	Open        StepState = "open"
	Unconfirmed StepState = "unconfirmed"
	Done        StepState = "done"
)

// A Step is one thing that a cluster needs to be safe.
type Step struct {
	Title  string
	State  StepState
	Detail string // what was verified, what is lacking, or why it matters
	Action string // the text of the link
	Path   string // of the page for the next action; empty if there is none yet
	Posts  bool   // the action is a form without fields, which is sent to Path
}

// Steps are the first steps, in the order in which they can be taken.
type Steps []Step

// Count returns the number of steps in a state.
func (l Steps) Count(state StepState) (n int) {
	for _, step := range l {
		if step.State == state {
			n++
		}
	}
	return n
}

// Progress says how many steps were taken. A step that cannot be confirmed now still counts, so that a failed node undoes none.
func (l Steps) Progress() string {
	text := fmt.Sprintf("%d of %d done", len(l)-l.Count(Open), len(l))
	if n := l.Count(Unconfirmed); n > 0 {
		text += fmt.Sprintf(", %d of them not confirmed now", n)
	}
	return text
}

// MostlyTaken reports whether fewer than half of the steps are open.
func (l Steps) MostlyTaken() bool { return 2*l.Count(Open) < len(l) }

// Next returns the first step that is open, or the zero step.
func (l Steps) Next() Step {
	if i := slices.IndexFunc(l, func(s Step) bool { return s.State == Open }); i >= 0 {
		return l[i]
	}
	return Step{}
}

// FirstSteps returns the first steps as an account sees them. It returns none if the state may be outdated, or while the checklist of a
// restore takes their place.
func (o Overview) FirstSteps(account string) Steps {
	s := o.survey
	if !s.Verified() || s.Diverged() || s.State.Unfinished() {
		return nil
	}
	if s.IsOfflineMachine() { // its ceremony asks for the backup and the drill
		return s.withSpareStep(Steps{s.codeStep().titled("A recovery code"), s.slotStep().titled("A slot"), s.keyStep().titled("A key"),
			s.officerStep().titled("A second security officer"), s.factorStep(account).titled("A second factor")})
	}
	return s.withSpareStep(Steps{
		s.nodesStep().titled("Three nodes"), s.codeStep().titled("A recovery code"), s.slotStep().titled("A slot"), s.keyStep().titled("A key"),
		s.backupStep().titled("A backup on another machine"), s.drillStep().titled("A drill"), s.recipientStep().titled("A recipient for alerts"),
		s.officerStep().titled("A second security officer"), s.factorStep(account).titled("A second factor"),
	})
}

func (s Step) titled(title string) Step {
	s.Title = title
	return s
}

func done(detail string) Step { return Step{State: Done, Detail: detail} }

func open(detail, action, path string) Step {
	return Step{State: Open, Detail: detail, Action: action, Path: path}
}

func unconfirmed(detail, action, path string) Step {
	return Step{State: Unconfirmed, Detail: detail, Action: action, Path: path}
}

func (s *survey) nodesStep() Step {
	const enough = 3
	var joined, online int
	for name, n := range s.State.Nodes {
		if n.Status == model.Connected {
			joined++
			if s.Seen[name].Answers {
				online++
			}
		}
	}

	switch {
	case joined < enough:
		return open(fmt.Sprintf("%d so far. With three, one can fail.", joined), "Add node", "/cluster/invitations")
	case online < enough:
		return unconfirmed(fmt.Sprintf("Only %d of %d %s online.", online, joined, words.Are(online)), "Show nodes", "/cluster")
	case !s.survivesLoss():
		return unconfirmed("Too few nodes with a vote are online for one more to fail.", "Show nodes", "/cluster")
	}

	return done(fmt.Sprintf("%d nodes are online.", online))
}

// survivesLoss reports whether the cluster keeps its majority without any one node.
func (s *survey) survivesLoss() bool {
	voting := slices.DeleteFunc(slices.Clone(s.Status.Voters), func(name string) bool { return !s.Seen[name].Votes() })
	return len(voting)-1 > len(s.Status.Voters)/2
}

// codeStep comes before the first slot, whose tokens could otherwise never have a key domain.
func (s *survey) codeStep() Step {
	if s.backups.Code != nil {
		return done("It opens the backups.")
	}
	step := open("Backups and the slots of CAs need it. Have paper ready.", "Create recovery code", paths.Backups+"/code")
	step.Posts = true
	return step
}

func (s *survey) slotStep() Step {
	var activeSlots int
	for _, slot := range s.figures.Slots {
		if len(slot.Active) > 0 {
			activeSlots++
		}
	}

	switch bare := s.figures.Bare; {
	case s.firstSlot() == "":
		return open("It holds the keys of a program.", "Create slot", "/new-slot")
	case len(bare) > 0:
		return open(fmt.Sprintf("There is none on %s.", bare), "Add slots to "+bare[0], AddSlotsPath(s.Situation, bare[0]))
	case activeSlots == 0 && s.IsOfflineMachine():
		return done("It is closed between ceremonies.")
	case activeSlots == 0:
		return unconfirmed("No slot is active now.", "Show slots", "/slots")
	}

	return done("The cluster has " + words.Plural(len(s.figures.Slots), "slot") + ".")
}

// firstSlot returns a slot that a node has, or "".
func (s *survey) firstSlot() string {
	for _, slot := range s.figures.Slots {
		if slot.Tokens() > 0 {
			return slot.Label
		}
	}
	return ""
}

func (s *survey) keyStep() Step {
	switch k := s.figures.Keys; {
	case k.Usable > 0:
		return done(figures.KeysAre(k.Usable) + " usable.")
	case k.Resting+k.Waiting > 0:
		return done(figures.KeysAre(k.Resting+k.Waiting) + " " + situation.InClosedSlot + ".")
	case k.All > 0:
		return unconfirmed("No key is usable now.", "Show keys", "/keys")
	}

	for _, slot := range s.figures.Slots {
		if slices.Contains(slot.Active, s.Node) {
			return open("Create one, or import it.", "Create key", "/new-key")
		}
	}

	for _, label := range s.SlotLabels() {
		if nodes := s.Tokens(label).Where(situation.Token.Active).Nodes(); len(nodes) > 0 {
			return open("Create one, or import it.", "Create key", s.PageOn(nodes[0], paths.Slot(label)+"/new-key"))
		}
	}
	return open("It needs an active slot first.", "", "")
}

func (s *survey) backupStep() Step {
	b := s.backups
	// Both are the index of a destination off the nodes that has a backup. A working one also has no fault now: the mark of a single
	// destination is gray ("Stored") at best.
	stored := slices.IndexFunc(b.Rows, func(r situation.BackupRow) bool { return !r.Local && !r.Good.IsZero() })
	working := slices.IndexFunc(b.Rows, func(r situation.BackupRow) bool { return !r.Local && !r.Good.IsZero() && r.Mark.Tone == mute })
	switch {
	case b.Code == nil:
		return open("It needs a recovery code first.", "", "")
	case !b.Coverage.Remote && len(s.State.Destinations) == 0:
		return open("Backups on a node are lost with it.", "Add destination", "/backups/new-destination")
	case stored < 0:
		return open("No destination off the nodes has one yet.", "Show destinations", paths.Destinations)
	case working >= 0 && s.figures.Backups.JustChanged && b.LackOnlyLatest(s.Now):
		return done("Stored in " + b.Rows[working].Target + ". A backup of the latest changes follows.")
	case working < 0 || !b.Coverage.Elsewhere:
		return unconfirmed("It is not known to restore everything.", "Show backups", paths.Backups)
	}

	return done("Stored in " + b.Rows[working].Target + ".")
}

func (s *survey) drillStep() Step {
	b := s.backups
	passed := b.Drilled()
	keys := b.Coverage.Drilled
	tested := keys.Verified > 0 || (!keys.Known && passed != nil && passed.Proved > 0) // a drill of an empty backup shows nothing about keys
	switch {
	case b.Newest.IsZero() || s.figures.Keys.All == 0:
		return open("It needs a backup with a key first.", "", "")
	case passed == nil && len(b.Drills) > 0 && b.IsCurrent(b.Drills[0]):
		return open("No drill has restored all keys yet.", "Run a drill", paths.Drills)
	case passed == nil || (passed.Proved == 0 && !tested):
		return open("It shows that a backup can be restored.", "Run a drill", paths.Drills)
	case !b.Drills[0].Good() || len(keys.Failed) > 0:
		return unconfirmed("A later drill has failed.", "Run a drill", paths.Drills)
	case !tested || s.Now.Sub(passed.Time).Abs() >= catalog.DrillInterval:
		return unconfirmed("No recent drill has verified these keys.", "Run a drill", paths.Drills)
	case b.DrilledKeysOnly():
		return unconfirmed("The accounts in the tested backup could not restore the cluster.", "Run a drill", paths.Drills)
	}

	return done("Passed " + words.Relative(passed.Time, s.Now) + ".")
}

func (s *survey) recipientStep() Step {
	reached := map[string]bool{}
	failing := map[string]bool{}
	names := slices.Sorted(maps.Keys(s.State.Recipients))
	for _, r := range s.State.Notices.Recipients {
		reached[r.Name] = !r.Delivered.IsZero()
		names = append(names, r.Name)
		failing[r.Name] = r.Failures > 0
	}

	for _, o := range s.NodeRecipients { // newer than the ledger
		names = append(names, o.Name)
		reached[o.Name] = reached[o.Name] || !o.Delivered.IsZero()
		failing[o.Name] = failing[o.Name] || o.Unusable != "" || o.Failed.After(s.lastDelivery(o))
	}

	works := slices.IndexFunc(names, func(name string) bool { return reached[name] && !failing[name] })
	switch {
	case len(names) == 0:
		return open("Until then, problems are reported to nobody.", "Add recipient", paths.Notifications+"/new")
	case works >= 0:
		return done("A message has reached " + names[works] + ".")
	case slices.ContainsFunc(names, func(name string) bool { return reached[name] }):
		return unconfirmed("Messages cannot be delivered now.", "Show notifications", paths.Notifications)
	}

	return open("No message has reached one yet.", "Send a test", paths.Notifications)
}

// lastDelivery returns when a recipient last accepted a message from any node.
func (s *survey) lastDelivery(o notify.NodeRecipient) time.Time {
	for _, r := range s.State.Notices.Recipients {
		if r.Name == o.Name && r.Delivered.After(o.Delivered) {
			return r.Delivered
		}
	}
	return o.Delivered
}

// officers returns the enabled accounts of security officers.
func (s *survey) officers() (list []model.Account) {
	for _, a := range s.State.Accounts {
		if a.Has(model.SecurityOfficer) && !a.Disabled {
			list = append(list, a)
		}
	}
	return list
}

// officerStep counts only officers who have logged in and chosen a password. Until then, the person who created the account can use it.
func (s *survey) officerStep() Step {
	all := s.officers()
	own := slices.DeleteFunc(slices.Clone(all), func(a model.Account) bool { return a.MustChange })
	switch {
	case len(all) < 2:
		return open("One alone can be locked out, and has nobody to approve.", "Add person", "/new-person?role="+model.SecurityOfficer)
	case len(own) < 2:
		return open("They still have to log in and choose a password.", "Show people", "/people")
	}
	return s.offeringTwoPersonRule(done(fmt.Sprintf("There are %d.", len(own))))
}

// factorStep counts only authenticator apps, because the password alone still logs in to an account with a passkey or certificate.
func (s *survey) factorStep(account string) Step {
	all := s.officers()
	lacking := slices.DeleteFunc(slices.Clone(all), func(a model.Account) bool { return len(a.TOTP.Sealed) > 0 })
	switch {
	case slices.ContainsFunc(lacking, func(a model.Account) bool { return a.Name == account }):
		return open("Your password alone should not be enough to log in.", "Set up authenticator codes", "/account/totp")
	case len(lacking) > 0 || len(all) == 0:
		return open(fmt.Sprintf("%d of %s can log in with a password alone. Each sets it up under “Your account”.",
			len(lacking), words.Plural(len(all), "security officer")), "Show people", "/people")
	}
	return done("Every security officer has one.")
}
