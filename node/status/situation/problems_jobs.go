package situation

import (
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
)

var jobUnfinished = define(Kind{Code: "job_unfinished", severity: Warn, Plain: true, link: showNodes, visible: nodeOnline,
	Says:   "{node} has stopped in the middle of an action on several nodes.",
	plural: "{count} actions on several nodes were not finished.",
	remedy: "The nodes may now differ, for example in their authentication codes. " +
		"Repeat the action on the nodes that are left, because it cannot continue without its codes. The alert ends then, or after seven days."})

// jobProblems reports the jobs for several nodes whose own node has restarted, or is offline.
func (v *Situation) jobProblems() (list []Problem) {
	for _, name := range v.Names() {
		seen := v.Seen[name]
		for _, job := range seen.Health.Unfinished {
			if seen.Answers && !job.Interrupted {
				continue
			}

			job = job.Considering(v.State.Audit)
			job.Done = v.membersAmong(job.Done)
			job.Left = slices.DeleteFunc(v.membersAmong(job.Left), func(node string) bool { return v.isAlike(job, node) })
			if len(job.Left) > 0 {
				list = append(list, v.unfinishedProblem(name, job))
			}
		}
	}
	return list
}

// isAlike reports whether the token of a node has the mode or level that a job has given to others. The audit log does not always show that.
func (v *Situation) isAlike(job acts.Unfinished, node string) bool {
	seats := v.State.Slots[strings.TrimPrefix(job.Object, "slot/")].Seats
	seat, has := seats[node]
	if !has || len(job.Done) == 0 {
		return false
	}

	wanted := seats[job.Done[0]]
	switch job.Act {
	case model.ActSlotSetMode:
		return seat.Mode == wanted.Mode && seat.Kept == wanted.Kept
	case model.ActSeatLevel:
		return seat.Level == wanted.Level
	}
	return false
}

func (v *Situation) membersAmong(nodes []string) []string {
	return slices.DeleteFunc(v.Names(), func(name string) bool { return !slices.Contains(nodes, name) })
}

func (v *Situation) unfinishedProblem(node string, job acts.Unfinished) Problem {
	action := "“" + words.JobWord(job.Act) + "”"
	noun, subject, _ := strings.Cut(job.Object, "/")
	if noun == "cluster" {
		subject = ""
	} else {
		action += " for " + subject
	}

	state := "It is not known to be done on " + some(job.Left)
	if len(job.Done) > 0 {
		state = "It is done on " + some(job.Done) + ", and left on " + some(job.Left)
	}

	p := jobUnfinished.problem(node, subject, job.Job).withText("%s has stopped in the middle of the job %s. %s.", node, action, state)
	if _, exists := v.State.Slots[subject]; !exists || noun != "slot" {
		return p
	}

	// A node that is done would refuse the old code, and its token would count a failed attempt.
	if job.Act == model.ActSlotChangeCode {
		return p.withLink(paths.Slot(subject)+"/code?"+url.Values{"on": job.Left}.Encode(), "Change code")
	}
	return p.withLink(paths.Slot(subject), "Show slot")
}
