package peoplepages

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/listing"
)

// A personRow is one account as pages show it.
type personRow struct {
	people.Person
	RoleWords []string
	Me        bool // the account that is logged in
	Linkable  bool // the cluster has an identity provider
}

// NewPersonRow returns an account as the list shows it to the user me.
func NewPersonRow(p people.Person, me string) personRow {
	return personRow{Person: p, RoleWords: words.AccountRoles(p.Roles, p.Withholds), Me: p.Name == me}
}

// Ways says how the person logs in.
func (r personRow) Ways() string {
	ways := []string{"password"}
	if r.Company != nil {
		ways[0] = people.MethodCompany
	}
	for _, f := range r.Factors {
		switch f {
		case model.FactorTOTP:
			ways[0] = "password with authenticator code"
		case model.FactorPasskey:
			ways = append(ways, "passkey")
		case model.FactorCertificate:
			ways = append(ways, "certificate")
		}
	}
	return strings.Join(ways, ", ")
}

// Mark is whether the person can work.
func (r personRow) Mark() words.Mark {
	switch {
	case r.Disabled:
		return words.Mark{Tone: words.Mute, Icon: "none", Word: "Disabled"}
	case r.Company.Obstacle() != "":
		return words.Mark{Tone: words.Warn, Icon: "wait", Word: "Company login: " + r.Company.Obstacle()}
	case len(r.LockedOn) > 0:
		return words.Mark{Tone: words.Warn, Icon: "wait", Word: "Locked on " + words.And(r.LockedOn)}
	case r.Unseen:
		return words.Mark{Tone: words.Warn, Icon: "wait", Word: "No password yet"}
	case r.MustChange:
		return words.Mark{Tone: words.Warn, Icon: "wait", Word: "Temporary password"}
	case slices.ContainsFunc(r.Roles, r.Withholds):
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Role withheld"}
	case len(r.Roles) == 0:
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "No role"}
	}
	return words.Mark{Tone: words.OK, Icon: "ok", Word: "Enabled"}
}

var peopleColumns = []listing.Column[personRow]{
	{Title: "Account", Key: "name", Compare: func(a, b personRow) int { return cmp.Compare(a.Name, b.Name) }},
	{Title: "Roles", Key: "roles", Compare: func(a, b personRow) int { return slices.Compare(a.RoleWords, b.RoleWords) }},
	{Title: "State", Key: "state", Compare: func(a, b personRow) int { return cmp.Compare(a.Mark().Word, b.Mark().Word) }},
	{Title: "Login method", Class: "extra", Key: "method", Compare: func(a, b personRow) int { return cmp.Compare(a.Ways(), b.Ways()) }},
	{Title: "Last login", Class: "extra", Key: "login", Compare: func(a, b personRow) int { return a.LastLogin.Compare(b.LastLogin) }},
}

type peopleView struct {
	List      listing.List[personRow]
	Roles     rolesView
	RolesOpen bool
}

func peoplePage(c *base.Call, r listing.Request) error {
	return c.Show(PeoplePageOf(r, base.Shown(c, c.Member.Accounts.People()), c.Actor.Name, c.QueryParam("open") == "roles"))
}

// PeoplePageOf returns the list of accounts, and the table of roles below it.
func PeoplePageOf(r listing.Request, people []people.Person, me string, rolesOpen bool) base.Page {
	var rows []personRow
	for _, p := range people {
		rows = append(rows, NewPersonRow(p, me))
	}
	v := peopleView{List: listing.New(r, rows, base.ObjectRows, peopleColumns...), Roles: newRolesView(), RolesOpen: rolesOpen}
	return base.Page{Name: "people", Title: "People", Nav: "/people", Live: true, Data: v}
}

// A personFormView is the form that adds or changes an account.
type personFormView struct {
	Person  *personRow // nil: a new one
	Roles   []roleBox
	Company bool // the account uses the company login or, if it is new, can
}

// A roleBox is one role to tick, with the slots that it can be for.
type roleBox struct {
	Role    string
	What    string // it may do
	PerSlot bool
	Slots   []string
}

// roleWhats say what a role is for, where roles are given.
var roleWhats = map[string]string{
	model.SecurityOfficer: "Manages people, roles, policies, nodes and trust, and decides who holds the authentication code of a slot.",
	model.CryptoOfficer:   "Manages slots, keys, packages and applications. Activates and deactivates slots.",
	model.CryptoUser:      "Activates and deactivates slots, and restarts applications.",
	model.Auditor:         "Views everything and exports the audit log, but cannot change anything.",
	model.BackupOperator:  "Views everything, and creates, verifies and downloads backups. Cannot restore them or change how they are protected.",
}

func newRoleBox(role string, slots []string) roleBox {
	box := roleBox{Role: role, What: roleWhats[role]}
	if box.PerSlot = role == model.CryptoOfficer || role == model.CryptoUser; box.PerSlot {
		box.Slots = slots
	}
	return box
}

// PersonFormOf returns a form about an account, or the one that creates an account if p is nil.
func PersonFormOf(s *situation.Situation, p *people.Person, me string, f *base.Form) base.Page {
	var v personFormView
	for _, role := range model.Roles() {
		v.Roles = append(v.Roles, newRoleBox(role, s.State.Labels()))
	}
	if p == nil {
		v.Company = s.State.Provider.Issuer != ""
		return base.Page{Name: "personform", Title: "Add person", Nav: "/people", Form: f, Data: v}
	}
	v.Company = p.Company != nil
	v.Person = new(NewPersonRow(*p, me))
	return base.Page{Name: "personform", Title: "Edit " + p.Name, Nav: "/people", Crumbs: []base.Crumb{{Text: p.Name, Path: paths.Person(p.Name)}},
		Form: f, Data: v}
}

// PersonForm fills the form with what an account is.
func PersonForm(p people.Person) *base.Form {
	f := base.NewForm("person", map[string]string{"full_name": p.FullName, "version": base.VersionText(p.Version)})
	for _, r := range p.Roles {
		f.Values.Add("role", r.Role)
		f.Values["slots-"+r.Role] = r.Slots
		if r.Group != "" {
			f.Values.Set("group-"+r.Role, r.Group)
		}
	}
	return f
}

// rolesOf are the roles that a form gives.
func rolesOf(f *base.Form) []model.RoleGrant {
	roles := []model.RoleGrant{}
	for _, role := range f.Values["role"] {
		roles = append(roles, model.RoleGrant{Role: role, Slots: f.Values["slots-"+role], Group: f.Text("group-" + role)})
	}
	return roles
}

// checkSlotsHaveRoles fails a form that selects slots for a role without the role. The slots of a role that is being taken away may stay selected.
func checkSlotsHaveRoles(f *base.Form, before *base.Form) {
	for _, role := range model.Roles() {
		takenAway := before != nil && len(before.Values["slots-"+role]) > 0
		if len(f.Values["slots-"+role]) > 0 && !f.Has("role", role) && !takenAway {
			f.Fail("roles", "Slots are selected for a role that is not. Select the role too, or clear its slots.")
			return
		}
	}
}

func findPerson(c *base.Call) (people.Person, error) {
	name := c.Param("name")
	p, err := c.Member.Accounts.Person(name)
	return base.Shown(c, p), err
}

func personPage(c *base.Call, p people.Person) error {
	row := NewPersonRow(p, c.Actor.Name)
	row.Linkable = c.Member.State().Provider.Issuer != ""
	return c.Show(base.Page{Name: "person", Title: "Account " + p.Name, Nav: "/people", Live: true, Data: row})
}

func newPersonPage(c *base.Call) error {
	return showNewPerson(c, base.NewForm("person", map[string]string{"role": c.QueryParam("role")}))
}

func showNewPerson(c *base.Call, f *base.Form) error {
	return c.Show(PersonFormOf(c.Glance(), nil, c.Actor.Name, f))
}

// personFormPage shows a form about the account in the path.
func personFormPage(name string) func(*base.Call) error {
	return func(c *base.Call) error {
		p, err := findPerson(c)
		if err != nil {
			return err
		}
		f := PersonForm(p)
		f.Name = name
		return showPerson(c, p, c.CancelledOr(name, f))
	}
}

// showPerson shows the page of a form about an account.
func showPerson(c *base.Call, p people.Person, f *base.Form) error {
	path := paths.Person(p.Name)
	d := base.Dialog{Nav: "/people", Crumbs: []base.Crumb{{Text: p.Name, Path: path}}, Back: path, Action: path + "/" + f.Name}
	switch f.Name {
	case "person":
		return c.Show(PersonFormOf(c.Glance(), &p, c.Actor.Name, f))
	case "password":
		d.Title, d.Button = "Set temporary password for "+p.Name, "Set temporary password"
		d.Once = true
		d.Text = []string{"The current password and authenticator codes stop working, and all sessions and API tokens of the account end now. " +
			"The new password is shown to you once.",
			"The person's invitations, enrollment codes, open exports and waiting requests end too. If there are any, a review names them first."}
		if p.Unseen {
			d.Text = []string{"This is the first password of the account. It is shown to you once."}
		}
		if p.Company != nil {
			d.Warning = "The account becomes a local one. It then stays usable when the person leaves the company, and its roles need no groups."
		}
	case "link":
		d.Title = "Create a link for " + p.Name
		d.Button = "Create link"
		d.Warning = words.LinkWarning(c.Member.Passkeys.Offered())
		d.Once = true
		d.Text = []string{"With the link, the person binds the account to their company login, and can add a passkey. It is shown to you once.",
			"The password, passkeys, certificates and earlier binding of the account stop working, and all its sessions and API tokens end now."}
	case "enable":
		d.Title, d.Button = "Enable "+p.Name, "Enable account"
		d.Text = []string{"The person can log in again, in the same way and with the same roles as before."}
	case "disable":
		d.Title, d.Button, d.Danger = "Disable "+p.Name, "Disable account", true
		d.Text = []string{"All sessions and API tokens of the account end on all nodes, and its approvals no longer count. The person cannot log in until the account is enabled again."}
	case "remove":
		d.Title, d.Button, d.Danger, d.Fields = "Remove "+p.Name, "Remove account", true, []base.Input{base.ConfirmNameInput(p.Name)}
		d.Text = []string{"To lock somebody out, disable the account instead."}
	}
	return c.Show(d.Page(f))
}

// TemporaryPasswordPage shows a password, also one that waits for approval: it is kept nowhere.
func TemporaryPasswordPage(name, password string, err error, next ...base.Crumb) base.Page {
	return base.SecretView{Text: "Give the password to the person directly. At their first login, they must choose their own.",
		Facts: []base.SecretFact{{Name: "Account", Value: name}, {Name: "Password", Value: password, Class: "code"}},
		Links: append([]base.Crumb{{Text: "Back to people", Path: "/people"}}, next...)}.Page("Temporary password of "+name, "/people", err)
}

func newPerson(c *base.Call) error {
	f := c.ReadForm("person")
	checkSlotsHaveRoles(f, nil)
	if !f.Has("company_login", "yes") && slices.ContainsFunc(rolesOf(f), func(r model.RoleGrant) bool { return r.Group != "" }) {
		f.Fail("roles", "A role can require a group only with the company login. Select that above, or clear the group.")
	}
	if !f.OK() {
		return showNewPerson(c, f)
	}

	n := people.NewPerson{Name: f.Text("name"), FullName: f.Text("full_name"), Roles: rolesOf(f)}
	if f.Has("company_login", "yes") {
		return newLinkedPerson(c, f, n)
	}

	password, err := c.Member.Accounts.Add(c.Request().Context(), c.Caller(), n)
	if err != nil && httperr.Approval(err) == "" {
		return c.ShowAgain(f, "name", err, showNewPerson)
	}

	var next []base.Crumb
	if f.Has("role", model.SecurityOfficer) { // a further officer is usually added for the two-person rule
		next = append(next, base.Crumb{Text: "Show policies", Path: "/policies"})
	}
	return c.Show(TemporaryPasswordPage(n.Name, password, err, next...))
}

// personAct does something with an account and goes back to its page.
func personAct(c *base.Call, name string, act func(p people.Person, f *base.Form) (done string, err error)) error {
	p, err := findPerson(c)
	if err != nil {
		return err
	}
	f := c.ReadForm(name)
	done, err := act(p, f)
	switch {
	case f.Outdated(err):
		if p, err = findPerson(c); err != nil {
			return err
		}
		f.Values = PersonForm(p).Values
	case err != nil:
		if err := f.Blame("", err); err != nil {
			return err
		}
	}
	if !f.OK() {
		return showPerson(c, p, f)
	}
	if err := c.Flash(done); err != nil {
		return err
	}
	if _, err := c.Member.Accounts.Person(p.Name); err != nil {
		return c.SeeOther("/people")
	}
	return c.SeeOther(paths.Person(p.Name))
}

func changePerson(c *base.Call) error {
	return personAct(c, "person", func(p people.Person, f *base.Form) (string, error) {
		version, err := f.Version("version")
		if err != nil {
			return "", err
		}

		checkSlotsHaveRoles(f, PersonForm(p))
		if !f.OK() {
			return "", nil // the form is shown again
		}

		change := people.PersonChange{FullName: f.Text("full_name"), Roles: rolesOf(f), Disabled: p.Disabled, Replaces: version}
		done := fmt.Sprintf("Account %s has been saved. Changes take effect immediately on all nodes.", p.Name)
		return done, c.Member.Accounts.Change(c.Request().Context(), c.Caller(), p.Name, change)
	})
}

func disablePerson(c *base.Call) error {
	return personAct(c, "disable", func(p people.Person, _ *base.Form) (string, error) {
		done := fmt.Sprintf("Account %s has been disabled. Its sessions and API tokens have ended.", p.Name)
		return done, c.Member.Accounts.Disable(c.Request().Context(), c.Caller(), p.Name, true)
	})
}

func enablePerson(c *base.Call) error {
	return personAct(c, "enable", func(p people.Person, _ *base.Form) (string, error) {
		return fmt.Sprintf("Account %s has been enabled.", p.Name), c.Member.Accounts.Disable(c.Request().Context(), c.Caller(), p.Name, false)
	})
}

// removePerson wants the name typed, so that nobody removes the wrong one.
func removePerson(c *base.Call) error {
	return personAct(c, "remove", func(p people.Person, f *base.Form) (string, error) {
		if f.Text("name") != p.Name {
			f.Fail("name", "To remove the account, type its name: %s.", p.Name)
			return "", nil
		}
		done := fmt.Sprintf("Account %s has been removed. Its name stays in the audit log.", p.Name)
		return done, c.Member.Accounts.Remove(c.Request().Context(), c.Caller(), p.Name)
	})
}

func resetPerson(c *base.Call, p people.Person) error {
	f := c.ReadForm("password")
	password, err := c.Member.Accounts.ResetPassword(c.Request().Context(), c.Caller(), p.Name)
	if err != nil && httperr.Approval(err) == "" {
		return c.ShowAgain(f, "", err, func(c *base.Call, f *base.Form) error { return showPerson(c, p, f) })
	}
	return c.Show(TemporaryPasswordPage(p.Name, password, err))
}

type rolesView struct {
	Roles  []string
	Rights []rightRow
}

// A rightRow is one line of what each role may do.
type rightRow struct {
	Word    string
	Has     []words.Mark // by role
	Console bool
}

// newRolesView returns the table of the roles and their rights.
func newRolesView() rolesView {
	v := rolesView{Roles: model.Roles()}
	for _, r := range model.Rights() {
		row := rightRow{Word: words.Right(r.Permission), Console: r.Console}
		if row.Word == "" {
			row.Word = string(r.Permission)
		}
		for _, role := range v.Roles {
			has := words.AbilityMark(r.Everyone || slices.Contains(r.Roles, role))
			if has.Tone == words.OK && r.PerSlot && (role == model.CryptoOfficer || role == model.CryptoUser) {
				has.Word = "Yes, in their slots"
			}
			row.Has = append(row.Has, has)
		}
		v.Rights = append(v.Rights, row)
	}
	return v
}
