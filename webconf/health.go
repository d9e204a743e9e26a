package webconf

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// HealthPath is the prefix of the endpoints for load balancers.
const HealthPath = "/health/"

// healthRoutes need no login, so their answers are fixed words without any name.
func healthRoutes() []base.Route {
	return []base.Route{
		base.Get(HealthPath+"live", base.Public, live),
		base.Head(HealthPath+"live", base.Public, live),
		base.Get(HealthPath+"ready", base.Public, ready),
		base.Head(HealthPath+"ready", base.Public, ready),
	}
}

// Health serves the endpoints for load balancers in every state of the node. They call no HSM and no other node.
func (s *Server) Health() http.Handler {
	return s.console.Router(healthRoutes(), func(*base.Call) error { return nil }, func(c *base.Call, err error) {
		status := httperr.Classify(err).Status
		c.String(status, http.StatusText(status)+"\n")
	})
}

func isHealthCheck(r *http.Request) bool { return strings.HasPrefix(r.URL.Path, HealthPath) }

func live(c *base.Call) error { return c.String(http.StatusOK, "live\n") }

func ready(c *base.Call) error {
	want, ok := parseReadinessQuery(c.Request().URL.RawQuery)
	if !ok {
		return c.String(http.StatusBadRequest, "the only parameters are slot=NAME and majority=true\n")
	}
	if why := readinessOf(c).notReadyReason(want); why != "" {
		return c.String(http.StatusServiceUnavailable, fmt.Sprintf("not ready: %s\n", why))
	}
	return c.String(http.StatusOK, "ready\n")
}

// readinessQuery holds the conditions that a load balancer requires of a node besides membership.
type readinessQuery struct {
	slots    []string
	majority bool
}

// parseReadinessQuery refuses unknown parameters: a mistyped one must not weaken the check unnoticed.
func parseReadinessQuery(query string) (d readinessQuery, ok bool) {
	values, err := url.ParseQuery(query)
	if err != nil {
		return d, false
	}

	for name, list := range values {
		switch {
		case name == "slot" && !slices.Contains(list, ""):
			d.slots = list
		case name == "majority" && slices.Equal(list, []string{"true"}):
			d.majority = true
		default:
			return d, false
		}
	}

	return d, true
}

// healthFacts holds the facts from which readiness is derived. The zero value is a new node.
type healthFacts struct {
	sealed, member, removed, joined, majority bool

	modules map[string]modules.Health
	slots   []slots.View
	overdue []acts.Overdue
}

func readinessOf(c *base.Call) healthFacts {
	m := c.Member
	if m == nil {
		return healthFacts{sealed: errors.Is(c.NoMember, nodekey.ErrSealed)}
	}
	return healthFacts{
		member: true, removed: m.StillMember() != nil, joined: m.State().Nodes[m.Name()].Status == model.Connected, majority: m.Cluster.Status().Quorum,
		modules: m.Node().ModuleHealth(), slots: m.Slots.Here(), overdue: m.Overdue(),
	}
}

// notReadyReason returns the first reason why the node is not ready, or "".
func (v healthFacts) notReadyReason(want readinessQuery) string {
	switch {
	case v.sealed:
		return "sealed"
	case !v.member:
		return "new"
	case v.removed:
		return "removed"
	case !v.joined:
		return "joining"
	case want.majority && !v.majority:
		return "no majority"
	case slices.ContainsFunc(want.slots, func(label string) bool { return !v.usable(label) }):
		return "slot not open" // also if there is no such slot
	case len(want.slots) > 0: // the failure of another HSM is no reason to stop signing with these slots
		return ""
	}

	for _, m := range v.modules {
		if !m.Up {
			return "module down"
		}
	}
	return ""
}

// usable reports whether a slot is open on this node and its HSM responds.
func (v healthFacts) usable(label string) bool {
	open := func(s slots.View) bool {
		return s.Label == label && s.State == model.Active && v.modules[s.Module].Up
	}
	hangs := func(o acts.Overdue) bool {
		return o.What == acts.DueKeys && o.Name == label && o.Cause == acts.CauseHSM
	}
	return slices.ContainsFunc(v.slots, open) && !slices.ContainsFunc(v.overdue, hangs)
}
