package hsm

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm/internal/poll"
)

// This file compares the objects that a module's own child shows with those that a newly started child shows, and restarts the former if it is
// out of date. cached.go explains why, and decides when.

const (
	compareQuiet = 2 * time.Second // a restart waits this long after the last call that is not among retryableOps
	compareDrain = time.Second     // how long new calls wait for running ones before the restart is postponed
)

var errInUse = errors.New("it is in use")

// retryableOps lists the operations that a restart may follow safely: their callers list the objects again and retry.
var retryableOps = map[string]bool{OpInfo: true, OpObjects: true, OpGlance: true, OpGlanced: true, OpPublic: true, OpDerive: true, OpUseDataKey: true,
	OpCardChanged: true, OpWrappingKeys: true, OpContents: true, OpSign: true, OpDecrypt: true, OpSecret: true, OpCatalog: true, OpRandom: true, OpAgree: true,
	OpNamed: true, OpHasID: true, OpFind: true, poll.OpPoll: true, poll.OpShows: true}

// An objectSet identifies objects by their content, since handles differ between children.
type objectSet map[seenObject]bool

type seenObject struct {
	serial string
	digest [sha256.Size]byte
	twin   int // counts equal objects
}

func (s objectSet) without(other objectSet) objectSet {
	rest := maps.Clone(s)
	maps.DeleteFunc(rest, func(o seenObject, _ bool) bool { return other[o] })
	return rest
}

func (s objectSet) common(other objectSet) objectSet { return s.without(s.without(other)) }

func (s objectSet) add(serial string, digests []byte) {
	for digest := range slices.Chunk(digests, sha256.Size) {
		o := seenObject{serial: serial}
		copy(o.digest[:], digest)
		for s[o] {
			o.twin++
		}
		s[o] = true
	}
}

// openTokens returns the addresses of the tokens whose codes are held, except those that are known to have lost their login.
func (m *Module) openTokens() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.held)), func(serial string) bool { return m.shut[serial].why != nil })
}

// catchUp restarts the module's child if it does not show the objects that a new child shows on the open tokens. If login is false, only
// public objects are compared, and no authentication code is used unless the module's child lacks some of them. differs is true if a
// difference was found and an error has prevented the restart.
func (m *Module) catchUp(ctx context.Context, open []string, login bool) (differs bool, err error) {
	current, err := m.contentsInNewChild(ctx, open, login)
	if err != nil {
		return false, err
	}

	hidden, stale, err := m.compare(ctx, open, current)
	if err != nil {
		return false, err
	}
	if login {
		maps.Copy(hidden, stale)
	}

	// A difference that has outlasted a restart is ignored for as long as it remains, because another restart would not end it.
	m.cache.persistentDiff = m.cache.persistentDiff.common(hidden)
	if hidden = hidden.without(m.cache.persistentDiff); len(hidden) == 0 {
		return false, nil
	}

	// Before the restart, look again with a login. Another program may have deleted the hidden objects meanwhile, and it must be certain that
	// all tokens can be opened again.
	if !login { // only public objects were compared so far
		if current, err = m.contentsInNewChild(ctx, open, true); err != nil {
			return true, err
		}
		if hidden = hidden.common(current); len(hidden) == 0 {
			return false, nil
		}
	}

	if err := m.restartIfIdle(ctx); err != nil {
		return true, err
	}

	m.cfg.Log.Info("the module was restarted to show what other programs have changed")
	still, stale, err := m.compare(ctx, open, current)
	if err != nil {
		return false, err
	}

	maps.Copy(still, stale)
	if !login && len(hidden.without(still)) > 0 { // with a login it is known already, or was only a surplus of files
		m.cache.shown.Store(true)
	}

	maps.Copy(hidden, m.cache.persistentDiff)
	m.cache.persistentDiff = still.common(hidden)
	return false, nil
}

// contentsInNewChild lists the objects of the open tokens in a temporary second child. Without login, it sees only public ones.
func (m *Module) contentsInNewChild(ctx context.Context, open []string, login bool) (objectSet, error) {
	for _, serial := range open {
		if err := m.refusal(serial); err != nil && login {
			return nil, err
		}
	}

	if m.Profile().KeepsLoaded { // a login needs room in the TPM, too
		m.loaded.mu.Lock()
		defer m.loaded.mu.Unlock()
		if err := m.unload(ctx); err != nil {
			return nil, err
		}
	}

	second, end, err := m.apart(ctx)
	if err != nil {
		return nil, err
	}
	defer end()

	objects := objectSet{}
	for _, serial := range open {
		if login {
			if err := m.loginInNewChild(ctx, second, serial); err != nil {
				return nil, err
			}
		}
		r, err := call[BytesReply](ctx, second, OpContents, PublicArgs{serial, m.label(serial)}, listDeadline)
		if err == nil && login { // a TPM has few sessions
			_, err = call[Empty](ctx, second, OpLogout, TokenArgs{serial}, codeDeadline)
		}
		if err != nil {
			return nil, err
		}
		objects.add(serial, r.Bytes)
	}

	return objects, nil
}

// compare compares the module's own child with current, the objects that a new child has shown. hidden are those that the module's child
// lacks, and stale those that only the module's child shows.
func (m *Module) compare(ctx context.Context, open []string, current objectSet) (hidden, stale objectSet, err error) {
	listed := objectSet{}
	for _, serial := range open {
		r, err := once[BytesReply](ctx, m, OpContents, PublicArgs{serial, m.label(serial)}, listDeadline)
		if err != nil {
			return nil, nil, err
		}
		listed.add(serial, r.Bytes)
	}
	return current.without(listed), listed.without(current), nil
}

// loginInNewChild opens a token in a second child with the authentication code that is held for it. If another program has changed the code,
// the token stays open in the module's own child, and the held code is never tried again.
func (m *Module) loginInNewChild(ctx context.Context, second *lease, serial string) error {
	m.cache.logins.Lock()
	defer m.cache.logins.Unlock()
	own, err := m.enter(ctx) // so that no new child tries the code at the same time
	if err != nil {
		return err
	}
	defer own.leave()

	code, held := m.Token(serial).Code()
	defer clear(code)
	if !held {
		return errInUse // it was closed meanwhile
	}

	_, err = call[Empty](ctx, second, OpLogin, CodeArgs{serial, m.label(serial), code}, codeDeadline)
	if refused(err) {
		m.update(func() { m.outdated[serial] = err })
		m.cfg.Changed(Event{Up: true, Serial: serial, Err: err})
	}
	return err
}

// refusal returns why the code that is held for a token must not be tried, or nil.
func (m *Module) refusal(serial string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.outdated[serial]
}

// restartIfIdle restarts the child unless that would interrupt something or close a token. Calls wait for the new child.
func (m *Module) restartIfIdle(ctx context.Context) error {
	info, err := m.Info(ctx)
	if err != nil {
		return err
	}

	for _, t := range info.Tokens {
		if held, _ := m.holds(t.Serial, nil); t.LoggedIn && !held {
			return fmt.Errorf("token %q could not be activated again, because its authentication code has changed", t.Label)
		}
	}

	working := func() bool { return time.Since(time.Unix(0, m.cache.worked.Load())) < compareQuiet }
	if working() {
		return errInUse
	}

	m.mu.Lock()
	before := m.up
	if before == nil || m.draining {
		m.mu.Unlock()
		return errInUse
	}

	m.draining = true
	m.mu.Unlock()
	// While draining is set, new calls wait. Give the running ones a moment to end.
	for patience := time.After(compareDrain); ; {
		m.mu.Lock()
		busy := m.busy
		changed := m.changed
		m.mu.Unlock()
		if busy == 0 && !working() {
			break
		}
		select {
		case <-changed:
		case <-patience:
			m.update(func() { m.draining = false })
			return errInUse
		}
	}

	before.asked.Store(true)
	before.conn.close() // not killed, also if it is not yet known to cache: see dismiss
	l, err := m.enter(ctx)
	if err == nil {
		l.leave()
	}
	return err
}
