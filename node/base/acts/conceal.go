package acts

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/access"
)

// These methods are for access.Filter, and are needed where a slot is named in text.

// Conceal hides a job in a hidden slot. One that works on many slots loses what it has done in those.
func (j Job) Conceal(h access.Hidden) (Job, bool) {
	report, shown := access.Filter(h, j.Report)
	openings := access.Shown(h, j.Openings)
	if h.Objects[j.Object] || !shown || (len(openings) == 0 && len(j.Openings) > 0) {
		return j, false
	}
	if len(openings) < len(j.Openings) {
		j.Done = len(openings)
		j.Total = len(openings)
	}

	j.Report = report
	j.Openings = openings
	j.Turns = access.Shown(h, j.Turns)
	j.Log = access.Shown(h, slices.DeleteFunc(slices.Clone(j.Log), func(l JobLine) bool { return h.NamesSlot(l.Text) }))
	j.Error = h.Redact(j.Error)
	if j.Kind == "drill" { // its progress counts and names the keys of all slots
		j.Log = []JobLine{}
		j.Done = 0
		j.Total = 0
		if j.Error != "" {
			j.Error = "the drill has failed; a security officer or an auditor can see why"
		}
	}

	return j, true
}

// Conceal hides a problem with something hidden.
func (f PeerProblem) Conceal(h access.Hidden) (PeerProblem, bool) {
	if h.Subject(f.Subject) || (f.Subject == "" && h.NamesSlot(f.Text)) {
		return f, false
	}
	f.Text = h.Redact(f.Text)
	f.Remedy = h.Redact(f.Remedy)
	if h.Mentions(f.Path) {
		f.Path = ""
		f.Action = ""
	}
	return f, true
}

// Conceal hides a report about something hidden.
func (o Overdue) Conceal(h access.Hidden) (Overdue, bool) {
	o.Why = h.Redact(o.Why)
	return o, !h.Subject(o.Name)
}
