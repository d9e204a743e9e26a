package plan

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/description"
	"github.com/keyferry/keyferry/node/coverage/exposure"
)

func (c Cluster) describeApplication(a model.App) (string, description.Application) {
	d := description.Application{Slots: sorted(a.Slots), AllNodes: new(len(a.Nodes) == 0), After: sorted(a.After),
		Restart: new(cmp.Or(a.Restart.Kind, model.RestartNone)), Codes: new(cmp.Or(a.Delivery.Kind, model.DeliverNone))}
	if a.Restart.Target != "" {
		d.RestartTarget = &a.Restart.Target
	}
	if a.Delivery.Kind == model.DeliverFile {
		d.Owner = &a.Delivery.Owner
		d.Group = &a.Delivery.Group
		d.Mode = &a.Delivery.Mode
	}
	if !a.Delivery.Delivers() {
		return a.Name, d
	}

	d.ManualCodes = &a.Delivery.Manual
	if slices.ContainsFunc(a.Slots, func(label string) bool { return exposure.SecrecyWouldGuardCAKeys(c.slot(label)) }) {
		d.Domain = new(false) // somebody has decided that here
	}
	return a.Name, d
}

func applicationTopics(names ...string) (topics []string) {
	for _, name := range names {
		topics = append(topics, "application/"+name)
	}
	return topics
}

func (p *planner) planApplications() {
	for name, want := range inOrder(p.want.Applications) {
		p.planApplication(name, want)
	}

	successors := undescribed(p.want.Applications, p.have.Applications)
	for _, name := range p.toRemove("applications", undescribed(p.have.Applications, p.want.Applications), p.want.Applications != nil) {
		p.add(Step{Stage: stageRemovals, Action: Remove, Object: named("application", name), needs: applicationTopics(successors...),
			Call: calling(api.RemoveApplication, api.ApplicationRef{Application: name}), Request: requestFor(&commands.RemoveApp{Name: name})})
	}
}

func (p *planner) planApplication(name string, want description.Application) {
	old := find(p.cluster.Applications, func(a model.App) bool { return a.Name == name })
	added := slices.DeleteFunc(slices.Clone(value(want.Slots)), func(label string) bool { return slices.Contains(old.Slots, label) })
	q := applicationRequest(name, old, want)
	target := completedApplication(q, old)
	s := Step{Stage: stagePrograms, Action: Create, Object: named("application", name), Differences: description.Given(want),
		topic: applicationTopics(name)[0], needs: slices.Concat(slotTopics(added...), applicationTopics(value(want.After)...)),
		Call: calling(api.PutApplication, q), Invalid: target.Validate(),
		IfRefused: "In the file, the option --domain=false is a line of the application: domain = false."}
	s.Request = requestFor(target).judging(func(c *commands.PutApp) fit {
		c.App.Delivery = c.App.Delivery.Filled()
		_, asked := p.cluster.describeApplication(c.App)
		_, rest := p.cluster.describeApplication(target.App)
		return fitOf(asked, want, rest).provided(slices.Equal(*sorted(c.App.Nodes), *sorted(target.App.Nodes)))
	})

	have, exists := p.have.Applications[name]
	switch {
	case exists && isFalse(want.AllNodes): // people choose its nodes
		want.AllNodes = nil
		fallthrough
	case exists:
		s.Differences = description.Compare(have, want)
		p.addChange(s)
	case isFalse(want.AllNodes):
		s.Call = nil
		s.Obstacle = "A person must choose its nodes."
		s.Command = command{"applications", "create", name}.with("slot", value(want.Slots)...).with("node", "NODES").String()
		p.add(s)
	default:
		p.add(s)
	}
}

// completedApplication returns the command for a call, in which an application keeps what the call leaves out.
func completedApplication(q api.PutApplicationRequest, old model.App) *commands.PutApp {
	app := q.App
	app.Name = q.Application
	app.After = *cmp.Or(q.After, &old.After)
	app.Restart.Kind = cmp.Or(app.Restart.Kind, model.RestartNone)
	app.Delivery = app.Delivery.Filled()
	if app.Slots == nil {
		app.Slots = old.Slots
	}
	if app.Nodes == nil {
		app.Nodes = old.Nodes
	}
	return &commands.PutApp{App: app}
}

// applicationRequest completes the restart and the delivery from the old ones, because the API takes each as a whole.
func applicationRequest(name string, old model.App, want description.Application) api.PutApplicationRequest {
	app := model.App{Slots: value(want.Slots), Restart: old.Restart, Delivery: old.Delivery, Version: old.Version}
	if value(want.AllNodes) {
		app.Nodes = []string{}
	}

	if want.Restart != nil && *want.Restart != old.Restart.Kind {
		app.Restart = model.Restart{Kind: *want.Restart}
	}
	app.Restart.Target = *cmp.Or(want.RestartTarget, &app.Restart.Target)

	d := &app.Delivery
	if want.Codes != nil && *want.Codes != d.Kind {
		*d = model.Delivery{Kind: *want.Codes}
	}
	d.Owner = *cmp.Or(want.Owner, &d.Owner)
	d.Group = *cmp.Or(want.Group, &d.Group)
	d.Mode = *cmp.Or(want.Mode, &d.Mode)
	d.Manual = *cmp.Or(want.ManualCodes, &d.Manual)

	return api.PutApplicationRequest{ApplicationRef: api.ApplicationRef{Application: name}, App: app, After: want.After,
		OnlyNew: old.Name == "", WithDomain: want.Domain}
}
