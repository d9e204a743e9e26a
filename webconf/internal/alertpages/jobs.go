package alertpages

import (
	"cmp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/members/forward"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/forwardpages"
	"github.com/keyferry/keyferry/webconf/internal/listing"
)

// Rows of one page.
const (
	mostJobs    = 50
	mostJobKeys = 200 // of one import's report
)

func jobsPage(c *base.Call, r listing.Request) error {
	list, err := c.Member.Jobs.List()
	if err != nil {
		return err
	}
	list = base.Shown(c, list)
	p := base.Page{Name: "jobs", Title: "Jobs on " + c.Member.Name(), Nav: "/jobs", Live: true, Data: listing.New(r, list, mostJobs, JobColumns...)}
	if slices.ContainsFunc(list, func(j acts.Job) bool { return j.State == acts.JobRunning }) {
		p.Refresh = 3
	}
	return c.Show(p)
}

// JobColumns are the columns of the list of jobs.
var JobColumns = []listing.Column[acts.Job]{
	{Title: "Job", Key: "job", Compare: func(a, b acts.Job) int { return cmp.Compare(words.JobWord(a.Work()), words.JobWord(b.Work())) }},
	{Title: "Object", Key: "object", Compare: func(a, b acts.Job) int {
		return listing.CompareNames(base.ObjectName(a.Object), base.ObjectName(b.Object))
	}},
	{Title: "State", Key: "state", Compare: func(a, b acts.Job) int { return cmp.Compare(a.State, b.State) }},
	{Title: "Started", Class: "extra", Key: "started", Compare: func(a, b acts.Job) int { return a.Began.Compare(b.Began) }},
	{Title: "Started by", Class: "extra", Key: "by", Compare: func(a, b acts.Job) int { return cmp.Compare(a.Actor.Name, b.Actor.Name) }},
}

func jobPage(c *base.Call) error {
	id := c.Param("id")
	j, err := c.AwaitJob(id, 0)
	if err != nil {
		return err
	}

	// Whoever has sent the form can also repeat it from there.
	if _, sent := c.Console.Runs.Get(c.Actor.Name, id); sent && c.Via == nil {
		return c.SeeOther(base.ResultsPath(id))
	}

	var staged *coverage.Staged
	if s, err := c.Member.Sync.Get(j.Result); err == nil {
		staged = &s
	}
	v := NewJobView(j, staged)
	if staged != nil && !staged.Auto && j.Report != nil {
		s := c.Glance()
		for _, on := range coverage.ViewPackage(s.State, s.State.Packages[staged.Header.ID], staged, s.Node, s.Now).On {
			if on.State == coverage.PackageWaiting && on.Node != s.Node {
				v.Waiting = append(v.Waiting, on.Node)
			}
		}
	}
	p := base.Page{Name: "job", Title: words.JobWord(j.Work()), Nav: jobTab(j), Data: v}
	if j.State == acts.JobRunning {
		p.Refresh, p.Live = 1, true
	}
	return c.Show(p)
}

// jobOutcome returns the state of a job. An activation that has ended is done only if it has left no slot closed.
func jobOutcome(j acts.Job) words.Mark {
	has := func(results ...string) bool {
		return slices.ContainsFunc(j.Openings, func(o acts.Opening) bool { return slices.Contains(results, o.Result) })
	}
	switch {
	case j.State != acts.JobDone:
	case has(acts.NotOpened, acts.Unreachable):
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Not all activated"}
	case has(acts.Waits):
		return openingMark(acts.Waits)
	case j.RequestedApproval():
		return approvalRequested
	}
	return words.JobMark(j.State)
}

// approvalRequested stays true after the request has ended, as the record of a job must.
var approvalRequested = words.Mark{Tone: words.Mute, Icon: "info", Word: "Approval requested"}

func newTurnRow(turn acts.Turn) turnRow {
	if turn.Request != "" {
		turn.Detail = "" // it says that the request is waiting
		return turnRow{turn, approvalRequested}
	}
	return turnRow{turn, forwardpages.OutcomeMark(forward.Outcome(turn.Result))}
}

type jobView struct {
	Job      acts.Job
	Slot     string
	App      string              // that it restarted
	Test     string              // path of the result of the slot's HSM test
	Drill    string              // path of its result
	Package  *coverage.Staged    // that it made or imported
	Keys     []syncpkg.KeyResult // those with trouble first
	MoreKeys int                 // that are not shown
	Total    int
	Waiting  []string // the other receivers that have not imported the package
	Turns    []turnRow
}

// A turnRow is the result of one node in a job for several.
type turnRow struct {
	acts.Turn
	Mark words.Mark
}

// NewJobView returns the data of a job's page. staged is the package that the job has created, or nil.
func NewJobView(j acts.Job, staged *coverage.Staged) jobView {
	v := jobView{Job: j, Package: staged}
	if noun, label, _ := strings.Cut(j.Object, "/"); noun == "slot" {
		v.Slot = label
		if j.State == acts.JobDone && j.Kind == "test" {
			v.Test = paths.Slot(label) + "/test"
		}
	} else if noun == "app" {
		v.App = label
	} else if noun == "drill" && !j.Ended.IsZero() {
		v.Drill = paths.Drills + "/" + label
	}

	for _, turn := range j.Turns {
		v.Turns = append(v.Turns, newTurnRow(turn))
	}

	if j.Report == nil {
		return v
	}
	keys := slices.Clone(j.Report.Keys)
	slices.SortStableFunc(keys, func(a, b syncpkg.KeyResult) int { return cmp.Compare(len(b.Error), len(a.Error)) })
	v.Total = len(keys)
	v.Keys, v.MoreKeys = keys[:min(len(keys), mostJobKeys)], max(0, len(keys)-mostJobKeys)
	return v
}

// openingMark is what became of a slot on a node.
func openingMark(result string) words.Mark {
	switch result {
	case acts.Opened:
		return words.Mark{Tone: words.OK, Icon: "ok", Word: "Active"}
	case acts.Changed:
		return words.Mark{Tone: words.OK, Icon: "ok", Word: "Changed"}
	case acts.Waits:
		return words.Mark{Tone: words.Mute, Icon: "wait", Word: "Waiting for custodians"}
	case acts.NotTried:
		return words.Mark{Tone: words.Mute, Icon: "info", Word: "Not tried"}
	case acts.Unreachable:
		return words.Mark{Tone: words.Mute, Icon: "unknown", Word: "Offline"}
	}
	return words.Mark{Tone: words.Bad, Icon: "bad", Word: "Not activated"}
}
