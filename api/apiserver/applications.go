package apiserver

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
)

func applicationRoutes() []route {
	return []route{
		handle(api.ListApplications, listApplications),
		handle(api.GetApplication, getApplication),
		handle(api.PutApplication, putApplication),
		handle(api.RemoveApplication, removeApplication),
		handle(api.RestartApplication, restartApplication),
	}
}

func listApplications(c *call, p api.Page) ([]model.App, error) {
	return paginate(c, p, c.m.Apps.List(), func(a model.App) string { return a.Name })
}

func getApplication(c *call, q api.ApplicationRef) (api.GetApplicationResponse, error) {
	app, err := c.m.Apps.Get(q.Application)
	if err != nil {
		return api.GetApplicationResponse{}, err
	}
	r := api.GetApplicationResponse{App: app, States: map[string]api.ApplicationState{}, Files: c.m.Apps.Files(app)}
	for _, s := range c.situation().AppStates(app) {
		r.States[s.Node] = api.ApplicationState{Waits: s.Waits, Again: s.Again, Hold: s.Hold, NoCode: s.NoCode}
	}
	return r, nil
}

func putApplication(c *call, q api.PutApplicationRequest) (model.App, error) {
	if q.Name != nil && *q.Name != q.Application {
		return model.App{}, httperr.Invalid("the body is about application %q, the address about %q", *q.Name, q.Application)
	}

	_, exists := c.m.State().Apps[q.Application]
	if !exists && q.Slots == nil && q.Restart.Kind == "" {
		return model.App{}, httperr.Invalid("a new application needs its slots")
	}

	app := q.App
	app.Name = q.Application
	if q.After != nil {
		app.After = append([]string{}, *q.After...)
	}

	var replaces *uint64
	if q.Version != 0 || q.OnlyNew {
		replaces = &q.Version
	}

	withoutDomain := q.WithDomain != nil && !*q.WithDomain
	err := c.m.PutApp(c.ctx, c.caller(), c.m.Apps.Completed(app), replaces, withoutDomain)
	return c.m.State().Apps[app.Name], err
}

func removeApplication(c *call, q api.ApplicationRef) (r api.RemoveApplicationResponse, err error) {
	slots := c.m.State().Apps[q.Application].Slots
	if err := c.m.Apps.Remove(c.ctx, c.caller(), q.Application); err != nil {
		return r, err
	}
	r.Known = c.m.Apps.AwaitNewCodes(c.ctx, q.Application, slots)
	return r, nil
}

func restartApplication(c *call, q api.ApplicationRef) (acts.RestartResult, error) {
	c.extendDeadline(httpserve.RestartTimeout)
	r, err := c.m.Apps.Restart(c.ctx, c.caller(), q.Application)
	if r.Detail != "" { // it was tried, and the result has the reason for any failure
		return r, nil
	}
	return r, err
}
