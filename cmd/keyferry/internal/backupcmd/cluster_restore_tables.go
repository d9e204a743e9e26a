package backupcmd

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/recovery/restoreflow"
)

func restorePlanRows(v restoreflow.View, row func(...any)) {
	p := v.Plan
	for _, line := range restorePreview(p.Cluster) {
		row(line)
	}

	for _, cards := range p.Cards {
		row("Smart cards: " + cards + ".")
	}

	row(fmt.Sprintf("It uses %d of %s:", len(p.Files), base.Count(len(v.Files), "file")))
	for _, f := range p.Files {
		row("  " + f.Title())
	}

	row("")
	row("SLOT", "KEYS", "NEEDS", base.IfEmpty("There are no slots to restore."))
	for _, s := range p.Slots {
		row(s.Slot, s.Keys, cmp.Or(strings.Join(s.Needs, "; "), "-"))
	}

	row("")
	for _, s := range p.Slots {
		for _, gap := range s.Gaps {
			row("Missing in slot " + s.Slot + ": " + gap)
		}
	}

	for _, warning := range p.Warnings {
		row("Warning: " + warning)
	}
}

func progressRows(v restoreflow.View, row func(...any)) {
	stepRows(v.Steps, "", row)
	nodeRows(v.Nodes, row)
}

// stepRows prints the steps of a node. node is empty for this one.
func stepRows(steps []restoreflow.Step, node string, row func(...any)) {
	row("SLOT", "STATE", "")
	for _, s := range steps {
		row(s.Slot, s.State, s.Text)
		for _, problem := range s.Problems {
			row("", "", "- "+problem)
		}

		switch command := commandFor(s); {
		case command == "":
		case node == "" || s.Need == restoreflow.Account || s.Need == restoreflow.Approval || (s.Need == restoreflow.Person && s.Action == restoreflow.Share):
			row("", "", "Use: keyferry "+command)
		default:
			row("", "", "Use on "+node+": keyferry "+command)
		}
	}
}

// commandFor returns the command that helps a step that waits or has failed, or "".
func commandFor(s restoreflow.Step) string {
	if s.InWebConf {
		return ""
	}

	slot := text.ShellWord(s.Slot)
	if s.Action == restoreflow.Import && s.Need == restoreflow.Person && s.State != restoreflow.Failed {
		return "cluster restore DIRECTORY on a node with such a token, or keyferry backup restore FILE --slot " + slot + " --key KEY"
	}

	// The restore does not repeat this step without a person. Name the command that performs the step's action by hand, or else the
	// one that shows the slot.
	if s.State == restoreflow.Failed || s.Need == restoreflow.Person {
		return cmp.Or(map[restoreflow.Action]string{
			restoreflow.Create: "slots create " + slot,
			restoreflow.Share:  "slots contribute --as ACCOUNT",
			restoreflow.Admit:  "slots admit " + slot + " NODE",
			restoreflow.Relock: "domains relock " + slot,
			restoreflow.Join:   "domains join " + slot,
			restoreflow.Import: "backup restore FILE --slot " + slot,
			restoreflow.Copy:   "keys list " + slot + " --why",
		}[s.Action], "slots show "+slot)
	}

	if s.Outdated {
		return "cluster restore FILE, or --outdated"
	}

	// The step waits for something: name the command that provides it.
	return map[restoreflow.Need]string{
		restoreflow.Code:     "cluster restore --code-file " + slot + "=FILE",
		restoreflow.NewCode:  "cluster restore --code-file " + slot + "=FILE",
		restoreflow.Module:   "cluster restore --slot-module NAME",
		restoreflow.Files:    "cluster restore FILE, or keyferry backup checklist dismiss keys --slot " + slot + " --reason TEXT",
		restoreflow.Decision: "cluster restore --other-keys, or keyferry backup checklist dismiss keys --slot " + slot + " --reason TEXT",
		restoreflow.Visit:    "cluster restore",
		restoreflow.Account:  "people enable ACCOUNT",
		restoreflow.Approval: "approvals show " + s.Approval,
	}[s.Need]
}

// restorePreview describes what a backup restores, and who must take part.
func restorePreview(v restore.ClusterView) []string {
	lines := []string{fmt.Sprintf("Cluster %s as of %s (%s), created by %s: %s, %s, %s.",
		v.Cluster, v.Created.Format("2006-01-02 15:04 UTC"), base.Ago(v.Created), v.Node,
		base.Count(len(v.Nodes), "node"), base.Count(len(v.Slots), "slot"), base.Count(len(v.People), "account"))}
	if v.Rehearsal {
		lines = append(lines, "This is a rehearsal: it stores nothing in the destinations, notifies nobody, and serves no client or application.")
	}
	if r := v.Restorers; len(r.Needed) > 0 {
		who := strings.Join(r.Needed, ", ")
		if len(r.Instead) > 0 {
			who += " (others with the same role: " + strings.Join(r.Instead, ", ") + ")"
		}
		lines = append(lines, "Who has to take part: "+who+". The accounts of those who do not will be disabled.")
	}

	if names := v.CompanyAccounts(); len(names) > 0 {
		lines = append(lines, "Company accounts cannot take part, and will be disabled: "+strings.Join(names, ", ")+".")
	}

	for _, step := range v.Restorers.Beyond {
		lines = append(lines, "The cluster had too few approvers for one step: "+step+". Add an approver or change the policy after the restore.")
	}

	if len(v.Clients) > 0 && !v.Rehearsal {
		lines = append(lines, "Clients that will be closed: "+strings.Join(v.Clients, ", ")+".")
	}
	return lines
}
