package webconf

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/backups/restoreflow"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/restore"
	"github.com/keyferry/keyferry/webconf/paths"
)

// flowPath is the page on which a node of a restored cluster gets its slots and keys.
const flowPath = "/backups/restore"

func flowRoutes() []route {
	return []route{
		getRoute(flowPath, cluster.MayView, func(c *call) error { return showFlow(c, nil) }).forwardable(),
		postRoute(flowPath, cluster.MayManageSlots, continueFlow).limit(maxKeyList).forwardable(),
		postRoute(flowPath+"/files", cluster.MayManageSlots, func(c *call) error { return c.addBackups(flowPath, showFlow) }).
			limit(maxBackup).
			forwardable(),
		postRoute(flowPath+"/card", cluster.MayManageSlots, submitFlowCard).forwardable(),
		postRoute(flowPath+"/stop", cluster.MayTendCodes, stopFlow).forwardable(),
	}
}

type flowView struct {
	restoreflow.View
	Rows     []stepRow
	Outdated bool
	AskCode  bool // for a recovery code
	Modules  []choice
	Open     *restore.Opened // for the template "readcards"
	Prompt   *cardPrompt
}

type stepRow struct {
	restoreflow.Step
	Mark  words.Mark
	Link  crumb
	Field string // the suffix of its fields, if it asks for an authentication code
}

var stepMarks = map[restoreflow.State]words.Mark{
	restoreflow.Pending: {Tone: words.Mute, Icon: "none", Word: "Pending"},
	restoreflow.Working: {Tone: words.Mute, Icon: "sync", Word: "Working"},
	restoreflow.Waiting: {Tone: words.Warn, Icon: "wait", Word: "Waiting"},
	restoreflow.Failed:  {Tone: words.Bad, Icon: "alert", Word: "Failed"},
	restoreflow.Done:    {Tone: words.OK, Icon: "ok", Word: "Done"},
}

func newFlowView(v restoreflow.View, modules []string) flowView {
	view := flowView{View: v, Open: v.Cards, Modules: append([]choice{{Words: "Wait for the earlier module"}}, choices(modules)...)}
	for _, s := range v.Steps {
		row := stepRow{Step: s, Mark: stepMarks[s.State], Link: stepLink(s)}
		if s.Need == restoreflow.Code || s.Need == restoreflow.NewCode {
			row.Field = fmt.Sprintf("%s-%x", s.Need, s.Slot) // a code that was chosen is never tried as the current one
		}
		view.Rows, view.Outdated = append(view.Rows, row), view.Outdated || s.Outdated
	}
	return view
}

// stepLink returns the page that helps a step that waits or has failed.
func stepLink(s restoreflow.Step) crumb {
	if s.State == restoreflow.Failed || s.Need == restoreflow.Person || s.Action == restoreflow.Relock && (s.Need == restoreflow.RecoveryCode || s.Need == restoreflow.Cards) {
		return cmp.Or(map[restoreflow.Action]crumb{
			restoreflow.Create: {"Create slot", "/new-slot?label=" + url.QueryEscape(s.Slot)},
			restoreflow.Share:  {"Give shares", "/activate"},
			restoreflow.Relock: {"Show key domain", paths.Domain(s.Slot)},
			restoreflow.Join:   {"Show key domain", paths.Domain(s.Slot)},
			restoreflow.Import: {"Choose a backup", restorePath},
		}[s.Action], crumb{"Show slot", paths.Slot(s.Slot)})
	}
	return map[restoreflow.Need]crumb{
		restoreflow.Module:   {"Show modules", "/hsm/modules"},
		restoreflow.Account:  {"Enable accounts", "/backups/accounts"},
		restoreflow.Approval: {"Show request", paths.Approval(s.Approval)},
		restoreflow.Files:    {"Dismiss keys", paths.Checklist + "#item-keys"},
	}[s.Need]
}

func flowPageOf(v flowView, f *form) page {
	p := page{Name: "restoreflow", Title: "Restore slots and keys", Nav: "/backups", Guide: "restore-a-cluster", Form: f, Data: v}
	if v.Count(restoreflow.Working) > 0 && !p.Failed() { // not live: the next page may have fields for codes
		p.Refresh = pollSeconds
	}
	return p
}

func (c *call) flow() (restoreflow.View, error) {
	c.patience(uploadTime)
	return c.srv.node.RestoreFlow().View(c.Request().Context(), c.actor)
}

// restoresSlots reports whether this node still lacks slots or keys of a lost cluster.
func (c *call) restoresSlots() bool {
	v, err := c.srv.node.RestoreFlow().View(c.Request().Context(), cluster.Actor{Kind: cluster.ByNode, Name: c.m.Name()})
	return err == nil && !v.Complete()
}

func showFlow(c *call, f *form) error {
	v, err := c.flow()
	if !c.m.State().Unfinished() {
		return c.redirect(paths.Checklist)
	} else if err != nil {
		return err
	}
	view := newFlowView(v, c.m.Node().Modules())
	for _, s := range v.Steps { // before a step stops for it
		later := s.State != restoreflow.Done && (len(v.Files) > 0 || c.m.State().Slots[s.Slot].Domain.ID != "")
		view.AskCode = view.AskCode || later && !v.Unlocked || s.Need == restoreflow.RecoveryCode
	}
	if v.Cards != nil {
		view.Prompt = c.backupPrompt(*v.Cards, flowPath, f)
	}
	return c.show(flowPageOf(view, f))
}

func continueFlow(c *call) error {
	f, flow := c.readForm("flow", "recovery", "code-*", "new-code-*", "again-*"), c.srv.node.RestoreFlow()
	v, err := c.flow()
	if err != nil {
		return err
	}
	answers := restoreflow.Answers{Module: f.text("module"), Outdated: f.text("outdated") != ""}
	for _, row := range newFlowView(v, nil).Rows {
		if row.Field == "" || f.secret(row.Field)+f.secret("again-"+row.Field) == "" {
			continue
		}
		if row.Need == restoreflow.NewCode {
			if err := node.CheckCode(f.code(row.Field)); err != nil {
				f.fail(row.Field, "Slot %s: %s", row.Slot, words.Sentence(err.Error()))
			}
			f.twice(row.Field, "again-"+row.Field, "authentication code of "+row.Slot)
		}
		answers.Codes = append(answers.Codes, restoreflow.SlotCode{Slot: row.Slot, Code: f.code(row.Field)})
	}
	if f.secret("recovery") != "" {
		if err := flow.Unlock(c.actor, f.code("recovery")); err != nil {
			return c.again(f, "recovery", err, showFlow)
		}
	}
	if !f.ok() {
		return showFlow(c, f)
	}
	if err := flow.Continue(c.actor, answers); err != nil {
		return c.again(f, "", err, showFlow)
	}
	return c.redirect(flowPath)
}

// addBackups streams the uploaded files to disk. It keeps the usable ones, and names the others.
func (c *call) addBackups(next string, show func(*call, *form) error) error {
	f, chosen := &form{Name: "file", status: http.StatusUnprocessableEntity}, 0
	c.patience(uploadTime)
	for part, err := range httpserve.Parts(c) {
		if err != nil {
			httpserve.DrainBody(c)
			return c.again(f, "package", err, show)
		}
		if part.FileName() == "" || strings.HasSuffix(part.FileName(), backup.AuditSuffix) {
			continue
		}
		chosen++
		c.patience(uploadTime)
		if _, err := c.srv.node.RestoreFlow().Add(part); err != nil {
			f.fail("", "The file %s is not used. %s", clipped(part.FileName(), 100), words.Sentence(c.settle(httperr.Expose(err)).Message))
		}
	}
	if chosen == 0 {
		f.fail("package", "Choose the backups to upload.")
	}
	if !f.ok() {
		return show(c, f)
	}
	return c.redirect(next)
}

func submitFlowCard(c *call) error {
	v, err := c.flow()
	if err != nil || v.Cards == nil {
		return cmp.Or(err, acts.Refuse("the restore needs no smart card from you now: open its page again"))
	}
	return c.giveCard(v.Cards.ID, flowPath, showFlow, func() error { return c.done(flowPath, "The card has been read.") })
}

func stopFlow(c *call) error {
	c.srv.node.RestoreFlow().Stop()
	return c.done(flowPath, "The node has forgotten the codes. It keeps the files, so you can continue later.")
}
