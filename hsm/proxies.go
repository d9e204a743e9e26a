package hsm

import (
	"context"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/internal/ckr"
)

// A module can show tokens of other makers, as OpenSC and p11-kit do. Each such token has a profile of its own.

// p11Kit is the manufacturer that p11-kit's proxy names, also through its server and client.
const p11Kit = "PKCS#11 Kit"

const proxyAdvice = "A proxy forwards only the mechanisms that it knows: try the HSM's own module."

func hasRV(err error, rv uint) bool {
	e, is := errors.AsType[*Error](err)
	return is && e.RV == rv
}

// mayBeDisconnected reports whether an error is the one with which p11-kit answers every call after it has lost its connection.
// Only a new process connects again.
func (m *Module) mayBeDisconnected(err error) bool {
	return hasRV(err, ckr.DeviceError) && m.Profile().proxied
}

// trySharingLogin is TryCode for a token whose login holds for the second child, too, as behind the daemon of pkcs11-proxy. A code is
// tested only after that login has ended.
func (t *Token) trySharingLogin(ctx context.Context, code []byte) error {
	if _, same := t.Holds(code); !same {
		if _, err := once[Empty](ctx, t.module, OpLogout, TokenArgs{t.Serial}, codeDeadline); err != nil {
			return err
		}
	}
	return t.tryOnCard(ctx, code)
}

// rowOf returns the first profile with a keyword in one of the texts.
func rowOf(texts ...string) (Profile, bool) {
	at := slices.IndexFunc(profiles, func(p Profile) bool { return p.matches(texts...) })
	if at < 0 {
		return Profile{}, false
	}
	return profiles[at], true
}

// ownRow returns the profile that matches the module, or a token with its manufacturer. It holds for all its tokens.
func ownRow(i Info) (Profile, bool) {
	texts := []string{i.Manufacturer, i.Description}
	for _, t := range i.Tokens {
		if t.Manufacturer == i.Manufacturer {
			texts = append(texts, t.Manufacturer, t.Model)
		}
	}
	return rowOf(texts...)
}

// profileBehind returns the profile of a token that is shown by a module of another maker. It removes the facts that hold only for the maker's
// own module.
func profileBehind(module Info, t TokenInfo) Profile {
	p, _ := rowOf(t.Manufacturer, t.Model)
	if p.Terse { // its adapter reads the handles of the maker's module
		p.Family = ""
	}
	p.Complete = false
	p.Networked = false
	p.CallBudget = 0

	if module.Manufacturer != p11Kit && !p.Software { // the module drives the device itself
		p.Quirks = Quirks{NoOwnKeys: p.NoOwnKeys} // NoOwnKeys is about the device, and the other quirks are about the maker's module
		return p
	}
	p.OneToken = ""                // it would hide the other tokens
	return p.inVersion(t.Firmware) // SoftHSM shows its version there
}

// commonProfile returns the profile of a module that shows tokens of other makers. If they differ, it has no maker, and only what
// concerns the process as a whole.
func commonProfile(i Info) Profile {
	var all []Profile
	for _, t := range i.Tokens {
		all = append(all, profileBehind(i, t))
	}
	if len(all) == 0 {
		return Profile{}
	}
	if !slices.ContainsFunc(all, func(p Profile) bool { return p.Name != all[0].Name }) {
		return all[0]
	}

	common := Profile{mixed: true}
	for _, p := range all {
		common.Overlooks = common.Overlooks || p.Overlooks
		common.KeepsLoaded = common.KeepsLoaded || p.KeepsLoaded
		common.Throttles = common.Throttles || p.Throttles
		common.RacySessions = common.RacySessions || p.RacySessions
		if p.cache >= caches {
			common.cache = max(common.cache, p.cache)
		}
		if p.Family == FamilySmartCardHSM { // OpenSC must be restarted for such a card
			common.Family = p.Family
		}
	}

	return common
}

// Mixed reports whether the module is known to show tokens of several makers. It does not block.
func (m *Module) Mixed() bool { return m.Profile().mixed }

// ProfileOf returns the profile of one token of the module.
func (i Info) ProfileOf(t TokenInfo) Profile {
	i.Tokens = []TokenInfo{t}
	return ProfileOf(i)
}

// learnTokenProfiles records the profile of each token by its address, unless the module's profile holds for all.
func (m *Module) learnTokenProfiles(i Info) {
	if _, own := ownRow(i); own {
		return
	}
	tokens := slices.Clone(i.Tokens)
	m.address(tokens)
	for _, t := range tokens {
		if t.Initialized {
			p := i.ProfileOf(t)
			m.tokenProfiles.Store(t.Serial, &p)
			m.tokenProfiles.Store(Address(t.Number, t.Label), &p)
		}
	}
}
