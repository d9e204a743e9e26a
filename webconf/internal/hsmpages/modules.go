package hsmpages

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"

	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/hsms/libraries"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A ModulesView is the data of the list of modules.
type ModulesView struct {
	Node      string
	Modules   []modules.Entry
	Libraries []libraries.Library
}

// NewPath returns the address of the form that registers a module of a library.
func (ModulesView) NewPath(l libraries.Library) string {
	return "/hsm/new-module?" + url.Values{"library": {l.ID}}.Encode()
}

// ModuleCrumbs are the breadcrumbs of the pages below the list of modules.
var ModuleCrumbs = []base.Crumb{{Text: "Modules", Path: "/hsm/modules"}}

func modulesPage(c *base.Call) error {
	v := ModulesView{c.Member.Name(), c.Member.Modules.Entries(), c.Member.Node().Libraries()}
	return c.Show(base.Page{Name: "modules", Title: "PKCS#11 modules of " + v.Node, Nav: "/hsm", Live: true, Data: v})
}

// A NewModuleView is the data of the form that registers a module.
type NewModuleView struct {
	Node    string
	Library libraries.Library
}

func newModulePage(c *base.Call) error {
	return showNewModule(c, base.NewForm("module", map[string]string{"library": c.QueryParam("library")}))
}

func showNewModule(c *base.Call, f *base.Form) error {
	list := c.Member.Node().Libraries()
	i := slices.IndexFunc(list, func(l libraries.Library) bool { return l.ID == f.Text("library") })
	if i < 0 {
		return &model.Error{Code: model.NotFound, Message: "this library is not installed on " + c.Member.Name()}
	}
	return c.Show(base.Page{Name: "newmodule", Title: "Register PKCS#11 module", Nav: "/hsm", Crumbs: ModuleCrumbs, Form: f,
		Data: NewModuleView{c.Member.Name(), list[i]}})
}

func registerModule(c *base.Call) error {
	f := c.ReadForm("module", "secret-*")
	q := modules.NewEntry{Library: f.Text("library"), Nickname: f.Text("nickname"), Settings: map[string]string{}}
	for _, l := range c.Member.Node().Libraries() {
		if l.ID != q.Library {
			continue
		}
		for _, s := range l.Asks {
			v := f.Text("value-" + s.Name)
			if s.Secret {
				v = f.Secret("secret-" + s.Name)
			}
			if v != "" {
				q.Settings[s.Name] = v
			}
		}
	}

	c.ExtendDeadline(httpserve.ModuleTimeout)
	m, err := c.Member.Modules.Register(c.Request().Context(), c.Caller(), q)
	if err != nil {
		return c.ShowAgain(f, "nickname", err, showNewModule)
	}
	return c.Done("/hsm/modules", fmt.Sprintf("Module %s is registered and running. You can create slots on it now.", m.Name))
}

func modulePage(c *base.Call) error { return showModule(c, nil) }

func showModule(c *base.Call, f *base.Form) error {
	name := c.Param("module")
	list := c.Member.Modules.Entries()
	i := slices.IndexFunc(list, func(m modules.Entry) bool { return m.Name == name && !m.Configured })
	if i < 0 {
		return &model.Error{Code: model.NotFound, Message: fmt.Sprintf("nobody has registered a module %q on %s", name, c.Member.Name())}
	}
	current := base.NewForm("nickname", map[string]string{"nickname": list[i].Nickname, "budget": ""})
	if list[i].CallBudget > 0 {
		current.Values.Set("budget", strconv.Itoa(list[i].CallBudget))
	}
	if f == nil {
		f = current
	} else if f.Name == current.Name {
		f = f.FilledFrom(current)
	}
	return c.Show(base.Page{Name: "module", Title: "Module " + name, Nav: "/hsm", Crumbs: ModuleCrumbs, Form: f, Data: list[i]})
}

// maxCallBudget is the node's limit, which the form checks first so that the error is shown at its field.
const maxCallBudget = 1000

// changeModule changes the nickname, the budget of calls, or whether the module runs.
func changeModule(c *base.Call) error {
	f := c.ReadForm("nickname")
	var q modules.Changes
	note := "Module %s has been renamed."
	if f.Values.Has("nickname") {
		nickname := f.Text("nickname")
		q.Nickname = &nickname
	}

	if f.Values.Has("disabled") {
		disabled := f.Text("disabled") == "yes"
		q.Disabled = &disabled
		note = map[bool]string{true: "Module %s is disabled. Its slots are closed.", false: "Module %s is running again."}[disabled]
	}

	if f.Values.Has("budget") {
		note = "The settings of module %s have been saved."
		calls, err := strconv.Atoi(cmp.Or(f.Text("budget"), "0"))
		if err != nil || calls < 0 || calls > maxCallBudget {
			f.Fail("budget", "Enter a number of calls from 1 to %d, or nothing for the default.", maxCallBudget)
			return showModule(c, f)
		}
		q.CallBudget = &calls
	}

	c.ExtendDeadline(httpserve.ModuleTimeout)
	m, err := c.Member.Modules.Change(c.Request().Context(), c.Caller(), c.Param("module"), q)
	if err != nil {
		return c.ShowAgain(f, "nickname", err, showModule)
	}
	return c.Done("/hsm/modules", fmt.Sprintf(note, m.Name))
}

func removeModule(c *base.Call) error {
	f := c.ReadForm("remove")
	name := c.Param("module")
	if err := c.Member.Modules.Remove(c.Request().Context(), c.Caller(), name); err != nil {
		return c.ShowAgain(f, "", err, showModule)
	}
	return c.Done("/hsm/modules", fmt.Sprintf("Module %s has been removed. The library is still installed.", name))
}
