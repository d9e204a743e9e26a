package explore

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/keyferry/keyferry/tools/explore/world"
)

// crashes are the variants of a restore in which the daemon is killed. Each function returns the moments that a machine has reached, and the
// daemon is killed once at each.
var crashes = map[string]func(*world.Machine) []string{
	"crash-state":   stateMoments,
	"crash-tokens":  func(m *world.Machine) []string { return tokenMoments(m, 0, world.SlotNames...) },
	"crash-objects": func(m *world.Machine) []string { return tokenMoments(m, 1, world.SlotNames...) },
	"crash-steps":   stepMoments,
}

// tokenMoments returns a moment for each token that exists with some objects. The first ones are the node's own keys, which it creates
// before the cluster has recorded the token.
func tokenMoments(m *world.Machine, objects int, labels ...string) (moments []string) {
	for _, label := range labels {
		dir := findToken(m.Path("tokens"), label)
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

func stateMoments(m *world.Machine) []string {
	moments := tokenMoments(m, 1, "keyferry-admin")
	for _, name := range []string{"cluster/log.db", "member.json"} {
		if _, err := os.Stat(m.Path("data/" + name)); err == nil {
			moments = append(moments, "it has created "+name)
		}
	}
	return moments
}

// stepMoments returns the steps that the node works on, or for which it has asked the custodians.
func stepMoments(m *world.Machine) (moments []string) {
	var progress struct{ Steps []restoreStep }
	_ = m.Get("/restore/progress", &progress) // without an answer, there are no steps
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
				d.m.Kill()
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
func continueRestore(w *world.World, d *disaster) ([]restoreStep, error) {
	if crashes[d.how] == nil {
		return restoreSteps(w, d.m, d.input, d.args...)
	}

	for {
		ended := make(chan struct{})
		killed := make(chan string)
		go func() { killed <- d.killAtNextMoment(ended) }()
		steps, err := restoreSteps(w, d.m, d.input, d.args...)
		close(ended)
		moment := <-killed
		if moment == "" {
			return steps, err
		}

		w.Note("%s: the daemon was killed when %s", d.m.Name, moment)
		d.crashed = append(d.crashed, moment)
		if err := startAfterCrash(w, d.m); err != nil {
			return nil, err
		}
	}
}

// startAfterCrash gives a node that had restored the cluster the time to record its tokens, which it has before a person returns.
func startAfterCrash(w *world.World, m *world.Machine) error {
	if err := w.Start(m); err != nil {
		return err
	}

	var s world.Status
	if err := m.Get("/status", &s); err != nil {
		return err
	}

	var progress struct{ Restored bool }
	if err := m.Get("/restore/progress", &progress); err == nil && !progress.Restored && len(s.Nodes) == 0 {
		return nil
	}
	return cmp.Or(awaitMember(w, m), w.Eventually(func() error { return checkRecorded(w, m) }))
}

// checkRecorded checks that the cluster lists each token of a node.
func checkRecorded(w *world.World, m *world.Machine) error {
	var l world.SlotList
	if err := m.Get("/slots", &l); err != nil {
		return err
	}

	for _, here := range l.Here {
		recorded := func(s world.ListedSlot) bool { return s.Label == here.Label && s.Seats[m.Name].Mode != "" }
		if !slices.ContainsFunc(l.Slots, recorded) {
			return w.Broken(world.NotSettled, "the cluster does not list the token of slot %s", here.Label)
		}
	}
	return nil
}
