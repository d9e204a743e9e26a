package explore

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// crashes are the variants of a restore in which the daemon is killed. Each function returns the moments that a machine has reached, and the
// daemon is killed once at each.
var crashes = map[string]func(*machine) []string{
	"crash-state":   (*machine).stateMoments,
	"crash-tokens":  func(m *machine) []string { return m.tokenMoments(0, slotNames...) },
	"crash-objects": func(m *machine) []string { return m.tokenMoments(1, slotNames...) },
	"crash-steps":   (*machine).stepMoments,
}

// tokenMoments returns a moment for each token that exists with some objects. The first ones are the node's own keys, which it creates
// before the cluster has recorded the token.
func (m *machine) tokenMoments(objects int, labels ...string) (moments []string) {
	for _, label := range labels {
		dir := findToken(m.path("tokens"), label)
		if dir == "" {
			continue
		}

		files, _ := filepath.Glob(dir + "/*.object") // the pattern is valid
		if len(files) > objects {                    // one file describes the token
			moments = append(moments, "it sets up the token "+label)
		}
	}
	return moments
}

func (m *machine) stateMoments() []string {
	moments := m.tokenMoments(1, "keyferry-admin")
	for _, name := range []string{"cluster/log.db", "member.json"} {
		if _, err := os.Stat(m.path("data/" + name)); err == nil {
			moments = append(moments, "it has created "+name)
		}
	}
	return moments
}

// stepMoments returns the steps that the node works on, or for which it has asked the custodians.
func (m *machine) stepMoments() (moments []string) {
	var progress struct{ Steps []restoreStep }
	_ = m.get("/restore/progress", &progress) // without an answer, there are no steps
	for _, s := range progress.Steps {
		if s.State == "working" || s.Action == "share" {
			moments = append(moments, "slot "+s.Slot+" is at the step "+s.Action)
		}
	}
	return moments
}

// killAtNextMoment kills the daemon when it reaches a new moment, and returns that. It returns "" if ended is closed first.
func (d *disaster) killAtNextMoment(ended <-chan struct{}) string {
	pause := time.Millisecond
	if d.how == "crash-steps" { // these moments cost the daemon a request
		pause = 10 * time.Millisecond
	}

	for {
		for _, moment := range crashes[d.how](d.m) {
			if !slices.Contains(d.crashed, moment) {
				d.m.kill()
				return moment
			}
		}

		select {
		case <-ended:
			return ""
		case <-time.After(pause):
		}
	}
}

// continueRestore runs the command of the restore. After each crash, it starts the daemon and repeats the command, as the guide says.
func (w *world) continueRestore(d *disaster) ([]restoreStep, error) {
	if crashes[d.how] == nil {
		return w.restoreSteps(d.m, d.input, d.args...)
	}

	for {
		ended := make(chan struct{})
		killed := make(chan string)
		go func() { killed <- d.killAtNextMoment(ended) }()
		steps, err := w.restoreSteps(d.m, d.input, d.args...)
		close(ended)
		moment := <-killed
		if moment == "" {
			return steps, err
		}

		w.note("%s: the daemon was killed when %s", d.m.name, moment)
		d.crashed = append(d.crashed, moment)
		if err := w.startAfterCrash(d.m); err != nil {
			return nil, err
		}
	}
}

// startAfterCrash gives a node that had restored the cluster the time to record its tokens, which it has before a person returns.
func (w *world) startAfterCrash(m *machine) error {
	if err := w.start(m); err != nil {
		return err
	}

	var s status
	if err := m.get("/status", &s); err != nil {
		return err
	}

	var progress struct{ Restored bool }
	if err := m.get("/restore/progress", &progress); err == nil && !progress.Restored && len(s.Nodes) == 0 {
		return nil
	}
	return cmp.Or(w.awaitMember(m), w.eventually(func() error { return w.checkRecorded(m) }))
}

// checkRecorded checks that the cluster lists each token of a node.
func (w *world) checkRecorded(m *machine) error {
	var l slotList
	if err := m.get("/slots", &l); err != nil {
		return err
	}

	for _, here := range l.Here {
		recorded := func(s listedSlot) bool { return s.Label == here.Label && s.Seats[m.name].Mode != "" }
		if !slices.ContainsFunc(l.Slots, recorded) {
			return w.broken(notSettled, "the cluster does not list the token of slot %s", here.Label)
		}
	}
	return nil
}
