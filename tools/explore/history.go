package explore

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// An outcome is what has happened in one history.
type outcome struct {
	steps      []step   // those that were carried out or refused, up to the one that failed
	done       []string // the actions of the steps that were carried out
	refusals   []string
	skipped    []step
	transcript []string
	dir        string // with the logs of the nodes, if they were kept

	violation *violation
	err       error // why the history has ended without a verdict
}

// play runs steps on a new cluster until next has none left, or one fails.
func play(c conditions, keep bool, next func(*world) (step, bool)) (o outcome) {
	w, err := newWorld(c)
	if err == nil {
		if err = w.setUp(); err != nil {
			err = fmt.Errorf("setting up the cluster: %w", err)
		}
	}

	w.transcript = nil
	for err == nil && !w.ended {
		s, more := next(w)
		if !more {
			break
		}

		err = w.do(s)
		if errors.Is(err, errSkipped) {
			o.skipped = append(o.skipped, s)
			err = nil
			continue
		}

		o.steps = append(o.steps, s)
		if _, broken := errors.AsType[*violation](err); refused(err) && !broken {
			o.refusals = append(o.refusals, fmt.Sprintf("%s: %v", s, err))
			err = nil
		} else if err == nil {
			o.done = append(o.done, s.action)
		}
	}

	o.transcript = w.transcript
	if o.violation, _ = errors.AsType[*violation](err); o.violation == nil {
		o.err = err
	}
	if keep = keep && err != nil; keep {
		o.dir = w.dir
	}
	w.close(keep)
	return o
}

// playRandom runs the history of a seed. It ends with the restore of the cluster.
func playRandom(c conditions, keep bool, seed uint64, length int) outcome {
	chooser := newChooser(seed)
	number := 0
	c.domain = c.program.domains && seed%3 == 0
	return play(c, keep, func(w *world) (step, bool) {
		if number == 0 && c.domain && len(w.transcript) == 0 {
			return step{action: withDomain}, true
		}
		number++
		if number >= length {
			return chooser.ending(w, length+int(seed%1000)), number == length
		}
		return chooser.next(w, number), true
	})
}

// replay runs given steps. Those whose precondition does not hold are skipped.
func replay(c conditions, keep bool, steps []step) outcome {
	c.domain = len(steps) > 0 && steps[0].action == withDomain
	return play(c, keep, func(*world) (s step, more bool) {
		if len(steps) == 0 {
			return s, false
		}
		s = steps[0]
		steps = steps[1:]
		return s, true
	})
}

// shorten leaves out steps of a failed history as long as it fails in the same way, until the time is up. try runs a history.
func shorten(failed outcome, end time.Time, try func([]step) outcome) outcome {
	attempt := func(steps []step) bool {
		if len(steps) == len(failed.steps) || time.Now().After(end) {
			return false
		}
		o := try(steps)
		same := o.violation != nil && o.violation.kind == failed.violation.kind
		if same {
			failed = o
		}
		return same
	}

	if last := failed.steps[len(failed.steps)-1]; last.key != 0 { // a good first guess: the steps with that key
		attempt(slices.DeleteFunc(slices.Clone(failed.steps), func(s step) bool { return s.key != last.key && s.fresh != last.key }))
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

	b.WriteString("Commands, on three nodes with the slots ca (manual) and web (generated), a recovery code, and backups in nas:\n")
	for _, line := range o.transcript {
		fmt.Fprintf(&b, "    %s\n", line)
	}

	if o.dir != "" {
		fmt.Fprintf(&b, "The files of the nodes are in %s.\n", o.dir)
	}
	return b.String()
}
