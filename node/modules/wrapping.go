package modules

import (
	"context"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/sys/retry"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/tokens"
)

// protocolWrapping is the first protocol of programs that read packages of more than one scheme.
const protocolWrapping = 3

// Wrapping returns the schemes with which a token wraps and unwraps keys, from its self-test. They are reported with its seat.
func (m *Modules) Wrapping(ctx context.Context, module, serial string) (w cluster.Wrapping) {
	tested, err := m.testOf(module, serial)
	switch {
	case err == nil && len(tested.Abilities) > 0:
		w.Sends = coverage.TellSchemes(hsm.SchemesOf(tested.Abilities, hsm.OnlySend))
		w.Opens = coverage.TellSchemes(hsm.SchemesOf(tested.Abilities, hsm.OnlyReceive))
		w.MLDSA = coverage.TellMLDSA(tested.Abilities)
	case err != nil:
		if !m.knownWithoutTest(ctx, module) {
			w.Sends, w.Opens = coverage.Untested, coverage.Untested
		}
		m.Wake()
	}
	return w
}

// knownWithoutTest reports whether it is known without a test that the tokens of a module copy keys by ECDH.
func (m *Modules) knownWithoutTest(ctx context.Context, module string) bool {
	mod, err := m.around.Module(module)
	if err != nil {
		return true
	}
	info, err := mod.Info(ctx)
	if err != nil {
		return true
	}
	return hsm.ProfileOf(info).Complete
}

// Wake schedules the self-tests.
func (m *Modules) Wake() {
	select {
	case m.Untested <- struct{}{}:
	default:
	}
}

// rsaRetryDelay is the retry delay after a device failed to create an RSA transport key.
const rsaRetryDelay = 10 * time.Minute

// Equip creates RSA transport keys on the tokens that some node can reach in no other way. It runs as its own loop, because a device
// may take minutes.
func (m *Modules) Equip(ctx context.Context) {
	failed := map[string]time.Time{} // by slot
	for {
		s, changed := m.h.Cluster.Watch()
		for _, here := range m.around.Slots.Here() {
			slot := s.Slots[here.Label]
			if time.Since(failed[here.Label]) < rsaRetryDelay || s.Protocol() < protocolWrapping || here.State != cluster.Active ||
				slot.Seats[m.h.Name()].ReceiverRSA != "" || !coverage.NeedsRSA(slot, m.h.Name()) {
				continue
			}
			token, err := m.around.Slots.Token(here.Label)
			if err == nil {
				_, err = tokens.EnsureRSA(ctx, token, m.h.Name())
			}
			if err != nil {
				failed[here.Label] = time.Now()
				m.h.Log.Warn("the key to receive keys by RSA cannot be created", "slot", here.Label, "error", err)
				continue
			}
			m.around.Slots.Reattest(here.Module)
		}
		if retry.Sleep(ctx, time.Second) != nil {
			return
		}
		select {
		case <-changed:
		case <-time.After(time.Minute):
		case <-ctx.Done():
			return
		}
	}
}

// ForDomains reports whether a key domain is recommended on a module, or why its last self-test rules one out.
func (m *Modules) ForDomains(module string) (recommended bool, obstacle string) {
	mod, err := m.around.Module(module)
	if err != nil {
		return false, ""
	}
	tested, _ := m.testOf(mod.Name(), "") // a ceremony tests the token anyway
	for _, a := range tested.Abilities {
		if a.Name == hsm.KeepDomain && !a.OK {
			return false, "the HSM has failed the test for it (" + a.Note + ")"
		}
		recommended = recommended || a.Name == hsm.KeepDomain && !mod.Profile().Software
	}
	return recommended, ""
}
