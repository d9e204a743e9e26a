package nodecmd

import (
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/spf13/cobra"
)

// JobsCommand returns "keyferry jobs".
func JobsCommand(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "jobs",
		Short: "List running and finished jobs: packages, activations, new slots and HSM tests",
		Args:  cobra.NoArgs,
		RunE: base.Call(a, api.ListJobs, nil, func(jobs []acts.Job, row func(...any)) {
			row("JOB", "KIND", "OBJECT", "STATE", "PROGRESS", "STARTED", "", base.IfEmpty("No jobs were found."))
			for _, j := range jobs {
				count := "-"
				if isCounted(j) {
					count = fmt.Sprintf("%d/%d", j.Done, j.Total)
				}
				row(j.ID, j.Work(), j.Object, jobState(j), count, base.Ago(j.Began), j.Error)
			}
		}),
	}

	c.AddCommand(&cobra.Command{
		Use:   "show JOB",
		Short: "Show a job with its messages",
		Args:  cobra.ExactArgs(1),
		RunE:  base.Call(a, api.GetJob, base.FromArgs(func(args []string) api.GetJobRequest { return api.GetJobRequest{ID: args[0]} }), jobRows),
	})
	return c
}

// isCounted reports whether a job has numbers to show. One with stages counts steps in only some of them.
func isCounted(j acts.Job) bool { return j.Total > 0 || j.Stage() == "" }

func jobRows(j acts.Job, row func(...any)) {
	row("Job", j.ID)
	row("Kind", j.Work())
	row("Object", j.Object)
	row("Started", base.Ago(j.Began)+" by "+j.Starter().String())
	state := jobState(j)
	if isCounted(j) {
		state += fmt.Sprintf(", %d of %d", j.Done, j.Total)
	}
	row("State", state)
	for _, turn := range j.Turns {
		row("On "+turn.Node, turnText(turn))
	}
	for _, line := range j.Log {
		row("", line.Text)
	}
	if j.Error != "" {
		row("Error", j.Error)
	}
}

func jobState(j acts.Job) string {
	if j.RequestedApproval() {
		return "approval requested"
	}
	return j.State
}

func turnText(turn acts.Turn) string {
	if turn.Request != "" { // it may have ended since
		return "approval requested: " + turn.Request
	}
	return strings.TrimSuffix(turn.Result+": "+turn.Detail, ": ")
}
