package webconf

import (
	"fmt"
	"net/url"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/node/libraries"
	"github.com/keyferry/keyferry/node/modules"
)

type modulesView struct {
	Node      string
	Modules   []modules.Entry
	Libraries []libraries.Library
}

// NewPath returns the address of the form that registers a module of a library.
func (modulesView) NewPath(l libraries.Library) string {
	return "/hsm/new-module?" + url.Values{"library": {l.ID}}.Encode()
}

var moduleCrumbs = []crumb{{"Modules", "/hsm/modules"}}

func modulesPage(c *call) error {
	v := modulesView{c.m.Name(), c.m.Modules.Entries(), c.m.Node().Libraries()}
	return c.show(page{Name: "modules", Title: "PKCS#11 modules of " + v.Node, Nav: "/hsm", Live: true, Data: v})
}

type newModuleView struct {
	Node    string
	Library libraries.Library
}

func newModulePage(c *call) error {
	return showNewModule(c, newForm("module", map[string]string{"library": c.QueryParam("library")}))
}

func showNewModule(c *call, f *form) error {
	list := c.m.Node().Libraries()
	i := slices.IndexFunc(list, func(l libraries.Library) bool { return l.ID == f.text("library") })
	if i < 0 {
		return &cluster.Error{Code: cluster.NotFound, Message: "this library is not installed on " + c.m.Name()}
	}
	return c.show(page{Name: "newmodule", Title: "Register PKCS#11 module", Nav: "/hsm", Crumbs: moduleCrumbs, Form: f, Data: newModuleView{c.m.Name(), list[i]}})
}

func registerModule(c *call) error {
	f := c.readForm("module", "secret-*")
	q := modules.NewEntry{Library: f.text("library"), Nickname: f.text("nickname"), Settings: map[string]string{}}
	for _, l := range c.m.Node().Libraries() {
		if l.ID != q.Library {
			continue
		}
		for _, s := range l.Asks {
			v := f.text("value-" + s.Name)
			if s.Secret {
				v = f.secret("secret-" + s.Name)
			}
			if v != "" {
				q.Settings[s.Name] = v
			}
		}
	}
	c.patience(httpserve.ModuleTimeout)
	m, err := c.m.Modules.Register(c.Request().Context(), c.actor, q)
	if err != nil {
		return c.again(f, "nickname", err, showNewModule)
	}
	return c.done("/hsm/modules", fmt.Sprintf("Module %s is registered and running. You can create slots on it now.", m.Name))
}

func modulePage(c *call) error { return showModule(c, nil) }

func showModule(c *call, f *form) error {
	name := c.Param("module")
	list := c.m.Modules.Entries()
	i := slices.IndexFunc(list, func(m modules.Entry) bool { return m.Name == name && !m.Configured })
	if i < 0 {
		return &cluster.Error{Code: cluster.NotFound, Message: fmt.Sprintf("nobody has registered a module %q on %s", name, c.m.Name())}
	}
	if f == nil {
		f = newForm("nickname", map[string]string{"nickname": list[i].Nickname})
	}
	return c.show(page{Name: "module", Title: "Module " + name, Nav: "/hsm", Crumbs: moduleCrumbs, Form: f, Data: list[i]})
}

// changeModule changes the nickname, or whether the module runs.
func changeModule(c *call) error {
	f := c.readForm("nickname")
	var q modules.Changes
	note := "Module %s has been renamed."
	if f.Values.Has("nickname") {
		nickname := f.text("nickname")
		q.Nickname = &nickname
	}
	if f.Values.Has("disabled") {
		disabled := f.text("disabled") == "yes"
		q.Disabled = &disabled
		note = map[bool]string{true: "Module %s is disabled. Its slots are closed.", false: "Module %s is running again."}[disabled]
	}
	c.patience(httpserve.ModuleTimeout)
	m, err := c.m.Modules.Change(c.Request().Context(), c.actor, c.Param("module"), q)
	if err != nil {
		return c.again(f, "nickname", err, showModule)
	}
	return c.done("/hsm/modules", fmt.Sprintf(note, m.Name))
}

func removeModule(c *call) error {
	f := c.readForm("remove")
	name := c.Param("module")
	if err := c.m.Modules.Remove(c.Request().Context(), c.actor, name); err != nil {
		return c.again(f, "", err, showModule)
	}
	return c.done("/hsm/modules", fmt.Sprintf("Module %s has been removed. The library is still installed.", name))
}
