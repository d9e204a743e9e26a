package plan

import (
	"cmp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/description"
	"github.com/keyferry/keyferry/node/access/people"
)

func describePerson(p people.Person) (string, description.Person) {
	var roles, groups []string
	for _, r := range p.Roles {
		if len(r.Slots) == 0 {
			roles = append(roles, r.Role)
		}
		for _, slot := range r.Slots {
			roles = append(roles, r.Role+"="+slot)
		}
		if r.Group != "" {
			groups = append(groups, r.Role+"="+r.Group)
		}
	}

	d := description.Person{FullName: &p.FullName, Roles: sorted(roles), Disabled: &p.Disabled}
	if p.Company != nil {
		d.CompanyLogin = new(true)
		d.Groups = sorted(groups)
	}
	return p.Name, d
}

// grants returns the roles and groups of a description as the API takes them.
func grants(roles, groups []string) []model.RoleGrant {
	list := []model.RoleGrant{}
	for _, text := range *sorted(roles) {
		role, slot, limited := strings.Cut(text, "=")
		i := slices.IndexFunc(list, func(r model.RoleGrant) bool { return r.Role == role && len(r.Slots) > 0 })
		if i < 0 {
			i = len(list)
			list = append(list, model.RoleGrant{Role: role, Group: groupOf(role, groups)})
		}
		if limited {
			list[i].Slots = append(list[i].Slots, slot)
		}
	}
	return list
}

func groupOf(role string, groups []string) string {
	for _, text := range groups {
		if group, found := strings.CutPrefix(text, role+"="); found {
			return group
		}
	}
	return ""
}

func accountTopics(names []string) (topics []string) {
	for _, name := range names {
		topics = append(topics, "account/"+name)
	}
	return topics
}

func (p *planner) planPeople() {
	for name, want := range inOrder(p.want.People) {
		p.planPerson(name, want)
	}

	// A renamed person keeps the old account until the new one exists.
	successors := accountTopics(undescribed(p.want.People, p.have.People))
	for _, name := range p.toRemove("people", undescribed(p.have.People, p.want.People), p.want.People != nil) {
		if p.isCaller(name) {
			p.note("The file lacks the account %s, which stays because this API token belongs to it.", name)
			continue
		}
		p.add(Step{Stage: stageRemovals, Action: Remove, Object: named("account", name), needs: successors,
			Call: calling(api.RemovePerson, api.PersonRef{Name: name}), Request: requestFor(&commands.RemoveAccount{Name: name})})
	}
}

// hasToken reports whether the caller is an API token.
func (p *planner) hasToken() bool { return p.cluster.Caller.Token != nil }

func (p *planner) isCaller(account string) bool {
	return p.hasToken() && p.cluster.Caller.Name == account
}

func (p *planner) planPerson(name string, want description.Person) {
	if want.FullName != nil {
		want.FullName = new(strings.TrimSpace(*want.FullName))
	}

	s := Step{Stage: stagePeople, Object: named("account", name)}
	s.Request = requestFor(&commands.PutAccount{Name: name})
	s.Invalid = (&commands.PutAccount{Name: name, FullName: value(want.FullName), Roles: grants(value(want.Roles), value(want.Groups))}).Validate()
	for _, r := range grants(value(want.Roles), nil) {
		for _, slot := range r.Slots {
			s.needs = append(s.needs, slotExists(slot))
		}
	}

	if have, exists := p.have.People[name]; exists {
		p.addChange(p.changedPerson(s, name, have, want))
		return
	}
	p.add(p.newPerson(s, name, want))
}

func (p *planner) newPerson(s Step, name string, want description.Person) Step {
	s.Action = Create
	s.topic = accountTopics([]string{name})[0]
	s.Differences = description.Given(want)
	roles := grants(value(want.Roles), value(want.Groups))
	if value(want.CompanyLogin) {
		s.Obstacle = "A person must create it, because its link is shown only then."
		s.Command = command{"people", "create", name, "--company-login"}.with("full-name", value(want.FullName)).
			with("role", roleFlags(roles)...).with("group", value(want.Groups)...).String()
		return s
	}

	s.Request = s.Request.judging(func(c *commands.PutAccount) fit {
		first := description.Person{FullName: want.FullName, Roles: want.Roles} // a later step disables it
		return fitOf(askedPerson(c, c.Link != nil), first, description.Person{}).provided(c.New)
	})
	s.Call = calling(api.AddPerson, api.AddPersonRequest{Name: name, FullName: value(want.FullName), Roles: roles})
	return p.withSecret(s, command{"people", "reset-password", name})
}

// roleFlags returns the values of --role, which takes each role once.
func roleFlags(roles []model.RoleGrant) (flags []string) {
	for _, r := range roles {
		flags = append(flags, strings.TrimSuffix(r.Role+"="+strings.Join(r.Slots, ","), "="))
	}
	return flags
}

func (p *planner) changedPerson(s Step, name string, have, want description.Person) Step {
	if p.isCaller(name) {
		s.Stage = stageOwnAccount
	}
	if value(want.Disabled) && !value(have.Disabled) { // that must not wait for anything else
		want = description.Person{Disabled: want.Disabled}
		s.needs = nil
		s.Invalid = nil
	}

	if s.Differences = description.Compare(have, description.Person{CompanyLogin: want.CompanyLogin}); len(s.Differences) > 0 {
		s.Obstacle = "A person must change the way of its login, because the link or password is shown only then."
		s.Command = command{"people", "reset-password", name}.String()
		if *want.CompanyLogin {
			s.Command = command{"people", "link", name}.String()
		}
		return s
	}

	q := api.ChangePersonRequest{PersonRef: api.PersonRef{Name: name}, FullName: want.FullName, Disabled: want.Disabled}
	if len(description.Compare(have, description.Person{Roles: want.Roles, Groups: want.Groups})) > 0 {
		q.Roles = new(grants(value(cmp.Or(want.Roles, have.Roles)), value(cmp.Or(want.Groups, have.Groups))))
		q.WithoutGroup = liftedGroups(grants(value(have.Roles), value(have.Groups)), *q.Roles)
	}

	s.Differences = description.Compare(have, want)
	s.Call = calling(api.ChangePerson, q)

	rest := have
	if q.Roles != nil { // a role takes its group with it
		rest.Groups = askedPerson(&commands.PutAccount{Roles: *q.Roles}, true).Groups
	}
	s.Request = s.Request.judging(func(c *commands.PutAccount) fit {
		return fitOf(askedPerson(c, value(have.CompanyLogin)), want, rest).provided(!c.New)
	})
	return s
}

// askedPerson describes the account that a command asks for.
func askedPerson(c *commands.PutAccount, companyLogin bool) description.Person {
	person := people.Person{FullName: c.FullName, Roles: c.Roles, Disabled: c.Disabled}
	if companyLogin {
		person.Company = &people.CompanyAccount{}
	}

	_, d := describePerson(person)
	return d
}

// liftedGroups returns the roles that stay and lose their group. The node would otherwise keep it.
func liftedGroups(have, want []model.RoleGrant) (roles []string) {
	for _, r := range want {
		hadGroup := func(old model.RoleGrant) bool { return old.Role == r.Role && old.Group != "" }
		if r.Group == "" && slices.ContainsFunc(have, hadGroup) {
			roles = append(roles, r.Role)
		}
	}
	return roles
}
