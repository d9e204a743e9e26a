package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
)

// TakeAdmin makes a new node use an existing token for its identity, on an HSM where it cannot create one. name is the token's
// label or serial number. The code is tried once and stored sealed; an initial code that must be changed is changed.
func (n *Node) TakeAdmin(ctx context.Context, name string, code []byte) error {
	defer clear(code)
	if !n.entrance.making.TryLock() {
		return acts.Refuse("this node is already creating or joining a cluster: wait until that has finished")
	}
	defer n.entrance.making.Unlock()

	rec, err := n.fresh()
	if err != nil {
		return err
	}

	m, err := n.adminModule()
	if err != nil {
		return err
	}

	t, err := tokenNamed(ctx, m, name)
	if err != nil {
		return acts.Refusing(err)
	}

	own := rec.Serial == t.Serial && rec.Module == m.Name() // an earlier attempt got this far, or the node has left a cluster
	if own {
		if _, err := n.loginAdmin(ctx, &rec); !tokens.Refused(err) {
			return err
		}
	} else if _, gone := n.adminGone(ctx, &rec); gone {
		rec.forgetAdmin()
	}

	switch {
	case rec.Serial != "" && !own:
		return acts.Refuse("node %s has begun to use another token for its identity: "+
			"repeat the command without --admin-token, or clear the node's data directory", n.cfg.Name)
	case len(code) == 0:
		return acts.Refuse("enter the authentication code of token %q", name)
	}

	m.Know(t.Serial, t.Label)
	token := m.Token(t.Serial)
	if t.CodeToChange {
		generated, err := tokens.NewCode(t.MinCode, t.MaxCode)
		if err != nil {
			return err
		}
		defer clear(generated)

		if err := n.replaceInitialCode(ctx, &rec, m, t, name, code, generated); err != nil {
			return err
		}
		code = generated
	}

	if err := token.Login(ctx, code, true); err != nil {
		return adminCodeError(name, err)
	}

	if !own {
		if err := checkAdminToken(ctx, token, name); err != nil {
			return errors.Join(err, token.Logout(context.WithoutCancel(ctx)))
		}
	}

	return n.saveAdminToken(&rec, m, t, code)
}

// replaceInitialCode changes the code of the token t, which the user has called name, to a generated one. If the token certainly still has
// its initial code afterwards, the node forgets the token.
func (n *Node) replaceInitialCode(ctx context.Context, rec *identityRecord, m *hsm.Module, t hsm.TokenInfo, name string, initial, generated []byte) error {
	// Store it first: once the token has it, there is no other copy.
	if err := n.saveAdminToken(rec, m, t, generated); err != nil {
		return err
	}

	err := m.Token(t.Serial).SetCode(ctx, initial, generated)
	if err == nil {
		return nil
	}
	if !tokens.Refused(err) && !errors.Is(err, hsm.CodeLength) { // it may have the new one
		return err
	}

	rec.Module = ""
	rec.Serial = ""
	rec.Label = ""
	rec.Code = nil
	return errors.Join(adminCodeError(name, err), n.saveIdentity(rec))
}

// saveAdminToken stores that t is the node's admin token, with its code sealed.
func (n *Node) saveAdminToken(rec *identityRecord, m *hsm.Module, t hsm.TokenInfo, code []byte) error {
	var err error
	if rec.Code, err = n.sealer.Seal(sealedCode, code); err != nil {
		return err
	}

	rec.Module = m.Name()
	rec.Serial = t.Serial
	rec.Label = t.Label
	return n.saveIdentity(rec)
}

// tokenNamed finds a token by its label or serial number.
func tokenNamed(ctx context.Context, m *hsm.Module, name string) (hsm.TokenInfo, error) {
	info, err := m.Info(ctx)
	if err != nil {
		return hsm.TokenInfo{}, err
	}
	if t, err := info.Find(name, ""); err == nil {
		return t, nil
	}

	found := slices.DeleteFunc(info.Tokens, func(t hsm.TokenInfo) bool { return !t.Initialized || t.Label != name })
	switch {
	case len(found) == 1 && !found[0].Twin:
		return found[0], nil
	case len(found) > 0:
		return hsm.TokenInfo{}, fmt.Errorf("module %s has %d tokens called %q: name one by its serial number", m.Name(), len(found), name)
	}
	return hsm.TokenInfo{}, fmt.Errorf("module %s shows no token with the label or serial number %q", m.Name(), name)
}

func adminCodeError(name string, err error) error {
	switch {
	case errors.Is(err, hsm.WrongCode):
		err = fmt.Errorf("the authentication code for token %q is wrong; it was tried once: %w", name, err)
	case !errors.Is(err, hsm.CodeLocked) && !errors.Is(err, hsm.CodeLength):
		return err
	}
	return acts.Refusing(err)
}

// checkAdminToken refuses a token that cannot hold a node's keys, or holds those of another node.
func checkAdminToken(ctx context.Context, token *hsm.Token, name string) error {
	for _, id := range []string{identity.IdentityID, identity.SealID} {
		if _, err := identity.FindKey(ctx, token, id); err == nil {
			return acts.Refuse("token %q holds the identity of another node already. "+
				"If this HSM shows all nodes the same token, give each node a token of its own in another module, "+
				"such as SoftHSM (admin_module in the configuration)", name)
		} else if !errors.Is(err, hsm.NoKey) {
			return err
		}
	}

	tested, err := token.SelfTest(ctx)
	if err != nil {
		return err
	}

	i := slices.IndexFunc(tested, func(a hsm.Ability) bool { return a.Name == hsm.HoldIdentity })
	if i >= 0 && !tested[i].OK {
		return acts.Refuse("token %q cannot hold the identity of a node (%s): "+
			"use a token in another module, such as SoftHSM (admin_module in the configuration)",
			name, tested[i].Note)
	}
	return nil
}
