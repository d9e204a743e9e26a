package description

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/presets"
	"github.com/keyferry/keyferry/node/members/settings"
)

// The values of a slot's mode and synchronization that the command line names differently than the API.
const (
	Stored = "stored"
	Files  = "files"
)

// check refuses the values from which no call can be made. The node checks all others.
func (d Description) check() error {
	return cmp.Or(
		within("settings", checkSettings(d.Settings)),
		checkEach("slots", d.Slots, checkSlot),
		checkEach("people", d.People, checkPerson),
		checkEach("clients", d.Clients, checkClient),
		checkEach("destinations", d.Destinations, checkDestination),
		checkEach("policies", d.Policies, checkPolicy),
	)
}

// checkEach returns the first error in a table.
func checkEach[T any](table string, objects map[string]T, check func(name string, object T) error) error {
	for _, name := range slices.Sorted(maps.Keys(objects)) {
		if err := check(name, objects[name]); err != nil {
			return within(table, within(name, err))
		}
	}
	return nil
}

func checkSettings(s Settings) error {
	fields := s.ByKey()
	for _, key := range settings.Keys() {
		if *fields[key] == nil {
			continue
		}
		if err := settings.Put(new(model.Settings), key, string(**fields[key])); err != nil {
			return within(key, err)
		}
	}
	return nil
}

func checkSlot(_ string, s Slot) error {
	return cmp.Or(
		checkOneOf("for", s.For, presets.Names()...),
		checkOneOf("mode", s.Mode, model.Generated, model.Manual, Stored, model.Shared),
		checkOneOf("sync", s.SyncMode, model.Automatic, model.OnApproval, Files, model.ByDevice),
		checkEach("policies", s.Policies, checkPolicy),
	)
}

// checkPerson refuses a group that would have no effect, because a role would then be given without it.
func checkPerson(_ string, p Person) error {
	if p.Groups == nil || len(*p.Groups) == 0 {
		return nil
	}
	if p.Roles == nil {
		return errors.New("groups needs the setting roles")
	}

	var seen []string
	for _, text := range *p.Groups {
		role, group, _ := strings.Cut(text, "=")
		hasRole := slices.ContainsFunc(*p.Roles, func(r string) bool { return r == role || strings.HasPrefix(r, role+"=") })
		if !hasRole || group == "" || slices.Contains(seen, role) {
			return fmt.Errorf("the group %q must be ROLE=GROUP, once for a role in roles", text)
		}
		seen = append(seen, role)
	}
	return nil
}

func checkClient(_ string, c Client) error {
	return checkOneOf("kind", c.Kind, HTTPS, PKCS11, Replicas, OnNodes)
}

// checkDestination keeps a password out of the output, which shows the address.
func checkDestination(_ string, d Destination) error {
	if d.Address == nil {
		return errors.New("the address is missing")
	}
	if u, err := url.Parse(*d.Address); err == nil {
		if _, has := u.User.Password(); has {
			return errors.New("the address must not contain a password")
		}
	}
	return nil
}

func checkPolicy(name string, p Policy) error {
	switch {
	case IsPolicySet(name) && (p.Needs != nil || p.Role != nil):
		return errors.New("a set has only the setting signed: describe a single action to change its policy")
	case IsPolicySet(name):
		return nil
	}
	return model.CheckPolicyAct(name)
}

// IsPolicySet reports whether a name in a table of policies is that of a set.
func IsPolicySet(name string) bool {
	return slices.ContainsFunc(model.PolicySets(), func(set model.PolicySet) bool { return set.Name == name })
}

func checkOneOf(setting string, value *string, choices ...string) error {
	if value == nil || slices.Contains(choices, *value) {
		return nil
	}
	return within(setting, fmt.Errorf("it must be one of %s", strings.Join(choices, ", ")))
}
