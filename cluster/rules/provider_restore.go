package rules

import (
	"crypto/ed25519"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// Company accounts count as approvers while the cluster runs, but take no part in a restore. This file keeps enough local accounts.

// A Simulation returns the steps that stay impossible after a restore in which all take part who can.
type Simulation func(*state.State) []model.BlockedStep

// HasCompanyAccounts reports whether any account logs in through a provider, even a former one.
func HasCompanyAccounts(s *state.State) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(s.Accounts)), model.Account.IsCompany)
}

// aboutApprovers returns the rules of a command that can leave fewer approvers, or ask for more.
func (r Rules) aboutApprovers() Rules {
	r.approvers = true
	return r
}

// MayNeedLocalAccounts reports whether a command has to pass KeepsLocalAccounts.
func MayNeedLocalAccounts(s *state.State, cmd commands.Command) bool {
	return Of(cmd).approvers && (s.Provider.Issuer != "" || HasCompanyAccounts(s))
}

// KeepsLocalAccounts refuses a command after which a restore would be blocked only because company accounts do not count.
//
// It allows two things, so that anybody can be shut out: a temporary password, and disabling an account that only a slot's policy needs.
func KeepsLocalAccounts(before, after *state.State, cmd commands.Command, simulate Simulation) error {
	if !HasCompanyAccounts(after) {
		return nil
	}
	if err := keepsLocalOfficer(before, after); err != nil {
		return err
	}
	if reset, is := cmd.(*commands.ResetPassword); is && reset.Link == nil {
		return nil
	}

	// The second view keeps a temporary password, which blocks a restore for a while, from hiding a change that would block it for good.
	for _, view := range []func(*state.State) *state.State{withFutureSlot, withOwnPasswords} {
		blocked := blockedByCompany(view(after), simulate)
		if len(blocked) == 0 {
			continue
		}

		known := blockedByCompany(view(before), simulate)
		for _, b := range blocked {
			excused := b.Policy.Slot != "" && onlyDisables(before, cmd)
			if !excused && !hasAsBad(known, b) {
				return refuseForRestore(after, b.Policy)
			}
		}
	}
	return nil
}

// keepsLocalOfficer refuses a change after which only the provider could let a security officer in. A temporary password does not count as
// a way in, because it opens no backup. But one may be set, or a forgotten password could not be replaced.
func keepsLocalOfficer(before, after *state.State) error {
	isLocal := func(a model.Account) bool { return a.IsOfficer() && !a.IsCompany() }
	needsProvider := false
	for _, a := range after.Accounts {
		if isLocal(a) && !a.MustChange {
			return nil
		}
		needsProvider = needsProvider || (a.IsOfficer() && a.IsCompany())
	}

	for _, name := range cow.SortedKeys(before.Accounts) {
		if needsProvider && isLocal(before.Accounts[name]) && !isLocal(after.Accounts[name]) {
			return model.Refuse("last-local-officer", name)
		}
	}
	return nil
}

// blockedByCompany returns the blocked steps that would be possible if the company accounts were local ones.
func blockedByCompany(s *state.State, simulate Simulation) []model.BlockedStep {
	blocked := simulate(s)
	if len(blocked) == 0 {
		return nil
	}

	anyway := simulate(withAccounts(s, asLocal))
	return slices.DeleteFunc(blocked, func(b model.BlockedStep) bool {
		return slices.ContainsFunc(anyway, func(other model.BlockedStep) bool { return other.What == b.What })
	})
}

// hasAsBad reports whether the same approvers already block a step that matters as much as b.
func hasAsBad(known []model.BlockedStep, b model.BlockedStep) bool {
	return slices.ContainsFunc(known, func(k model.BlockedStep) bool {
		return k.Policy.Slot == b.Policy.Slot && k.Policy.Role == b.Policy.Role && (b.Later || !k.Later)
	})
}

func onlyDisables(s *state.State, cmd commands.Command) bool {
	c, is := cmd.(*commands.PutAccount)
	return is && c.Disabled && slices.EqualFunc(c.Roles, s.Accounts[c.Name].Roles, state.SameGrant)
}

// withFutureSlot adds a slot in a key domain, because creating one must not be what makes a restore impossible.
func withFutureSlot(s *state.State) *state.State {
	slot := model.Slot{Label: "(future)"}
	slot.Domain.ID = slot.Label

	then := *s
	then.Slots = cow.With(s.Slots, slot.Label, slot)
	return &then
}

// withOwnPasswords is withFutureSlot for the time when all temporary passwords are replaced.
func withOwnPasswords(s *state.State) *state.State {
	return withAccounts(withFutureSlot(s), func(a model.Account) model.Account {
		a.MustChange = a.MustChange && a.IsCompany()
		return a
	})
}

// asLocal gives a company account a password, and the passkey that its owner can add at any time.
func asLocal(a model.Account) model.Account {
	if !a.IsCompany() {
		return a
	}

	a = a.WithoutBinding()
	a.MustChange = false
	a.Passkeys = []model.Passkey{{Key: slices.Concat(model.CoseEd, make([]byte, ed25519.PublicKeySize))}}
	return a
}

func withAccounts(s *state.State, change func(model.Account) model.Account) *state.State {
	then := *s
	then.Accounts = make(map[string]model.Account, len(s.Accounts))
	for name, a := range s.Accounts {
		then.Accounts[name] = change(a)
	}
	return &then
}

// refuseForRestore says how many local accounts a policy needs.
func refuseForRestore(s *state.State, p model.Policy) error {
	local := slices.DeleteFunc(s.Approvers(p), func(name string) bool { return s.Accounts[name].IsCompany() })
	needed := p.Needs
	if p.Role == model.SecurityOfficer || p.Role == model.CryptoOfficer || len(local) >= needed { // the requester cannot approve
		needed++
	}

	switch {
	case p.Slot != "" && p.Signed:
		return model.Refuse("local-officers-signed", p.Slot, p.Act, needed)
	case p.Slot != "":
		return model.Refuse("local-officers", p.Slot, p.Act, needed)
	case p.Signed:
		return model.Refuse("local-approvers-signed", needed, p.Act, p.Role)
	}
	return model.Refuse("local-approvers", needed, p.Act, p.Role)
}

// WhoIsLeftOut continues the sentence of a blocked step with the approvers who count in the running cluster, but not in a restore. It returns
// "" unless there is a company account among them.
func WhoIsLeftOut(s *state.State, p model.Policy) string {
	var company, temporary, disabled []string
	for _, name := range cow.SortedKeys(s.Accounts) {
		a := s.Accounts[name]
		switch {
		case !a.Has(p.Role) || (p.Slot != "" && !state.IsOfficerOf(a.Roles, p.Slot)):
		case a.IsCompany():
			company = append(company, name)
		case a.Disabled:
			disabled = append(disabled, name)
		case a.MustChange:
			temporary = append(temporary, name)
		}
	}
	if len(company) == 0 {
		return ""
	}

	text := ". Company accounts take no part in a restore"
	if len(temporary) > 0 {
		text += ", nor do accounts with a temporary password (" + strings.Join(temporary, ", ") + ")"
	}
	if len(disabled) > 0 {
		text += ", nor do disabled accounts (" + strings.Join(disabled, ", ") + ")"
	}
	return text
}
