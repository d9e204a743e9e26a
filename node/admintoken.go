package node

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"errors"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
)

// The admin token holds the keys that say who the node is. It is made when the node founds or joins a cluster, and opened at
// each start.

// openAdmin logs in to the admin token of a node that enters a cluster, and updates the record. It makes the token if there is none
// yet, or if the HSM was replaced since the node left its last cluster.
func (n *Node) openAdmin(ctx context.Context, rec *identityRecord) (*hsm.Token, error) {
	if info, gone := n.adminGone(ctx, rec); gone {
		if _, err := info.Free(); err != nil { // the HSM may only be disconnected, so the code is kept
			return nil, acts.Refuse("module %s does not show the admin token %s, and has no empty slot for another: "+
				"connect the HSM, or create a token with its own tool and name it with --admin-token", rec.Module, rec.Serial)
		}
		rec.forgetAdmin()
	}
	if rec.Code == nil {
		m, err := n.adminModule()
		if err != nil {
			return nil, err
		}
		if t, err := findAdmin(ctx, m); err != nil || t.Serial != "" { // a new code cannot be that of a token that is there
			return nil, cmp.Or(err, foreignAdmin(m))
		}
		rec.Module = m.Name()
		if rec.Code, err = n.sealer.Seal(sealedCode, acts.NewCode(tokens.MaxGenerated)); err != nil {
			return nil, err
		}
		if err := n.saveIdentity(rec); err != nil {
			return nil, err
		}
	}
	m, err := n.module(rec.Module)
	if err != nil {
		return nil, err
	}
	code, err := n.sealer.Open(sealedCode, rec.Code)
	if err != nil {
		return nil, err
	}
	defer clear(code)
	if rec.Serial == "" {
		made, err := n.makeAdmin(ctx, m, code)
		if tokens.Refused(err) { // somebody else made it meanwhile; it may lock if the code is tried again
			rec.Code = nil
			return nil, errors.Join(foreignAdmin(m), n.saveIdentity(rec))
		}
		if err != nil {
			return nil, err
		}
		rec.Serial, rec.Label = made.Serial, made.Label
		if err := n.saveIdentity(rec); err != nil {
			return nil, err
		}
	}
	t, err := n.loginAdmin(ctx, rec)
	if tokens.Refused(err) {
		return nil, fmt.Errorf("%w. Give its current authentication code with --admin-token %s, or delete that token with the HSM's own tool", err, rec.adminLabel())
	}
	return t, err
}

// adminGone reports whether the module runs, and does not have the admin token of a node for which nothing was certified yet.
func (n *Node) adminGone(ctx context.Context, rec *identityRecord) (info hsm.Info, gone bool) {
	m, err := n.module(rec.Module)
	if err != nil || rec.Serial == "" || rec.Identity != nil || rec.HoldsOwner {
		return info, false
	}
	if info, err = m.Info(ctx); err == nil {
		_, err = info.Find(rec.Serial, rec.adminLabel())
	}
	return info, errors.Is(err, hsm.NoToken)
}

func (r *identityRecord) forgetAdmin() {
	r.Module, r.Serial, r.Label, r.Code, r.IdentityKey = "", "", "", nil, ""
}

// adminOf returns the admin token that a record names.
func (n *Node) adminOf(rec *identityRecord) (*hsm.Token, error) {
	m, err := n.module(rec.Module)
	if err != nil {
		return nil, err
	}
	m.Know(rec.Serial, rec.adminLabel())
	return m.Token(rec.Serial), nil
}

// loginAdmin logs in to the admin token with the stored code.
func (n *Node) loginAdmin(ctx context.Context, rec *identityRecord) (*hsm.Token, error) {
	t, err := n.adminOf(rec)
	if err != nil {
		return nil, err
	}
	code, err := n.sealer.Open(sealedCode, rec.Code)
	if err != nil {
		return nil, err
	}
	defer clear(code)
	if err := t.Login(ctx, code, false); err != nil {
		return nil, fmt.Errorf("admin token: %w", err)
	}
	return t, nil
}

// makeAdmin initializes the admin token, or finds the one that an interrupted start has made with this
// code.
func (n *Node) makeAdmin(ctx context.Context, m *hsm.Module, code []byte) (hsm.TokenInfo, error) {
	t, err := findAdmin(ctx, m)
	if err != nil {
		return t, err
	}
	if t.Serial != "" {
		return t, m.Token(t.Serial).Login(ctx, code, false)
	}
	made, err := m.InitToken(ctx, identity.AdminLabel, acts.NewCode(tokens.MaxGenerated), append([]byte(nil), code...))
	if errors.Is(err, hsm.NoFreeSlot) {
		err = fmt.Errorf("the admin token %q needs an empty slot in module %s (%w). Add one with the HSM's own tool, "+
			"or create a token there and name it with --admin-token. You can also name another module as admin_module in the configuration",
			identity.AdminLabel, m.Name(), err)
	}
	return made, err
}

// findAdmin is the admin token of a module, without a serial number where it has none.
func findAdmin(ctx context.Context, m *hsm.Module) (hsm.TokenInfo, error) {
	info, err := m.Info(ctx)
	for _, t := range info.Tokens {
		if t.Initialized && t.Label == identity.AdminLabel {
			return t, nil
		}
	}
	return hsm.TokenInfo{}, err
}

func foreignAdmin(m *hsm.Module) error {
	return fmt.Errorf("module %s already has a token %q that this node did not create: remove it, or use another module. "+
		"If it is that of a lost node, it may have the owner key, so first read the guide on restoring a cluster", m.Name(), identity.AdminLabel)
}

// hsmPatience is how long a daemon that starts waits for its HSM before it goes on without. The module may be slow, hang, or
// still be used by the worker of a daemon that was killed, which ends a write first.
const hsmPatience = 5 * time.Second

// errOpening says that the HSM takes longer.
var errOpening = errors.New("waiting for the HSM to answer")

// openSoon is open for a node that starts. Where that takes long it goes on by itself: to end it in the middle would leave
// the token open for nobody. A node that has no TLS certificate waits.
func (id *Identity) openSoon(ctx context.Context) error {
	opened := make(chan error, 1)
	go func() { opened <- id.open(ctx) }()
	var enough <-chan time.Time
	if id.leaf != nil {
		enough = time.After(hsmPatience)
	}
	select {
	case err := <-opened:
		return err
	case <-enough:
		return errOpening
	}
}

// beginOpening lets one caller at a time open the admin token.
func (id *Identity) beginOpening(ctx context.Context) (release func(), err error) {
	select {
	case id.opening <- struct{}{}:
		return func() { <-id.opening }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// open logs in to the admin token and finds the keys there. Once that has worked, the module opens it again by itself.
func (id *Identity) open(ctx context.Context) error {
	release, err := id.beginOpening(ctx)
	if err != nil {
		return err
	}
	defer release()
	id.mu.Lock()
	rec, trouble, opened := id.rec, id.trouble, id.pik != nil
	id.mu.Unlock()
	if opened || tokens.Refused(trouble) {
		return trouble
	}
	admin, err := id.node.loginAdmin(ctx, &rec)
	if err == nil {
		err = id.findKeys(ctx, admin)
	}
	id.note(err)
	return err
}

// findKeys finds the node's keys on its open admin token.
func (id *Identity) findKeys(ctx context.Context, admin *hsm.Token) error {
	id.mu.Lock()
	rec, pic, poc := id.rec, id.pic, id.poc
	id.mu.Unlock()
	other := errs.Mark(errs.ErrUnavailable, "admin token %s: %w", admin.Serial, ErrOtherIdentity)
	if _, err := identity.FindKey(ctx, admin, rec.identityID()); errors.Is(err, hsm.NoKey) { // EnsureKey would create one
		return other
	}
	pik, err := identity.EnsureKey(ctx, admin, rec.identityID(), "P-521", hsm.UseSign)
	if err != nil {
		return err
	}
	if !pic.PublicKey.(*ecdsa.PublicKey).Equal(pik.Public()) {
		return other
	}
	pok, err := ownerKey(ctx, admin, rec)
	if err != nil {
		return err
	}
	seal, err := id.sealingKey(ctx, admin, rec)
	if err != nil {
		return err
	}
	if err := identity.Keep(ctx, admin, rec.ownerID(), poc, rec.identityID(), pic); err != nil { // the node's store has them
		id.node.log.Warn("the certificates are not on the admin token", "error", err)
	}
	id.mu.Lock()
	defer id.mu.Unlock()
	id.admin, id.pik, id.pok, id.seal = admin, pik, pok, seal
	return nil
}
