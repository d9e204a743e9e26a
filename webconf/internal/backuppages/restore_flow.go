package backuppages

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/recovery/restoreflow"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/cardprompt"
)

// Once the accounts and settings of a lost cluster are restored, each node gets its slots and keys back in the "flow" of package restoreflow.
// The flow has one step for each slot: the next thing to do for it. This page shows the steps of all nodes, and collects the files,
// codes and cards that they wait for.

type flowView struct {
	restoreflow.View
	Rows     []stepRow
	Outdated bool // the files have some missing keys only with earlier names or certificates
	AskCode  bool // the form asks for the recovery code
	Modules  []base.Choice
	Open     *restore.Opened // for the template "readcards"
	Prompt   *cardprompt.Prompt

	Fields    []codeField
	AskModule bool

	Others  []nodeCard // the other members
	Choices []nodeCard // the other nodes that are not finished, also those that have not joined
	Awaited int        // the number of nodes that have to join
	Absent  []string   // the names that they may have

	Shared   []sharedSlot
	Disabled []disabledAccount // custodians
	Early    bool              // more shared tokens will come, for which the custodians would have to come again
}

// A codeField asks once for the authentication code of a slot.
type codeField struct {
	Slot  string
	New   bool
	Name  string
	Here  bool     // this node needs the code
	Nodes []string // the other nodes that need it
}

type stepRow struct {
	restoreflow.Step
	Mark words.Mark
	Link base.Crumb
}

var stepMarks = map[restoreflow.State]words.Mark{
	restoreflow.Pending: {Tone: words.Mute, Icon: "none", Word: "Pending"},
	restoreflow.Working: {Tone: words.Mute, Icon: "sync", Word: "Working"},
	restoreflow.Waiting: {Tone: words.Warn, Icon: "wait", Word: "Waiting"},
	restoreflow.Failed:  {Tone: words.Bad, Icon: "alert", Word: "Failed"},
	restoreflow.Done:    {Tone: words.OK, Icon: "ok", Word: "Done"},
}

// NewFlowView returns the steps in which the nodes of a restored cluster get their slots and keys.
func NewFlowView(v restoreflow.View, modules []string) flowView {
	view := flowView{View: v, Open: v.Cards, Modules: append([]base.Choice{{Words: "Wait for the earlier module"}}, base.Choices(modules)...)}
	for _, s := range v.Steps {
		view.Rows = append(view.Rows, stepRow{Step: s, Mark: stepMarks[s.State], Link: stepLink(s)})
		view.Outdated = view.Outdated || s.Outdated
		view.askFor(s, "")
	}

	for _, n := range v.Nodes {
		card := newNodeCard(v, n)
		if n.Joined {
			view.Others = append(view.Others, card)
		} else {
			view.Absent = append(view.Absent, n.Node)
		}
		if n.State == restoreflow.Done || v.LedBy != "" {
			continue
		}

		view.Choices = append(view.Choices, card)
		for _, s := range n.Steps {
			view.askFor(s, n.Node)
		}
	}
	return view
}

// askFor adds the field that a step waits for. node is empty for this one.
func (v *flowView) askFor(s restoreflow.Step, node string) {
	v.AskModule = v.AskModule || s.Need == restoreflow.Module
	if s.Need != restoreflow.Code && s.Need != restoreflow.NewCode {
		return
	}

	// The name includes the need, so that a code that was entered as a new one is never tried as the current one.
	name := fmt.Sprintf("%s-%x", s.Need, s.Slot)
	i := slices.IndexFunc(v.Fields, func(f codeField) bool { return f.Name == name })
	if i < 0 {
		i = len(v.Fields)
		v.Fields = append(v.Fields, codeField{Slot: s.Slot, New: s.Need == restoreflow.NewCode, Name: name})
	}

	if node == "" {
		v.Fields[i].Here = true
	} else {
		v.Fields[i].Nodes = append(v.Fields[i].Nodes, node)
	}
}

// Working reports whether the page will change without a person.
func (v flowView) Working() bool {
	return v.Count(restoreflow.Working) > 0 || slices.ContainsFunc(v.Others, func(n nodeCard) bool { return n.State == restoreflow.Working })
}

// Finished reports whether no node that the page shows needs anything more.
func (v flowView) Finished() bool { return v.Complete() && len(v.Choices) == 0 }

// Asks reports whether continuing is the next thing to do. Otherwise the restore waits for nodes or for other people.
func (v flowView) Asks() bool {
	undecided := slices.ContainsFunc(v.Choices, func(n nodeCard) bool { return n.Joined && (n.Problem != "" || (!n.Included && n.By.Kind == "")) })
	stuck := slices.ContainsFunc(v.AllSteps(), func(s restoreflow.Step) bool {
		return s.State == restoreflow.Failed || s.Need == restoreflow.RecoveryCode || s.Need == restoreflow.Decision
	})
	return v.By.Kind == "" || len(v.Fields) > 0 || v.AskModule || v.Outdated || undecided || stuck
}

// stepLink returns the page that helps a step that waits or has failed.
func stepLink(s restoreflow.Step) base.Crumb {
	// A step that has failed or needs a person leads to the page on which its action is done by hand. So does relocking a key domain, when it
	// waits for a recovery code or cards. Any other step leads to the page that provides what it waits for.
	relocks := s.Action == restoreflow.Relock && (s.Need == restoreflow.RecoveryCode || s.Need == restoreflow.Cards)
	if s.State == restoreflow.Failed || s.Need == restoreflow.Person || relocks {
		return cmp.Or(map[restoreflow.Action]base.Crumb{
			restoreflow.Create: {Text: "Create slot", Path: "/new-slot?label=" + url.QueryEscape(s.Slot)},
			restoreflow.Share:  {Text: "Give shares", Path: paths.Activation},
			restoreflow.Relock: {Text: "Show key domain", Path: paths.Domain(s.Slot)},
			restoreflow.Join:   {Text: "Show key domain", Path: paths.Domain(s.Slot)},
			restoreflow.Import: {Text: "Choose a backup", Path: base.RestoreKeysPath},
		}[s.Action], base.Crumb{Text: "Show slot", Path: paths.Slot(s.Slot)})
	}

	need := s.Need
	if len(s.DisabledApprovers) > 0 {
		need = restoreflow.Account
	}
	return map[restoreflow.Need]base.Crumb{
		restoreflow.Module:   {Text: "Show modules", Path: "/hsm/modules"},
		restoreflow.Account:  {Text: "Enable accounts", Path: "/backups/accounts"},
		restoreflow.Approval: {Text: "Show request", Path: paths.Approval(s.Approval)},
		restoreflow.Decision: {Text: "Dismiss keys", Path: paths.Checklist + "#item-keys"},
		restoreflow.Files:    {Text: "Dismiss keys", Path: paths.Checklist + "#item-keys"},
	}[need]
}

// FlowPageOf returns the page on which a node of a restored cluster gets its slots and keys.
func FlowPageOf(v flowView, f *base.Form) base.Page {
	p := base.Page{Name: "restoreflow", Title: "Restore slots and keys", Nav: "/backups", Guide: "restore-from-a-backup#restore-a-lost-cluster", Form: f, Data: v}
	// Reload the whole page instead of updating it live, because the next page may have fields for codes, and those pages have no script.
	if v.Working() && !p.Failed() {
		p.Refresh = base.PollSeconds
	}
	return p
}

// viewFlow leaves out the other nodes if the user is logged in on one of them. Root there could otherwise order this node to send it codes.
func viewFlow(c *base.Call) (restoreflow.View, error) {
	c.ExtendDeadline(base.UploadTime)
	if c.Via != nil {
		return c.Console.Node.RestoreFlow().View(c.Request().Context(), c.Actor)
	}
	return c.Console.Node.RestoreFlow().Overview(c.Request().Context(), c.Actor)
}

func showFlow(c *base.Call, f *base.Form) error {
	v, err := viewFlow(c)
	state := c.Member.State()
	if !state.Unfinished() {
		return c.SeeOther(paths.Checklist)
	} else if err != nil {
		return err
	}

	view := NewFlowView(v, c.Member.Node().Modules())
	view.AskCode = needsRecoveryCode(view, state)
	if c.Via == nil {
		view.Awaited = restoreflow.Awaited(state)
		view.addCustodians(state)
	}

	if sent := f.Of("flow"); sent != nil {
		for i, n := range view.Choices {
			view.Choices[i].Selected = sent.Has("include", n.Node)
		}
	}
	if v.Cards != nil {
		view.Prompt = cardprompt.ForBackup(c, *v.Cards, base.RestoreFlowPath, f)
	}
	return c.Show(FlowPageOf(view, f))
}

// needsRecoveryCode reports whether a step waits for the code, or may need it later to open a file or a key domain.
func needsRecoveryCode(v flowView, state *state.State) bool {
	later := len(v.Files) > 0 && !v.Complete()
	for _, s := range v.AllSteps() {
		if s.Need == restoreflow.RecoveryCode {
			return true
		}
		later = later || (state.Slots[s.Slot].Domain.ID != "" && (s.State != restoreflow.Done || len(v.Absent) > 0))
	}
	return later && !v.Unlocked
}

func continueFlow(c *base.Call) error {
	f := c.ReadForm("flow", "recovery", "code-*", "new-code-*", "again-*")
	flow := c.Console.Node.RestoreFlow()
	v, err := viewFlow(c)
	if err != nil {
		return err
	}

	answers := restoreflow.Answers{Module: f.Text("module"), Outdated: f.Text("outdated") != "", OtherKeys: f.Text("other-keys") != ""}
	if f.Text("others") != "" && c.Via == nil { // see viewFlow
		answers.Others = &restoreflow.Others{Nodes: f.Values["include"]}
	}
	for _, field := range NewFlowView(v, nil).Fields {
		field.read(c, f, &answers)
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

// read adds the code that was entered in the field to the answers.
func (field codeField) read(c *base.Call, f *base.Form, answers *restoreflow.Answers) {
	if f.Secret(field.Name)+f.Secret("again-"+field.Name) == "" {
		return
	}

	code := f.Code(field.Name)
	if field.New {
		if err := node.CheckRestoredCode(code); err != nil {
			f.Fail(field.Name, "Slot %s: %s", field.Slot, words.Sentence(err.Error()))
		}
		f.Twice(field.Name, "again-"+field.Name, "authentication code of "+field.Slot)
	}

	if field.Here {
		answers.Codes = append(answers.Codes, restoreflow.SlotCode{Slot: field.Slot, Code: code})
	}
	if answers.Others != nil && (field.New || len(field.Nodes) > 0) { // nodes that join later need a new code too
		answers.Others.Codes = append(answers.Others.Codes, restoreflow.OtherCode{Slot: field.Slot, Code: bytes.Clone(code), New: field.New})
	}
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
		if _, err := c.Console.Node.RestoreFlow().Add(c.Actor, part.FileName(), part); err != nil {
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
	return cardprompt.GiveToBackup(c, v.Cards.ID, base.RestoreFlowPath, base.RestoreFlowPath, showFlow, func() error {
		return c.Done(base.RestoreFlowPath, "This request has enough cards.")
	})
}

func stopFlow(c *base.Call) error {
	note := "The restore is stopped, and its codes are forgotten. The files stay, so you can continue later."
	if silent := c.Console.Node.RestoreFlow().StopEverywhere(c.Request().Context(), c.Actor); len(silent) > 0 {
		note += " " + words.And(silent) + " did not answer, and will forget them within two minutes."
	}
	return c.Done(base.RestoreFlowPath, note)
}
