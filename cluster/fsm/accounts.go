package fsm

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Account is a person who may log in, on any node.
type Account struct {
	Name       string      `json:"name"`
	FullName   string      `json:"full_name,omitempty"`
	Hash       string      `json:"hash"`                  // of the password: argon2id in its usual encoding
	MustChange bool        `json:"must_change,omitempty"` // the password is temporary: it opens nothing but the page to change it
	Roles      []RoleGrant `json:"roles"`
	Disabled   bool        `json:"disabled,omitempty"` // may not log in, and may do nothing
	Created    time.Time   `json:"created"`
	By         string      `json:"by"`
	Version    uint64      `json:"version"` // of who it is and what it may do: see replacing

	Given Given `json:"given,omitzero"` // the last password that somebody else has chosen
	Factors
	SessionEpoch uint64 `json:"session_epoch,omitempty"` // how often all sessions were ended: one from before is over
	Locks        []Lock `json:"locks,omitempty"`         // by node

	APITokens []APIToken `json:"api_tokens,omitempty"` // oldest first

	Needed bool `json:"needed,omitempty"` // it was disabled although the policy of a slot needs it, so that policy still guards itself
}

// RoleGrant is a role that an account has, for every slot or for some.
type RoleGrant struct {
	Role  string   `json:"role"`            // SecurityOfficer, CryptoOfficer, CryptoUser, Auditor or BackupOperator
	Slots []string `json:"slots,omitempty"` // labels of the slots that it is limited to, or empty for all; only for CryptoOfficer and CryptoUser
}

func (r RoleGrant) String() string {
	if len(r.Slots) == 0 {
		return r.Role
	}
	return r.Role + " of " + strings.Join(r.Slots, ", ")
}

// perSlot tells whether a role can be for some slots only.
func perSlot(role string) bool { return role == CryptoOfficer || role == CryptoUser }

func roleList(roles []string) string { return strings.Join(roles, ", ") }

// describeRoles lists roles with their slots.
func describeRoles(roles []RoleGrant) string {
	words := make([]string, len(roles))
	for i, r := range roles {
		words[i] = r.String()
	}
	return cmp.Or(strings.Join(words, "; "), "no role")
}

// Has tells whether the account has a role, for at least one slot.
func (a Account) Has(role string) bool {
	return slices.ContainsFunc(a.Roles, func(r RoleGrant) bool { return r.Role == role })
}

// checkRoles wants known roles, each once, with slots only where a role can have them.
func checkRoles(roles []RoleGrant) error {
	for i, r := range roles {
		if err := checkOneOf("role", r.Role, Roles()...); err != nil {
			return err
		}
		if slices.ContainsFunc(roles[:i], func(o RoleGrant) bool { return o.Role == r.Role }) {
			return Errorf(Invalid, "the role %q is given twice: give it once, with all its slots", r.Role)
		}
		if len(r.Slots) > 0 && !perSlot(r.Role) {
			return Errorf(Invalid, "the role %q is for the whole cluster: give it without slots", r.Role)
		}
		if len(r.Slots) > maxSlots {
			return Errorf(Invalid, "the role %q names %d slots; at most %d are allowed", r.Role, len(r.Slots), maxSlots)
		}
		for j, label := range r.Slots {
			if err := checkLabel(label); err != nil {
				return err
			}
			if slices.Contains(r.Slots[:j], label) {
				return Errorf(Invalid, "the role %q names slot %q twice", r.Role, label)
			}
		}
	}
	return nil
}

func checkPasswordHash(name, hash string) error {
	if len(hash) > maxHash || !argon2Pattern.MatchString(hash) { // it may be a password: not for a message
		return Errorf(Invalid, "the password hash of account %q is not argon2id in its usual encoding", clip(name))
	}
	return nil
}

// PutAccount makes an account (New), or changes who it is and what it may do. Passwords of accounts that
// are there have commands of their own, so that a change of one cannot touch the other.
type PutAccount struct {
	Name      string      `json:"name"`
	FullName  string      `json:"full_name,omitempty"`
	Roles     []RoleGrant `json:"roles"` // all of them: what is not here is taken away
	Disabled  bool        `json:"disabled,omitempty"`
	New       bool        `json:"new"`
	Hash      string      `json:"hash,omitempty"`      // New: of the first password
	Temporary bool        `json:"temporary,omitempty"` // New: the first password has to be changed at the first log in
	Replaces  *uint64     `json:"replaces,omitempty"`  // the version that its author saw
}

func (c *PutAccount) Kind() string { return "account.put" }

func (c *PutAccount) rules() rules {
	if c.New {
		return personal(ofRoles(c.Roles), effects{account: c, renews: c.Name})
	}
	return scriptable(ofRoles(c.Roles), effects{account: c})
}

func (c *PutAccount) describe() (string, string) {
	what := "changed, "
	if c.New {
		what = "new, "
	}
	if c.Disabled {
		what += "disabled, "
	}
	return "account/" + c.Name, clipTo(what+describeRoles(c.Roles), maxText)
}

func (c *PutAccount) validate() error {
	if c.New && c.Replaces != nil {
		return Errorf(Invalid, "the account %q is to be a new one, so it replaces none", clip(c.Name))
	}
	if !c.New && (c.Hash != "" || c.Temporary) {
		return Errorf(Invalid, "the password of account %q cannot be changed together with its roles", clip(c.Name))
	}
	if c.New {
		if err := checkPasswordHash(c.Name, c.Hash); err != nil {
			return err
		}
	}
	return check(optional(c.FullName, checkLine("full name", c.FullName, maxFullName)),
		checkAccountName(c.Name), checkRoles(c.Roles))
}

func (c *PutAccount) apply(s *State, m Meta) error {
	old, exists := s.Accounts[c.Name]
	switch {
	case c.New && exists:
		return refuse("account-exists", c.Name)
	case !c.New && !exists:
		return refuse("no-account", c.Name)
	case c.New && len(s.Accounts) >= maxAccounts:
		return refuse("accounts-full", len(s.Accounts))
	}
	for _, r := range c.Roles {
		for _, label := range r.Slots {
			if _, err := s.labeled(label); err != nil {
				return err
			}
		}
	}
	a := old
	if c.New {
		a = Account{Name: c.Name, Created: m.Time, By: m.Actor.String(), Hash: c.Hash, MustChange: c.Temporary, Given: s.givenPassword(m)}
	} else if s.joinsApprovers(c, m.Actor) {
		a = s.withoutForeignCertificates(a, m)
	}
	a.FullName, a.Roles, a.Disabled, a.Version = c.FullName, c.Roles, c.Disabled, s.Index
	a.Needed = a.Disabled && (old.Needed || s.slotNeeds(c.Name))
	if isOwn(m, c.Name) && (a.Disabled || !slices.EqualFunc(a.Roles, old.Roles, sameGrant)) {
		return refuse("own-roles", c.Name)
	}
	if err := s.keepsOfficer(old, a); err != nil {
		return err
	}
	before := *s
	s.Accounts = with(s.Accounts, c.Name, a)
	if a.Disabled {
		s.meet(s.accountIncident(c.Name, "the account was disabled", m))
	}
	return check(s.keepsApprovers(&before, c.Name), s.keepsCustodians(&before, c.Name))
}

func (s *State) accountIncident(name, why string, m Meta) incident {
	return incident{Meta: m, event: AccountDisabled, protocol: s.Protocol(), why: why, accounts: []string{name}}
}

func sameGrant(a, b RoleGrant) bool { return a.Role == b.Role && slices.Equal(a.Slots, b.Slots) }

// isOwn tells whether the account called name is that of the actor.
func isOwn(m Meta, name string) bool { return m.Actor.Kind == ByAccount && m.Actor.Name == name }

func (a Account) isOfficer() bool { return !a.Disabled && a.Has(SecurityOfficer) }

// keepsOfficer refuses a change of an account that would leave the cluster without a security officer who
// can log in.
func (s *State) keepsOfficer(before, after Account) error {
	if !before.isOfficer() || after.isOfficer() {
		return nil
	}
	for name, a := range s.Accounts {
		if name != before.Name && a.isOfficer() {
			return nil
		}
	}
	return refuse("last-officer", before.Name)
}

// SetPassword is a person's new password, for the account that is logged in and no other.
type SetPassword struct {
	Hash string        `json:"hash"`
	TOTP *ResealedTOTP `json:"totp,omitempty"` // where the account has one-time passwords
}

func (c *SetPassword) Kind() string               { return "account.password" }
func (c *SetPassword) rules() rules               { return personal(noScope, noEffects) }
func (c *SetPassword) describe() (string, string) { return "account", "own password" }
func (c *SetPassword) validate() error {
	return check(checkPasswordHash("in use", c.Hash), c.TOTP.validate())
}

func (c *SetPassword) apply(s *State, m Meta) error {
	a, ok := s.Accounts[m.Actor.Name]
	if !ok || m.Actor.Kind != ByAccount {
		return refuse("no-own-account", m.Actor)
	}
	totp, err := a.TOTP.reseal(c.TOTP)
	if err != nil {
		return err
	}
	a.Hash, a.MustChange, a.TOTP = c.Hash, false, totp
	if a.Given.inUse() {
		a.Given.Replaced = m.Time
	}
	s.Accounts = with(s.Accounts, a.Name, a)
	return nil
}

// ResetPassword gives another's account a temporary password, which has to be changed at the next log in.
// The secret of the one-time passwords is lost with it: it was sealed under the old password. Locks are
// lifted: they were of guesses at the old one. Passkeys and certificates stay, and none can be added or
// removed by whoever logs in with the temporary password.
type ResetPassword struct {
	Name string `json:"name"`
	Hash string `json:"hash"`
}

func (c *ResetPassword) Kind() string { return "account.reset" }

func (c *ResetPassword) rules() rules {
	e := takeover(factorCertified, func(Actor) string { return c.Name })
	e.renews = c.Name
	return personal(noScope, e)
}

// takeover returns the effects of giving somebody all rights of an account. other is the second act that does so.
func takeover(other string, account func(Actor) string) effects {
	return effects{opens: account, alsoNow: func(s *State, m Meta) []string {
		switch name := account(m.Actor); {
		case len(s.Accounts[name].Roles) > 0:
			return []string{accountPut, other}
		case s.replays(takeoverNeedsRoles):
			return nil
		case name != "": // its roles can be taken before, and given back
			return []string{other}
		}
		return nil
	}}
}
func (c *ResetPassword) describe() (string, string) {
	return "account/" + c.Name, "temporary password; one-time passwords removed, locks lifted"
}
func (c *ResetPassword) validate() error {
	return check(checkAccountName(c.Name), checkPasswordHash(c.Name, c.Hash))
}

func (c *ResetPassword) apply(s *State, m Meta) error {
	a, ok := s.Accounts[c.Name]
	if !ok {
		return refuse("no-account", c.Name)
	}
	if isOwn(m, c.Name) {
		return refuse("own-password", c.Name)
	}
	a.Hash, a.MustChange, a.TOTP, a.Locks, a.Given = c.Hash, true, TOTP{}, nil, s.givenPassword(m)
	before := *s
	s.Accounts = with(s.Accounts, c.Name, a)
	s.endAPITokens(m, "the password of the account was reset", c.Name)
	return s.keepsApprovers(&before, c.Name)
}

// RemoveAccount forgets an account: never the one in use, and never the last security officer's.
type RemoveAccount struct {
	Name string `json:"name"`
}

func (c *RemoveAccount) Kind() string               { return "account.remove" }
func (c *RemoveAccount) describe() (string, string) { return "account/" + c.Name, "" }
func (c *RemoveAccount) validate() error            { return checkAccountName(c.Name) }

func (c *RemoveAccount) rules() rules {
	return scriptable(noScope, effects{also: []string{accountPut}, alsoIn: c.closesForGood, alsoNow: func(s *State, _ Meta) []string {
		if len(c.closesForGood(s)) > 0 { // disabling the account shuts the person out without these approvals
			return append([]string{custodyRemove}, destroyActs...)
		}
		return nil
	}})
}

// closesForGood returns the slots with a shared code that nobody can rebuild without the account.
func (c *RemoveAccount) closesForGood(s *State) []string {
	after := *s
	after.Custodians = without(s.Custodians, c.Name)
	return slices.DeleteFunc(sorted(s.Slots), func(slot string) bool {
		if s.replays(lossesUnchecked) {
			return true
		}
		return !slices.ContainsFunc(lostCodes(s, &after, slot), func(l loss) bool { return l.left == unreachable })
	})
}

func (c *RemoveAccount) apply(s *State, m Meta) error {
	a, ok := s.Accounts[c.Name]
	if !ok {
		return refuse("no-account", c.Name)
	}
	if isOwn(m, c.Name) {
		return refuse("own-removal", c.Name)
	}
	if err := s.keepsOfficer(a, Account{}); err != nil {
		return err
	}
	before := *s
	s.meet(s.accountIncident(c.Name, "the account was removed", m))
	s.Accounts, s.Custodians = without(s.Accounts, c.Name), without(s.Custodians, c.Name)
	s.deselect(c.Name)
	return check(s.keepsApprovers(&before, c.Name), s.keepsCustodians(&before, c.Name))
}

// ungrant takes a slot that is gone out of all roles, so that a later slot with its label is not given to
// people by accident. A role for this slot alone goes with it: without slots it would be one for every slot.
func (s *State) ungrant(label string) {
	names := func(r RoleGrant) bool { return slices.Contains(r.Slots, label) }
	for _, name := range sorted(s.Accounts) {
		a := s.Accounts[name]
		if !slices.ContainsFunc(a.Roles, names) {
			continue
		}
		a.Roles, a.Version = withoutSlot(a.Roles, label), s.Index
		s.Accounts = with(s.Accounts, name, a)
	}
}

// withoutSlot returns the roles without a slot, and without those that were only for that slot.
func withoutSlot(roles []RoleGrant, label string) (rest []RoleGrant) {
	for _, r := range roles {
		var named bool
		if r.Slots, named = dropped(r.Slots, func(l string) bool { return l == label }); !named || len(r.Slots) > 0 {
			rest = append(rest, r)
		}
	}
	return rest
}
