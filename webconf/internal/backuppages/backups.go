package backuppages

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/recovery/change"
	"github.com/keyferry/keyferry/node/recovery/sheet"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/listing"
	"github.com/keyferry/keyferry/webconf/internal/slotpages"
)

// backupRows is the number of nodes, drills or keys in escrow on one page.
const backupRows = 50

func backupsPage(c *base.Call) error { return showBackups(c, nil) }

// A BackupsView is the data of the page of backups.
type BackupsView struct {
	situation.Backups
	Choice base.NodeChoice // of "Back up now"
	List   listing.List[nodeBackups]
	Best   nodeBackups // the reachable node whose download has the most keys

	ThroughSoftware []string // see slotpages.SlotsThroughSoftware
	Edition         string   // of the recovery sheet
}

// A nodeBackups is the row of one node in the list of backups.
type nodeBackups struct {
	Node    string
	Runs    []situation.BackupRow // its last backup in each destination
	Newest  time.Time
	Lacks   situation.Lack  // the keys that a new backup of this node would not contain
	Reached bool            // a form can act on the node now
	Option  base.NodeOption // its checkbox for "Back up now"
}

// Headings returns the headings of the list, with the action columns if the user may create backups.
func (v BackupsView) Headings(may bool) []listing.Heading {
	list := slices.Clone(v.List.Headings)
	if may {
		list = append(list, listing.Heading{Title: "Download", Class: "acts"})
	}
	if may && len(v.Choice.Nodes) > 0 {
		list = slices.Insert(list, 0, listing.Heading{Title: "Select", Class: "pick"})
	}
	return list
}

func showBackups(c *base.Call, f *base.Form) error {
	if c.Member.State().IsRehearsal() { // it has no backups
		return c.SeeOther(base.RehearsalPath)
	}

	r, err := c.Listing(paths.Backups)
	if err != nil {
		return err
	}
	s := c.LoadSituation()
	choice := c.ChooseNodes("now", func(node string) base.NodeOffer { return base.NodeOffer{Selected: base.Reaches(s, node)} })
	return c.Show(BackupsPageOf(s, s.Restorers(), choice, r, f))
}

// BackupsPageOf returns the page of backups.
func BackupsPageOf(s *situation.Situation, people *model.Restorers, choice base.NodeChoice, r listing.Request, f *base.Form) base.Page {
	v := BackupsView{Backups: situation.NewBackups(s), Choice: choice, ThroughSoftware: slotpages.SlotsThroughSoftware(s.State)}
	lacks := s.BackupLacks()
	v.Coverage.People = people

	v.Edition = sheet.Of(s.State, v.Coverage, s.Now).Edition
	var rows []nodeBackups
	for i, n := range v.Nodes {
		row := nodeBackups{Node: n.Node, Newest: n.Good, Lacks: lacks[n.Node], Reached: base.Reaches(s, n.Node)}
		row.Runs = slices.DeleteFunc(slices.Clone(v.Rows), func(r situation.BackupRow) bool { return r.Node != n.Node })
		if len(choice.Nodes) > 0 {
			row.Option = choice.Nodes[i]
		}
		// The best node is the reachable one that lacks the fewest keys. In a tie, this node wins.
		if fewer := v.Best.Lacks.Keys - row.Lacks.Keys; row.Reached && (v.Best.Node == "" || fewer > 0 || (fewer == 0 && n.Node == s.Node)) {
			v.Best = row
		}
		rows = append(rows, row)
	}

	type column = listing.Column[nodeBackups]
	v.List = listing.New(r, rows, backupRows,
		column{Title: "Node", Key: "node", Compare: func(a, b nodeBackups) int { return cmp.Compare(a.Node, b.Node) }},
		column{Title: "Last backup in each destination", Key: "time", Compare: func(a, b nodeBackups) int { return a.Newest.Compare(b.Newest) }})
	if f.Of("plan") == nil {
		f = base.NewForm("plan", map[string]string{"every": strconv.Itoa(v.Every), "at": strconv.Itoa(v.At)})
	}
	return base.Page{Name: "backups", Title: "Backups", Nav: paths.Backups, Live: true, Form: f, Data: v}
}

func createBackup(c *base.Call) error {
	c.ExtendDeadline(base.UploadTime)
	m, err := c.Member.Backups.Run(c.Request().Context(), c.Caller())
	if err != nil {
		return err
	}

	verdict := c.Member.Backups.Judge(m)
	if verdict.Unrestorable {
		return httperr.Invalid("the backup %s was stored but cannot be restored, because the cluster has a new owner: enter the recovery code again", m.FileName())
	}

	if unsaved := base.Shown(c, verdict.Unsaved); len(unsaved) > 0 {
		c.Warn("No current backup has the " + catalog.Named(unsaved) + ".")
	} else if len(base.Shown(c, verdict.Lacks)) > 0 {
		c.Warn("This backup may lack keys that no other current backup has.")
	}
	return c.Done("/backups", "The backup has been created, stored and read again: "+m.FileName()+words.LeftOut(base.Shown(c, m.LeftOut)))
}

func planBackups(c *base.Call) error {
	f := c.ReadForm("plan")
	every, err := strconv.Atoi(f.Text("every"))
	if err != nil || every < 1 || every > 168 {
		f.Fail("every", "Enter a number of hours from 1 to 168.")
	}

	at, err := strconv.Atoi(f.Text("at"))
	if err != nil || at < 0 || at > 23 {
		f.Fail("at", "Enter an hour from 0 to 23.")
	}
	if !f.OK() {
		return showBackups(c, f)
	}
	if _, err := c.Member.Cluster.Apply(c.Request().Context(), &commands.SetBackupPlan{Every: every, At: at}, c.Caller()); err != nil {
		return c.ShowAgain(f, "every", err, showBackups)
	}
	return c.Done("/backups", "The schedule has been changed.")
}

// A RecoveryCodeView is the data of the page that creates or confirms a recovery code.
type RecoveryCodeView struct {
	Code    string // a new one, which is shown once
	Spare   string // the spare code of that, if it has one
	Replace bool   // the page asks whether to create another
	Current bool   // the form also asks for the code that is replaced
}

func recoveryCodePage(c *base.Call) error {
	return c.Show(RecoveryCodeOf(RecoveryCodeView{Replace: c.QueryParams().Has("replace"), Current: c.Member.Backups.IsReplacing(c.Actor)}, nil))
}

func showRecoveryCode(c *base.Call, f *base.Form) error {
	return c.Show(RecoveryCodeOf(RecoveryCodeView{Current: c.Member.Backups.IsReplacing(c.Actor)}, f))
}

// RecoveryCodeOf returns the page that creates or confirms a recovery code.
func RecoveryCodeOf(v RecoveryCodeView, f *base.Form) base.Page {
	title := "Enter the recovery code"
	guide := "backups#1-create-the-recovery-code"
	if v.Code != "" {
		title = "Write down the recovery code"
	} else if v.Replace {
		title = "Replace the recovery code"
		guide = "backups#replace-the-recovery-code"
	}
	return base.Page{Name: "recoverycode", Title: title, Nav: "/backups", Guide: guide, Secret: v.Code != "", Form: f, Data: v}
}

// newRecoveryCode shows a new recovery code, once. It is typed back on another page, so that it cannot be copied from this one.
func newRecoveryCode(c *base.Call) error {
	f := c.ReadForm("new")
	replace := f.Text("replace") != ""
	if replace {
		ctx := c.Request().Context()
		change.ShowSteps(c.Caller(), c.Glance().BackupChange())
		if err := c.Member.Backups.ReviewNewCode(ctx, c.Caller()); err != nil {
			return err
		}
	}

	text, err := c.Member.Backups.NewCode(c.Actor, replace)
	if err != nil {
		return err
	}
	defer clear(text)

	spare, err := c.Member.Backups.SpareOf(text)
	if err != nil {
		return err
	}
	defer clear(spare)
	return c.Show(RecoveryCodeOf(RecoveryCodeView{Code: string(text), Spare: string(spare)}, nil))
}

func confirmRecoveryCode(c *base.Call) error {
	f := c.ReadForm("code", "code", "current")
	before := c.Member.State().Backup.Code.Digest()
	err := c.Member.Backups.ReplaceCode(c.Request().Context(), c.Caller(), f.Code("code"), f.Code("current"))
	if _, wrong := errors.AsType[backups.WrongCurrent](err); wrong {
		return c.ShowAgain(f, "current", err, showRecoveryCode)
	}
	if err != nil {
		return c.ShowAgain(f, "code", err, showRecoveryCode)
	}

	next := paths.Backups
	now := c.Member.State().Backup.Code.Digest()
	if before != "" && before != now {
		next = base.ChangeCodePath
	} else if before == "" && len(c.Member.State().Slots) == 0 && c.May(model.MayManageSlots, "") { // the next step of the setup
		next = "/new-slot"
	}

	done := "The recovery code is correct."
	if warning := ownerWarning(c.Member.State()); warning != "" {
		c.Warn(warning)
	} else {
		done += " Nodes now create backups."
	}
	return c.Done(next, done+" The check value is "+model.CheckValue(now)+": write it on the paper, too.")
}

// ownerWarning returns a warning if the recovery code that was just entered has not confirmed the new owner, or "".
func ownerWarning(s *state.State) string {
	switch {
	case s.Cluster.Next != nil:
		return "The owner of the cluster is being replaced, and the new owner has yet to certify " + words.And(s.Awaited()) + ". " +
			"Once it has, automatic backups stop until you enter the recovery code again."
	case !catalog.Possible(s):
		return "The owner of the cluster was replaced just after you entered the recovery code. Automatic backups stop until you enter it again."
	}
	return ""
}

type disabledAccountsView struct {
	After  *model.Restored
	People []disabledAccount
}

type disabledAccount struct {
	Name, FullName string
	Roles          []string
}

// NewDisabledAccountsView lists the accounts that a restore has disabled.
func NewDisabledAccountsView(s *state.State) disabledAccountsView {
	v := disabledAccountsView{After: s.Backup.After}
	for _, name := range s.StillClosed() {
		a := s.Accounts[name]
		v.People = append(v.People, disabledAccount{name, a.FullName, words.RolesWords(a.Roles)})
	}
	return v
}

func disabledAccountsPage(c *base.Call) error { return showDisabledAccounts(c, nil) }

func showDisabledAccounts(c *base.Call, f *base.Form) error {
	return c.Show(base.Page{Name: "closed", Title: "Accounts after the restore", Nav: "/backups", Live: true,
		Form: f, Data: NewDisabledAccountsView(c.Member.State())})
}

// enableAccounts enables the selected accounts. Those that were removed since the backup stay disabled.
func enableAccounts(c *base.Call) error {
	f := c.ReadForm("open")
	chosen := f.Values["account"]
	if len(chosen) == 0 {
		f.Fail("account", "Select at least one account.")
		return showDisabledAccounts(c, f)
	}
	if err := enableClosed(c, chosen); err != nil {
		return err
	}
	return c.Done("/backups/accounts", fmt.Sprintf("%s enabled.", words.And(chosen)))
}

// enableClosed enables accounts that the restore has disabled.
func enableClosed(c *base.Call, chosen []string) error {
	s := c.Member.State()
	for _, name := range chosen {
		if !slices.Contains(s.StillClosed(), name) {
			return httperr.Invalid("the account %s is not one that the restore has disabled", base.Clipped(name, 60))
		}
	}

	var waits error
	for _, name := range chosen {
		a := s.Accounts[name]
		cmd := &commands.PutAccount{Name: name, FullName: a.FullName, Roles: a.Roles, Replaces: &a.Version}
		if _, err := c.Member.Cluster.Apply(c.Request().Context(), cmd, c.Caller()); errors.Is(err, model.NeedsApproval) {
			waits = err // continue, so that approval is requested for all
		} else if err != nil {
			return err
		}
	}

	return waits
}
