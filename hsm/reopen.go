package hsm

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/retry"
)

// A shut token is one that should be open and is not: its device was taken away, or did not answer. It is opened again
// without a person as soon as that can be done, since the token took the code before.
type shut struct {
	why   error
	again retry.Backoff
	until time.Time // nothing is tried before
}

// How long a shut token waits. One that hangs or crashes the module costs more than one that is away.
const (
	reopenFirst = time.Second
	reopenAway  = 15 * time.Second
	reopenMost  = 30 * time.Minute
)

// refused reports whether a token has refused a code, or takes none: any more, or since another program has initialized it again.
func refused(err error) bool {
	return slices.Contains([]Code{WrongCode, CodeLocked, CodeLength, CodeNotSet}, CodeOf(err))
}

// stays notes that a token did not open with the code that is held. A refused code is never tried again.
func (m *Module) stays(serial string, why error) {
	if refused(why) {
		m.forget(serial)
	} else {
		m.rest(serial, why)
	}
}

// rest notes why a token is not open, and has it wait, longer each time.
func (m *Module) rest(serial string, why error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	most := reopenAway
	if unanswered(why) {
		most = reopenMost
	}
	s := shut{why: why, again: m.shut[serial].again}
	s.again.First, s.again.Most = reopenFirst, most
	s.until = time.Now().Add(s.again.Next())
	m.shut[serial] = s
}

// unanswered tells whether a call has ended its child.
func unanswered(err error) bool { return CodeOf(err) == Down || CodeOf(err) == Timeout }

// resting is why a token is not tried now; nil when it may be.
func (m *Module) resting(serial string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if s := m.shut[serial]; time.Now().Before(s.until) {
		return s.why
	}
	return nil
}

// left is why a token is left alone by those whom nobody waits for: it was tried just now, or is opened again by itself.
func (m *Module) left(serial string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if s := m.shut[serial]; m.held[serial] != nil || time.Now().Before(s.until) {
		return s.why
	}
	return nil
}

// returned reports whether a new child sees a token that was absent. SoftHSM and the YubiHSM's module look for tokens only when they start.
func (t *Token) returned(ctx context.Context) bool {
	m := t.module
	m.mu.Lock()
	absent := CodeOf(m.shut[t.Serial].why) == NoToken
	m.mu.Unlock()
	if !absent || t.Profile().OnCard() {
		return false
	}
	info, err := m.infoInNewChild(ctx)
	return err == nil && slices.ContainsFunc(info.Tokens, func(i TokenInfo) bool { return i.Serial == t.Serial })
}

// StaysOpen reports whether the token is open, or will be opened again without a person when its device is back. It asks no device.
func (t *Token) StaysOpen() bool {
	t.module.mu.Lock()
	defer t.module.mu.Unlock()
	return t.module.held[t.Serial] != nil
}

// signal wakes who waits for c, now or when it next looks.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// reopen opens again what is shut, until ctx ends.
func (m *Module) reopen(ctx context.Context) {
	for {
		next := time.NewTimer(m.nextDue())
		select {
		case <-m.doubts:
			m.findShut(ctx)
		case <-next.C:
			m.tryShut(ctx)
		case <-ctx.Done():
		}
		next.Stop()
		if ctx.Err() != nil {
			return
		}
	}
}

// nextDue is how long no shut token needs anything.
func (m *Module) nextDue() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	next := time.Hour
	for serial, s := range m.shut {
		if m.held[serial] != nil {
			next = min(next, time.Until(s.until))
		}
	}
	return next
}

// findShut asks the child which tokens it has open, and notes which it should have.
func (m *Module) findShut(ctx context.Context) {
	info, err := m.Info(ctx)
	if m.mayBeDisconnected(err) {
		m.cfg.Log.Error("the module has lost its connection, and is restarted", "error", err)
		err = m.Restart(ctx)
		if err == nil {
			return // the new child has opened the tokens, or noted why not
		}
	}
	if err != nil {
		return // whoever needs a token will doubt again
	}
	open, there := map[string]bool{}, map[string]bool{}
	for _, t := range info.Tokens {
		open[t.Serial], there[t.Serial] = t.LoggedIn, true
	}
	m.mu.Lock()
	held := maps.Clone(m.held)
	maps.DeleteFunc(held, func(serial string, _ []byte) bool { _, known := m.shut[serial]; return known || open[serial] })
	m.mu.Unlock()
	for serial := range held {
		why := &Error{Code: NoToken, Object: "token " + serial, Detail: "its device was disconnected, or has closed its sessions; it is opened again automatically"}
		if !there[serial] {
			why.Detail = "the module does not show it: check that the device is connected. It is then activated automatically"
		}
		m.cfg.Log.Error("token is not open any more", "serial", serial, "error", why)
		m.rest(serial, why)
		m.cfg.Changed(Event{Serial: serial, Err: why})
	}
}

// tryShut tries what is due in a child of its own, where it disturbs nobody, whatever the device does. Where the token
// opens there, the module's child is started anew: modules see devices that have come back only then, and what referred to
// objects from before must not find others.
func (m *Module) tryShut(ctx context.Context) {
	m.mu.Lock()
	due := map[string][]byte{}
	for serial, s := range m.shut {
		if m.held[serial] != nil && !time.Now().Before(s.until) {
			due[serial] = bytes.Clone(m.held[serial])
		}
	}
	m.mu.Unlock()
	again := false
	for serial, code := range due {
		err := m.refusal(serial)
		if err == nil {
			err = m.Token(serial).TryCode(ctx, code)
		}
		clear(code)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			open, _ := m.holds(serial, nil) // beside an open card, the test has restarted the child
			again = again || !open || !m.Profile().OnCard()
		default:
			m.stays(serial, err)
			m.cfg.Changed(Event{Serial: serial, Err: err})
		}
	}
	if !again {
		return
	}
	if err := m.Restart(ctx); err != nil && !errors.Is(err, context.Canceled) {
		m.cfg.Log.Warn("a token that is back is not open yet", "error", err)
		for serial := range due {
			if m.resting(serial) == nil {
				m.rest(serial, err)
			}
		}
	}
}
