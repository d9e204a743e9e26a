package webconf

import (
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/httperr"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/apps"
)

func apiApplications(c *call) ([]cluster.App, error) { return c.m.Apps.List(), nil }

// applicationState is an application, with how it stands on each node and its codes on this one.
type applicationState struct {
	cluster.App
	States map[string]appNodeState `json:"states"` // by node
	Files  []apps.CodeFile         `json:"files,omitempty"`
}

type appNodeState struct {
	Waits string    `json:"waits_for,omitempty"`
	Again time.Time `json:"again,omitzero"` // when a restart that failed is tried again; of this node only
	Hold  apps.Hold `json:"postponed,omitzero"`
}

func apiApplication(c *call) (applicationState, error) {
	a, err := c.application()
	if err != nil {
		return applicationState{}, err
	}
	s := applicationState{App: a, States: map[string]appNodeState{}, Files: c.m.Apps.Files(a)}
	for _, r := range newApplicationRow(c.look(), a).Runs {
		s.States[r.Node] = appNodeState{r.Waits, r.Again, r.Hold}
	}
	return s, nil
}

func apiPutApplication(c *call) (cluster.App, error) {
	name := c.Param("name")
	a := cluster.App{Name: name} // the body need not repeat it
	if err := c.decode(&a); err != nil {
		return a, err
	}
	if a.Name != name {
		return a, httperr.Invalid("the body is about application %q, the address about %q", a.Name, name)
	}
	var replaces *uint64
	if a.Version != 0 { // it was read before, and may be another one by now
		replaces = &a.Version
	}
	err := c.m.Apps.Put(c.Request().Context(), c.actor, a, replaces)
	return c.m.State().Apps[name], err
}

func apiRemoveApplication(c *call) (nothing, error) {
	return nothing{}, c.m.Apps.Remove(c.Request().Context(), c.actor, c.Param("name"))
}

func apiRestart(c *call, _ struct{}) (acts.RestartResult, error) {
	c.patience(restartTime)
	r, err := c.m.Apps.Restart(c.Request().Context(), c.actor, c.Param("name"))
	if r.Detail != "" { // it was tried
		err = nil
	}
	return r, err
}
