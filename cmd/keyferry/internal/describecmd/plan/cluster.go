package plan

import (
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/describecmd/description"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/members/settings"
)

// A Cluster is what the API shows a caller. It lacks the isolated slots that the caller does not see, and all that belongs to them.
type Cluster struct {
	Caller       api.Caller
	Nodes        []string
	Settings     settings.View
	Slots        api.ListSlotsResponse
	People       []people.Person
	Clients      []signing.ClientStatus
	Applications []model.App
	Destinations []model.Destination
	Recipients   []model.Recipient
	Policies     []approvals.PolicyView
	Requests     []approvals.View // the newest first

	UsualNodes map[string][]string // by slot without keys: the nodes that a repeated request would give a token

	Keys   map[KeyName][]api.KeyProperties // several keys can have one name
	Absent map[KeyName]string              // what has happened to the keys in question that no node has any more
}

// A KeyName is a label in a slot.
type KeyName struct{ Slot, Label string }

// SeesAll reports whether the caller is certain to see all isolated slots.
func (c Cluster) SeesAll() bool {
	if c.Caller.Token == nil {
		return true
	}
	return slices.ContainsFunc(c.Caller.Token.Roles, func(r model.RoleGrant) bool {
		return r.Role == model.SecurityOfficer || r.Role == model.Auditor
	})
}

// Export returns the description of a cluster, with notes on what it lacks.
func (c Cluster) Export() (description.Description, []string) {
	d := c.describe()
	notes := c.exportKeys(d.Slots)
	if c.SeesAll() {
		d.End = &struct{}{}
		return d, notes
	}

	d.People = nil // their roles for hidden slots would be missing, and be taken from them
	return d, append(notes, "This API token may not see isolated slots, so the file has no people, and cannot be used with --prune. "+
		"For a whole file, give the API token the role auditor.")
}

// describe returns the description of all but the keys.
func (c Cluster) describe() description.Description {
	return description.Description{
		Settings:     describeSettings(c.Settings),
		Slots:        table(c.Slots.Slots, c.describeSlot),
		People:       table(c.People, describePerson),
		Clients:      table(c.Clients, describeClient),
		Applications: table(c.Applications, c.describeApplication),
		Destinations: table(c.Destinations, describeDestination),
		Recipients:   table(c.Recipients, describeRecipient),
		Policies:     describePolicies("", c.clusterPolicies()),
	}
}

// table describes each object of a list.
func table[O, T any](list []O, describe func(O) (name string, described T)) map[string]T {
	t := map[string]T{}
	for _, object := range list {
		name, described := describe(object)
		t[name] = described
	}
	return t
}

// find returns the first object that matches, or the zero value.
func find[O any](list []O, matches func(O) bool) (found O) {
	if i := slices.IndexFunc(list, matches); i >= 0 {
		return list[i]
	}
	return found
}

func (c Cluster) slot(label string) model.Slot {
	return find(c.Slots.Slots, func(s model.Slot) bool { return s.Label == label })
}
