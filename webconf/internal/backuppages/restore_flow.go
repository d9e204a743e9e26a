package backuppages

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/internal/backups/restoreflow"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/restore"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/cardprompt"
	"github.com/keyferry/keyferry/webconf/paths"
)

// Once the accounts and settings of a lost cluster are restored, each node gets its slots and keys back in the "flow" of package restoreflow.
// The flow has one step for each slot: the next thing to do for it. This page shows the steps, and collects the files, codes and cards that
// they wait for.

type flowView struct {
	restoreflow.View
	Rows     []stepRow
	Outdated bool // the files have some missing keys only with earlier names or certificates
	AskCode  bool // the form asks for the recovery code
	Modules  []base.Choice
	Open     *restore.Opened // for the template "readcards"
	Prompt   *cardprompt.Prompt
}

type stepRow struct {
	restoreflow.Step
	Mark  words.Mark
	Link  base.Crumb
	Field string // the suffix of its fields, if it asks for an authentication code
}

var stepMarks = map[restoreflow.State]words.Mark{
	restoreflow.Pending: {Tone: words.Mute, Icon: "none", Word: "Pending"},
	restoreflow.Working: {Tone: words.Mute, Icon: "sync", Word: "Working"},
	restoreflow.Waiting: {Tone: words.Warn, Icon: "wait", Word: "Waiting"},
	restoreflow.Failed:  {Tone: words.Bad, Icon: "alert", Word: "Failed"},
	restoreflow.Done:    {Tone: words.OK, Icon: "ok", Word: "Done"},
}

// NewFlowView returns the steps in which a node of a restored cluster gets its slots and keys.
func NewFlowView(v restoreflow.View, modules []string) flowView {
	view := flowView{View: v, Open: v.Cards, Modules: append([]base.Choice{{Words: "Wait for the earlier module"}}, base.Choices(modules)...)}
	for _, s := range v.Steps {
		row := stepRow{Step: s, Mark: stepMarks[s.State], Link: stepLink(s)}
		if s.Need == restoreflow.Code || s.Need == restoreflow.NewCode {
			// The name includes the need, so that a code that was entered as a new one is never tried as the current one.
			row.Field = fmt.Sprintf("%s-%x", s.Need, s.Slot)
		}
		view.Rows = append(view.Rows, row)
		view.Outdated = view.Outdated || s.Outdated
	}
	return view
}

// stepLink returns the page that helps a step that waits or has failed.
func stepLink(s restoreflow.Step) base.Crumb {
	// A step that has failed or needs a person leads to the page on which its action is done by hand. So does relocking a key domain, when it
	// waits for a recovery code or cards. Any other step leads to the page that provides what it waits for.
	if s.State == restoreflow.Failed || s.Need == restoreflow.Person || (s.Action == restoreflow.Relock && (s.Need == restoreflow.RecoveryCode || s.Need == restoreflow.Cards)) {
		return cmp.Or(map[restoreflow.Action]base.Crumb{
			restoreflow.Create: {Text: "Create slot", Path: "/new-slot?label=" + url.QueryEscape(s.Slot)},
			restoreflow.Share:  {Text: "Give shares", Path: "/activate"},
			restoreflow.Relock: {Text: "Show key domain", Path: paths.Domain(s.Slot)},
			restoreflow.Join:   {Text: "Show key domain", Path: paths.Domain(s.Slot)},
			restoreflow.Import: {Text: "Choose a backup", Path: base.RestoreKeysPath},
		}[s.Action], base.Crumb{Text: "Show slot", Path: paths.Slot(s.Slot)})
	}

	return map[restoreflow.Need]base.Crumb{
		restoreflow.Module:   {Text: "Show modules", Path: "/hsm/modules"},
		restoreflow.Account:  {Text: "Enable accounts", Path: "/backups/accounts"},
		restoreflow.Approval: {Text: "Show request", Path: paths.Approval(s.Approval)},
		restoreflow.Decision: {Text: "Dismiss keys", Path: paths.Checklist + "#item-keys"},
		restoreflow.Files:    {Text: "Dismiss keys", Path: paths.Checklist + "#item-keys"},
	}[s.Need]
}

// FlowPageOf returns the page on which a node of a restored cluster gets its slots and keys.
func FlowPageOf(v flowView, f *base.Form) base.Page {
	p := base.Page{Name: "restoreflow", Title: "Restore slots and keys", Nav: "/backups", Guide: "restore-a-cluster", Form: f, Data: v}
	// Reload the whole page instead of updating it live, because the next page may have fields for codes, and those pages have no script.
	if v.Count(restoreflow.Working) > 0 && !p.Failed() {
		p.Refresh = base.PollSeconds
	}
	return p
}

func viewFlow(c *base.Call) (restoreflow.View, error) {
	c.ExtendDeadline(base.UploadTime)
	return c.Console.Node.RestoreFlow().View(c.Request().Context(), c.Actor)
}

func showFlow(c *base.Call, f *base.Form) error {
	v, err := viewFlow(c)
	if !c.Member.State().Unfinished() {
		return c.SeeOther(paths.Checklist)
	} else if err != nil {
		return err
	}

	view := NewFlowView(v, c.Member.Node().Modules())
	for _, s := range v.Steps {
		// An unfinished step may need the recovery code to open a file or a key domain. Ask for the code before the step stops for it.
		later := s.State != restoreflow.Done && (len(v.Files) > 0 || c.Member.State().Slots[s.Slot].Domain.ID != "")
		view.AskCode = view.AskCode || (later && !v.Unlocked) || s.Need == restoreflow.RecoveryCode
	}

	if v.Cards != nil {
		view.Prompt = cardprompt.ForBackup(c, *v.Cards, base.RestoreFlowPath, f)
	}
	return c.Show(FlowPageOf(view, f))
}

func continueFlow(c *base.Call) error {
	f := c.ReadForm("flow", "recovery", "code-*", "new-code-*", "again-*")
	flow := c.Console.Node.RestoreFlow()
	v, err := viewFlow(c)
	if err != nil {
		return err
	}

	answers := restoreflow.Answers{Module: f.Text("module"), Outdated: f.Text("outdated") != "", OtherKeys: f.Text("other-keys") != ""}
	for _, row := range NewFlowView(v, nil).Rows {
		if row.Field == "" || f.Secret(row.Field)+f.Secret("again-"+row.Field) == "" {
			continue
		}
		if row.Need == restoreflow.NewCode {
			if err := node.CheckCode(f.Code(row.Field)); err != nil {
				f.Fail(row.Field, "Slot %s: %s", row.Slot, words.Sentence(err.Error()))
			}
			f.Twice(row.Field, "again-"+row.Field, "authentication code of "+row.Slot)
		}
		answers.Codes = append(answers.Codes, restoreflow.SlotCode{Slot: row.Slot, Code: f.Code(row.Field)})
	}

	if f.Secret("recovery") != "" {
		if err := flow.Unlock(c.Actor, f.Code("recovery")); err != nil {
			return c.ShowAgain(f, "recovery", err, showFlow)
		}
	}

	if !f.OK() {
		return showFlow(c, f)
	}
	if err := flow.Continue(c.Actor, answers); err != nil {
		return c.ShowAgain(f, "", err, showFlow)
	}
	return c.SeeOther(base.RestoreFlowPath)
}

// addBackups streams the uploaded files to disk. It keeps the usable ones, and names the others.
func addBackups(c *base.Call, next string, show func(*base.Call, *base.Form) error) error {
	f := &base.Form{Name: "file", Status: http.StatusUnprocessableEntity}
	chosen := 0
	c.ExtendDeadline(base.UploadTime)
	for part, err := range httpserve.Parts(c) {
		if err != nil {
			httpserve.DrainBody(c)
			return c.ShowAgain(f, "package", err, show)
		}
		if part.FileName() == "" || strings.HasSuffix(part.FileName(), backup.AuditSuffix) {
			continue
		}
		chosen++
		c.ExtendDeadline(base.UploadTime)
		if _, err := c.Console.Node.RestoreFlow().Add(part); err != nil {
			f.Fail("", "The file %s is not used. %s", base.Clipped(part.FileName(), 100), words.Sentence(c.Explain(httperr.Expose(err)).Message))
		}
	}

	if chosen == 0 {
		f.Fail("package", "Choose the backups to upload.")
	}
	if !f.OK() {
		return show(c, f)
	}
	return c.SeeOther(next)
}

func submitFlowCard(c *base.Call) error {
	v, err := viewFlow(c)
	if err != nil || v.Cards == nil {
		return cmp.Or(err, acts.Refuse("the restore needs no smart card from you now: open its page again"))
	}
	return cardprompt.GiveToBackup(c, v.Cards.ID, base.RestoreFlowPath, showFlow, func() error { return c.Done(base.RestoreFlowPath, "The card has been read.") })
}

func stopFlow(c *base.Call) error {
	c.Console.Node.RestoreFlow().Stop()
	return c.Done(base.RestoreFlowPath, "The node has forgotten the codes. It keeps the files, so you can continue later.")
}
