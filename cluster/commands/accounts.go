package commands

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// PutAccount makes an account (New), or changes who it is and what it may do. Passwords of accounts that
// are there have commands of their own, so that a change of one cannot touch the other.
type PutAccount struct {
	Name      string            `json:"name"`
	FullName  string            `json:"full_name,omitempty"`
	Roles     []model.RoleGrant `json:"roles"` // all of them: what is not here is taken away
	Disabled  bool              `json:"disabled,omitempty"`
	New       bool              `json:"new"`
	Hash      string            `json:"hash,omitempty"`      // New: of the first password
	Temporary bool              `json:"temporary,omitempty"` // New: the first password has to be changed at the first log in
	Replaces  *uint64           `json:"replaces,omitempty"`  // the version that its author saw

	Link *Link `json:"link,omitempty" since:"8"` // New: in place of a password
}

func (c *PutAccount) Kind() string { return "account.put" }

func (c *PutAccount) Describe() (string, string) {
	what := "changed, "
	if c.New {
		what = "new, "
	}
	if c.Link != nil {
		what += "with a link for the company login, "
	}
	if c.Disabled {
		what += "disabled, "
	}
	return "account/" + c.Name, model.ClipTo(what+DescribeRoles(c.Roles), model.MaxText)
}

func (c *PutAccount) Validate() error {
	if c.New && c.Replaces != nil {
		return model.Errorf(model.Invalid, "the account %q is to be a new one, so it replaces none", model.Clip(c.Name))
	}
	if !c.New && (c.Hash != "" || c.Temporary || c.Link != nil) {
		return model.Errorf(model.Invalid, "the password of account %q cannot be changed together with its roles", model.Clip(c.Name))
	}
	if c.New {
		if err := checkWayIn(c.Name, c.Hash, c.Link); err != nil {
			return err
		}
	}
	return model.Check(
		model.Optional(c.FullName, model.CheckLine("full name", c.FullName, model.MaxFullName)),
		model.CheckAccountName(c.Name),
		checkRoles(c.Roles),
	)
}

// SetPassword is a person's new password, for the account that is logged in and no other.
type SetPassword struct {
	Hash string              `json:"hash"`
	TOTP *model.ResealedTOTP `json:"totp,omitempty"` // where the account has one-time passwords

	Key       []byte           `json:"key,omitempty" since:"8"`       // the signing key that is derived from the new password
	Signature *model.Signature `json:"signature,omitempty" since:"8"` // by the signing key of the old one
}

func (c *SetPassword) Kind() string               { return "account.password" }
func (c *SetPassword) Describe() (string, string) { return "account", "own password" }

func (c *SetPassword) Validate() error {
	if c.Signature != nil || len(c.Key) > 0 {
		if err := checkSigningKey(c.Key); err != nil {
			return err
		}
	}
	return model.Check(checkPasswordHash("in use", c.Hash), c.TOTP.Validate(), c.Signature.Validate())
}

// ResetPassword gives another's account a temporary password, which has to be changed at the next log in.
// The signing key and the secret of the one-time passwords are lost: they need the old password. Locks are
// lifted: they were of guesses at the old one. Passkeys and certificates stay, and none can be added or
// removed by whoever logs in with the temporary password.
//
// With a link in place of the password, it makes the account a company account, and ends its passkeys and certificates. Without one, it
// makes a company account local. Either way an earlier binding ends.
type ResetPassword struct {
	Name string `json:"name"`
	Hash string `json:"hash"`
	Link *Link  `json:"link,omitempty" since:"8"`
}

func (c *ResetPassword) Kind() string { return "account.reset" }

func (c *ResetPassword) Describe() (string, string) {
	if c.Link != nil {
		return "account/" + c.Name, "link for the company login; password, authenticator codes, passkeys and certificates removed"
	}
	return "account/" + c.Name, "temporary password; one-time passwords removed, locks lifted"
}

func (c *ResetPassword) Validate() error {
	return model.Check(model.CheckAccountName(c.Name), checkWayIn(c.Name, c.Hash, c.Link))
}

// RemoveAccount forgets an account: never the one in use, and never the last security officer's.
type RemoveAccount struct {
	Name string `json:"name"`
}

func (c *RemoveAccount) Kind() string               { return "account.remove" }
func (c *RemoveAccount) Describe() (string, string) { return "account/" + c.Name, "" }
func (c *RemoveAccount) Validate() error            { return model.CheckAccountName(c.Name) }

// ReportLock says that the node locked an account.
type ReportLock struct {
	Name  string    `json:"name"`
	Tries int       `json:"tries"`
	Until time.Time `json:"until"`
}

func (c *ReportLock) Kind() string { return "account.lock" }

func (c *ReportLock) Describe() (string, string) {
	return "account/" + c.Name, fmt.Sprintf("%d wrong passwords in a row; takes none before %s", c.Tries, c.Until.UTC().Format("2006-01-02 15:04:05 UTC"))
}

func (c *ReportLock) Validate() error {
	return model.Check(model.CheckAccountName(c.Name), model.CheckRange("the number of tries", c.Tries, 1, 1<<30), model.CheckTime("the end of the lock", c.Until))
}

// UnlockAccount lets an account try passwords again, on every node. Nobody unlocks their own.
type UnlockAccount struct {
	Name string `json:"name"`
}

func (c *UnlockAccount) Kind() string               { return "account.unlock" }
func (c *UnlockAccount) Describe() (string, string) { return "account/" + c.Name, "" }
func (c *UnlockAccount) Validate() error            { return model.CheckAccountName(c.Name) }

// EndSessions ends all sessions of an account, on every node; on one that is away, when it is back.
type EndSessions struct {
	Name string `json:"name"`
}

func (c *EndSessions) Kind() string               { return "account.end-sessions" }
func (c *EndSessions) Describe() (string, string) { return "account/" + c.Name, "" }
func (c *EndSessions) Validate() error            { return model.CheckAccountName(c.Name) }

// DescribeRoles lists roles with their slots.
func DescribeRoles(roles []model.RoleGrant) string {
	words := make([]string, len(roles))
	for i, r := range roles {
		words[i] = r.String()
	}
	return cmp.Or(strings.Join(words, "; "), "no role")
}

// checkRoles wants known roles, each once, with slots only where a role can have them.
func checkRoles(roles []model.RoleGrant) error {
	for i, r := range roles {
		if err := model.CheckOneOf("role", r.Role, model.Roles()...); err != nil {
			return err
		}
		if slices.ContainsFunc(roles[:i], func(o model.RoleGrant) bool { return o.Role == r.Role }) {
			return model.Errorf(model.Invalid, "the role %q is given twice: give it once, with all its slots", r.Role)
		}
		if len(r.Slots) > 0 && !model.IsSlotRole(r.Role) {
			return model.Errorf(model.Invalid, "the role %q is for the whole cluster: give it without slots", r.Role)
		}
		if err := model.Optional(r.Group, checkGroup(r.Group)); err != nil {
			return err
		}
		if len(r.Slots) > model.MaxSlots {
			return model.Errorf(model.Invalid, "the role %q names %d slots; at most %d are allowed", r.Role, len(r.Slots), model.MaxSlots)
		}
		for j, label := range r.Slots {
			if err := model.CheckLabel(label); err != nil {
				return err
			}
			if slices.Contains(r.Slots[:j], label) {
				return model.Errorf(model.Invalid, "the role %q names slot %q twice", r.Role, label)
			}
		}
	}
	return nil
}

func checkPasswordHash(name, hash string) error {
	if len(hash) > model.MaxHash || !model.Argon2Pattern.MatchString(hash) { // it may be a password: not for a message
		return model.Errorf(model.Invalid, "the password hash of account %q is not argon2id in its usual encoding", model.Clip(name))
	}
	return nil
}
