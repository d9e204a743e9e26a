package node

import (
	"context"
	"errors"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
)

// ErrOtherIdentity means that the admin token opens, and lacks the key of the node's identity certificate.
var ErrOtherIdentity = errors.New("it does not have the identity key of this node")

// errRefusedBefore stands for a refusal of the admin token's code that the node has stored, and has not tried again.
var errRefusedBefore = &hsm.Error{Code: hsm.WrongCode, Object: "admin token"}

// Refused is why the admin token does not take its stored code, nil when it does.
func (id *Identity) Refused() error {
	if err := id.Trouble(); tokens.Refused(err) {
		return err
	}
	return nil
}

// Trouble returns why the admin token is not open, or will not open again. It is nil if no reason is known.
func (id *Identity) Trouble() error {
	id.mu.Lock()
	defer id.mu.Unlock()
	return id.trouble
}

// Open reports whether the admin token is open.
func (id *Identity) Open() bool {
	admin, err := id.adminToken()
	if err != nil {
		return false
	}
	open, _ := admin.Holds(nil)
	return open
}

// note records the result of opening the admin token. A refusal is stored, because each restart would use up another try.
func (id *Identity) note(err error) {
	id.mu.Lock()
	defer id.mu.Unlock()
	id.trouble = err
	if id.rec.Refused == tokens.Refused(err) {
		return
	}
	id.rec.Refused = tokens.Refused(err)
	if err := id.node.saveIdentity(&id.rec); err != nil {
		id.node.log.Error("the state of the admin token cannot be stored", "error", err)
	}
}

// EnterAdminCode gives the node the current code of its admin token, after another program has changed it. With an empty code, it tries
// the stored one again, which a locked token refuses too. The code is tried once, and stored only if the token accepts it.
func (m *Member) EnterAdminCode(ctx context.Context, caller callers.Caller, code []byte) error {
	defer clear(code)
	act := acts.Act{Caller: caller, Permission: model.MayManageNodes, Name: "identity.code", Object: "node/" + m.Name()}
	err := m.host.Acts.DoLocally(ctx, act, func() error { return m.Identity.openWith(ctx, code) })
	m.Slots.Nudge() // they can receive packages now
	return err
}

// openWith logs in to the admin token with code, or with the stored code if that is empty, and stores a code that works.
func (id *Identity) openWith(ctx context.Context, code []byte) error {
	release, err := id.beginOpening(ctx)
	if err != nil {
		return err
	}
	defer release()

	id.mu.Lock()
	rec := id.rec
	id.mu.Unlock()

	admin, err := id.node.adminOf(&rec)
	if err != nil {
		return err
	}

	stored := len(code) == 0
	if stored {
		if code, err = id.node.sealer.Open(sealedCode, rec.Code); err != nil {
			return err
		}
		defer clear(code)
	}

	if id.Open() { // it stays open if the code is wrong
		if err = admin.TryCode(ctx, code); err == nil {
			err = admin.Logout(ctx)
		}
	}
	if err == nil {
		err = admin.LoginSince(ctx, code, time.Now()) // in a restarted module, which has nothing cached
	}
	if stored && tokens.Refused(err) {
		admin.Forget()
		id.note(err)
	}

	if err != nil {
		return adminCodeError(rec.adminLabel(), err)
	}
	if err := id.storeCode(code); err != nil {
		return err
	}

	err = id.findKeys(ctx, admin)
	id.note(err)
	return err
}

func (id *Identity) storeCode(code []byte) error {
	sealed, err := id.node.sealer.Seal(sealedCode, code)
	if err != nil {
		return err
	}
	id.mu.Lock()
	defer id.mu.Unlock()
	id.rec.Code = sealed
	return id.node.saveIdentity(&id.rec)
}
