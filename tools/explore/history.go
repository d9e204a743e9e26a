package explore

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// An outcome is what has happened in one history.
type outcome struct {
	steps      []world.Step // those that were carried out or refused, up to the one that failed
	done       []string     // the actions of the steps that were carried out
	refusals   []string
	skipped    []world.Step
	transcript []string
	dir        string // with the logs of the nodes, if they were kept

	violation *world.Violation
	err       error // why the history has ended without a verdict
}

// play runs steps on a new cluster until next has none left, or one fails.
func play(c world.Conditions, keep bool, next func(*world.World) (world.Step, bool)) (o outcome) {
	prepare := setUp
	if c.Defaults {
		prepare = setUpDefaults
	}

	w, err := world.New(c)
	if err == nil {
		if err = prepare(w); err != nil {
			err = fmt.Errorf("setting up the cluster: %w", err)
		}
	}

	w.Transcript = nil
	for err == nil && !w.Ended {
		s, more := next(w)
		if !more {
			break
		}

		err = do(w, s)
		if errors.Is(err, errSkipped) {
			o.skipped = append(o.skipped, s)
			err = nil
			continue
		}

		o.steps = append(o.steps, s)
		if _, broken := errors.AsType[*world.Violation](err); world.Refused(err) && !broken {
			o.refusals = append(o.refusals, fmt.Sprintf("%s: %v", s, err))
			err = nil
		} else if err == nil {
			o.done = append(o.done, s.Action)
		}
	}

	o.transcript = w.Transcript
	if o.violation, _ = errors.AsType[*world.Violation](err); o.violation == nil {
		o.err = err
	}
	if keep = keep && err != nil; keep {
		o.dir = w.Dir
	}
	w.Close(keep)
	return o
}

// playRandom runs the history of a seed. It ends with the restore of the cluster.
func playRandom(c world.Conditions, keep bool, seed uint64, length int) outcome {
	if c.Defaults {
		return playDefaults(c, keep, seed, length)
	}

	chooser := newChooser(seed)
	number := 0
	c.Domain = seed%3 == 0
	return play(c, keep, func(w *world.World) (world.Step, bool) {
		if number == 0 && c.Domain && len(w.Transcript) == 0 {
			return world.Step{Action: withDomain}, true
		}
		number++
		if number >= length {
			return chooser.ending(w, length+int(seed%1000)), number == length
		}
		return chooser.next(w, number), true
	})
}

// playDefaults runs the history of a seed with defaults. It ends with the loss of a machine, unless no key is confirmed then.
func playDefaults(c world.Conditions, keep bool, seed uint64, length int) outcome {
	chooser := newChooser(seed)
	number := -1
	return play(c, keep, func(w *world.World) (world.Step, bool) {
		number++
		switch {
		case number == 0:
			return world.Step{Action: withDefaults}, true
		case number < length:
			return chooser.nextPlain(w, number), true
		}

		victim := w.Members[chooser.random.IntN(len(w.Members))]
		return world.Step{Action: loseMachine, Node: victim.Name}, number == length
	})
}

// replay runs given steps. Those whose precondition does not hold are skipped.
func replay(c world.Conditions, keep bool, steps []world.Step) outcome {
	c.Domain = len(steps) > 0 && steps[0].Action == withDomain
	c.Defaults = len(steps) > 0 && steps[0].Action == withDefaults
	return play(c, keep, func(*world.World) (s world.Step, more bool) {
		if len(steps) == 0 {
			return s, false
		}
		s = steps[0]
		steps = steps[1:]
		return s, true
	})
}

// shorten leaves out steps of a failed history as long as it fails in the same way, until the time is up. try runs a history.
func shorten(failed outcome, end time.Time, try func([]world.Step) outcome) outcome {
	attempt := func(steps []world.Step) bool {
		if len(steps) == len(failed.steps) || time.Now().After(end) {
			return false
		}
		o := try(steps)
		same := o.violation != nil && o.violation.Kind == failed.violation.Kind
		if same {
			failed = o
		}
		return same
	}

	if last := failed.steps[len(failed.steps)-1]; last.Key != 0 { // a good first guess: the steps with that key
		attempt(slices.DeleteFunc(slices.Clone(failed.steps), func(s world.Step) bool { return s.Key != last.Key && s.Fresh != last.Key }))
	}

	for size := (len(failed.steps) + 1) / 2; size > 0; size /= 2 {
		for to := len(failed.steps) - 1; to > 0; to = min(to-size, len(failed.steps)-1) { // the last step has failed, so it stays
			attempt(slices.Delete(slices.Clone(failed.steps), max(0, to-size), to))
		}
	}
	return failed
}

// String returns the steps in the form that can be replayed, and the commands that a person would type.
func (o outcome) String() string {
	var b strings.Builder
	if o.violation != nil {
		fmt.Fprintf(&b, "%v\n", o.violation)
	} else if o.err != nil {
		fmt.Fprintf(&b, "no verdict: %v\n", o.err)
	}

	b.WriteString("Steps, for \"make explore HISTORY=file\":\n")
	for _, s := range o.steps {
		fmt.Fprintf(&b, "    %s\n", s)
	}

	if len(o.steps) > 0 && o.steps[0].Action == withDefaults {
		b.WriteString("Commands, after \"keyferry init\" on node1:\n")
	} else {
		b.WriteString("Commands, on three nodes with the slots ca (manual) and web (generated), a recovery code, and backups in nas:\n")
	}
	for _, line := range o.transcript {
		fmt.Fprintf(&b, "    %s\n", line)
	}

	if o.dir != "" {
		fmt.Fprintf(&b, "The files of the nodes are in %s.\n", o.dir)
	}
	return b.String()
}
