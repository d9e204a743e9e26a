package modules

import (
	"context"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/selftests"
	"github.com/keyferry/keyferry/node/slots"
)

// Wrapping returns the schemes with which a token wraps and unwraps keys, from its self-test. They are reported with its seat.
func (m *Modules) Wrapping(ctx context.Context, module, serial string) (w model.Wrapping) {
	tested, err := m.testOf(module, serial)
	soft, needed := m.softOAEP(module, serial)
	switch {
	case err == nil && len(tested.Abilities) > 0:
		if soft && !needed {
			tested.Abilities = slices.DeleteFunc(tested.Abilities, func(a hsm.Ability) bool { return a.Name == hsm.WrapForRSA })
		}
		w.Sends = coverage.TellSchemes(hsm.SchemesOf(tested.Abilities, hsm.OnlySend))
		w.Opens = coverage.TellSchemes(hsm.SchemesOf(tested.Abilities, hsm.OnlyReceive))
		w.MLDSA = coverage.TellMLDSA(tested.Abilities)
		selftests.Report(&w, tested.Abilities)
	case needed || !m.knownWithoutTest(ctx, module):
		w.Sends = coverage.Untested
		w.Opens = coverage.Untested
	default:
		if mod, err := m.deps.Module(module); err == nil {
			selftests.Expect(&w, mod.Profile())
		}
	}

	if err != nil || m.lacksOwnTest(module, serial) { // a test that has failed waits for the next round, because it may have crashed the module
		m.Wake()
	}
	return w
}

// softOAEP reports whether the worker would do RSA-OAEP for a token, and whether another HSM of its slot may need that. Only then is
// it offered, because package keys otherwise stay inside the module.
func (m *Modules) softOAEP(module, serial string) (soft, needed bool) {
	if mod, err := m.deps.Module(module); err != nil || !mod.Token(serial).Profile().SoftOAEP {
		return false, false
	}
	return true, slices.ContainsFunc(m.deps.Slots.Here(), func(here slots.View) bool {
		return here.Module == module && here.Serial == serial && coverage.MayLackECDH(m.h.State().Slots[here.Label], m.h.Name())
	})
}

// knownWithoutTest reports whether it is known without a test that the tokens of a module copy keys by ECDH.
func (m *Modules) knownWithoutTest(ctx context.Context, module string) bool {
	mod, err := m.deps.Module(module)
	if err != nil {
		return true
	}
	info, err := mod.RecentInfo(ctx)
	if err != nil {
		return true
	}
	return hsm.ProfileOf(info).Complete
}

// Wake schedules the self-tests.
func (m *Modules) Wake() { retry.Wake(m.Untested) }

// rsaRetryDelay is the longest delay after a device failed to create an RSA transport key. One that refuses at once, as when it is
// full, is asked again sooner.
const rsaRetryDelay = 10 * time.Minute

// Equip creates RSA transport keys on the tokens that some node can reach in no other way. It runs as its own loop, because a device
// may take minutes.
func (m *Modules) Equip(ctx context.Context) {
	next := map[string]time.Time{} // by slot, after a failure
	mixed := map[string]bool{}
	for {
		s, changed := m.h.Cluster.Watch()
		for _, here := range m.deps.Slots.Here() {
			slot := s.Slots[here.Label]
			if now := coverage.MayLackECDH(slot, m.h.Name()); now != mixed[here.Label] { // see softOAEP
				mixed[here.Label] = now
				m.deps.Slots.Reattest(here.Module)
			}
			// Create the key only on an open token that lacks it and needs it, and not right after a failure.
			if time.Now().Before(next[here.Label]) || here.State != model.Active ||
				slot.Seats[m.h.Name()].ReceiverRSA != "" || !coverage.NeedsRSA(slot, m.h.Name()) {
				continue
			}

			began := time.Now()
			token, err := m.deps.Slots.Token(here.Label)
			if err == nil {
				_, err = tokens.EnsureRSA(ctx, token, m.h.Name())
			}
			if err != nil {
				next[here.Label] = time.Now().Add(min(time.Minute+10*time.Since(began), rsaRetryDelay))
				m.h.Log.Warn("the key to receive keys by RSA cannot be created", "slot", here.Label, "error", err)
				continue
			}
			m.deps.Slots.Reattest(here.Module)
		}

		if retry.Sleep(ctx, time.Second) != nil {
			return
		}
		if retry.SleepOr(ctx, time.Minute, changed) != nil {
			return
		}
	}
}

// DomainObstacle returns why the self-test rules out a key domain on a module, or "". It first runs a test that is due, if the module
// has an open token.
func (m *Modules) DomainObstacle(ctx context.Context, mod *hsm.Module) string {
	if tested, err := m.testOf(mod.Name(), ""); err != nil || m.mayHaveNewSettings(tested) {
		m.testModule(ctx, mod)
	}
	_, obstacle := m.ForDomains(mod.Name())
	return obstacle
}

// ForDomains reports whether a key domain is recommended on a module, or why its last self-test rules one out.
func (m *Modules) ForDomains(module string) (recommended bool, obstacle string) {
	mod, err := m.deps.Module(module)
	if err != nil {
		return false, ""
	}

	tested, _ := m.testOf(mod.Name(), "") // a ceremony tests the token anyway
	if mod.Profile().Complete && m.mayHaveNewSettings(tested) {
		return false, ""
	}

	for _, a := range tested.Abilities {
		if a.Name == hsm.KeepDomain && !a.OK {
			return false, "the HSM has failed the test for it (" + a.Note + ")"
		}
		recommended = recommended || (a.Name == hsm.KeepDomain && !mod.Profile().Software)
	}
	return recommended, ""
}
