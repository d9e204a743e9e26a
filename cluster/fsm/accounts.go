package fsm

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applyPutAccount(c *commands.PutAccount, s *state.State, m model.Meta) error {
	old, exists := s.Accounts[c.Name]
	switch {
	case c.New && exists:
		return model.Refuse("account-exists", c.Name)
	case !c.New && !exists:
		return model.Refuse("no-account", c.Name)
	case c.New && len(s.Accounts) >= model.MaxAccounts:
		return model.Refuse("accounts-full", len(s.Accounts))
	}
	for _, r := range c.Roles {
		for _, label := range r.Slots {
			if _, err := s.FindLabeled(label); err != nil {
				return err
			}
		}
	}
	a := old
	if c.New {
		a = model.Account{Name: c.Name, Created: m.Time, By: m.Actor.String(), Hash: c.Hash, MustChange: c.Temporary, Given: s.GivenPassword(m)}
	} else if rules.JoinsApprovers(s, c, m.Actor) {
		a = withoutForeignCertificates(s, a, m)
	}
	if c.Link != nil {
		a = withLink(a, c.Link, m)
	}
	a.FullName, a.Roles, a.Disabled, a.Version = c.FullName, c.Roles, c.Disabled, s.Index
	a.Needed = a.Disabled && (old.Needed || s.SlotNeeds(c.Name))
	if state.IsOwnAccount(m, c.Name) && (a.Disabled || !slices.EqualFunc(a.Roles, old.Roles, state.SameGrant)) {
		return model.Refuse("own-roles", c.Name)
	}
	if err := s.KeepsOfficer(old, a); err != nil {
		return err
	}
	before := *s
	s.Accounts = cow.With(s.Accounts, c.Name, a)
	if a.Disabled {
		handleIncident(s, s.AccountIncident(c.Name, "the account was disabled", m))
	}
	return model.Check(s.KeepsApprovers(&before, c.Name), s.KeepsCustodians(&before, c.Name))
}

func applySetPassword(c *commands.SetPassword, s *state.State, m model.Meta) error {
	a, ok := s.Accounts[m.Actor.Name]
	if !ok || m.Actor.Kind != model.ByAccount {
		return model.Refuse("no-own-account", m.Actor)
	}
	if err := rules.CheckSigned(s, c, m); err != nil {
		return err
	}
	totp, err := a.TOTP.Reseal(c.TOTP)
	if err != nil {
		return err
	}
	a.Hash, a.MustChange, a.TOTP = c.Hash, false, totp
	a.SigningKey = c.Key
	if a.Given.InUse() {
		a.Given.Replaced = m.Time
	}
	s.Accounts = cow.With(s.Accounts, a.Name, a)
	return nil
}

func applySetFirstKey(c *commands.SetFirstKey, s *state.State) error {
	a := s.Accounts[c.Name]
	a.SigningKey = c.Key
	s.Accounts = cow.With(s.Accounts, a.Name, a)
	return nil
}

func applyResetPassword(c *commands.ResetPassword, s *state.State, m model.Meta) error {
	a, ok := s.Accounts[c.Name]
	if !ok {
		return model.Refuse("no-account", c.Name)
	}
	if state.IsOwnAccount(m, c.Name) {
		return model.Refuse("own-password", c.Name)
	}
	a.Hash, a.MustChange, a.TOTP, a.Locks, a.Given = c.Hash, true, model.TOTP{}, nil, s.GivenPassword(m)
	a.SigningKey = nil
	if c.Link != nil {
		a = withLink(a, c.Link, m)
	} else if a.IsCompany() {
		a = a.WithoutBinding()
		a.Version = s.Index
	}
	before := *s
	s.Accounts = cow.With(s.Accounts, c.Name, a)
	endAPITokens(s, m, "the password of the account was reset", c.Name)
	dropVotes(s, c.Name)
	return s.KeepsApprovers(&before, c.Name)
}

func applyRemoveAccount(c *commands.RemoveAccount, s *state.State, m model.Meta) error {
	a, ok := s.Accounts[c.Name]
	if !ok {
		return model.Refuse("no-account", c.Name)
	}
	if state.IsOwnAccount(m, c.Name) {
		return model.Refuse("own-removal", c.Name)
	}
	if err := s.KeepsOfficer(a, model.Account{}); err != nil {
		return err
	}
	before := *s
	handleIncident(s, s.AccountIncident(c.Name, "the account was removed", m))
	s.Accounts, s.Custodians = cow.Without(s.Accounts, c.Name), cow.Without(s.Custodians, c.Name)
	deselectAccount(s, c.Name)
	return model.Check(s.KeepsApprovers(&before, c.Name), s.KeepsCustodians(&before, c.Name))
}

// deselectAccount removes a deleted account from all slots, because a later account with that name is another person.
func deselectAccount(s *state.State, account string) {
	for _, slots := range []*map[string]model.Slot{&s.Slots, &s.Removed} {
		for _, name := range cow.SortedKeys(*slots) {
			slot := (*slots)[name]
			if at := slices.Index(slot.Settings.Selected, account); at >= 0 {
				slot.Settings.Selected = slices.Delete(slices.Clone(slot.Settings.Selected), at, at+1)
				*slots = cow.With(*slots, name, slot)
			}
		}
	}
}

// ungrant takes a slot that is gone out of all roles, so that a later slot with its label is not given to
// people by accident. A role for this slot alone goes with it: without slots it would be one for every slot.
func ungrant(s *state.State, label string) {
	names := func(r model.RoleGrant) bool { return slices.Contains(r.Slots, label) }
	for _, name := range cow.SortedKeys(s.Accounts) {
		a := s.Accounts[name]
		if !slices.ContainsFunc(a.Roles, names) {
			continue
		}
		a.Roles, a.Version = withoutSlot(a.Roles, label), s.Index
		s.Accounts = cow.With(s.Accounts, name, a)
	}
}

// withoutSlot returns the roles without a slot, and without those that were only for that slot.
func withoutSlot(roles []model.RoleGrant, label string) (rest []model.RoleGrant) {
	for _, r := range roles {
		var named bool
		if r.Slots, named = model.DeleteFrom(r.Slots, func(l string) bool { return l == label }); !named || len(r.Slots) > 0 {
			rest = append(rest, r)
		}
	}
	return rest
}

func applyReportLock(c *commands.ReportLock, s *state.State, m model.Meta) error {
	a, ok := s.Accounts[c.Name]
	if !ok {
		return model.Refuse("no-account", c.Name)
	}
	if c.Until.After(m.Time.Add(model.MaxLock)) { // a wrong clock must not lock somebody out for years
		return model.Refuse("lock-long", int(model.MaxLock.Hours()))
	}
	a.Locks, _ = model.DeleteFrom(a.Locks, func(l model.Lock) bool { return l.Node == m.Node || !m.Time.Before(l.Until) })
	a.Locks = append(a.Locks, model.Lock{Node: m.Node, Tries: c.Tries, Since: m.Time, Until: c.Until.UTC()})
	slices.SortFunc(a.Locks, func(a, b model.Lock) int { return strings.Compare(a.Node, b.Node) })
	s.Accounts = cow.With(s.Accounts, c.Name, a)
	object, detail := c.Describe()
	trail.Record(s, m, model.Entry{Act: model.NoteLocked, Object: object, Result: model.Done, Detail: detail, Alert: model.AlertLockout})
	return nil
}

func applyUnlockAccount(c *commands.UnlockAccount, s *state.State, m model.Meta) error {
	a, ok := s.Accounts[c.Name]
	switch {
	case !ok:
		return model.Refuse("no-account", c.Name)
	case m.Actor.Kind == model.ByAccount && m.Actor.Name == c.Name:
		return model.Refuse("own-lock", c.Name)
	case len(a.Locks) == 0:
		return model.Refuse("not-locked", c.Name)
	}
	a.Locks = nil
	s.Accounts = cow.With(s.Accounts, c.Name, a)
	return nil
}

func applyEndSessions(c *commands.EndSessions, s *state.State, m model.Meta) error {
	a, err := s.FindManagedAccount(c.Name, m)
	if err != nil {
		return err
	}
	a.SessionEpoch++
	s.Accounts = cow.With(s.Accounts, c.Name, a)
	return nil
}
