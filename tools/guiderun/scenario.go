package guiderun

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// A Scenario says how to follow a page. Patterns are regular expressions.
type Scenario struct {
	Sections []string // the headings of the second level that it follows; nil for the whole page

	Start   *Start   // nil for new machines
	Steps   []Step   // one for each block of commands, in the order of the page
	Answers []Answer // for all steps
	Varies  []string // patterns of further values that differ in each run; if one has a group, only that varies
	Secrets []string // patterns of further codes that commands print
}

// A Step runs a block of commands at the terminal of a machine, as root.
type Step struct {
	Block   string       // a part of the commands, which ties the step to them
	Skip    string       // why the block cannot run here; then the page must show no output
	On      string       // the machine; by default the one in a first line such as "# on node2", or else node1
	Also    []string     // further machines, on which the commands must succeed too
	Before  func(*World) // what has happened since the last step
	Answers []Answer
	Fails   bool         // a command ends with a status other than 0
	Until   string       // for commands that only look: a pattern of the output for which the reader waits
	After   func(*World) // what the reader does next, and checks of what the page promises
}

var hiddenCommand = regexp.MustCompile(`(?m)^(\w*\$ |(sudo )?keyferry(-client)? )`)

// Fits checks that the scenario covers all commands and all output of its sections. It runs nothing.
func (s Scenario) Fits(p *Page) error {
	p = p.only(s.Sections)

	var faults []error
	fault := func(b Block, format string, args ...any) {
		faults = append(faults, fmt.Errorf("%s:%d: %s", p.Path, b.Line, fmt.Sprintf(format, args...)))
	}

	for _, b := range p.Others {
		if b.Kind == "text" {
			fault(b, "this output follows no block of the kind sh in its section")
		} else if hiddenCommand.MatchString(b.Text) {
			fault(b, "commands belong in a block of the kind sh, without a prompt")
		}
	}

	for i, l := range p.Listings[:min(len(p.Listings), len(s.Steps))] {
		switch step := s.Steps[i]; {
		case step.Block == "" || !strings.Contains(l.Text, step.Block):
			fault(l.Block, "step %d of the scenario is for a block with %q", i+1, step.Block)
			return errors.Join(faults...)
		case step.Skip != "" && l.Output != nil:
			fault(l.Block, "the scenario skips this block, so the page cannot show its output")
		case step.On != "" && l.machine() != "" && step.On != l.machine():
			fault(l.Block, "the scenario runs this block on %s", step.On)
		}
	}

	if len(p.Listings) > len(s.Steps) {
		fault(p.Listings[len(s.Steps)].Block, "the scenario has no step for this block")
	} else if len(p.Listings) < len(s.Steps) {
		faults = append(faults, fmt.Errorf("%s has no block for the step %q", p.Path, s.Steps[len(p.Listings)].Block))
	}
	return errors.Join(faults...)
}

// Follow runs the commands of the page, and compares their output with it. With update, it writes the output into the page instead.
// common are the answers that all scenarios and starts share.
func (s Scenario) Follow(t *testing.T, p *Page, common []Answer, update bool) {
	if err := s.Fits(p); err != nil {
		t.Fatal(err)
	}

	p = p.only(s.Sections)
	w := newWorld(t, common)
	w.page = p
	s.Start.enter(w)
	w.answers = slices.Concat(s.Answers, common)

	var changed []Block
	defer func() { // also if a later step fails
		if len(changed) > 0 {
			save(t, p, changed)
		}
	}()

	c := newComparison(slices.Concat(s.Secrets, s.Varies))
	for i, step := range s.Steps {
		l := p.Listings[i]
		if step.Before != nil {
			step.Before(w)
		}

		switch out, err := s.run(w, step, l, c); {
		case err != nil && update: // go on, so that one run shows the writer all faults
			t.Error(err)
		case err != nil:
			t.Fatal(err)
		case l.Output == nil:
			if update && out != "" {
				t.Logf("%s:%d: the page does not show this output:\n%s", p.Path, l.Line, out)
			}
		case out == "":
			t.Errorf("%s:%d: these commands print nothing, so remove the block for their output", p.Path, l.Line)
		case c.fits(l.Shown(), out):
		case update:
			b := *l.Output
			b.Text = c.updated(b.Text, out)
			changed = append(changed, b)
		default:
			t.Errorf("%s:%d: the page shows:\n%s\nThe commands print this, which UPDATE=1 writes into the page:\n%s", p.Path, l.Output.Line, l.Shown(), out)
		}

		if step.After != nil {
			step.After(w)
		}
	}
}

// settling is the time that output may need to fit the page, after it has what the reader waits for.
const settling = 10 * time.Second

// run returns the output of a step as the page may show it.
func (s Scenario) run(w *World, step Step, l Listing, c comparison) (string, error) {
	if step.Skip != "" {
		w.Logf("line %d does not run: %s", l.Line, step.Skip)
		return "", nil
	}

	m := w.On(cmp.Or(step.On, l.machine(), "node1"))
	commands := w.toReal(l.Text)
	var r Result
	var out string
	try := func() bool {
		r = m.typed(commands, step.Answers)
		out = disguise(w.toPage(r.Output), s.Secrets)
		return r.Failed == step.Fails && regexp.MustCompile(step.Until).MatchString(out)
	}

	ok := try() || (step.Until != "" && repeat(w.patience(), try))
	if ok && step.Until != "" && l.Shown() != "" && !c.fits(l.Shown(), out) {
		repeat(settling, func() bool {
			ok = try()
			return ok && c.fits(l.Shown(), out)
		})
	}
	if !ok {
		return "", fmt.Errorf("%s:%d: on %s, failed is %t; the step expects %t and %q:\n%s\n%s",
			w.page.Path, l.Line, m.Name, r.Failed, step.Fails, step.Until, l.Text, out)
	}

	for _, name := range step.Also {
		w.On(name).Type(commands, step.Answers...)
	}
	return out, nil
}

// save writes blocks into the page, unless somebody has edited it meanwhile.
func save(t *testing.T, p *Page, changed []Block) {
	if now, err := os.ReadFile(p.Path); err != nil || string(now) != p.with(nil) {
		t.Errorf("%s was changed during the run, so it was not updated", p.Path)
		return
	}
	if err := os.WriteFile(p.Path, []byte(p.with(changed)), 0o644); err != nil {
		t.Error(err)
		return
	}
	for _, b := range changed {
		t.Logf("%s:%d: updated", p.Path, b.Line)
	}
}
