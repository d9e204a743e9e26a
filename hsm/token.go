package hsm

import (
	"bytes"
	"cmp"
	"context"
	"crypto/subtle"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/ckr"
)

// Info asks the module who it is and which tokens it shows.
func (m *Module) Info(ctx context.Context) (Info, error) {
	d := &description{at: time.Now(), pid: m.PID(), open: m.openTokens()}
	info, err := once[Info](ctx, m, OpInfo, Empty{}, openDeadline)
	m.address(info.Tokens)
	if err != nil {
		m.budget.described.Store(nil)
		return info, err
	}

	m.learnProfile(info)
	m.budget.chargeInfo(len(info.Tokens), m.CallBudget())
	d.info = info
	d.info.Tokens = slices.Clone(info.Tokens)
	m.budget.described.Store(d)
	return info, nil
}

// Maker is that of the module's profile; nil where the module is not known, or has not started yet. It does not wait.
func (m *Module) Maker() *Maker { return m.Profile().maker() }

// InitToken initializes a token in a free slot and sets its code. The officer code (SO PIN) and the
// code are wiped. The module is restarted, because modules show a new token only after that; other
// tokens stay open.
func (m *Module) InitToken(ctx context.Context, label string, officerCode, code []byte) (TokenInfo, error) {
	defer clear(officerCode)
	defer clear(code)
	if err := checkLabel(label); err != nil {
		return TokenInfo{}, err
	}
	if m.Profile().KeepsLoaded {
		m.loaded.mu.Lock()
		defer m.loaded.mu.Unlock()
		if err := m.unload(ctx); err != nil {
			return TokenInfo{}, err
		}
	}
	r, err := once[InitTokenReply](ctx, m, OpInitToken, InitTokenArgs{label, officerCode, code}, makeDeadline)
	if err != nil {
		return TokenInfo{}, err
	}
	m.address(r.Info.Tokens)
	i := slices.IndexFunc(r.Info.Tokens, func(t TokenInfo) bool { return t.SlotID == r.Slot })
	if i < 0 {
		return TokenInfo{}, &Error{Code: NoToken, Object: "new token " + label, Detail: "it was created, and the module does not show it"}
	}
	made := r.Info.Tokens[i]
	m.Know(made.Serial, made.Label)
	return made, m.Restart(ctx)
}

// checkLabel holds labels to CK_TOKEN_INFO: 32 bytes.
func checkLabel(label string) error {
	if label == "" || len(label) > 32 {
		return &Error{Code: BadInput, Object: fmt.Sprintf("token label %q", label), Detail: "a label has 1 to 32 bytes"}
	}
	return nil
}

// Token addresses one token, by TokenInfo.Serial.
func (m *Module) Token(serial string) *Token { return &Token{module: m, Serial: serial} }

// Token is one token of a module. Its methods wait while the module's child is being restarted.
type Token struct {
	module *Module
	Serial string
	domain string // see In
}

func (t *Token) name() string { return "token " + t.Serial }

// Login opens the token and keeps it open, through restarts of the child too, until Logout. The code
// is tried once. A wrong one gives WrongCode, and the token is left as it was.
//
// With fresh, the child is restarted first where the module sees codes that another program changed
// only then; otherwise such a module refuses the right code or takes an old one.
func (t *Token) Login(ctx context.Context, code []byte, fresh bool) error {
	if fresh {
		return t.LoginSince(ctx, code, time.Now().Add(-Recent))
	}
	return t.LoginSince(ctx, code, time.Time{})
}

// Recent is how young a child is that need not be restarted: nobody changes a code with another program and
// enters it here within that.
const Recent = time.Second

// LoginSince is Login with a code that was entered at a time: only a child that has run since before that is
// restarted. So many tokens that are opened at once cost one restart. The zero time is no reason for one; it is for codes
// that nobody has entered, with which a token that did not answer is left alone for a while.
func (t *Token) LoginSince(ctx context.Context, code []byte, entered time.Time) error {
	if err := checkCode(t.name(), code); err != nil {
		return err
	}
	if open, err := t.openWith(code); open {
		return err
	}
	if err := t.module.left(t.Serial); err != nil && entered.IsZero() {
		return err
	}
	if entered.IsZero() && t.returned(ctx) {
		entered = time.Now()
	}
	if err := t.module.refresh(ctx, entered); err != nil {
		return err
	}
	if open, err := t.openWith(code); open { // by the new child
		return err
	}
	l, err := t.module.enter(ctx)
	if err != nil {
		return err
	}
	defer l.leave()
	sent := append([]byte(nil), code...)
	_, err = call[Empty](ctx, l, OpLogin, CodeArgs{t.Serial, t.module.label(t.Serial), sent}, codeDeadline)
	clear(sent)
	switch {
	case err == nil:
		t.module.hold(t.Serial, code)
	case entered.IsZero() && !refused(err):
		t.module.rest(t.Serial, err)
	}
	return err
}

// openWith tells whether the token is open, and refuses another code than it was opened with.
func (t *Token) openWith(code []byte) (open bool, err error) {
	open, same := t.module.holds(t.Serial, code)
	if open && !same {
		err = &Error{Code: WrongCode, Object: t.name(), Detail: "it is open already, with another authentication code"}
	}
	return open, err
}

// holds tells whether the token is open, and whether with this code.
func (m *Module) holds(serial string, code []byte) (open, same bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	h, held := m.held[serial]
	_, closed := m.shut[serial]
	open = held && !closed
	return open, open && subtle.ConstantTimeCompare(h, code) == 1
}

// Holds tells whether the token is kept open, and whether with this code. It asks no device.
func (t *Token) Holds(code []byte) (open, same bool) { return t.module.holds(t.Serial, code) }

// TryCode logs in to the token once, in a child that is started for it and ends after it. So it sees the
// code that the token has now, whoever changed it, and touches no session that is open. Nothing is kept.
// On a card, where it would end all logins, the module is restarted.
func (t *Token) TryCode(ctx context.Context, code []byte) error {
	if err := checkCode(t.name(), code); err != nil {
		return err
	}
	if t.Profile().OnCard() {
		return t.tryOnCard(ctx, code)
	}
	err := t.tryApart(ctx, code)
	if open, _ := t.Holds(code); open && hasRV(err, ckr.UserAlreadyLoggedIn) {
		return t.trySharingLogin(ctx, code)
	}
	return err
}

// tryOnCard leaves the test of the code that a card is open with to the module's next child, which logs in once. Another code needs a
// second child, after which the module's cards are opened again.
func (t *Token) tryOnCard(ctx context.Context, code []byte) error {
	m := t.module
	m.cache.logins.Lock()
	defer m.cache.logins.Unlock()
	if _, same := t.Holds(code); !same {
		err := t.tryApart(ctx, code)
		if m.anyOpen() {
			err = cmp.Or(err, m.Restart(ctx))
		}
		return err
	}
	if err := m.Restart(ctx); err != nil {
		return err
	}
	if _, same := t.Holds(code); same {
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.held[t.Serial] != nil {
		return cmp.Or(m.shut[t.Serial].why, error(&Error{Code: NotLoggedIn, Object: t.name()}))
	}
	return &Error{Code: WrongCode, Object: t.name(), Detail: "it was refused when the module was restarted"}
}

// anyOpen reports whether a token of the module is open.
func (m *Module) anyOpen() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for serial := range m.held {
		if _, closed := m.shut[serial]; !closed {
			return true
		}
	}
	return false
}

func (t *Token) tryApart(ctx context.Context, code []byte) error {
	l, end, err := t.module.apart(ctx)
	if err != nil {
		return err
	}
	defer end()
	sent := append([]byte(nil), code...)
	defer clear(sent)
	_, err = call[Empty](ctx, l, OpLogin, CodeArgs{t.Serial, t.module.label(t.Serial), sent}, codeDeadline)
	return err
}

// Code is a copy of the code that the token was opened with and is held open by. The caller clears it.
func (t *Token) Code() (code []byte, held bool) {
	t.module.mu.Lock()
	defer t.module.mu.Unlock()
	h, held := t.module.held[t.Serial]
	return bytes.Clone(h), held
}

// Forget lets the module's next child start without opening the token. In this one it stays open.
func (t *Token) Forget() { t.module.forget(t.Serial) }

// Logout closes the token for this program. Other programs' sessions are their own.
func (t *Token) Logout(ctx context.Context) error {
	t.module.forget(t.Serial)
	_, err := once[Empty](ctx, t.module, OpLogout, TokenArgs{t.Serial}, codeDeadline)
	return err
}

// SetCode changes the token's code. The old one is tried once in all. The token stays open if it was.
func (t *Token) SetCode(ctx context.Context, old, code []byte) error {
	for _, c := range [][]byte{old, code} {
		if err := checkCode(t.name(), c); err != nil {
			return err
		}
	}
	t.module.cache.logins.Lock()
	defer t.module.cache.logins.Unlock()
	_, held := t.module.holds(t.Serial, old)
	if err := t.module.refresh(ctx, time.Now().Add(-Recent)); err != nil {
		return err
	}
	if err := t.module.resting(t.Serial); held && err != nil {
		return err
	}
	if still, _ := t.Holds(old); held && !still { // the new child has tried it
		return &Error{Code: WrongCode, Object: t.name(), Detail: "another program has changed it; it was refused when the module was started anew"}
	}
	l, err := t.module.enter(ctx)
	if err != nil {
		return err
	}
	defer l.leave()
	args := SetCodeArgs{t.Serial, t.module.label(t.Serial), append([]byte(nil), old...), append([]byte(nil), code...)}
	_, err = call[Empty](ctx, l, OpSetCode, args, codeDeadline)
	clear(args.Old)
	clear(args.New)
	switch held, _ := t.module.holds(t.Serial, nil); {
	case err == nil && held:
		t.module.hold(t.Serial, code)
	case err != nil && held && !refused(err) && CodeOf(err) != CodeLength && CodeOf(err) != DiskFull:
		// A device may fail after it has changed the code. The next child finds out, which opens the token with the old one.
		t.module.retire(l.p)
		l.p.asked.Store(true)
		l.p.kill()
	}
	return err
}

func checkCode(object string, code []byte) error {
	if len(code) == 0 || len(code) > MaxCode {
		return &Error{Code: CodeLength, Object: object, Detail: fmt.Sprintf("an authentication code has 1 to %d bytes", MaxCode)}
	}
	return nil
}

// refresh restarts a child that has run since before a time, so that it sees what other programs changed in
// tokens and codes.
func (m *Module) refresh(ctx context.Context, since time.Time) error {
	m.mu.Lock()
	young := since.IsZero() || m.up != nil && m.up.began.After(since)
	m.mu.Unlock()
	if young {
		return nil
	}
	return m.Restart(ctx)
}

// Objects lists keys and certificates. Give the generation of the last answer to be told "unchanged"
// cheaply. With fresh every attribute is current; otherwise only objects that were not seen before are read.
func (t *Token) Objects(ctx context.Context, generation uint64, fresh bool) (Objects, error) {
	last := t.listed()
	return t.fetch(ctx, OpObjects, ObjectsArgs{t.Serial, last.Generation, fresh}, last, generation)
}

// Reread is Objects with every attribute of some keys read again, and of their public key objects and certificates.
func (t *Token) Reread(ctx context.Context, keys []Ref) (Objects, error) {
	last := t.listed()
	return t.fetch(ctx, OpReread, RereadArgs{t.Serial, keys, last.Generation}, last, 0)
}

// Depth is how much of a token a look reads. Whatever is new is read whole.
type Depth int

// The depths, from cheap to dear.
const (
	ScanFound Depth = iota // what has come and gone
	ScanNames              // and the names of keys, and in turn a few objects whole
	ScanAll                // and the names of all that is stored with keys

	// ScanMore only continues after More. It does not search for new objects unless it finds a change.
	ScanMore
	// ScanRecent is ScanAll, except on a large token. There it finds what has come and gone, and what this process has changed.
	ScanRecent
)

// Glance lists keys and certificates like Objects, and finds out cheaply what other programs have changed: it sees
// new names at once, everything else after some glances.
func (t *Token) Glance(ctx context.Context, generation uint64) (Objects, error) {
	return t.Scan(ctx, generation, ScanNames)
}

// Scan is a Glance of some depth.
func (t *Token) Scan(ctx context.Context, generation uint64, depth Depth) (Objects, error) {
	return t.ScanWithin(ctx, generation, depth, 0)
}

// ScanWithin is a Scan that spends about limit on known objects, so that new ones are reported soon on a token of any size.
// If the result has More, the next call continues, whatever its depth. A limit of zero is none.
func (t *Token) ScanWithin(ctx context.Context, generation uint64, depth Depth, limit time.Duration) (Objects, error) {
	g, err := once[GlanceReply](ctx, t.module, OpGlance, GlanceArgs{t.Serial, depth, limit}, listDeadline)
	if err != nil {
		return Objects{}, err
	}
	if g.Surplus {
		t.module.cache.suspect.Store(true)
		signal(t.module.cache.wake)
	}
	o := t.listed()
	if g.Generation == o.Generation {
		o = o.since(generation)
	} else {
		o, err = t.fetch(ctx, OpGlanced, ObjectsArgs{Serial: t.Serial, Generation: o.Generation}, o, generation)
	}
	o.Effort, o.More, o.Due, o.Large = g.Effort, g.More, g.Due, g.Large
	return o, err
}

// Public lists public keys and certificates. The token need not be open, so nothing here is proved: a public key
// object may stand there without a private key.
func (t *Token) Public(ctx context.Context) (PublicObjects, error) {
	return once[PublicObjects](ctx, t.module, OpPublic, PublicArgs{t.Serial, t.module.label(t.Serial)}, listDeadline)
}

// Generate makes a key (or key pair, with its public key object) on the token.
func (t *Token) Generate(ctx context.Context, spec KeySpec) (Key, error) {
	if len(spec.ID) > MaxLabel || len(spec.Label) > MaxLabel {
		return Key{}, &Error{Code: BadInput, Object: t.name(), Detail: "label or ID too long"}
	}
	if why := t.Profile().noRSA; why != "" && spec.Type == "RSA" {
		return Key{}, &Error{Code: Unsupported, Object: t.name(), Detail: why}
	}
	if t.Profile().KeepsLoaded {
		t.module.loaded.mu.Lock()
		defer t.module.loaded.mu.Unlock()
		if err := t.module.makeRoom(ctx, nil); err != nil {
			return Key{}, err
		}
	}
	return once[Key](ctx, t.module, OpGenerate, GenerateArgs{t.Serial, spec, t.domain}, makeDeadline)
}

// Destroy removes one object.
func (t *Token) Destroy(ctx context.Context, object Ref) error {
	_, err := once[Empty](ctx, t.module, OpDestroy, RefArgs{t.Serial, object}, listDeadline)
	return err
}

// StoreCertificates puts certificates beside keys. Ones that are there already are left alone.
func (t *Token) StoreCertificates(ctx context.Context, certs []Certificate) error {
	for _, c := range certs {
		if len(c.DER) == 0 || len(c.DER) > MaxCertificate || max(len(c.ID), len(c.Label)) > MaxName {
			return &Error{Code: BadInput, Object: t.name(), Detail: "certificate, label or ID of impossible size"}
		}
	}
	_, err := once[Empty](ctx, t.module, OpStore, StoreArgs{t.Serial, certs}, batchDeadline)
	return err
}

// StoreData puts public data objects on the token. Where an object has the same names already it is left as it is,
// whatever its value.
func (t *Token) StoreData(ctx context.Context, data []Data) error {
	for _, d := range data {
		if err := d.Check(); err != nil {
			return &Error{Code: BadInput, Object: t.name(), Detail: "data object: " + err.Error()}
		}
	}
	_, err := once[Empty](ctx, t.module, OpStoreData, StoreDataArgs{t.Serial, data}, batchDeadline)
	return err
}

// Sweep removes what the worker's journal proves to be left from a killed import. A half-written object must also have one of the IDs or
// none, and stay so for settle, because another program may be writing it. It returns the number of those that it removed.
func (t *Token) Sweep(ctx context.Context, ids [][]byte, settle time.Duration) (int, error) {
	r, err := once[SweepReply](ctx, t.module, OpSweep, SweepArgs{t.Serial, ids, settle}, listDeadline+settle)
	return r.Removed, err
}

// HidesOwnKeys reports whether the objects that the module does not describe are expected: a YubiHSM has its owner's wrap and HMAC keys.
func (t *Token) HidesOwnKeys() bool { return t.Profile().Terse && t.listed().Unread == 0 }

// SelfTest creates, exports and imports test keys as real ones, and compares the results with software. If a key cannot be destroyed,
// it reports that instead of any ability. A step that crashes the module fails. A full or unplugged device is an error. The token must be open.
func (t *Token) SelfTest(ctx context.Context) ([]Ability, error) {
	if why, err := t.outdated(ctx); err != nil {
		return nil, err
	} else if why != "" {
		return []Ability{{Name: moveKeys, Note: why}, {Name: HoldIdentity, Note: "the device or its module is too old for the tests"}}, nil
	}
	r, err := t.selfTest(ctx)
	return r.Abilities, err
}
