package plan

import (
	"reflect"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/description"
	"github.com/keyferry/keyferry/node/access/people"
)

func describePerson(p people.Person) (string, description.Person) {
	var roles []string
	for _, r := range p.Roles {
		if len(r.Slots) == 0 {
			roles = append(roles, r.Role)
		}
		for _, slot := range r.Slots {
			roles = append(roles, r.Role+"="+slot)
		}
	}
	return p.Name, description.Person{FullName: &p.FullName, Roles: sorted(roles), Disabled: &p.Disabled}
}

// grants returns the roles of a description as the API takes them. old are those that the account has.
func grants(roles []string, old []model.RoleGrant) []model.RoleGrant {
	list := []model.RoleGrant{}
	for _, text := range *sorted(roles) {
		role, slot, limited := strings.Cut(text, "=")
		grant := keptConditions(role, slot, old)
		i := slices.IndexFunc(list, func(r model.RoleGrant) bool { return len(r.Slots) > 0 && reflect.DeepEqual(withoutSlots(r), grant) })
		switch {
		case !limited:
			list = append(list, grant)
		case i < 0:
			grant.Slots = []string{slot}
			list = append(list, grant)
		default:
			list[i].Slots = append(list[i].Slots, slot)
		}
	}
	return list
}

// keptConditions returns a role without slots, and with the conditions that a file does not describe, such as a required group. The role
// keeps those that it has for the slot. For a further slot, it gets those that it has for another.
func keptConditions(role, slot string, old []model.RoleGrant) model.RoleGrant {
	plain := model.RoleGrant{Role: role}
	kept := plain
	for _, r := range old {
		switch {
		case r.Role != role:
		case slices.Contains(r.Slots, slot), slot == "" && len(r.Slots) == 0:
			return withoutSlots(r)
		case reflect.DeepEqual(kept, plain):
			kept = withoutSlots(r)
		}
	}
	return kept
}

func withoutSlots(r model.RoleGrant) model.RoleGrant {
	r.Slots = nil
	return r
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

	old := find(p.cluster.People, func(person people.Person) bool { return person.Name == name })
	roles := grants(value(want.Roles), old.Roles)
	s := Step{Stage: stagePeople, Object: named("account", name), Request: requestFor(&commands.PutAccount{Name: name})}
	for _, r := range roles {
		for _, slot := range r.Slots {
			s.needs = append(s.needs, slotExists(slot))
		}
	}

	have, exists := p.have.People[name]
	if !exists {
		s.Action = Create
		s.topic = accountTopics([]string{name})[0]
		s.Differences = description.Given(want)
		s.Call = calling(api.AddPerson, api.AddPersonRequest{Name: name, FullName: value(want.FullName), Roles: roles})
		s.Then = command{"people", "reset-password", name}.String()
		p.add(s)
		return
	}

	if p.isCaller(name) {
		s.Stage = stageOwnAccount
	}
	if value(want.Disabled) && !old.Disabled { // that must not wait for anything else
		want = description.Person{Disabled: want.Disabled}
		s.needs = nil
	}
	if len(description.Compare(have, description.Person{Roles: want.Roles})) == 0 {
		want.Roles = nil
	}

	s.Differences = description.Compare(have, want)
	s.Call = calling(api.ChangePerson, api.ChangePersonRequest{PersonRef: api.PersonRef{Name: name}, FullName: want.FullName,
		Roles: ifGiven(want.Roles, roles), Disabled: want.Disabled})
	p.addChange(s)
}
