package situation

import (
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

// A Ceremony is what people do with an offline machine before they switch it off again. It is derived from the current state.
type Ceremony struct {
	Summary string         `json:"summary"`          // what is left to do, or that the machine can be switched off
	Next    time.Time      `json:"next_by,omitzero"` // when the first CRL or certificate expires, so that the machine is needed again
	Steps   []CeremonyStep `json:"steps"`            // in their order
}

// A CeremonyStep is one step of a ceremony.
type CeremonyStep struct {
	Name  string         `json:"name"` // "clock", "present", "activate", "due", "backup", "close" or "minutes"
	Title string         `json:"title"`
	State string         `json:"state"` // "open", "done", or "manual" if only a person can know
	Lines []CeremonyLine `json:"lines"`

	task string // for the summary, if the step is open
}

// A CeremonyLine is one fact or task of a step.
type CeremonyLine struct {
	Text    string `json:"text"`
	Command string `json:"command,omitempty"` // a command line for it
	Path    string `json:"-"`                 // the page for it
	Action  string `json:"-"`                 // the label of the link to that page
}

// The states of a step.
const (
	StepOpen   = "open"
	StepDone   = "done"
	StepManual = "manual"
)

// IsOpen reports whether something has to be done before the machine is switched off.
func (c Ceremony) IsOpen() bool {
	return slices.ContainsFunc(c.Steps, func(s CeremonyStep) bool { return s.State == StepOpen })
}

// Ceremony returns the next ceremony, or nil unless the cluster is an offline machine. A rehearsal has none, because it is erased.
func (v *Situation) Ceremony() *Ceremony {
	if !v.IsOfflineMachine() || v.State.IsRehearsal() {
		return nil
	}

	expiries := v.expiries()
	clock := v.clockStep()
	due := v.dueStep(expiries)
	backup := v.backupStep()
	closing := v.closeStep()
	needed := due.State == StepOpen || backup.State == StepOpen

	c := &Ceremony{Steps: []CeremonyStep{clock, v.presentStep(needed), v.activateStep(needed), due, backup, closing, minutesStep()}}
	if i := slices.IndexFunc(expiries, func(e expiring) bool { return e.ends.After(v.Now) }); i >= 0 {
		c.Next = expiries[i].ends
	}

	var left []string
	for _, s := range c.Steps {
		if s.State == StepOpen && s.task != "" {
			left = append(left, s.task)
		}
	}

	switch {
	case clock.State == StepOpen:
		c.Summary = "Set the clock before you sign anything."
	case v.State.Unfinished():
		c.Summary = "Finish the restore before you switch this machine off."
	case len(left) > 0:
		c.Summary = "Before you switch this machine off, " + words.And(left) + "."
	case c.Next.IsZero():
		c.Summary = "You can switch this machine off."
	default:
		c.Summary = "You can switch this machine off. It is needed again before " + date(c.Next) + "."
	}
	return c
}

func date(t time.Time) string { return t.UTC().Format(time.DateOnly) }

func (s *CeremonyStep) say(format string, args ...any) {
	s.Lines = append(s.Lines, CeremonyLine{Text: fmt.Sprintf(format, args...)})
}

// ask adds a task, and so opens the step.
func (s *CeremonyStep) ask(task CeremonyLine) {
	s.State = StepOpen
	s.Lines = append(s.Lines, task)
}

// clockStep is never done: the machine can notice that its clock was set back, but not that it is right.
func (v *Situation) clockStep() CeremonyStep {
	s := CeremonyStep{Name: "clock", Title: "Check the clock", State: StepManual}
	now := v.Now.UTC().Format("2006-01-02 15:04 UTC")
	if e, ahead := state.EntryAhead(v.State, v.Now); ahead {
		s.ask(CeremonyLine{Text: fmt.Sprintf("It shows %s, which is before the audit entry of %s.", now, words.Absolute(e.Time)),
			Path: clockGuide, Action: "Set the clock"})
		return s
	}

	s.Lines = []CeremonyLine{{Text: "It shows " + now + ". Compare that with a clock that you trust.", Path: clockGuide, Action: "Set the clock"}}
	if last := state.LastCeremony(v.State); !last.IsZero() {
		s.say("The last ceremony ended on %s, %s.", date(last), v.relative(last))
	}
	return s
}

// activateStep is open only if another step needs a slot, because closed is the normal state.
func (v *Situation) activateStep(needed bool) CeremonyStep {
	s := CeremonyStep{Name: "activate", Title: "Activate", State: StepDone}
	if len(v.Slots) == 0 {
		s.task = "create a slot"
		s.ask(CeremonyLine{Text: "There is no slot yet.", Command: "keyferry slots create LABEL --for root-ca",
			Path: "/new-slot?for=root-ca", Action: "Create slot"})
	}

	for _, t := range v.Slots {
		line := CeremonyLine{Text: "Slot " + t.Label + " is closed. It must be active to sign or to back up.", Action: "Activate"}
		switch {
		case t.State == model.Active:
			s.say("Slot %s is active.", t.Label)
			continue
		case !v.MeantClosed(t.Label, t.Mode, t.State, t.CodeFacts):
			s.task = "repair the slots"
			s.ask(CeremonyLine{Text: "Slot " + t.Label + " does not work: " + words.Stopped(t.Reason), Path: paths.SlotToken(t.Label), Action: "Show slot"})
			continue
		case t.Mode == model.Shared:
			line.Command = "keyferry slots contribute " + text.ShellWord(t.Label) + " --as ACCOUNT"
			line.Path = paths.Activation
		default:
			line.Command = "keyferry slots activate " + text.ShellWord(t.Label)
			line.Path = paths.Slot(t.Label) + "/activate"
		}

		s.Lines = append(s.Lines, line)
		if needed {
			s.State = StepOpen
		} else if s.State == StepDone {
			s.State = StepManual
		}
	}
	return s
}

func (v *Situation) backupStep() CeremonyStep {
	s := CeremonyStep{Name: "backup", Title: "Back up", State: StepDone, task: "back up"}
	b := NewBackups(v)
	c := b.Coverage
	drill := CeremonyLine{Text: "Then drill that file, and say where it is kept.", Command: "keyferry backup drill FILE --kept-at PLACE",
		Path: paths.Drills + "?file", Action: "Run a drill"}

	switch {
	case b.Code == nil:
		s.ask(CeremonyLine{Text: "Backups need a recovery code.", Command: "keyferry backup code", Path: paths.Backups, Action: "Show backups"})
	case slices.ContainsFunc(v.domainProblems(), func(p Problem) bool { return p.Kind == domainLocked.Code }):
		s.ask(CeremonyLine{Text: "First relock the key domains with the previous recovery code or smart cards. Until then, backups lack their keys.",
			Command: "keyferry backup change finish", Path: paths.Backups + "/change", Action: "Finish the change"})
	case len(c.Obstacles) > 0:
		s.ask(CeremonyLine{Text: "No backup could be restored today: " + c.Obstacles[0] + ".", Path: paths.Backups, Action: "Show backups"})
	case !c.Elsewhere:
		lack := "The latest changes are in no backup outside this machine."
		if lacking := c.With(catalog.Missing, catalog.Outdated, catalog.Local); len(lacking) > 0 {
			lack = keysAre(lacking, "in no current backup outside this machine")
		}
		s.ask(CeremonyLine{Text: lack, Command: "keyferry backup create --file FILE", Path: paths.Backups, Action: "Download a backup"})
		s.ask(drill)
	case slices.ContainsFunc(b.drillProblems(v.Now), func(p Problem) bool { return p.Kind == drillDue.Code }):
		drill.Text = "Everything is in a backup outside this machine, but no recent drill has shown that it can be restored."
		s.ask(drill)
	default:
		s.Lines = []CeremonyLine{{Text: "Everything is in a backup outside this machine.", Path: paths.Backups, Action: "Show backups"}}
	}
	return s
}

func (v *Situation) closeStep() CeremonyStep {
	s := CeremonyStep{Name: "close", Title: "Close", State: StepDone, task: "close the slots"}
	var stored []string
	for _, t := range v.Slots {
		switch {
		case t.Mode == model.Generated || t.Kept:
			stored = append(stored, t.Label)
		case t.State == model.Active:
			s.ask(CeremonyLine{Text: "Slot " + t.Label + " is still active.", Command: "keyferry slots deactivate " + text.ShellWord(t.Label),
				Path: paths.Slot(t.Label) + "/deactivate", Action: "Deactivate"})
		}
	}

	for _, label := range stored {
		s.Lines = append(s.Lines, CeremonyLine{Text: "Slot " + label + " cannot be closed: this machine stores its code, and activates it at each start.",
			Command: "keyferry slots mode " + text.ShellWord(label) + " manual",
			Path:    paths.Slot(label) + "/mode", Action: "Change mode"})
		if s.State == StepDone {
			s.State = StepManual
		}
	}

	if len(s.Lines) == 0 {
		s.say("No slot is active.")
	}
	return s
}
