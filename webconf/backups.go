package webconf

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/access/review"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/backups/change"
	"github.com/keyferry/keyferry/internal/backups/sheet"
	"github.com/keyferry/keyferry/internal/console/listing"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/webconf/paths"
)

func backupRoutes() []route {
	return []route{
		getRoute("/backups", cluster.MayView, backupsPage),
		getRoute("/backups/sheet", cluster.MayView, sheetPage),
		postRoute("/backups", cluster.MayMakeBackups, createBackup).selectable("Back up now"),
		postRoute("/backups/file", cluster.MayMakeBackups, fileOf(api.DownloadBackup)).forwardable(),
		postRoute("/backups/plan", cluster.MayManageBackups, planBackups),
		getRoute("/backups/code", cluster.MayManageBackups, recoveryCodePage),
		postRoute("/backups/code", cluster.MayManageBackups, newRecoveryCode),
		postRoute("/backups/code/confirm", cluster.MayManageBackups, confirmRecoveryCode).confirms(review.Access),
		getRoute(changePath, cluster.MayView, changePage),
		postRoute(changePath, cluster.MayMakeBackups, submitChange).confirms(allKinds...),
		getRoute(changeCardsPath+":id", cluster.MayMakeBackups, changeCardsPage),
		postRoute(changeCardsPath+":id", cluster.MayMakeBackups, submitChangeCard),
		getRoute(paths.Drills, cluster.MayView, drillPage).forwardable(),
		postRoute(paths.Drills, cluster.MayDrill, startDrill).limit(maxBackup).forwardable(),
		getRoute(drillCardsPath+":id", cluster.MayDrill, drillCardsPage).forwardable(),
		postRoute(drillCardsPath+":id", cluster.MayDrill, submitDrillCard).forwardable(),
		getRoute(paths.Drills+"/:id", cluster.MayView, drillResultPage),
		getRoute(paths.Drills+"/:id/jws", cluster.MayView, fileOf(api.DownloadDrill)),
		getRoute("/backups/accounts", cluster.MayView, disabledAccountsPage),
		postRoute("/backups/accounts", cluster.MayManageAccounts, enableAccounts).confirms(allKinds...),
	}
}

func backupsPage(c *call) error { return showBackups(c, nil) }

type backupsView struct {
	situation.Backups
	Choice nodeChoice // of "Back up now"
	List   listing.List[nodeBackups]
	Best   nodeBackups // the node whose download has the most keys

	ThroughSoftware []string // see slotsThroughSoftware
	Edition         string   // of the recovery sheet
}

type nodeBackups struct {
	Node    string
	Runs    []situation.BackupRow
	Newest  time.Time
	Lacks   situation.Lack
	Reached bool
	Option  nodeOption
}

// Headings returns the headings of the list, with the action columns if the user may create backups.
func (v backupsView) Headings(may bool) []listing.Heading {
	list := slices.Clone(v.List.Headings)
	if may {
		list = append(list, listing.Heading{Title: "Download", Class: "acts"})
	}
	if may && len(v.Choice.Nodes) > 0 {
		list = slices.Insert(list, 0, listing.Heading{Title: "Select", Class: "pick"})
	}
	return list
}

func showBackups(c *call, f *form) error {
	r, err := c.listing(paths.Backups)
	if err != nil {
		return err
	}
	s := c.look()
	choice := c.chooseNodes("now", func(node string) nodeOffer { return nodeOffer{Selected: reaches(s, node)} })
	return c.show(backupsPageOf(s, s.Restorers(), choice, r, f))
}

func backupsPageOf(s *situation.Situation, people *cluster.Restorers, choice nodeChoice, r listing.Request, f *form) page {
	v, lacks := backupsView{Backups: situation.NewBackups(s), Choice: choice, ThroughSoftware: slotsThroughSoftware(s.State)}, s.BackupLacks()
	v.Coverage.People = people
	v.Edition = sheet.Of(s.State, v.Coverage, s.Now).Edition
	var rows []nodeBackups
	for i, n := range v.Nodes {
		row := nodeBackups{Node: n.Node, Newest: n.Good, Lacks: lacks[n.Node], Reached: reaches(s, n.Node)}
		row.Runs = slices.DeleteFunc(slices.Clone(v.Rows), func(r situation.BackupRow) bool { return r.Node != n.Node })
		if len(choice.Nodes) > 0 {
			row.Option = choice.Nodes[i]
		}
		if fewer := v.Best.Lacks.Keys - row.Lacks.Keys; row.Reached && (v.Best.Node == "" || fewer > 0 || fewer == 0 && n.Node == s.Node) {
			v.Best = row
		}
		rows = append(rows, row)
	}
	type column = listing.Column[nodeBackups]
	v.List = listing.New(r, rows, backupRows,
		column{Title: "Node", Key: "node", Compare: func(a, b nodeBackups) int { return cmp.Compare(a.Node, b.Node) }},
		column{Title: "Last backup in each destination", Key: "time", Compare: func(a, b nodeBackups) int { return a.Newest.Compare(b.Newest) }})
	if f.Of("plan") == nil {
		f = newForm("plan", map[string]string{"every": strconv.Itoa(v.Every), "at": strconv.Itoa(v.At)})
	}
	return page{Name: "backups", Title: "Backups", Nav: paths.Backups, Live: true, Form: f, Data: v}
}

func createBackup(c *call) error {
	c.patience(uploadTime)
	m, err := c.m.Backups.Run(c.Request().Context(), c.actor)
	if err != nil {
		return err
	}
	if len(m.Vouch) == 0 {
		return httperr.Invalid("the backup %s was stored but cannot be restored, because the cluster has a new owner: enter the recovery code again", m.FileName())
	}
	return c.done("/backups", "The backup has been created, stored and read again: "+m.FileName()+words.LeftOut(shown(c, m.LeftOut)))
}

func planBackups(c *call) error {
	f := c.readForm("plan")
	every, err := strconv.Atoi(f.text("every"))
	if err != nil || every < 1 || every > 168 {
		f.fail("every", "Enter a number of hours from 1 to 168.")
	}
	at, err := strconv.Atoi(f.text("at"))
	if err != nil || at < 0 || at > 23 {
		f.fail("at", "Enter an hour from 0 to 23.")
	}
	if !f.ok() {
		return showBackups(c, f)
	}
	if _, err := c.m.Cluster.Apply(c.Request().Context(), &cluster.SetBackupPlan{Every: every, At: at}, c.actor); err != nil {
		return c.again(f, "every", err, showBackups)
	}
	return c.done("/backups", "The schedule has been changed.")
}

type recoveryCodeView struct {
	Code    string        // a new one, which is shown once
	Replace bool          // the page asks whether to create another
	Needs   []change.Task // what that would need
}

func recoveryCodePage(c *call) error {
	return c.show(recoveryCodeOf(recoveryCodeView{Replace: c.QueryParams().Has("replace"), Needs: c.glance().BackupChange().Another}, nil))
}

func showRecoveryCode(c *call, f *form) error { return c.show(recoveryCodeOf(recoveryCodeView{}, f)) }

func recoveryCodeOf(v recoveryCodeView, f *form) page {
	title, guide := "Enter the recovery code", "backups#1-create-the-recovery-code"
	if v.Code != "" {
		title = "Write down the recovery code"
	} else if v.Replace {
		title, guide = "Replace the recovery code", "backups#replace-the-recovery-code"
	}
	return page{Name: "recoverycode", Title: title, Nav: "/backups", Guide: guide, Form: f, Data: v}
}

// newRecoveryCode shows a new recovery code, once. It is typed back on another page, so that it cannot be copied from this one.
func newRecoveryCode(c *call) error {
	f := c.readForm("new")
	text, err := c.m.Backups.NewCode(c.actor, f.text("replace") != "")
	if err != nil {
		return err
	}
	defer clear(text)
	return c.show(recoveryCodeOf(recoveryCodeView{Code: string(text)}, nil))
}

func confirmRecoveryCode(c *call) error {
	f, before := c.readForm("code", "code"), c.m.State().Backup.Code.Digest()
	if err := c.m.Backups.ConfirmCode(c.Request().Context(), c.actor, f.code("code")); err != nil {
		return c.again(f, "code", err, showRecoveryCode)
	}
	next, now := paths.Backups, c.m.State().Backup.Code.Digest()
	if before != "" && before != now {
		next = changePath
	} else if before == "" && len(c.m.State().Slots) == 0 && c.may(cluster.MayManageSlots, "") { // the next of the first steps
		next = "/new-slot"
	}
	return c.done(next, "The recovery code is correct. Nodes now create backups. Check value: "+cluster.CheckValue(now))
}

type disabledAccountsView struct {
	After  *cluster.Restored
	People []disabledAccount
}

type disabledAccount struct {
	Name, FullName string
	Roles          []string
}

func newDisabledAccountsView(s *cluster.State) disabledAccountsView {
	v := disabledAccountsView{After: s.Backup.After}
	for _, name := range s.StillClosed() {
		a := s.Accounts[name]
		v.People = append(v.People, disabledAccount{name, a.FullName, words.RolesWords(a.Roles)})
	}
	return v
}

func disabledAccountsPage(c *call) error { return showDisabledAccounts(c, nil) }

func showDisabledAccounts(c *call, f *form) error {
	return c.show(page{Name: "closed", Title: "Accounts after the restore", Nav: "/backups", Live: true,
		Form: f, Data: newDisabledAccountsView(c.m.State())})
}

// enableAccounts enables the selected accounts. Those that were removed since the backup stay disabled.
func enableAccounts(c *call) error {
	f := c.readForm("open")
	chosen := f.Values["account"]
	if len(chosen) == 0 {
		f.fail("account", "Select at least one account.")
		return showDisabledAccounts(c, f)
	}
	s := c.m.State()
	for _, name := range chosen {
		if !slices.Contains(s.StillClosed(), name) {
			return httperr.Invalid("the account %s is not one that the restore has disabled", clipped(name, 60))
		}
	}
	var waits error
	for _, name := range chosen {
		a := s.Accounts[name]
		cmd := &cluster.PutAccount{Name: name, FullName: a.FullName, Roles: a.Roles, Replaces: &a.Version}
		if _, err := c.m.Cluster.Apply(c.Request().Context(), cmd, c.actor); errors.Is(err, cluster.NeedsApproval) {
			waits = err // continue, so that approval is requested for all
		} else if err != nil {
			return err
		}
	}
	if waits != nil {
		return waits
	}
	return c.done("/backups/accounts", fmt.Sprintf("%s enabled.", words.And(chosen)))
}
